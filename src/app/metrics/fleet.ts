/** Defines the metrics that have a series for each cluster, Vault or kind of problem. */

import { vaultFaultCauses } from '../../core/ports/vault-health.ts';
import type { Readings } from '../../features/tasks.ts';
import type { ObservedReplica } from '../../workflows/health/seal-state.ts';

export interface FleetState {
  readonly readings: Readings;
  /** Whether this pod can watch each cluster. */
  readonly clusters?: ReadonlyMap<string, boolean> | undefined;
}

/** A series is omitted while its value is unknown. */
type Series = readonly [labels: Record<string, string>, value: number | boolean | undefined];

export interface LabelledGauge {
  readonly name: string;
  readonly help: string;
  readonly labelNames: readonly string[];
  readonly read: (state: FleetState) => readonly Series[];
}

const linkProblems = [
  'controller-down',
  'webhook-down',
  'webhook-failing',
  'unwatched',
  'overdue',
  'store-not-ready',
  'certificate-expiring',
] as const;

export const fleetGauges: readonly LabelledGauge[] = [
  {
    name: 'chatelaine_vault_failing',
    help: '1 if the Vault has an active node, but fails requests or the login of the bot for this cause. Leader only.',
    labelNames: ['vault', 'cause'],
    read: ({ readings }) =>
      [...(readings.vaultFaults ?? [])].flatMap(([vault, found]) =>
        vaultFaultCauses.map((cause): Series => [{ vault, cause }, found && found === cause]),
      ),
  },
  {
    name: 'chatelaine_delivery_problems',
    help: 'Number of unresolved alerts about the External Secrets controller or webhook, overdue refreshes, a secret store that is not Ready, a cluster whose objects the bot cannot watch, or a Vault TLS certificate that expires soon. Leader only.',
    labelNames: ['problem'],
    read: ({ readings: { brokenLinks } }) =>
      linkProblems.map((problem) => [{ problem }, brokenLinks?.filter((each) => each === problem).length]),
  },
  {
    name: 'chatelaine_cluster_available',
    help: '1 if this pod can watch resources in the Kubernetes cluster. If 0, the pod cannot verify changes in that cluster. Reported only if several clusters are configured.',
    labelNames: ['cluster_name'],
    read: ({ clusters = new Map() }) => [...clusters].map(([name, isUp]) => [{ cluster_name: name }, isUp]),
  },
  {
    name: 'chatelaine_cluster_externalsecrets_failing',
    help: 'Number of failing ExternalSecrets in the cluster. Absent while the cluster is unavailable. Reported only if several clusters are configured. Leader only.',
    labelNames: ['cluster_name'],
    read: ({ readings }) =>
      [...(readings.failingByCluster ?? [])].map(([name, count]) => [{ cluster_name: name }, count]),
  },
  {
    name: 'chatelaine_other_vault_serving',
    help: '1 if the Vault has an active node. Reported for each additional Vault server, as listed in the "vaults" section of the configuration. Leader only.',
    labelNames: ['vault'],
    read: ({ readings }) =>
      [...(readings.otherVaults ?? [])].map(([vault, replicas]) => [
        { vault },
        replicas?.some(({ state }) => state === 'active'),
      ]),
  },
  {
    name: 'chatelaine_other_vault_replica_sealed',
    help: '1 if the Vault node is sealed. Reported for each additional Vault server, as listed in the "vaults" section of the configuration. Absent if the node does not respond. Leader only.',
    labelNames: ['vault', 'replica'],
    read: ({ readings }) =>
      [...(readings.otherVaults ?? [])].flatMap(([vault, replicas]) =>
        sealsOf(replicas).map(([replica, isSealed]): Series => [{ vault, replica }, isSealed]),
      ),
  },
];

/**
 * Returns whether each reachable Vault node is sealed. A single node is labelled `vault` instead of its name: if the
 * configuration lists no nodes, the name is the Vault URL, which would reveal a namespace.
 */
export function sealsOf(
  replicas: readonly ObservedReplica[] = [],
): readonly (readonly [replica: string, isSealed: boolean])[] {
  return replicas
    .filter(({ state }) => state !== 'unreachable')
    .map(({ name, state }) => [
      replicas.length === 1 ? 'vault' : name,
      state === 'sealed' || state === 'uninitialised',
    ]);
}
