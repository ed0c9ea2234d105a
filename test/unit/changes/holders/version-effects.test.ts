import { describe, expect, test } from 'vitest';
import { externalSecret, objectName, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const refused = { state: 'failed', reason: { code: 'sync-failed', cause: 'permission-denied' } } as const;

/** Two apps use one key each of the same Secret. The version that both of them have is verified. */
async function twoApps() {
  const harness = openHarness();
  harness.vault.put('shop/app', { a: 'old', b: 'old' });
  harness.cluster.add(externalSecret('shop/app', ['shop/app#a', 'shop/app#b']));
  for (const key of ['a', 'b'])
    harness.cluster.run(workload(`shop/uses-${key}`, { references: [{ use: 'env', keys: [key] }] }), 'app');
  await harness.ask('secret sync shop/app --restart');
  harness.cluster.restarted.length = 0;
  const rotateWithoutSync = async (key: string) => {
    harness.cluster.syncs.set('shop/app', refused);
    await harness.ask(`secret rotate shop/app ${key} --location vault-only`);
    harness.cluster.syncs.clear();
  };
  return { harness, rotateWithoutSync };
}

describe('after an unverified rotation', () => {
  test('sync and status only concern the app that uses the rotated key', async () => {
    const { harness, rotateWithoutSync } = await twoApps();
    await rotateWithoutSync('a');
    const status = wordsOf(await harness.ask('secret status shop/app'));
    expect(status).toContain('uses-a');
    expect(status).not.toContain('uses-b');
    expect((await harness.ask('secret sync shop/app')).state).toBe('success');
    expect(harness.cluster.restarted).toEqual(['shop/uses-a']);
  });

  test('sync delivers the keys of every unverified version', async () => {
    const { harness, rotateWithoutSync } = await twoApps();
    await rotateWithoutSync('a');
    await rotateWithoutSync('b');
    await harness.ask('secret sync shop/app');
    expect(harness.cluster.restarted.toSorted()).toEqual(['shop/uses-a', 'shop/uses-b']);
  });

  test('sync also restarts an app that is older than a version that someone else wrote', async () => {
    const { harness, rotateWithoutSync } = await twoApps();
    harness.vault.overwrite('shop/app', { a: 'old', b: 'new' });
    await rotateWithoutSync('a');
    await harness.ask('secret sync shop/app');
    expect(harness.cluster.restarted.toSorted()).toEqual(['shop/uses-a', 'shop/uses-b']);
  });

  test('sync restarts every app if the keys of the earlier version can’t be read', async () => {
    const { harness, rotateWithoutSync } = await twoApps();
    await rotateWithoutSync('a');
    harness.vault.fails.set('versionKeys', fault('vault-deleted'));
    await harness.ask('secret sync shop/app');
    expect(harness.cluster.restarted.toSorted()).toEqual(['shop/uses-a', 'shop/uses-b']);
  });
});

describe('a rotation after one that restarted nothing', () => {
  const rotate = (what: string) => `secret rotate shop/app ${what} --location vault-only`;

  test('of another key leaves the outdated app for status and sync to find', async () => {
    const { harness } = await twoApps();
    await harness.ask(rotate('a --no-restart'));
    expect((await harness.ask(rotate('b'))).state).toBe('success');
    expect((await harness.ask('secret status shop/app')).state).not.toBe('success');
    expect((await harness.ask('secret sync shop/app')).state).toBe('success');
    expect(harness.cluster.restarted).toEqual(['shop/uses-b', 'shop/uses-a']);
    expect(harness.vault.secrets.get('shop/app')?.custom['chatelaine-proven']).toBe('v9');
  });

  test('of another key isn’t verified if an ExternalSecret of the first key is left out', async () => {
    const { harness } = await twoApps();
    harness.cluster.add(externalSecret('shop/only-a', ['shop/app#a']));
    harness.cluster.syncs.set('shop/only-a', refused);
    await harness.ask(rotate('a'));
    harness.cluster.run(workload('shop/uses-both'), 'app');
    harness.cluster.workloads.splice(0, 2);
    expect((await harness.ask(rotate('b'))).state).toBe('success');
    expect(harness.vault.secrets.get('shop/app')?.custom['chatelaine-proven']).toBe('v7');
  });

  test.each([
    ['of the same key', rotate('a')],
    ['of both keys', rotate('a b')],
    ['in a batch', 'secret rotate shop/* --confirm'],
    ['after a leak', 'secret leaked shop/app --confirm'],
  ])('%s is verified', async (_, command) => {
    const { harness } = await twoApps();
    harness.vault.secrets.get('shop/app')!.custom['chatelaine-locations'] = 'a=vault-only,b=vault-only';
    await harness.ask(rotate('a --no-restart'));
    expect((await harness.ask(command)).state).toBe('success');
    expect(harness.vault.secrets.get('shop/app')?.custom['chatelaine-proven']).toBe('v9');
  });
});

describe.each(['status', 'sync'])('%s isn’t a success', (command) => {
  test('if an ExternalSecret may read the path at an unknown Vault URL', async () => {
    const { harness } = await twoApps();
    expect((await harness.ask(`secret ${command} shop/app`)).state).toBe('success');
    harness.cluster.otherReaders.push(objectName('home/elsewhere'));
    const card = await harness.ask(`secret ${command} shop/app`);
    expect(card.state).not.toBe('success');
    expect(wordsOf(card)).toContain('home/elsewhere');
  });

  test('if the effect on a Secret is unknown', async () => {
    const { harness } = await twoApps();
    harness.cluster.predictEffects = async ({ path }) =>
      harness.cluster.readersOf(path).map((reader) => ({
        reader,
        state: 'unknown',
        doubt: { code: 'unknown-fields', fields: ['future'] },
      }));
    const card = await harness.ask(`secret ${command} shop/app`);
    expect(card.state).not.toBe('success');
    expect(wordsOf(card)).toContain('sets `future`');
  });
});
