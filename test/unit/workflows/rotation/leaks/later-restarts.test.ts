import { expect, test, vi } from 'vitest';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { canary, openHarness, shownText } from '../../../../support/harness.ts';

test('the preview of a leak says if the search for later restarts fails', async () => {
  const path = 'shop/web';
  const harness = openHarness({ page: true });
  harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=external' });
  harness.cluster.add(externalSecret(path, [`${path}#token`], { editedAt: Date.now(), syncsSince: 1 }));
  harness.cluster.run(workload(path));
  vi.spyOn(harness.cluster, 'predictEffects').mockRejectedValue(fault('kubernetes-denied', 'no access'));
  expect(shownText(await harness.ask(`secret leaked ${path}`))).toContain(
    `Can’t tell which workloads use ${path}: no access`,
  );
});

test('an ExternalSecret that has never synced isn’t called edited', async () => {
  const path = 'shop/web';
  const harness = openHarness();
  harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=vault-only' });
  const ready = { status: 'False', reason: 'SecretSyncedError', message: '' };
  const unsynced = { ready, refreshTime: undefined, syncedResourceVersion: undefined };
  harness.cluster.add(
    externalSecret(path, [`${path}#other`], { ...unsynced, editedAt: Date.now(), syncsSince: 1 }),
  );
  harness.cluster.run(workload(path));
  const plan = shownText(await harness.ask(`secret leaked ${path} --dry-run`));
  expect(plan).toContain(`kv/${path} (as v8)`);
  expect(plan).not.toContain('edited');
});
