/** A leak is reported after its value has left the newest version. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { enterValue } from '../../../../support/fake-logins.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { canary, type Harness, openHarness, shownText } from '../../../../support/harness.ts';
import { leakItems } from '../../../../support/leak-items.ts';

const path = 'shop/web';
const located = { 'chatelaine-locations': 'token=vault-only' };
const reads = { names: [{ path, how: 'data', property: 'token' }], extracts: [{ path, how: 'extract' }] };

function open(how: keyof typeof reads, custom: Record<string, string> = located): Harness {
  const harness = openHarness({ page: true });
  harness.vault.put(path, { token: canary }, custom, 1);
  harness.cluster.add(externalSecret(path, [], { reads: reads[how], syncedResourceVersion: '1-a' }));
  harness.cluster.run(workload(path));
  return harness;
}

const mark = ({ vault }: Harness, what: 'deleted' | 'undeleted' | 'destroyed') =>
  vault.store.mark(path, [1], what, 'somebody');

const removals = {
  'a deleted version': (harness: Harness) => mark(harness, 'deleted'),
  'a destroyed version': (harness: Harness) => mark(harness, 'destroyed'),
  'a write without it': ({ vault }: Harness) => vault.overwrite(path, { url: 'https://example.org' }),
};

describe.each(['names', 'extracts'] as const)('if the ExternalSecret %s the key', (how) => {
  describe.each(Object.entries(removals))('after %s', (_removal, remove) => {
    test.each([path, `${path} token`])('leaked %s lists the key, and the advice warns', async (scope) => {
      const harness = open(how);
      remove(harness);
      expect(shownText(await harness.ask(`secret status ${path}`))).not.toContain('reported as leaked');
      const result = shownText(await harness.ask(`secret leaked ${scope} --confirm`));
      expect(result).toContain('The leak is recorded');
      expect((await leakItems(harness)).map(({ key }) => key)).toContain('token');
      expect(shownText(await harness.ask(`secret status ${path}`))).toMatch(/reported as leaked.*back/s);
    });
  });

  test('the list offers no rotation while the version is deleted, because it would be refused', async () => {
    const harness = open(how);
    mark(harness, 'deleted');
    await harness.ask(`secret leaked ${path} --confirm`);
    expect((await leakItems(harness)).map(({ next }) => next)).toEqual(['inspect', 'inspect']);
  });

  test('an undelete leaves only the key’s item, and a rotation closes that', async () => {
    const harness = open(how);
    mark(harness, 'deleted');
    await harness.ask(`secret leaked ${path} --confirm`);
    mark(harness, 'undeleted');
    expect(await leakItems(harness)).toMatchObject([{ key: 'token', next: 'rotate' }]);
    await harness.ask(`secret rotate ${path} token`);
    expect(await leakItems(harness)).toEqual([]);
  });

  test('the leak of a deleted path is listed until a person confirms the replacement', async () => {
    const harness = open(how);
    harness.vault.store.remove(path, 'somebody');
    expect(shownText(await harness.ask(`secret leaked ${path} --confirm`))).toContain('The leak is recorded');
    expect(shownText(await harness.ask(`secret status ${path}`))).toContain('reported as leaked');
    harness.vault.overwrite(path, { token: canary });
    expect(await leakItems(harness)).toMatchObject([{ secret: path, next: 'confirm' }]);
    await harness.ask(`secret leaked ${path} --replaced --confirm`);
    expect(await leakItems(harness)).toEqual([]);
  });
});

test.each([{}, { url: 'https://example.org' }])(
  'a named key that a write removed is recorded although no workload has it (left: %j)',
  async (left) => {
    const harness = open('extracts');
    harness.cluster.workloads.length = 0;
    harness.vault.overwrite(path, left);
    expect(shownText(await harness.ask(`secret leaked ${path} token --confirm`))).toContain(
      'The leak is recorded',
    );
    expect((await leakItems(harness)).map(({ key }) => key)).toEqual(['token']);
  },
);

test.each([
  ['the whole secret, if a failing Secret keeps it', path, {}],
  ['that key, if the Secret has never synced', `${path} token`, { refreshTime: undefined }],
])('a removed key that no pod has is covered by a report of %s', async (_what, scope, more) => {
  const harness = open('extracts');
  harness.cluster.workloads.length = 0;
  const ready = { status: 'False', reason: 'SecretSyncedError', message: 'could not update secret' };
  harness.cluster.add(externalSecret(path, [], { reads: reads.extracts, ready, ...more }));
  harness.vault.overwrite(path, { url: 'https://example.org' });
  await harness.ask(`secret leaked ${scope} --confirm`);
  expect((await leakItems(harness)).map(({ key }) => key)).toContain('token');
});

test.each([{}, { url: 'https://example.org' }])(
  'nothing advises a rotation or a set of a removed key that would be refused (left: %j)',
  async (left) => {
    const harness = open('extracts');
    harness.vault.overwrite(path, left);
    const result = shownText(await harness.ask(`secret leaked ${path} token --confirm`));
    expect(result).not.toContain('secret set');
    expect(shownText(await harness.ask('secret todo --kind leaked'))).toContain('no longer in Vault');
  },
);

test('a named key that both Vault and the ExternalSecret have dropped is recorded', async () => {
  const harness = open('names');
  harness.cluster.add(externalSecret(path, [`${path}#url`]));
  harness.vault.overwrite(path, { url: 'https://example.org' });
  expect(shownText(await harness.ask(`secret leaked ${path} token --confirm`))).toContain(
    'The leak is recorded',
  );
  expect((await leakItems(harness)).map(({ key }) => key)).toEqual(['token']);
});

describe('a vendor’s token that a write has removed', () => {
  function afterRemoval(how: keyof typeof reads): Harness {
    const harness = open(how, { 'chatelaine-locations': 'token=external,url=not-secret,cookie=vault-only' });
    harness.cluster.workloads.length = 0;
    harness.vault.overwrite(path, { url: 'https://example.org', cookie: canary });
    return harness;
  }

  test('is covered by a report of the whole secret, although no pod has it', async () => {
    const harness = afterRemoval('extracts');
    await harness.ask(`secret leaked ${path} --confirm`);
    expect(await leakItems(harness)).toContainEqual(
      expect.objectContaining({ key: 'token', next: 'revoke' }),
    );
  });

  test('has to be revoked once a new one is entered', async () => {
    const harness = afterRemoval('names');
    onTestFinished(() => harness.operations.close());
    await enterValue(harness, 'new', undefined, { path, key: 'token' });
    const { facts } = await harness.run(harness.read(`secret todo ${path}`));
    expect(facts().todo).toContainEqual(expect.objectContaining({ kind: 'revocation', key: 'token' }));
  });

  test('is named by its own version, on the list and on the result’s button', async () => {
    const harness = afterRemoval('names');
    onTestFinished(() => harness.operations.close());
    harness.cluster.run(workload(path));
    const { actions } = await enterValue(harness, 'new', undefined, { path, key: 'token' });
    expect(actions.at(-1).command.line).toMatch(/revoked .*--version 1/);
    const { facts } = await harness.run(harness.read(`secret todo ${path}`));
    expect(facts().todo).toMatchObject([{ kind: 'revocation', version: 1 }]);
  });

  test('is mentioned if Vault doesn’t answer about the older versions', async () => {
    const harness = afterRemoval('names');
    onTestFinished(() => harness.operations.close());
    const versionKeys = harness.vault.versionKeys.bind(harness.vault);
    harness.vault.versionKeys = (at, version, call) =>
      version === 1
        ? Promise.reject(fault('vault-unreachable', 'no answer'))
        : versionKeys(at, version, call);
    expect(shownText(await enterValue(harness, 'new', undefined, { path, key: 'token' }))).toContain(
      'Can’t tell whether “token” had an earlier value: no answer.',
    );
  });
});

describe('a deleted version of which no key is known', () => {
  async function reported(): Promise<Harness> {
    const harness = open('extracts', {});
    mark(harness, 'deleted');
    await harness.ask(`secret leaked ${path} --confirm`);
    return harness;
  }

  test('is listed, and the advice to undelete it warns', async () => {
    const harness = await reported();
    expect(await leakItems(harness)).toMatchObject([{ path, version: 1, next: 'inspect' }]);
    expect(shownText(await harness.ask(`secret status ${path}`))).toMatch(/Warning: these.*kv undelete/s);
  });

  test.each([
    ['an undelete', (harness: Harness) => mark(harness, 'undeleted')],
    ['a copy', ({ vault }: Harness) => vault.overwrite(path, { token: canary })],
  ])('stays listed after %s and a sync, and its button reports the keys', async (_how, bringBack) => {
    const harness = await reported();
    bringBack(harness);
    await harness.ask(`secret sync ${path} --restart`);
    expect(await leakItems(harness)).toMatchObject([{ path, version: 1, next: 'rotate' }]);
    const { actions: [button] = [] } = await harness.ask('secret todo --kind leaked');
    const { actions: [confirm] = [] } = await harness.ask(button.command);
    await harness.ask(confirm.command);
    expect((await leakItems(harness)).map(({ key }) => key)).toEqual(['token']);
  });

  test('is closed once the bot has replaced and delivered every key', async () => {
    const harness = await reported();
    mark(harness, 'undeleted');
    await harness.ask(`secret rotate ${path} token --location vault-only --no-restart`);
    expect(await leakItems(harness)).toHaveLength(1);
    await harness.ask(`secret sync ${path}`);
    expect(await leakItems(harness)).toEqual([]);
  });

  test('can be withdrawn', async () => {
    const harness = await reported();
    expect((await harness.ask(`secret leaked ${path} --withdraw --confirm`)).state).toBe('success');
    expect(harness.vault.store.entry(path).custom).toEqual({});
  });

  test('can be dismissed', async () => {
    const harness = await reported();
    await harness.ask(`secret dismiss ${path} --kind leaked --reason replaced`);
    expect(await leakItems(harness)).toEqual([]);
  });
});

test.each([path, `${path} token`])(
  'leaked %s covers a deleted version that the ExternalSecret has never synced',
  async (scope) => {
    const harness = open('names', {});
    harness.cluster.add(externalSecret(path, [], { reads: reads.names, refreshTime: undefined }));
    mark(harness, 'deleted');
    await harness.ask(`secret leaked ${scope} --confirm`);
    mark(harness, 'undeleted');
    expect((await leakItems(harness)).map(({ key }) => key)).toContain('token');
  },
);
