import { expect, test } from 'vitest';
import { setOperation } from '../../../../../src/changes/operations/set/set.ts';
import type { SetState } from '../../../../../src/changes/operations/set/state.ts';
import { PendingValues } from '../../../../../src/changes/write/pending-values.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { KeyName, VaultPath } from '../../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../../src/core/secret-value.ts';
import { permissionsFrom } from '../../../../../src/engine/permissions/check-permission.ts';
import { startEngine } from '../../../../support/engine.ts';
import { FakeCertificates } from '../../../../support/fake-certificates.ts';
import { clusterPorts, FakeCluster } from '../../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../../support/fake-flux.ts';
import { FakeLeases } from '../../../../support/fake-leases.ts';
import { FakeVault } from '../../../../support/fake-vault.ts';
import { admin, grant } from '../../../../support/harness.ts';
import { recordsIn } from '../../../../support/records.ts';

/*
 * The bot pod that had the value has crashed. Another pod resumes from the journal, which never contains values.
 */

const path = VaultPath.parse('media/jellyfin');
const name = KeyName.parse('api-key');

function stateAt(write: SetState['write']): SetState {
  return {
    target: 'media/jellyfin',
    mount: 'kv',
    path,
    properties: [{ name }],
    before: 7,
    write,
    readers: [],
    databaseUsers: [],
    consumers: [],
    syncMs: 1_000,
    rolloutMs: 1_000,
    warnings: [],
  };
}

async function takeOver(vault: FakeVault, write: SetState['write'], pendingValues = new PendingValues()) {
  const leases = new FakeLeases();
  const permissions = permissionsFrom([grant(0, admin.id, ['set'], ['*'])], {
    secretSync: new FakeCluster(),
    deployer: new FakeFlux(),
  });
  const { operations } = startEngine({
    records: recordsIn(leases),
    ports: {
      vault,
      ...clusterPorts(new FakeCluster()),
      deployer: new FakeFlux(),
      certificates: new FakeCertificates(),
      permissions,
    },
    surface: {
      show: async () => ({ at: 'test' }),
      update: async () => undefined,
      remove: async () => undefined,
      reply: async () => undefined,
    },
    clock: systemClock,
    kinds: [setOperation(pendingValues)],
    owner: 'second',
    leaseSeconds: 15,
    takesOver: false,
  });
  const request = { actor: admin, requestId: 'r', replyTo: { surface: 'test' }, locks: [] };
  const card = await operations.start({ ...request, id: 'r', kind: 'set', state: stateAt(write) });
  await operations.close();
  return card;
}

function vaultAt(versions: number): FakeVault {
  const vault = new FakeVault(Date.now);
  vault.put('media/jellyfin', { 'api-key': 'before' }, {}, versions);
  return vault;
}

test('a new version may be the bot’s or someone else’s', async () => {
  const vault = vaultAt(8);
  const card = await takeOver(vault, { state: 'intended' });
  expect(card?.state).toBe('warning');
  expect(JSON.stringify(card)).toContain('someone else may have written it');
  expect((await vault.metadata(path)).custom['chatelaine-versions']).toMatch(/^v8=\?\|/);
});

test.each(['intended', 'waiting'] as const)(
  'without a new version, after %s, the person has to enter the value again',
  async (state) => {
    const vault = vaultAt(7);
    const card = await takeOver(vault, { state });
    expect(card?.state).toBe('failure');
    expect(JSON.stringify(card)).toContain('was not set');
    expect(JSON.stringify(card)).toContain('"/secret set media/jellyfin"');
    expect(vault.writes).toEqual([]);
  },
);

test('a version that was written before the crash is delivered', async () => {
  const card = await takeOver(vaultAt(8), { state: 'written', version: 8 });
  expect(JSON.stringify(card)).toContain('Version 8 is in Vault');
});

test('values are dropped when the write has finished', async () => {
  const pendingValues = new PendingValues();
  const result = pendingValues.add('r', new Map([[name, new SecretValue('CANARY-held')]]));
  await takeOver(vaultAt(7), { state: 'waiting' }, pendingValues);
  expect(await result).toEqual({ state: 'written', version: 8 });
  expect(pendingValues.get('r')).toBeUndefined();
});
