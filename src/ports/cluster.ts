import type { Call } from '../core/call.ts';
import type { PolicyStatus } from './admission.ts';
import type { StoreName } from './secret-sync.ts';
import type { WorkloadKind } from './workloads.ts';

/** Facts about the cluster as a whole. */
export interface Cluster {
  /** Until the caches are filled, whatever reads them throws cache-not-ready. */
  health(): ClusterHealth;
  /** Every namespace; undefined if they can't be read. Throws only if the call was aborted. */
  namespaces(call: Call): Promise<readonly string[] | undefined>;

  /**
   * Whether the API server enforces, for this kind, the admission policy that lets the bot set nothing but
   * its annotations. Found out by a dry run, and cached for a while.
   */
  policyStatus(kind: GuardedKind, call: Call): Promise<PolicyStatus>;
}

export interface ClusterHealth {
  readonly ready: boolean;
  /** Kinds whose cache is not filled or whose watch is broken, with the reason. */
  readonly problems: readonly string[];
  readonly externalSecrets: number;
}

export type GuardedKind =
  | 'ExternalSecret'
  | StoreName['kind']
  | Exclude<WorkloadKind, 'CronJob' | 'HelmRelease'>;

/** The command that resumes a suspended CronJob or Flux object. */
export function resumeCommand(
  kind: string,
  { namespace, name }: { readonly namespace: string; readonly name: string },
): string {
  return `kubectl patch ${kind} ${name} -n ${namespace} --type merge -p '{"spec":{"suspend":false}}'`;
}

/** A note for answers from a cache whose watch is broken; empty while all watches work. */
export function staleCacheLines(cluster: Pick<Cluster, 'health'>): readonly string[] {
  const [first, ...more] = cluster.health().problems;
  if (first === undefined) return [];
  const others = more.length === 0 ? '' : `, and ${more.length} more`;
  return [`The cluster can't be watched right now, so this is how it was last seen (${first}${others}).`];
}

/** Returns the cluster's own schema of a kind (OpenAPI v3, structural); undefined if it has no such kind. */
export type FetchSchema = (
  kind: 'ExternalSecret' | 'Certificate',
) => Promise<Readonly<Record<string, unknown>> | undefined>;
