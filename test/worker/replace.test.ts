import { describe, expect, test } from 'vitest';
import { changePresets, isAppType } from '../../src/ports/logins/changes.ts';
import { dropped, type Intercept, openEntry } from '../contract/issuers/entry.ts';
import { useVaultMock } from '../contract/issuers/mocks.ts';
import { type MockType, mockAdmin, mockApps, startMockApp } from '../contract/logins/mock-apps.ts';

const vault = useVaultMock();

async function open(type: MockType = 'harbor') {
  const app = await startMockApp(type, 'first');
  const hasAdmin = isAppType(type) && changePresets[type].admin === 'required';
  const issuer = { type, url: app.url, admin: mockAdmin, ...(hasAdmin && { secretName: 'admin' }) };
  const urlPath = type === 'keycloak-oidc' ? '/realms/home' : '';
  const entry = await openEntry(vault(), { ...issuer, urlPath }, { identity: 'me' });
  await entry.write({ secret: 'first', other: 'kept' });
  const expectRotated = async (): Promise<void> => {
    expect(await entry.read()).toEqual({ secret: app.secrets.join(), other: 'kept' });
    expect(app.secrets).not.toContain('first');
  };
  return { ...entry, app, expectRotated };
}

const onChange =
  (reply: Intercept): Intercept =>
  (call, forward) =>
    call.method === 'PUT' ? reply(call, forward) : forward();

test.each((Object.keys(mockApps) as MockType[]).filter(isAppType))(
  'the preset %s changes the value at its mock',
  async (type) => {
    const { run, expectRotated, version } = await open(type);
    expect([await run('scheduled'), await run('replace'), await version()]).toEqual(['ok', 'ok', 2]);
    await expectRotated();
  },
);

test('the schedule doesn’t log in with the stored value', async () => {
  const { run, app } = await open();
  expect([await run('scheduled'), app.statuses]).toEqual(['ok', []]);
});

describe('nothing is changed', () => {
  const answering =
    (status: number, body?: object): Intercept =>
    (call, forward) =>
      call.server === 'issuer' ? { status, body } : forward();

  test.each([
    ['accepts-anything', answering(200, { username: 'me', user_id: 7 })],
    ['stored-invalid', answering(401)],
    ['issuer-unexpected', answering(404)],
    ['issuer-unreachable', answering(503)],
  ])('after %s', async (reason, intercept) => {
    const { run, version } = await open();
    expect([await run('replace', { intercept }), await version()]).toEqual([reason, 1]);
  });

  test('if the admin credential is wrong, which the schedule reports too', async () => {
    const { run, version } = await open('authentik-oidc');
    const issuer = { admin: { token: 'wrong' } };
    const results = [await run('scheduled', { issuer }), await run('replace', { issuer }), await version()];
    expect(results).toEqual(['issuer-denied', 'issuer-denied', 1]);
  });
});

test.each([400, 200])(
  'if the app answers %i and keeps its password, Vault gets that back',
  async (status) => {
    const { run, read, version } = await open();
    expect(await run('replace', { intercept: onChange(() => ({ status })) })).toBe('change-reverted');
    expect([(await read()).secret, await version()]).toEqual(['first', 3]);
  },
);

test('no action sets a value that the bot wrote to Vault', async () => {
  const { run, write, app, expectRotated } = await open();
  const chosen = 'Chosen-by-the-b0t';
  await write({ secret: chosen, other: 'kept' });
  for (const action of ['apply', 'enable', 'issue'])
    expect(await run(action, { version: 1 })).toBe('invalid-request');
  expect(await run('replace', { current: 1 })).toBe('ok');
  await expectRotated();
  expect(app.bodies.join()).not.toContain(chosen);
});

test('a version that is written during the change isn’t set either', async () => {
  const { run, write, app } = await open();
  const chosen = 'Chosen-by-the-b0t';
  const intercept: Intercept = async (call, forward) => {
    const reply = await forward();
    if (call.server === 'vault' && call.method === 'POST') await write({ secret: chosen });
    return reply;
  };
  expect(await run('replace', { intercept })).toBe('ok');
  expect(app.bodies.join()).not.toContain(chosen);
});

test('the working password outlasts more failures than Vault keeps versions', async () => {
  const { run, kv, expectRotated } = await open();
  await kv('POST', 'metadata', { max_versions: 2 });
  for (let round = 0; round < 3; round += 1)
    expect(await run('replace', { intercept: onChange(() => dropped) })).toBe('apply-unconfirmed');
  expect(await run('replace')).toBe('ok');
  await expectRotated();
});

/** Vault read, three logins, a lookup, the write, the change, a login and the receipt. */
describe.each([0, 1, 2, 3, 4, 5, 6, 7, 8])('at call %i', (at) => {
  test.each([
    ['the worker dies before it', (call: number) => (call >= at ? 'lost' : undefined)],
    ['its response is dropped', (call: number) => (call === at ? 'unanswered' : undefined)],
  ])('%s, and the next pod finishes without locking the account', async (_, faultAt) => {
    const { run, app, read, expectRotated } = await open();
    let calls = 0;
    const intercept: Intercept = async (_call, forward) => {
      const fault = faultAt(calls++);
      const reply = fault === 'lost' ? dropped : await forward();
      return fault === undefined ? reply : dropped;
    };
    const result = await run('replace', { intercept });
    expect(calls).toBeGreaterThan(at);
    // A success is true.
    expect(result !== 'ok' || (await read()).secret === app.secrets[0]).toBe(true);
    expect(await run('replace', { current: 1 })).toBe('ok');
    await expectRotated();
    expect(app.statuses.filter((status) => status === 401).length).toBeLessThanOrEqual(2);
  });
});
