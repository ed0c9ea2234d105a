import type { Call } from '../core/call.ts';
import type { Namespace, ObjectName, PropertyName, ResourceName, VaultPath } from '../core/names.ts';
import type { DynamicRole, StaticRole } from './vault.ts';

/**
 * The CronJob that takes Raft snapshots under its own identity. The bot reads its status and may start one
 * more run; it has no access to the snapshots or to their volume.
 */
export interface Snapshots {
  readonly cronJob: ObjectName;

  /** Safe to repeat. Throws kubernetes-denied, kubernetes-unreachable. */
  status(call: Call): Promise<SnapshotStatus>;

  /**
   * Whether the API server enforces the policy that lets the bot create nothing but a copy of the CronJob's
   * Job. Found out by a dry run, and cached for a while.
   */
  policyStatus(call: Call): Promise<PolicyStatus>;

  /**
   * Creates a Job that is a copy of the CronJob's. Safe to repeat with the same mark: it is the same Job.
   * Throws policy-not-enforced, kubernetes-missing (no CronJob), kubernetes-denied.
   */
  start(mark: string, call: Call): Promise<SnapshotTicket>;
  /** Waits until the Job has ended, or until the call's signal ends the wait (state 'late'). */
  awaitEnd(ticket: SnapshotTicket, call: Call): Promise<SnapshotOutcome>;
}

export interface SnapshotStatus {
  /** Absent if there is no such CronJob. */
  readonly cronJob?: {
    readonly schedule: string;
    readonly suspended: boolean;
    readonly createdAt: string;
  };
  /** When the last successful run ended, according to the status of the CronJob and its Jobs. */
  readonly lastGood?: string;
  /** The Jobs of this CronJob that are still there, newest first. */
  readonly runs: readonly SnapshotRun[];
}

export interface SnapshotRun {
  readonly name: string;
  readonly state: 'running' | 'good' | 'failed';
  readonly startedAt: string;
  readonly endedAt?: string;
  /** failed: the reason that Kubernetes gives. */
  readonly why?: string;
}

export interface SnapshotTicket {
  readonly job: string;
  readonly uid: string;
}

export type SnapshotOutcome =
  | { readonly state: 'good'; readonly endedAt: string }
  | { readonly state: 'failed'; readonly why: string }
  | { readonly state: 'late' }
  | { readonly state: 'gone' };

/** What the bot may read and change: ExternalSecrets and workloads that use their Secrets, but no Secret. */
export interface Cluster extends Databases {
  /** Until the caches are filled, whatever reads them throws cache-not-ready. */
  health(): ClusterHealth;

  /** Every ExternalSecret that reads the bot's mount, from the cache: the same array until one changes. */
  externalSecrets(): readonly ExternalSecret[];
  /** One of them, from the cache. */
  externalSecret(name: ObjectName): ExternalSecret | undefined;
  /** Every ExternalSecret of a namespace with the Secret that it makes, for any store; from the cache. */
  secretOwners(namespace: Namespace): readonly SecretOwner[];
  /** Every namespace; undefined if they can't be read. Throws only if the call was aborted. */
  namespaces(call: Call): Promise<readonly string[] | undefined>;
  /** Who reads a path here through External Secrets (data, dataFrom.extract, dataFrom.find), sorted. */
  readersOf(path: VaultPath): readonly ExternalSecret[];
  /** Who reads the password of a role of Vault's database engine. */
  readersOfRole(role: StaticRole): readonly ExternalSecret[];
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
  restart(workload: WorkloadName, mark: string, call: Call): Promise<RolloutTicket>;
  /** Returns a ticket for a rollout that Reloader or Flux starts. Take it before the Secret changes. */
  watchRollout(workload: WorkloadName, call: Call): Promise<RolloutTicket>;
  /** Waits until the rollout is complete, or until the signal ends the wait (state 'late'). */
  awaitRollout(ticket: RolloutTicket, call: Call): Promise<RolloutOutcome>;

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

/** enforced: a dry run of a forbidden change was refused by the policy. */
export type PolicyStatus =
  | { readonly state: 'enforced' }
  | { readonly state: 'not-enforced'; readonly why: string }
  | {
      readonly state: 'unknown';
      readonly why: string;
      /** The reason passes by itself. The policy is checked again before anything is changed. */
      readonly isTransient?: true;
      /** The cluster has no object of this kind to test it on. */
      readonly hasNone?: true;
    };

export interface ExternalSecret extends ObjectName {
  readonly uid: string;
  readonly store: { readonly kind: 'SecretStore' | 'ClusterSecretStore'; readonly name: string };
  /** What it reads from the bot's mount. */
  readonly reads: readonly SecretRead[];
  /** Whose passwords it reads; absent if there are none. */
  readonly staticRoles?: readonly StaticRole[];
  /** For whom each of its reads makes another user, by a generator; absent if there are none. */
  readonly dynamicRoles?: readonly DynamicRole[];
  /** The values that every sync replaces. Absent if there are none, or if it has never synced. */
  readonly generated?: readonly GeneratedValue[];
  /** The names that its template passes through `b64dec`; `anyName` if the bot can't tell which. */
  readonly decodedInTemplate?: readonly string[];
  /** The values that its template puts into the Secret under another key. */
  readonly renamedInTemplate?: readonly { readonly from: string; readonly to: string }[];
  /** It applies a decoding strategy to the password of a static role. */
  readonly decodesPassword?: true;
  /** Absent if it has no two logins that take turns. */
  readonly turns?: LoginsInTurn;
  readonly targetSecret: ResourceName;
  /**
   * Its template, if that selects what goes into the Secret; without one, everything that is read may.
   * `settled`: External Secrets has built the Secret from the current spec.
   */
  readonly template?: { readonly takes: readonly string[]; readonly settled: boolean };
  /** Its Secret has just what it reads, each by its own key: no template makes others of it. */
  readonly isPlain?: true;
  readonly refreshPolicy: 'Periodic' | 'OnChange' | 'CreatedOnce';
  /** As written: `1h`, `0`. */
  readonly refreshInterval: string;
  readonly ready: ReadyCondition;
  readonly refreshTime?: string;
  readonly syncedResourceVersion?: string;
  /** The ClusterExternalSecret that owns it and overwrites its annotations: annotate that one instead. */
  readonly owner?: ResourceName;
  /** Why it can't be synced on request (CreatedOnce, Periodic with interval 0, owned); absent if it can. */
  readonly unsyncable?: string;
  /** Why its Secret never gets a new value, and what to change in Git; absent if it does. */
  readonly final?: FinalReason;
  /** Why Ready=True does not prove that the new value is in the Secret; empty if it does. */
  readonly unprovable: readonly string[];
}

/** A part of an ExternalSecret that produces a different value on every sync. */
export interface GeneratedValue {
  /**
   * dynamic-role: a generator of Vault database credentials; the previous ones stay valid until their lease ends.
   * hidden-template: a template that the bot can't read, and that may call a random function.
   */
  readonly by: 'generator' | 'dynamic-role' | 'template' | 'hidden-template';
  /** A generator as `Kind/name`, or a template function. */
  readonly name: string;
}

/** `generator Password/database, template function uuidv4` */
export function describeGenerated(values: readonly GeneratedValue[]): string {
  const labels = values.slice(0, 5).map(({ by, name }) => {
    if (by === 'hidden-template') return 'possibly: Chatelaine can’t read its templateFrom';
    return by === 'template' ? `template function \`${name}\`` : `generator \`${name}\``;
  });
  return [...labels, ...(values.length > labels.length ? ['and others'] : [])].join(', ');
}

/** Stands for every name in `decodedInTemplate`. */
export const anyName = '*';

/** A `decodingStrategy` other than None. */
export type Decoding = 'Auto' | 'Base64' | 'Base64URL' | 'unknown';

/** The key of a path's custom_metadata that says which of two logins is in use. */
export const activeLogin = 'active';

/** Two users of one database, of which the Secret has one at a time: the other can get a new password before it is needed. */
export interface LoginsInTurn {
  /** Whose custom_metadata says in `active` which one is in use. */
  readonly path: VaultPath;
  /** None if the template doesn't choose between the two as it should. */
  readonly logins: readonly [] | readonly [LoginInTurn, LoginInTurn];
}

export interface LoginInTurn {
  /** What `active` says while it is in use. */
  readonly key: string;
  readonly role: StaticRole;
  /** What the Secret then has besides the password; absent if it takes the username from Vault, too. */
  readonly text?: string;
}

export interface SecretOwner extends ObjectName {
  /** Absent if it creates none, but merges into an existing one. */
  readonly secret?: ResourceName;
}

export interface FinalReason {
  /** `its refreshPolicy is CreatedOnce` */
  readonly why: string;
  /** `set spec.refreshPolicy to Periodic` */
  readonly fix: string;
}

export interface SecretRead {
  readonly path: VaultPath;
  readonly how: 'data' | 'extract' | 'find';
  /** data only: the property, absent when the whole secret is read. */
  readonly property?: PropertyName;
  /** data only: the key in the Kubernetes Secret. */
  readonly secretKey?: string;
  /** A pinned version: it ignores new ones. */
  readonly version?: string;
  readonly decoding?: Decoding;
  /** The `property` of an extract, or of a data read if it is an expression instead of a plain name. */
  readonly selector?: string;
}

/** The names under which an extract may deliver a Vault key: its own, or that of the object that contains it. */
export function extractedAs({ selector }: SecretRead, key: string): readonly string[] {
  const name =
    selector !== undefined && key.startsWith(`${selector}.`) ? key.slice(selector.length + 1) : key;
  return [...new Set([name, name.split('.')[0] || name])];
}

export interface ReadyCondition {
  readonly status: 'True' | 'False' | 'Unknown';
  readonly reason: string;
  /** External Secrets' message, shortened to one line; it quotes paths, never values. */
  readonly message: string;
  readonly since?: string;
}

/** An ExternalSecret that fails, or is Ready without a Secret. */
export interface SyncFailure extends ObjectName {
  /** Shared by all that fail for the same reason. */
  readonly group: string;
  /** Whether Vault or the connection to it is the cause, so that a seal explains it. */
  readonly bySeal: boolean;
  /** The reason in our own words, never with a value in it. */
  readonly says: string;
  readonly fix?: string;
  /** Since when, by the API server's clock. */
  readonly since?: string;
  readonly noSecret: boolean;
  /** Vault lacks something that it reads. */
  readonly lacksValue?: true;
}

export interface StoreName {
  readonly kind: 'SecretStore' | 'ClusterSecretStore';
  /** None for a ClusterSecretStore. */
  readonly namespace?: Namespace;
  readonly name: string;
}

export interface Store extends StoreName {
  readonly ready: ReadyCondition;
}

export interface WorkloadName extends ObjectName {
  readonly kind: WorkloadKind;
}

/** What uses a Secret: pods, or an object of Flux that fills its values into what it applies. */
export const workloadKinds = [
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'CronJob',
  'Kustomization',
  'HelmRelease',
] as const;

export type WorkloadKind = (typeof workloadKinds)[number];

export type FluxKind = 'Kustomization' | 'HelmRelease';

export function isFluxKind(kind: WorkloadKind): kind is FluxKind {
  return kind === 'Kustomization' || kind === 'HelmRelease';
}

export interface Workload extends WorkloadName {
  readonly uses: readonly SecretUse[];
  /** The keys of the Secret that a HelmRelease takes; absent for others, of which any key counts. */
  readonly keys?: readonly string[];
  /**
   * reloader: Reloader restarts it by itself. flux: Flux reconciles it by itself. bot: the bot can do either. no: why not,
   * in words.
   */
  readonly restartedBy:
    | { readonly who: 'reloader' | 'flux' | 'bot' }
    | { readonly who: 'no'; readonly why: string };
  readonly replicas: number;
  /** How many of its pods run. */
  readonly ready: number;
  /** The mark of the bot's last restart. */
  readonly restartMark?: string;
  /** When its last rollout completed, or Flux last applied it, ISO 8601; of pods only Deployments report it. */
  readonly rolledOutAt?: string;
  /** When the object was created, ISO 8601. Only for kinds that run pods but don't report their rollouts. */
  readonly createdAt?: string;
  /** An init container of its pods sets a password in PostgreSQL at every start. */
  readonly setsPassword?: true;
  /** Its containers' images. Absent for Flux objects. */
  readonly images?: readonly string[];
}

/**
 * env and subPath never update in a running pod; volume does, later; image pull is read at pod start. The last two are
 * Flux's, which reads them when it applies.
 */
export const secretUses = ['env', 'volume', 'subPath', 'image pull', 'substituteFrom', 'valuesFrom'] as const;

export type SecretUse = (typeof secretUses)[number];

export interface SyncTarget extends ObjectName {
  /** The generated values that the user agreed to replace. */
  readonly regenerates?: readonly string[] | undefined;
}

export interface SyncTicket {
  readonly name: ObjectName;
  readonly uid: string;
  readonly mark: string;
  /** The status value that the object will have once our PATCH was reconciled. */
  readonly expected: string;
  /** The status value in the PATCH's response: any other is newer. */
  readonly before: string;
}

export type SyncOutcome =
  | { readonly state: 'live' }
  | { readonly state: 'unprovable'; readonly why: string }
  | { readonly state: 'failed'; readonly reason: string; readonly message: string; readonly fix?: string }
  | { readonly state: 'late'; readonly reason: string; readonly message: string }
  | { readonly state: 'gone' };

export interface RolloutTicket {
  readonly workload: WorkloadName;
  readonly uid: string;
  /** The rollout has at least this generation. */
  readonly generation: number;
  /** A Kustomization: the request that Flux has to answer. */
  readonly mark?: string;
  /** A HelmRelease: the digest of its values before the Secret changed. */
  readonly values?: string;
}

export type RolloutOutcome =
  | { readonly state: 'ready'; readonly replicas: number }
  | { readonly state: 'failed'; readonly reason: string; readonly message: string }
  | { readonly state: 'late'; readonly ready: number; readonly wanted: number; readonly message: string }
  | { readonly state: 'gone' };

/**
 * Databases whose operator sets a user's password from a Kubernetes Secret, whenever that changes. So a new value
 * reaches both sides, and the bot only has to watch.
 */
export interface Databases {
  /** What of a namespace declares users of PostgreSQL, and could declare more. Throws kubernetes-unreachable. */
  databasesIn(namespace: Namespace, call: Call): Promise<readonly Database[]>;
  /** Whose name or password comes from this path through these ExternalSecrets. Throws kubernetes-unreachable. */
  databaseUsers(change: ValueChange, call: Call): Promise<readonly DatabaseUser[]>;
  /** The properties of this path that a database gets when pods start, or never. */
  passwordsSetAtStart(change: ValueChange, call: Call): Promise<PasswordsSetAtStart>;
  /** Which versions of the Secret the operator reports, for `awaitPassword`; undefined if none yet. Throws kubernetes-missing. */
  seenSecret(user: DatabaseUserName, call: Call): Promise<string | undefined>;
  /**
   * Waits until the database has the password of a later version of the Secret than `before`, or until the call's
   * signal ends the wait (state 'late').
   */
  awaitPassword(user: DatabaseUserName, before: string | undefined, call: Call): Promise<PasswordOutcome>;
}

export interface PasswordsSetAtStart {
  /** An app's own init container sets them in PostgreSQL. */
  readonly ofApps: readonly PropertyName[];
  /** The server takes them. */
  readonly ofServers: readonly PropertyName[];
  /** The server takes them, but only a person can restart it. */
  readonly byHand: readonly PropertyName[];
  /** Of PostgreSQL's superuser: nothing sets them. */
  readonly ofSuperuser: readonly PropertyName[];
  /** The server took them when it made its database, and takes no others. */
  readonly takenOnce: readonly PropertyName[];
}

export interface ValueChange {
  readonly readers: readonly ExternalSecret[];
  readonly path: VaultPath;
  /** Absent: any of the path. */
  readonly properties?: readonly PropertyName[];
}

/** The objects that declare users: two of CloudNativePG's, and one each of mariadb-operator and messaging-topology-operator. */
export const databaseKinds = ['Cluster', 'DatabaseRole', 'MariaDB User', 'RabbitMQ User'] as const;

export type DatabaseKind = (typeof databaseKinds)[number];

export interface Database extends ObjectName {
  readonly kind: DatabaseKind;
  /** `CloudNativePG` */
  readonly operator: string;
  /** `PostgreSQL` */
  readonly server: string;
  /** The label without which the operator doesn't notice a change of a Secret. */
  readonly label: string;
  /** Those whose password comes from a Secret of the same namespace. */
  readonly users: readonly { readonly user: string; readonly secret: string }[];
}

export interface DatabaseUserName extends ObjectName {
  readonly kind: DatabaseKind;
  /** As it logs in. */
  readonly user: string;
}

export interface DatabaseUser extends DatabaseUserName {
  /** `CloudNativePG` */
  readonly operator: string;
  /** `PostgreSQL` */
  readonly server: string;
  /** The ExternalSecret that makes its Secret. */
  readonly reader: ObjectName;
  /** What of the user the path's properties are. */
  readonly password: readonly PropertyName[];
  readonly username: readonly PropertyName[];
  /**
   * Why the operator wouldn't set a new password, and what to change in Git; absent if it does. isAdoptable: `/secret adopt`
   * proposes it.
   */
  readonly final?: FinalReason & { readonly isAdoptable: boolean };
  /** Why the operator can't set one just now. */
  readonly problem?: string | undefined;
}

export type PasswordOutcome =
  | { readonly state: 'set' }
  /** The operator doesn't say, and had the time to set it. */
  | { readonly state: 'unprovable'; readonly why: string }
  | { readonly state: 'failed'; readonly why: string }
  /** isUnchanged: the database has the password of the last Secret that the operator saw, which isn't later than `before`. */
  | { readonly state: 'late'; readonly why: string; readonly isUnchanged?: boolean }
  | { readonly state: 'gone' };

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

/** Undefined if the ExternalSecret has the current value. */
export function notLiveReason(outcome: SyncOutcome): string | undefined {
  switch (outcome.state) {
    case 'live':
      return undefined;
    case 'unprovable':
      return outcome.why;
    case 'gone':
      return 'it was deleted meanwhile';
    case 'late':
      return outcome.message;
    case 'failed': {
      return `${outcome.message}${outcome.fix === undefined ? '' : `. ${outcome.fix}`}`;
    }
  }
}

/** Returns the cluster's own schema of a kind (OpenAPI v3, structural); undefined if it has no such kind. */
export type FetchSchema = (
  kind: 'ExternalSecret' | 'Certificate',
) => Promise<Readonly<Record<string, unknown>> | undefined>;

/** Leases in the bot's own namespace, with the API server's optimistic concurrency. */
export interface Leases {
  /** Throws kubernetes-conflict if a Lease of that name exists. */
  create(lease: NewLease, call: Call): Promise<Lease>;
  /**
   * Replaces a Lease that hasn't changed since it was read. Throws kubernetes-conflict, kubernetes-missing.
   */
  replace(lease: Lease, call: Call): Promise<Lease>;
  get(name: string, call: Call): Promise<Lease | undefined>;
  /** All Leases with this label, sorted by name. Without a value, any value matches. */
  list(label: { readonly key: string; readonly value?: string }, call: Call): Promise<readonly Lease[]>;
  /**
   * Removes a Lease unless it changed since it was read; a missing one is no error. Throws
   * kubernetes-conflict.
   */
  remove(lease: Lease, call: Call): Promise<void>;
}

export interface NewLease {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly holder: string;
  readonly durationSeconds: number;
  /** ISO 8601 with microseconds; for people and other tools: decisions use local observation times. */
  readonly renewTime: string;
  readonly transitions: number;
}

export interface Lease extends NewLease {
  readonly uid: string;
  /** ISO 8601, by the API server's clock. Whoever writes the Lease can choose neither this nor the uid. */
  readonly createdAt: string;
  readonly resourceVersion: string;
}
