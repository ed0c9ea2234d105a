/** Assembles the integrations behind their ports, on one connection to the cluster. */

import type { Call } from '../../core/async/call.ts';
import { type Clock, systemClock } from '../../core/clock.ts';
import type { Log } from '../../core/log.ts';
import type { ObjectName } from '../../core/names/names.ts';
import type { FetchSchema } from '../../core/ports/cluster.ts';
import type { ClusterPorts } from '../../core/ports/cluster-ports.ts';
import type { DoctorCheck } from '../../core/ports/doctor.ts';
import { issuerLabel } from '../../core/ports/issuer-job.ts';
import type { WorkerWithIssuers } from '../../core/ports/issuers.ts';
import type { Leases } from '../../core/ports/leases.ts';
import type { Snapshots } from '../../core/ports/snapshots.ts';
import type { Replication } from '../../core/ports/vault.ts';
import { headerSafe } from '../../core/sanitize.ts';
import { PolicyCheck, type PolicyOptions } from '../admission/policy-check.ts';
import { createCertificates } from '../cert-manager/certificates.ts';
import { createCertificatesCheck } from '../cert-manager/doctor.ts';
import { createApi } from '../clients/kubernetes/api.ts';
import { type Connection, openConnection } from '../clients/kubernetes/connection.ts';
import { type ClusterAccess, loadKubeConfig } from '../clients/kubernetes/kubeconfig.ts';
import { createLeases } from '../clients/kubernetes/leases.ts';
import { readSchema } from '../clients/kubernetes/openapi.ts';
import { readOnlySend } from '../clients/kubernetes/read-only.ts';
import { createSend } from '../clients/kubernetes/request.ts';
import { ServerClock } from '../clients/kubernetes/server-clock.ts';
import { withSharedLists } from '../clients/kubernetes/shared-lists.ts';
import { createDatabases } from '../databases/databases.ts';
import type { DatabasesCheckOptions } from '../databases/doctor/context.ts';
import { createDatabasesCheck } from '../databases/doctor/doctor.ts';
import { createExternalSecretsCheck, type ExternalSecretsCheckOptions } from '../external-secrets/doctor.ts';
import type { SecretIndex } from '../external-secrets/secret-index.ts';
import { createSecretSync } from '../external-secrets/secret-sync.ts';
import type { VaultIdentity } from '../external-secrets/stores/stores.ts';
import type { ReviewedRepository } from '../flux/applied-from-git.ts';
import { createFluxDeployer } from '../flux/deployer.ts';
import type { JobContext } from '../jobs/cron-job.ts';
import { createHolderSearch } from '../other-holders/other-holders.ts';
import { createSnapshots } from '../snapshots/snapshots.ts';
import type { OtherTasks } from '../worker/doctor.ts';
import type { WorkerTarget } from '../worker/task.ts';
import { createWorker } from '../worker/worker.ts';
import { createWorkloads } from '../workloads/workloads.ts';
import { type CacheOptions, ClusterCache } from './cache.ts';
import { createDeployer } from './deployers.ts';
import { createDeployersCheck } from './deployers-doctor.ts';
import { derivedHolders } from './derived-secrets.ts';
import { createClusterCheck } from './doctor.ts';
import { type ClusterObjects, createClusterObjects } from './objects.ts';
import { findProbes } from './probes.ts';
import { cacheLimitOf, loadRemoteConfig, type RemoteCluster } from './remote.ts';
import { ClusterUsability } from './usability.ts';

export interface KubernetesOptions extends OtherTasks {
  readonly access: ClusterAccess;
  /** A person's own connection, which replaces `access`. Without `mayWrite`, it is only used to read. */
  readonly personal?: Connection | undefined;
  readonly mayWrite?: (() => boolean) | undefined;
  /** The bot's own namespace, which holds its Leases. */
  readonly namespace: string;
  /** The bot's version, for the user agent: `chatelaine/1.2.0`. */
  readonly version: string;
  /** This pod's name, for the user agent. */
  readonly replica?: string;
  /** Identifies the stores that point at the bot's Vault. */
  readonly vault: VaultIdentity;
  /**
   * Lets the bot wait until OpenBao's standby nodes have a write before it forces a sync. If absent, the bot doesn't
   * wait.
   */
  readonly replication?: Replication | undefined;
  /**
   * The repository in which people review changes. The bot trusts objects that Flux applies from it as reviewed. If
   * absent, it trusts no object as reviewed.
   */
  readonly repository?: ReviewedRepository | undefined;
  readonly log: Log;
  readonly clock?: Clock;
  /** Returns a number from 0 to 1, for jitter. */
  readonly random?: () => number;
  /** Nothing is patched unless this ValidatingAdmissionPolicy is enforced. Default: `annotations-only`. */
  readonly policy?: string;
  readonly timing?: Partial<Timing>;
  /** The CronJob that takes Raft snapshots, if there is one. */
  readonly snapshots?: ObjectName;
  /** The CronJob that is the template of the worker's Jobs, if the worker is enabled. */
  readonly worker?: ObjectName;
  /** The name and cache limit of a cluster in which the bot doesn't run. Absent for the bot's own cluster. */
  readonly remote?: RemoteCluster | undefined;
  /** Lets the caller disable the cluster later. */
  readonly usability?: ClusterUsability;
  readonly onAccount?: CacheOptions['onAccount'];
}

export type MountOptions = Pick<KubernetesOptions, 'vault' | 'replication'>;

export type ClusterOptions = Omit<KubernetesOptions, keyof MountOptions>;

export interface Timing {
  /** How long External Secrets may retry before a failure is reported. It retries after 1, 3 and 7 s. */
  readonly failureGraceMs: number;
  /** How often the API server is polled while a watch is silent. */
  readonly fallbackPollMs: number;
  /** How often Flux and cert-manager objects, which aren't watched, are polled during a wait. */
  readonly pollMs: number;
  /** When to ask Flux again to fetch a commit that it didn't find, because a Git host may publish a merge late. */
  readonly refetchAfterMs: number;
}

export interface KubernetesAdapter extends ClusterPorts {
  /** Absent if the configuration names no CronJob that takes Raft snapshots. */
  readonly snapshots?: Snapshots | undefined;
  /** Returns the worker for one KV mount. Undefined if the worker isn't enabled. */
  workerFor(target: WorkerTarget): WorkerWithIssuers | undefined;
  readonly leases: Leases;
  /** The API server's wall clock, for times that bot pods store for each other. */
  readonly clock: Clock;
  /** Resolves once all caches have been filled. Rejects with the signal's reason. */
  ready(signal: AbortSignal): Promise<void>;
  /**
   * A kind's schema in this cluster. Undefined if the cluster doesn't have the kind. Read again each time,
   * because an operator may have been upgraded.
   */
  schemaOf(kind: Parameters<FetchSchema>[0], call: Call): ReturnType<FetchSchema>;
  /** The cluster's contents, for the doctor checks of other systems. */
  readonly objects: ClusterObjects;
  /** Resolves if the API server responds and accepts the bot's token, and the cluster isn't disabled. */
  ping(call: Call): Promise<void>;
  inspectors(options: DoctorOptions): readonly DoctorCheck[];
  /** Closes watches and connections. Safe to repeat. */
  close(): Promise<void>;
}

const defaultTiming: Timing = {
  failureGraceMs: 8_000,
  fallbackPollMs: 2_000,
  pollMs: 500,
  refetchAfterMs: 10_000,
};

/** Connects to a cluster for one KV mount. See `connectCluster`. */
export async function connectKubernetes(options: KubernetesOptions): Promise<KubernetesAdapter> {
  const [adapter] = connectCluster(options, [options]);
  return adapter;
}

/**
 * Returns one adapter for each mount. They share one connection and one set of informers, so closing one closes all.
 * An unreachable API server is not an error here: the caches keep retrying, and `cluster.health()` reports their
 * state. Throws config-invalid if the options don't say how to reach the bot's own cluster.
 */
export function connectCluster(
  options: ClusterOptions,
  [first, ...others]: readonly [MountOptions, ...MountOptions[]],
): readonly [KubernetesAdapter, ...KubernetesAdapter[]] {
  const shared = openCluster(options, [first.vault, ...others.map(({ vault }) => vault)]);
  const { cache } = shared;
  const adapterFor = (mount: MountOptions, at: number): KubernetesAdapter =>
    createAdapter({ ...options, ...mount }, shared, cache.indexes[at] ?? cache.secrets);
  const adapters = [adapterFor(first, 0), ...others.map((mount, at) => adapterFor(mount, at + 1))] as const;
  if (shared.usability.problem === undefined) cache.start();
  return adapters;
}

/** The admission policy only limits the bot's ServiceAccount, so a person's credentials have none to test. */
const noPolicy: Pick<PolicyCheck, 'check' | 'require'> = {
  check: async () => ({ state: 'enforced' }),
  require: async () => undefined,
};

/** Creates the parts that all mounts share. */
function openCluster(options: ClusterOptions, mounts: CacheOptions['mounts']) {
  const { log, clock = systemClock, random = Math.random, policy = 'annotations-only' } = options;
  const { remote, usability = new ClusterUsability(log) } = options;
  const userAgent = userAgentOf(options);
  const { access, personal } = options;
  const loadConfig = () =>
    remote === undefined ? loadKubeConfig(access) : loadRemoteConfig(access, usability);
  const connection = personal ?? openConnection(loadConfig(), clock, userAgent);
  const serverClock = new ServerClock(clock, log);
  const sendAny = createSend({ connection, clock, serverClock, log, random, userAgent });
  const send = usability.restrict(personal === undefined ? sendAny : readOnlySend(sendAny, options.mayWrite));
  const api = createApi(send);
  const sharedApi = withSharedLists(api, clock);
  const limit = remote && cacheLimitOf(remote, usability);
  const cache = new ClusterCache(
    { connection, send, clock, log, random, limit },
    { ...options, mounts, usability },
  );
  const policyOptions: PolicyOptions = {
    api,
    clock,
    policy,
    probes: (kind, call) => findProbes(api, cache, kind, call),
    isCacheReady: () => cache.health().ready,
  };
  const admission = personal === undefined ? new PolicyCheck(policyOptions) : noPolicy;
  return { connection, clock, serverClock, send, api, sharedApi, cache, policyOptions, admission, usability };
}

function createAdapter(
  options: KubernetesOptions,
  shared: ReturnType<typeof openCluster>,
  secrets: SecretIndex,
): KubernetesAdapter {
  const { connection, clock, serverClock, send, api, sharedApi, cache, policyOptions, admission } = shared;
  const context = {
    api,
    send,
    changes: cache.changes,
    admission,
    clock,
    ...defaultTiming,
    ...options.timing,
  };
  const secretSync = createSecretSync({
    ...context,
    index: secrets,
    replication: options.replication,
    requireSecrets: () => cache.requireSecrets(),
    requireLogins: () => cache.requireLogins(),
    health: {
      deployments: () => cache.workloads.syncOperator(),
      isCurrent() {
        const { ready, problems, isInterrupted = false } = cache.health();
        return ready && (problems.length === 0 || isInterrupted);
      },
      clock: serverClock,
    },
  });
  const workloads = createWorkloads({
    ...context,
    index: cache.workloads,
    requireWorkloads: () => cache.requireWorkloads(),
    holderSearch: createHolderSearch({
      api: sharedApi,
      clock,
      workloads: cache.workloads,
      secrets,
      mount: options.vault.mount,
      derivedHolders: (locations) => derivedHolders({ secrets, workloads: cache.workloads }, locations),
      cacheGaps: () => cache.gaps(),
      requireCaches() {
        cache.requireSecrets();
        cache.requireWorkloads();
      },
    }),
  });
  const objects = createClusterObjects(send, cache, secrets);
  const { namespace, vault } = options;
  const flux = createFluxDeployer({
    ...context,
    repository: options.repository,
    appliedFromGit: () => cache.requireAppliedFromGit(),
  });
  const deployer = createDeployer({ ...context, namespace, flux, hasFlux: () => cache.hasFlux() });
  const certificates = createCertificates(context);
  const jobs = jobContextsOf(options, context);
  return {
    cluster: {
      server: connection.server,
      health: () => cache.health(),
      reconnect: () => cache.reconnect(),
      namespaces: (call) => objects.namespaces(call),
      policyStatus: (kind, call) => admission.check(kind, call),
    },
    secretSync,
    workloads,
    databases: createDatabases({ ...context, api: sharedApi, workloads: cache.workloads }),
    snapshots: jobs.snapshots && createSnapshots(jobs.snapshots),
    workerFor: (target) => jobs.worker && createWorker(jobs.worker, target),
    deployer,
    certificates,
    leases: createLeases(api, namespace),
    clock: serverClock,
    ready: (signal) => cache.ready(signal),
    schemaOf: (kind, call) => readSchema(send, kind, call),
    objects,
    async ping(call) {
      await api.version(call);
    },
    inspectors: ({ staticRole, dynamicRole, ...inspection }) => [
      createClusterCheck({
        ...policyOptions,
        stores: () => cache.indexes.flatMap((index) => index.stores()),
        namespace,
        namespaces: (call) => objects.namespaces(call),
        ...jobs,
        issuers: options.issuers,
        hasLoginChecks: options.hasLoginChecks,
        remote: options.remote?.name,
      }),
      createExternalSecretsCheck({
        ...inspection,
        api,
        vault,
        failures: async (call) => {
          await objects.waitForCaches(call);
          return secretSync.failures(call);
        },
        async outages(call) {
          await objects.waitForCaches(call);
          await secretSync.testWebhook(0, call);
          return secretSync.syncHealth()[0]?.outages;
        },
        unsupportedReferences: () => secrets.unsupportedReferences(),
      }),
      createDatabasesCheck({
        api,
        send,
        vault,
        replicas: inspection.replicas,
        staticRole: async (role, call) => staticRole?.(role, call),
        dynamicRole: async (role, call) => dynamicRole?.(role, call),
        async workloadsUsing(inNamespace, secret, call) {
          await objects.waitForCaches(call);
          return workloads.workloadsUsing(inNamespace, secret);
        },
      }),
      createDeployersCheck({
        api,
        send,
        repository: options.repository,
        namespace: options.remote ? undefined : namespace,
      }),
      createCertificatesCheck(certificates, clock),
    ],
    async close() {
      cache.stop();
      await connection.close();
    },
  };
}

function jobContextsOf(
  { snapshots, worker }: KubernetesOptions,
  { api, clock, pollMs, fallbackPollMs }: Pick<JobContext, 'api' | 'clock'> & Timing,
): { readonly snapshots: JobContext | undefined; readonly worker: JobContext | undefined } {
  return {
    snapshots: snapshots && {
      api,
      clock,
      cronJob: snapshots,
      purpose: 'snapshot',
      policy: 'snapshot-job-only',
      pollMs: fallbackPollMs,
    },
    worker: worker && {
      api,
      clock,
      cronJob: worker,
      purpose: 'worker',
      policy: 'restore-job-only',
      labelSelector: `!${issuerLabel}`,
      pollMs,
    },
  };
}

interface DoctorOptions
  extends Pick<ExternalSecretsCheckOptions, 'role' | 'replicas' | 'fleet' | 'awaitingValues'> {
  readonly staticRole?: DatabasesCheckOptions['staticRole'];
  readonly dynamicRole?: DatabasesCheckOptions['dynamicRole'];
}

function userAgentOf({ version, replica }: ClusterOptions): string {
  const who = replica === undefined ? '' : ` replica/${headerSafe(replica)}`;
  return `chatelaine/${headerSafe(version)}${who}`;
}
