import { describe, expect, test } from 'vitest';
import { findRaftProblems } from '../../../../../commands/vault/status/health.ts';
import { readRaft } from '../../../../../src/adapters/clients/vault/raft.ts';
import type { RaftStatus } from '../../../../../src/core/ports/vault.ts';
import { call } from './names.ts';

async function read(status: number, body: unknown): Promise<RaftStatus> {
  return readRaft({ send: async () => ({ status, body, isJson: true, header: () => undefined }) }, call());
}

const server = (more: object = {}) => ({
  id: 'vault-0',
  name: 'vault-0',
  address: '10.0.0.1:8201',
  node_status: 'alive',
  last_contact: '0s',
  last_term: 3,
  last_index: 1200,
  healthy: true,
  status: 'leader',
  version: '2.4.0',
  ...more,
});

describe('the Raft state', () => {
  test('includes the role, lag and last contact of each peer', async () => {
    const servers = {
      'vault-10': server({ id: 'vault-10', status: 'non-voter', last_index: 1210 }),
      'vault-0': server(),
      'vault-2': server({ status: 'voter', last_index: 900, healthy: false, last_contact: '1m12.5s' }),
    };
    expect(
      await read(200, {
        data: { healthy: false, failure_tolerance: 1, leader: 'vault-0', voters: [], servers },
      }),
    ).toEqual({
      state: 'known',
      mayLose: 1,
      peers: [
        { name: 'vault-0', role: 'leader', healthy: true, entriesBehind: 0, lastContactMs: 0 },
        { name: 'vault-2', role: 'voter', healthy: false, entriesBehind: 300, lastContactMs: 72_500 },
        { name: 'vault-10', role: 'non-voter', healthy: true, entriesBehind: 0, lastContactMs: 0 },
      ],
    });
  });

  const random = '51be338e-5bbe-0e84-1c4a-04553f8f1d41';
  test.each([
    [random, 'vault-1.vault-internal:8201', 'vault-1'],
    [random, '10.0.0.1:8201', random],
    ['attic', 'vault-1.vault-internal:8201', 'attic'],
  ])('names the peer %s at %s as %s', async (id, address, name) => {
    const data = { failure_tolerance: 0, leader: id, servers: { [id]: server({ address }) } };
    expect(await read(200, { data })).toMatchObject({ peers: [{ name }] });
  });

  test('doesn’t make a node an outsider because the configuration numbers the pods differently', async () => {
    const servers = {
      [random]: server({ address: 'vault-0.vault-internal:8201' }),
      [random.replace('5', '6')]: server({ address: 'vault-1.vault-internal:8201' }),
    };
    const raft = await read(200, { data: { failure_tolerance: 0, leader: random, servers } });
    const replicas = ['vault-1', 'vault-2'].map((name) => ({ name, state: 'standby' }));
    expect(findRaftProblems(raft, replicas).outsiders).toEqual([]);
  });

  test.each([
    [400, { errors: ['raft storage is not in use'] }, 'Vault doesn’t use Raft storage'],
    [404, { errors: ['1 error occurred:\n\t* unsupported path\n\n'] }, 'Vault doesn’t use Raft storage'],
    [404, { errors: [] }, 'Raft autopilot is disabled'],
    [
      403,
      { errors: ['permission denied'] },
      'the bot’s Vault policy doesn’t grant read access to sys/storage/raft/autopilot/state',
    ],
    [200, { data: { servers: 'none' } }, 'Vault returned an unrecognised response'],
    [503, { errors: ['Vault is sealed'] }, 'Vault is sealed'],
  ])('is unknown after status %i, and the reason is reported', async (status, body, why) => {
    expect(await read(status, body)).toEqual({
      state: 'unknown',
      why,
      isAbsent: why.endsWith('Raft storage') || undefined,
    });
  });
});
