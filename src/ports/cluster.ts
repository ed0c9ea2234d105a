import type { Call } from '../core/call.ts';
import type { Namespace, ObjectName, ResourceName, VaultPath } from '../core/names.ts';
import type { PolicyStatus } from './admission.ts';
import type { Databases } from './databases.ts';
import type {
  SecretOwner,
  Store,
  StoreName,
  SyncedSecret,
  SyncFailure,
  SyncOutcome,
  SyncTarget,
  SyncTicket,
} from './secret-sync.ts';
import type { Snapshots } from './snapshots.ts';
import type { StaticRole } from './vault.ts';
import type { RolloutBaseline, RolloutOutcome, Workload, WorkloadKind, WorkloadName } from './workloads.ts';

/** What the bot may read and change: ExternalSecrets and workloads that use their Secrets, but no Secret. */
export interface Cluster extends Databases {
  /** Until the caches are filled, whatever reads them throws cache-not-ready. */
  health(): ClusterHealth;

  /** Every ExternalSecret that reads the bot's mount, from the cache: the same array until one changes. */
  externalSecrets(): readonly SyncedSecret[];
  /** One of them, from the cache. */
  externalSecret(name: ObjectName): SyncedSecret | undefined;
  /** Every ExternalSecret of a namespace with the Secret that it makes, for any store; from the cache. */
  secretOwners(namespace: Namespace): readonly SecretOwner[];
  /** Every namespace; undefined if they can't be read. Throws only if the call was aborted. */
  namespaces(call: Call): Promise<readonly string[] | undefined>;
  /** Who reads a path here through External Secrets (data, dataFrom.extract, dataFrom.find), sorted. */
  readersOf(path: VaultPath): readonly SyncedSecret[];
  /** Who reads the password of a role of Vault's database engine. */
  readersOfRole(role: StaticRole): readonly SyncedSecret[];
  /**
   * Proof that people have approved what an ExternalSecret reads: the namespaces of the GitRepositories
   * through which Flux applies it from the configured repository. Empty if Flux doesn't, or if somebody has
   * changed it in the cluster.
   */
  sourceNamespaces(secret: ObjectName): readonly Namespace[];
  /**
   * Every ExternalSecret whose reference could mean this path, whatever its store: the store may be the same
   * Vault under another address, or missing. Finds more than readersOf, so check it before anything is
   * deleted. With `other-stores`, only references through a store that isn't known to be the bot's Vault count.
   */
  possibleReadersOf(path: VaultPath, through?: 'other-stores'): readonly ObjectName[];
  /** Workloads that use a Secret, each listed once with all the ways it does. */
  workloadsUsing(namespace: Namespace, secret: ResourceName): readonly Workload[];
  /** The stores that point at the bot's Vault mount. */
  stores(): readonly Store[];

  /**
   * Every ExternalSecret that fails or whose Secret is missing, with the reason: those that read the bot's
   * mount, and those whose store does not exist. Safe to repeat. Throws cache-not-ready,
   * kubernetes-unreachable.
   */
  failures(call: Call): Promise<readonly SyncFailure[]>;

  /**
   * Whether the API server enforces, for this kind, the admission policy that lets the bot set nothing but
   * its annotations. Found out by a dry run, and cached for a while.
   */
  policyStatus(kind: GuardedKind, call: Call): Promise<PolicyStatus>;

  /**
   * Annotates an ExternalSecret with `force-sync: <mark>`. Safe to repeat with the same mark.
   * Throws would-regenerate if the sync would lose a generated value that isn't named in `regenerates`. Also throws
   * policy-not-enforced, kubernetes-missing, kubernetes-denied.
   */
  forceSync(target: SyncTarget, mark: string, call: Call): Promise<SyncTicket>;
  /**
   * Waits until the status answers the ticket, or until the call's signal ends the wait (state 'late').
   */
  awaitSync(ticket: SyncTicket, call: Call): Promise<SyncOutcome>;

  /**
   * Has External Secrets validate a store again now, by an annotation of the bot's own; by itself it retries
   * a failed one every five minutes. Safe to repeat: with the same mark it does nothing.
   * Throws policy-not-enforced, kubernetes-missing, kubernetes-denied.
   */
  revalidateStore(store: StoreName, mark: string, call: Call): Promise<void>;

  /**
   * Starts a rolling restart by a pod-template annotation of the bot's own, or has Flux reconcile a
   * Kustomization. Safe to repeat with the same mark: no second rollout. Throws policy-not-enforced, kubernetes-missing, kubernetes-denied.
   */
  restart(workload: WorkloadName, mark: string, call: Call): Promise<RolloutBaseline>;
  /** Returns a ticket for a rollout that Reloader or Flux starts. Take it before the Secret changes. */
  watchRollout(workload: WorkloadName, call: Call): Promise<RolloutBaseline>;
  /** Waits until the rollout is complete, or until the signal ends the wait (state 'late'). */
  awaitRollout(ticket: RolloutBaseline, call: Call): Promise<RolloutOutcome>;

  /** The CronJob that takes Raft snapshots, if the configuration names one. */
  readonly snapshots?: Snapshots;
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
