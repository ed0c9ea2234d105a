import { expect, test } from 'vitest';
import { SecretIndex } from '../../../../../src/adapters/external-secrets/secret-index.ts';
import { awaitStandbys } from '../../../../../src/adapters/external-secrets/sync/await-standbys.ts';
import type { Replication } from '../../../../../src/core/ports/vault.ts';
import { reasonSaying } from '../../../../support/reasons.ts';
import { call, manifest, name, startCluster } from '../../cluster.ts';
import { data, identity, secretSummary, store } from '../../manifests.ts';

/** Two nodes. The active one is at index 10, and the standby reports `indexes` in turn. */
function replication(
  indexes: (number | undefined)[],
  standby: object = {},
  release: object = {},
): Replication {
  const node = { address: '', product: 'openbao', version: '2.5.0', ...release } as const;
  return {
    replicas: async () => [
      { ...node, name: 'bao-0', state: 'active' },
      { ...node, name: 'bao-1', state: 'standby', ...standby },
    ],
    appliedIndex: async ({ state }) => (state === 'active' ? 10 : indexes.shift()),
  };
}

/** The bot only knows one address, and Raft has these peers. */
function behindOneAddress(...roles: string[]): Replication {
  const address = 'http://vault.security.svc:8200';
  return {
    ...replication([]),
    replicas: async () => [{ name: 'vault', address, product: 'openbao', version: '2.5.0', state: 'active' }],
    raft: async () =>
      roles.length === 0
        ? { state: 'unknown', why: 'Vault doesn’t use Raft storage' }
        : { state: 'known', peers: roles.map((role, index) => ({ name: `bao-${index}`, role })) },
  };
}

function check(nodes: Replication, { server = 'http://vault.security.svc:8200', mark = 'earlier' } = {}) {
  const index = new SecretIndex({ ...identity, addresses: [server] });
  index.putStore(store('vault', { path: 'kv', server }));
  const secret = secretSummary('app/app', {
    spec: data('app'),
    metadata: { annotations: { 'force-sync': mark } },
  });
  let now = 0;
  const clock = {
    now: () => now,
    monotonic: () => now,
    async sleep(ms: number) {
      now += ms;
    },
  };
  return awaitStandbys({ index, clock, replication: nodes }, secret, 'op-1', call());
}

test.each<[string, Replication, object?]>([
  ['the standby catches up', replication([8, 9, 10])],
  ['OpenBao has one Raft node', behindOneAddress('leader')],
  ['OpenBao has no Raft peers to report', behindOneAddress()],
  [
    'the store avoids unlisted standbys',
    behindOneAddress('leader', 'voter'),
    { server: 'http://vault-active.security.svc:8200' },
  ],
  ['the other node is sealed', replication([], { state: 'sealed' })],
  ['OpenBao is older than 2.5', replication([], {}, { version: '2.4.4' })],
  ['the server is HashiCorp Vault', replication([], {}, { product: 'hashicorp' })],
  ['the store uses the active Service', replication([]), { server: 'http://vault-active.security.svc:8200' }],
])('a sync can be verified if %s', async (_title, nodes, options) => {
  expect(await check(nodes, options)).toBeUndefined();
});

test.each<[string, Replication, object?]>([
  ['the standby stays behind', replication(Array.from({ length: 100 }, () => 9))],
  ['Raft has a standby that isn’t listed', behindOneAddress('leader', 'voter')],
  ['no node reports its version', replication([], {}, { version: undefined })],
  ['a node is unreachable', replication([], { state: 'unreachable' })],
  [
    'the host name only contains the letters of “active”',
    replication([]),
    { server: 'https://interactive.test' },
  ],
  ['it started before the check', replication([10]), { mark: 'op-1' }],
])('a sync is unverifiable if %s', async (_title, nodes, options) => {
  expect(await check(nodes, options)).toMatchObject({ code: 'standby-read' });
});

test('a sync that may have read from a standby is not reported as live', async () => {
  const { adapter } = await startCluster({
    objects: [manifest('media/jellyfin')],
    options: { replication: { ...replication([]), appliedIndex: async () => undefined } },
  });
  const ticket = await adapter.secretSync.forceSync(name('media/jellyfin'), 'op-1', call());
  expect(await adapter.secretSync.awaitSync(ticket, call())).toEqual({
    state: 'unverifiable',
    reason: reasonSaying('had reached bao-1'),
  });
});
