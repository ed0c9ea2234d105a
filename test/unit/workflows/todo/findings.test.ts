import { expect, onTestFinished, test, vi } from 'vitest';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { forgetDeliveredWrites } from '../../../../src/keys/catalog/unrecorded-writes.ts';
import { startDueRotations } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { canary, clock, nightContext, openHarness } from '../../../support/harness.ts';
import { failListsOf } from '../../../support/records.ts';

const path = 'apps/web';

/** Nothing reads the key `spare`. */
function open() {
  const harness = openHarness();
  onTestFinished(() => harness.operations.close());
  harness.vault.put(
    path,
    { cookie: canary, spare: canary },
    { 'chatelaine-locations': 'cookie=vault-only,spare=vault-only' },
  );
  harness.cluster.add(externalSecret(path, [`${path}#cookie`]));
  harness.cluster.run(workload(path));
  return {
    harness,
    async night(key: string) {
      await startDueRotations(nightContext(harness), [
        { path, key, names: [path], days: 30, last: '', due: '' },
      ]);
      return harness.messages.at(-1)?.at(-1)?.state;
    },
    buttons: async () => ((await harness.ask('secret todo apps')).actions ?? []).map(({ label }) => label),
  };
}

const lastExit = { exitCode: 1, isOutOfMemory: false, startedAt: 1, finishedAt: 2 };
const crashing = { runningSince: undefined, restartCount: 3, lastExit };

test('a scheduled rotation that crashes its app gets an undo', async () => {
  const { harness, night, buttons } = open();
  harness.cluster.restartedContainers.set(path, crashing);
  expect(await night('cookie')).toBe('failure');
  expect(await buttons()).toEqual([`Undo ${path}`]);
});

test('there is no undo to a leaked value', async () => {
  const { harness, buttons } = open();
  harness.cluster.restartedContainers.set(path, crashing);
  expect((await harness.ask(`secret leaked ${path} --confirm`)).state).toBe('failure');
  expect(await buttons()).toEqual([`Sync ${path}`]);
});

test('a key that nothing reads is green, and leaves no item until it gets a reader', async () => {
  const { harness, night, buttons } = open();
  expect(await night('spare')).toBe('success');
  expect(await buttons()).toEqual([]);
  harness.cluster.add(externalSecret(path, [path]));
  expect(await buttons()).toEqual([`Sync ${path}`]);
});

test('a key that nothing reads doesn’t close the item of an earlier write', async () => {
  const { harness, buttons } = open();
  await harness.ask(`secret rotate ${path} cookie --no-restart`);
  expect((await harness.ask(`secret rotate ${path} spare`)).state).toBe('success');
  expect(await buttons()).toEqual([`Sync ${path}`]);
});

test('a write just before a seal is listed and remembered until a sync', async () => {
  const { harness, night, buttons } = open();
  const { vault, cluster, leases } = harness;
  const { records, call } = nightContext(harness);
  async function isRemembered() {
    const catalog = await new MetadataCache({ vault, clock, records }).catalog(
      cluster.externalSecrets(),
      call,
    );
    await forgetDeliveredWrites(records, catalog, call);
    return [...leases.stored.keys()].some((name) => name.startsWith('optional-write'));
  }
  const sealed = vi.spyOn(vault, 'annotate').mockImplementation(() => {
    // Ends the retries, as their deadline would.
    vi.spyOn(clock, 'sleep').mockRejectedValueOnce(fault('deadline-passed'));
    throw fault('vault-sealed');
  });
  cluster.syncs.set(path, { state: 'failed', reason: { code: 'stored-text', text: 'Vault is sealed' } });
  await night('cookie');
  sealed.mockRestore();
  cluster.syncs.clear();
  expect(await isRemembered()).toBe(true);
  expect(await buttons()).toEqual([`Sync ${path}`]);
  await harness.ask(`secret sync ${path}`);
  expect(await buttons()).toEqual([]);
  expect(await isRemembered()).toBe(false);
});

test('the list says so if it can’t look for such writes', async () => {
  const { harness } = open();
  failListsOf(harness.leases, { name: 'optional-write' });
  expect((await harness.ask('secret todo')).title).toBe('Can’t tell whether anything needs attention');
});
