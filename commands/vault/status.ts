/** `vault status`: shows the health of Vault. */

import { z } from 'zod';
import type { ResultFacts } from '../../src/core/result.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { uncheckedSources } from '../../src/dispatcher/query-facts.ts';
import { reportFreezes } from '../../src/dispatcher/signed-state.ts';
import { describeOutage } from '../../src/incidents/seal-wording.ts';
import { staleCacheLines } from '../../src/ports/cluster.ts';
import type { Store } from '../../src/ports/secret-sync.ts';
import type { VaultStatus } from './status-cards.ts';
import { isBroken, isHealthy, jsonPartsOf, peerOf, storeName, vaultStatusCard } from './status-cards.ts';

/** Queries each Vault node directly, because the Service in front of the nodes hides the sealed ones. */
export const status = defineCommand({
  name: 'vault status',
  notDone: () => 'Couldn’t get the Vault status',
  summary: 'Show the health of Vault and the secret stores',
  examples: ['vault status'],
  permission: 'read',
  writes: false,
  args: z.object({}),
  positional: [],
  async handler(context) {
    const { vault, cluster, secretSync, permissions, actor, clock, call } = context;
    const [replicas, raft, { lines: frozen, freezes }] = await Promise.all([
      vault.replicas(call),
      vault.raft(call),
      reportFreezes(context),
    ]);
    const { ready } = cluster.health();
    const vaultStatus = {
      replicas,
      raft,
      session: vault.session(),
      stores: ready ? secretSync.stores() : [],
      secrets: ready ? secretSync.externalSecrets() : [],
      staleCacheNotes: staleCacheLines(cluster),
      now: clock.now(),
    };
    const card = vaultStatusCard(vaultStatus);
    const isVisible = ({ namespace }: Store): boolean => permissions.allows(actor, 'read', { namespace });
    return {
      card: { ...card, lines: [...frozen, ...(card.lines ?? [])] },
      jsonParts: () => jsonPartsOf(vaultStatus),
      facts: () => ({
        unchecked: uncheckedSources(cluster, { freezes: freezes === undefined }),
        vault: vaultFacts(vaultStatus, vaultStatus.stores.filter(isVisible)),
        freezes,
      }),
    };
  },
});

function vaultFacts(vaultStatus: VaultStatus, visibleStores: readonly Store[]): ResultFacts['vault'] {
  const { replicas, raft, session } = vaultStatus;
  const available = describeOutage(replicas) === undefined;
  return {
    available,
    healthy: available && isHealthy(vaultStatus),
    login: session.state,
    failureTolerance: raft.state === 'known' ? raft.mayLose : undefined,
    nodes: replicas.map(({ name, state, version, unseal }) => ({
      name,
      state,
      version,
      raftRole: peerOf(name, raft)?.role,
      unsealProgress: unseal?.given,
      unsealThreshold: unseal?.needed,
    })),
    stores: visibleStores.map((store) => ({
      kind: store.kind,
      name: storeName(store),
      ready: !isBroken(store),
    })),
  };
}
