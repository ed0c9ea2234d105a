import { expect, test } from 'vitest';
import { KeyName, VaultPath } from '../../../../../src/core/names/names.ts';
import { scheduledBatchState } from '../../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { admin, canary, type Harness, openHarness, shownText } from '../../../../support/harness.ts';
import { writesBesideLeakRecords } from '../../../../support/read-card.ts';

const paths = ['apps/a', 'apps/b', 'apps/c'];

function runSchedule({ operations }: Harness) {
  const key = KeyName.parse('token');
  const due = paths.map((target) => ({ target, path: VaultPath.parse(target), key }));
  const settings = {
    rotationsPerDay: 5,
    pauseSeconds: 0,
    syncSeconds: 5,
    rolloutSeconds: 5,
    settleSeconds: 0,
    watchSeconds: 0,
  };
  const state = scheduledBatchState(due, { since: new Date().toISOString(), settings }, {});
  const request = { actor: admin, requestId: 'ab12cd34', replyTo: { surface: 'test' }, locks: [] };
  return operations.start({ ...request, id: 'ab12cd34', kind: 'rotate-many', state });
}

test.each([
  ['a batch', (harness: Harness) => harness.ask('secret rotate apps/* --confirm')],
  ['secret leaked', (harness: Harness) => harness.ask('secret leaked apps --confirm')],
  ['scheduled rotation', runSchedule],
])('%s skips a path with generated values, says why, and rotates the others', async (_what, run) => {
  const harness = openHarness();
  for (const path of paths) {
    harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=vault-only' }, 2);
    harness.cluster.add(externalSecret(path, [`${path}#token`]));
    harness.cluster.run(workload(path));
  }
  const generated = [{ by: 'generator', name: 'Password/database' }] as const;
  harness.cluster.add(externalSecret('apps/b', ['apps/b#token'], { generated }));
  const card = await run(harness);
  expect(card?.state).toBe('warning');
  expect(card && shownText(card)).toContain(
    'would also replace generated values in apps/b (generator Password/database)',
  );
  expect(harness.cluster.marks).toEqual(['apps/a', 'apps/c']);
  expect(writesBesideLeakRecords(harness).filter((write) => write.includes('apps/b'))).toEqual([]);
});
