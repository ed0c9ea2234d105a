import { expect, onTestFinished, test } from 'vitest';
import { deleteDueCredentials } from '../../../../../src/changes/operations/revocation/delete-disabled.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { permissionsFrom } from '../../../../../src/engine/permissions/check-permission.ts';
import { createFreezeChecks } from '../../../../../src/workflows/freeze/check.ts';
import { clusterPorts } from '../../../../support/fake-cluster.ts';
import { openWithIssuers } from '../../../../support/fake-issuers.ts';
import { fastClock } from '../../../../support/fast-clock.ts';
import { onlyView } from '../../../../support/fleet-of-one.ts';
import { wordsOf } from '../../../../support/read-card.ts';

async function afterRotation() {
  const { harness, worker, issuers } = openWithIssuers();
  onTestFinished(() => harness.operations.close());
  await harness.ask('secret rotate media/backups');
  const { vault, cluster, flux: deployer, certificates, freezes } = harness;
  const permissions = permissionsFrom([], { secretSync: cluster, deployer });
  const { fleet } = onlyView({
    ...clusterPorts(cluster),
    vault,
    worker,
    deployer,
    certificates,
    permissions,
  });
  /** Returns the state of the old key, and that of its record. */
  async function runOnDay(day: number) {
    const clock = { ...fastClock(20), now: () => Date.now() + day * 86_400_000 };
    const createFreezeCheck = () => createFreezeChecks({ freezes, permissions, clock });
    await deleteDueCredentials(
      { fleet, createFreezeCheck, clock, log: silentLog },
      { signal: new AbortController().signal, requestId: 'leader' },
    );
    return [
      issuers.keys['k7'],
      vault.secrets.get('media/backups')?.custom['chatelaine-old-v7-s3-key']?.split('|')[0],
    ];
  }
  return { harness, issuers, runOnDay };
}

test('a disabled key is deleted once it is due, not frozen, and its issuer answers', async () => {
  const { harness, issuers, runOnDay } = await afterRotation();
  const kept = ['disabled', 'disabled'];
  expect(await runOnDay(6)).toEqual(kept);
  await harness.ask('secret freeze media --reason audit');
  expect(await runOnDay(8)).toEqual(kept);
  await harness.ask('secret thaw media');
  issuers.fail('prune', 'issuer-unreachable');
  expect(await runOnDay(9)).toEqual(kept);
  issuers.on.prune = undefined;
  expect(await runOnDay(10)).toEqual([undefined, undefined]);
});

test('a key that someone has enabled again becomes open work', async () => {
  const { issuers, runOnDay } = await afterRotation();
  issuers.keys['k7'] = 'active';
  expect(await runOnDay(8)).toEqual(['active', 'unknown']);
});

test('a key whose version has left Vault becomes open work', async () => {
  const { issuers, runOnDay } = await afterRotation();
  issuers.fail('prune', 'version-unavailable');
  expect(await runOnDay(8)).toEqual(['disabled', 'unknown']);
});

test.each([
  ['disabled|2020-01-01T00:00:00Z', 'overdue for deletion'],
  ['disabled|soon', 'may still be valid'],
])('the to-do list shows the record %s', async (text, words) => {
  const { harness } = await afterRotation();
  harness.vault.secrets.get('media/backups')!.custom['chatelaine-old-v7-s3-key'] = text;
  expect(wordsOf(await harness.ask('secret todo media'))).toContain(words);
});
