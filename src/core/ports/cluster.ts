/**
 * The port for questions about the cluster as a whole: the health of the bot's caches, the namespaces, and the
 * admission policy.
 */

import type { Call } from '../async/call.ts';
import { type ShellCommand, shell } from '../cards/shell-command.ts';
import { namespaceFlags } from '../names/cluster-prefix.ts';
import type { ClusterName, QualifiedNamespace } from '../names/names.ts';
import type { PolicyStatus } from './admission.ts';
import type { StoreName } from './secret-sync.ts';
import type { WorkloadKind } from './workloads.ts';

export interface Cluster {
  /** The URL at which the bot reaches the API server. If there are several clusters, it is that of the `focus`. */
  readonly server?: string | undefined;
  /** The state of the caches. Until they are filled, every port method that reads them throws cache-not-ready. */
  health(): ClusterHealth;
  /**
   * Restarts broken watches now instead of after their backoff. Resolves when they have recovered or failed again, or
   * after a short timeout. Never rejects.
   */
  reconnect(): Promise<void>;
  /** Every namespace; undefined if they can't be read. Throws only if the call was aborted. */
  namespaces(call: Call): Promise<readonly string[] | undefined>;

  /**
   * Whether the API server enforces, for this kind, the admission policy that limits the bot to setting its own
   * annotations. Tested with a dry run; the result is cached briefly. If there are several clusters, `namespace`
   * selects the one to test.
   */
  policyStatus(kind: AnnotatedKind, call: Call, namespace?: QualifiedNamespace): Promise<PolicyStatus>;
}

export interface ClusterHealth {
  readonly ready: boolean;
  /** Kinds whose cache is not filled or whose watch is broken, with the reason. */
  readonly problems: readonly string[];
  /** The first entry of `problems`, without the resource type in front. Messages for users show this. */
  readonly cause?: string | undefined;
  /** Set if the watches of all kinds are failing, so that `cause` applies to the whole cluster. */
  readonly isDown?: true | undefined;
  /** Set while the first list of some kind has neither arrived nor failed. */
  readonly isStarting?: true | undefined;
  /** Until one cluster is `ready`: how many objects have arrived. It grows while the loading makes progress. */
  readonly received?: number | undefined;
  /** Set if all `problems` are watches that dropped a moment ago, so that the caches are still nearly current. */
  readonly isInterrupted?: true;
  readonly externalSecrets: number;
  /** Set if no kind has been listed yet, and the API server did not respond to any of the latest attempts. */
  readonly isUnreachable?: true | undefined;
  /**
   * Set if this port combines several clusters (see ports/fleet.ts). Lists the clusters whose caches may be
   * incomplete or outdated. `ready` can be true in spite of them, so that one unreachable cluster doesn't stop work
   * in the others.
   */
  readonly unreachable?: readonly ClusterName[];
  /** The first problem of each cluster in `unreachable`, without the cluster's name. */
  readonly problemByCluster?: ReadonlyMap<ClusterName, string | undefined>;
  /** Set if this port combines several clusters. Lists all of them, in the order in which changes are rolled out. */
  readonly clusters?: readonly ClusterName[];
  /**
   * Those clusters in `unreachable` whose caches were never filled. Their objects are missing from every list that the
   * ports read from the caches.
   */
  readonly unloaded?: readonly ClusterName[];
  /**
   * Set if the cluster has no External Secrets that the bot can use. `ready` then stays false, but this isn't listed
   * in `problems`: the bot pod is ready, and monitors Vault.
   */
  readonly unsupported?: UnsupportedSync | undefined;
}

/** Why the bot can't deliver secrets in a cluster. */
export interface UnsupportedSync {
  /** `problem` and `evidence` are sentences without their full stops. */
  readonly problem: string;
  readonly evidence: string;
  readonly next: string;
}

export type AnnotatedKind =
  'ExternalSecret' | StoreName['kind'] | Exclude<WorkloadKind, 'CronJob' | 'HelmRelease'>;

/** The command that resumes a suspended CronJob or Flux object. */
export function resumeCommand(
  kind: string,
  { namespace, name }: { readonly namespace: string; readonly name: string },
): ShellCommand {
  return shell`kubectl patch ${kind} ${name} ${namespaceFlags(namespace)} --type merge -p '{"spec":{"suspend":false}}'`;
}

/** A warning to show with answers that come from a cache that is stale or can't be filled. Empty if all is well. */
export function staleCacheLines(cluster: Pick<Cluster, 'health'>): readonly string[] {
  const { problems, cause, problemByCluster, unsupported, unreachable = [] } = cluster.health();
  if (unsupported !== undefined)
    return [`${unsupported.problem}: ${unsupported.evidence}. ${unsupported.next}`];
  const [first] = problems;
  if (first === undefined) return [];
  const [firstUnreachable, secondUnreachable] = unreachable;
  if (firstUnreachable === undefined)
    return [
      `Chatelaine has no current data from the cluster (${cause ?? first}), so this information may be out of date.`,
    ];
  // If several clusters are affected, the problem keeps its prefix, which says which cluster it is about.
  const reason = (secondUnreachable === undefined && problemByCluster?.get(firstUnreachable)) || first;
  return [
    `Chatelaine has no current data from cluster ${unreachable.join(' or ')} (${reason}), so this information may be incomplete or out of date.`,
  ];
}

/**
 * Like `staleCacheLines`, for a message that lists the objects that may have a secret's value. Returns no warning about
 * the clusters in `unreachable`, because that list already has an entry for each of them.
 */
export function staleCacheLinesBesideHolders(cluster: Pick<Cluster, 'health'>): readonly string[] {
  const { unreachable = [] } = cluster.health();
  return unreachable.length === 0 ? staleCacheLines(cluster) : [];
}

/** Returns the cluster's structural OpenAPI v3 schema for a kind, or undefined if the cluster doesn't have the kind. */
export type FetchSchema = (
  kind: 'ExternalSecret' | 'Certificate',
) => Promise<Readonly<Record<string, unknown>> | undefined>;

/** Whether every cluster has been listed, so that an object which is not in the caches doesn't exist. */
export function isFullyVisible(cluster: Pick<Cluster, 'health'>): boolean {
  const { ready, unreachable = [] } = cluster.health();
  return ready && unreachable.length === 0;
}
