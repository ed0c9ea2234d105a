import { describe, expect, test } from 'vitest';
import { createFirstValueCheck } from '../../../../src/features/pull-requests/guard.ts';
import { approvedValues } from '../../../../src/workflows/proposals/approved-values.ts';
import { gitHostFault } from '../../../support/fake-git-host.ts';

const main = { vault: 'production', mount: 'kv' };
const other = { vault: 'staging', mount: 'kv' };
const mounts = [
  { ...main, clusters: ['edge', 'production'] },
  { ...other, clusters: ['staging'] },
];
const fleet = { clusters: ['staging', 'edge', 'production'], home: 'production', main: mounts[0], mounts };
const call = { signal: new AbortController().signal, requestId: 'test' };

/** The services of one view, with one stored proposal for `token` at `media/ombi`. */
function services(view: object, fields: object) {
  const progress = { target: 'media/ombi', properties: ['token'] };
  const readable = [{ record: { path: 'media/ombi', progress, sources: [], ...fields } }];
  const proposals = { scan: async () => ({ readable, rejected: [] }), list: async () => readable };
  return { view, fleet, approval: 'second-person', proposals } as never;
}

describe('a first value that waits for approval', () => {
  const check = (view: object, stored: object | undefined) =>
    createFirstValueCheck({ gitops: services(view, { view: stored }) })(
      'media/ombi' as never,
      ['token' as never],
      call,
    );

  test.each([
    ['in another view of its mount', { ...main, only: 'edge' }, { ...main, focus: 'production' }],
    ['in the main mount, if its record has no view', main, undefined],
    ['in every mount, if its own is no longer configured', other, { vault: 'renamed', mount: 'kv' }],
  ])('is blocked %s', async (_, view, stored) => {
    await expect(check(view, stored)).rejects.toMatchObject({ code: 'not-permitted' });
  });

  test('doesn’t block the same path in another Vault', async () => {
    await expect(check(main, { ...other, focus: 'staging' })).resolves.toBeUndefined();
    await expect(check(other, undefined)).resolves.toBeUndefined();
  });
});

test.each([
  ['its key', other, 'session', true],
  ['another key', other, 'unrelated', false],
  ['its key in another mount', main, 'session', false],
])('an edit’s path blocks only what the edit reads: %s', async (_, view, key, isBlocked) => {
  const revised = { view: other, path: 'media/new', shown: { properties: ['session'] } };
  const check = createFirstValueCheck({ gitops: services(view, { revised }) });
  const code = await check('media/new' as never, [key as never], call).catch((error) => error.code);
  expect(code).toBe(isBlocked ? 'not-permitted' : undefined);
});

test.each([
  ['is written if an unrelated secret has lost that key', 'home/zigbee', ['old'], 'key', undefined],
  [
    'is refused for a key that an unrelated secret never had',
    'home/zigbee',
    ['old'],
    'old',
    'forge-unreachable',
  ],
  ['is refused at a path without values', 'home/zigbee', [], 'key', 'forge-unreachable'],
  ['is refused in the request’s namespace', 'media/plex', ['old'], 'key', 'forge-unreachable'],
  ['is refused under the request’s name', 'home/ombi', ['old'], 'key', 'forge-unreachable'],
])('while the Git host is down, a first value %s', async (_, reader, keys, earlier, code) => {
  const [namespace, name] = reader.split('/');
  const vault = {
    keys: async () => keys,
    metadata: async () => ({ versions: [{ version: 1, state: 'live' }] }),
    versionKeys: async () => [[earlier]],
  };
  const ports = { vault, secretSync: { readersOf: () => [{ namespace, name }] } };
  const progress = { change: 'new', properties: ['token'], proposal: { number: 1 } };
  const gitops = services(main, { commit: 'abc', object: { namespace: 'media', name: 'ombi' }, progress });
  const check = createFirstValueCheck({
    ...(ports as object),
    view: main as never,
    gitops,
    gitHost: { proposal: () => Promise.reject(gitHostFault('forge-unreachable')) } as never,
  });
  expect(await check('some/path' as never, ['key' as never], call).catch((error) => error.code)).toBe(code);
});

test('an approval counts only in its own mount', async () => {
  const targets = async (view: object) => {
    const gitops = services(view, { view: { ...other, focus: 'staging' }, merged: 'abc' });
    return (await approvedValues({ gitops, gitHost: {} as never }, call)).map(({ target }) => target);
  };
  expect(await targets(other)).toEqual(['staging:media/ombi']);
  expect(await targets(main)).toEqual([]);
});

test('with a dead token, the refusal names the request and the fault instead of asking for approval', async () => {
  const fault = gitHostFault('forge-denied');
  const check = createFirstValueCheck({
    gitops: services(main, { progress: { properties: ['token'], proposal: { number: 7 } } }),
    gitHost: { proposal: () => Promise.reject(fault) } as never,
  });
  await expect(check('media/ombi' as never, ['token' as never], call)).rejects.toMatchObject({
    code: 'not-permitted',
    problem: expect.stringContaining(`can check pull request #7: ${fault.problem}`),
    next: fault.next,
  });
});
