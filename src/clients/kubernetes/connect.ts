import { z } from 'zod';
import { type Call, type Clock, systemClock } from '../../core/call.ts';
import { isFault } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import { formatObjectName, type ObjectName, type VaultPath } from '../../core/names.ts';
import { headerSafe } from '../../core/text.ts';
import type { Certificates } from '../../ports/certificates.ts';
import type { Cluster, Databases, FetchSchema, Lease, Leases, NewLease } from '../../ports/cluster.ts';
import type { Flux } from '../../ports/flux.ts';
import type { Inspector } from '../../ports/inspector.ts';
import { credentialsPath, type StaticRole } from '../../ports/vault.ts';
import { createApi, type KubernetesApi, listAll, listPages, undefinedIfMissing } from './api.ts';
import { ClusterCache } from './cache.ts';
import { createCertificates } from './certificates.ts';
import { type ClusterAccess, loadKubeConfig, openConnection, ServerClock } from './connection.ts';
import { createDatabases } from './databases.ts';
import {
  awaitRollout,
  awaitSync,
  type DeliveryContext,
  forceSync,
  restart,
  revalidateStore,
  watchRollout,
} from './deliver.ts';
import { createFlux } from './flux.ts';
import type { ReviewedRepository } from './flux-objects.ts';
import { PolicyGuard } from './guard.ts';
import { createClusterInspector } from './inspect/cluster.ts';
import { createDatabasesInspector, type DatabasesInspection } from './inspect/databases.ts';
import { createSecretsInspector, type SecretsInspection } from './inspect/external-secrets.ts';
import { createCertificatesInspector, createFluxInspector } from './inspect/flux.ts';
import { createSend, type Send, unexpectedAnswer } from './request.ts';
import { createSnapshots } from './snapshots.ts';
import { listFailures } from './sync-failures.ts';
import type { VaultIdentity } from './vault-references.ts';

export interface KubernetesOptions {
  readonly access: ClusterAccess;
  /** The bot's own namespace, which holds its Leases. */
  readonly namespace: string;
  /** The bot's version, for the user agent: `chatelaine/1.2.0`. */
  readonly version: string;
  /** This replica's name, for the user agent. */
  readonly replica?: string;
  /** Stores that point at this Vault are the bot's. */
  readonly vault: VaultIdentity;
  /** What Flux applies from here was approved by people. Without it, nothing is known to be approved. */
  readonly repository?: ReviewedRepository | undefined;
  readonly log: Log;
  readonly clock?: Clock;
  /** From 0 to 1, for jitter. */
  readonly random?: () => number;
  /** Nothing is patched unless this ValidatingAdmissionPolicy is enforced. Default: `annotations-only`. */
  readonly policy?: string;
  readonly timing?: Partial<Timing>;
  /** The CronJob that takes Raft snapshots, if there is one. */
  readonly snapshots?: ObjectName;
}

export interface Timing {
  /** How long External Secrets may retry before a failure is reported. It retries after 1, 3 and 7 s. */
  readonly failureGraceMs: number;
  /** How often the API server is polled while a watch is silent. */
  readonly fallbackPollMs: number;
  /** How often objects of Flux and cert-manager, which aren't watched, are polled while we wait for them. */
  readonly pollMs: number;
  /** When to ask Flux again to fetch a commit that it didn't find, as a host may show a merge late. */
  readonly refetchAfterMs: number;
}

export interface KubernetesAdapter {
  readonly cluster: Cluster;
  readonly flux: Flux;
  readonly certificates: Certificates;
  readonly leases: Leases;
  /** The API server's wall clock, for times that replicas store for each other. */
  readonly clock: Clock;
  /** Resolves once all caches have been filled. Rejects with the signal's reason. */
  ready(signal: AbortSignal): Promise<void>;
  /**
   * A kind's schema in this cluster. Undefined if the cluster doesn't have the kind. Read again each time,
   * because an operator may have been upgraded.
   */
  schemaOf(kind: Parameters<FetchSchema>[0], call: Call): ReturnType<FetchSchema>;
  /** What the cluster holds, for the inspectors of other parts of the installation. */
  readonly inventory: ClusterInventory;
  inspectors(options: InspectionOptions): readonly Inspector[];
  /** Closes watches and connections. Safe to repeat. */
  close(): Promise<void>;
}

/** What the cluster holds, as far as the bot can see it. It may be incomplete. */
export interface ClusterInventory {
  /** Undefined if the namespaces can't be read. Throws only if the call was aborted. */
  namespaces(call: Call): Promise<readonly string[] | undefined>;
  /**
   * What ExternalSecrets read: paths of the mount, and roles whose passwords Vault sets. Empty until the caches are filled.
   * Throws only if the call was aborted.
   */
  vaultReads(
    awaitingValues: ReadonlySet<string>,
    call: Call,
  ): Promise<{
    readonly paths: readonly VaultPath[];
    /** Those of the ExternalSecrets that wait for their values. */
    readonly awaited: readonly VaultPath[];
    readonly staticRoles: readonly StaticRole[];
  }>;
  /** Waits for a few seconds at most. Throws only if the call was aborted. */
  waitForCaches(call: Call): Promise<void>;
}

const defaultTiming: Timing = {
  failureGraceMs: 8_000,
  fallbackPollMs: 2_000,
  pollMs: 500,
  refetchAfterMs: 10_000,
};

const snapshotPolicy = 'snapshot-job-only';

/**
 * An unreachable API server is not an error here: the caches keep retrying, and `cluster.health()` reports
 * their state. Throws config-invalid if the options don't say how to reach a cluster.
 */
export async function connectKubernetes(options: KubernetesOptions): Promise<KubernetesAdapter> {
  const { log, clock = systemClock, random = Math.random, policy = 'annotations-only' } = options;
  const userAgent = userAgentOf(options);
  const connection = openConnection(loadKubeConfig(options.access), clock, userAgent);
  const serverClock = new ServerClock(clock, log);
  const send = createSend({ connection, clock, serverClock, log, random, userAgent });
  const api = createApi(send);
  const cache = new ClusterCache({ connection, send, clock, log, random }, options.vault, options.repository);
  const guardOptions = { api, cache, clock, policy };
  const guard = new PolicyGuard(guardOptions);
  const context = { api, send, cache, guard, clock, ...defaultTiming, ...options.timing };
  const inventory = createInventory(send, cache);
  const { namespace, vault, snapshots: cronJob } = options;
  const flux = createFlux({ ...context, repository: options.repository });
  const certificates = createCertificates(context);
  const snapshotContext =
    cronJob === undefined
      ? undefined
      : { api, clock, cronJob, policy: snapshotPolicy, pollMs: context.fallbackPollMs };
  cache.start();
  return {
    cluster: {
      ...createCluster(context),
      ...createDatabases(context),
      namespaces: (call) => inventory.namespaces(call),
      ...(snapshotContext === undefined ? {} : { snapshots: createSnapshots(snapshotContext) }),
    },
    flux,
    certificates,
    leases: createLeases(api, namespace),
    clock: serverClock,
    ready: (signal) => cache.ready(signal),
    schemaOf: (kind, call) => readSchema(send, kind, call),
    inventory,
    inspectors: ({ awaitingValues, staticRole, dynamicRole, ...inspection }) => [
      createClusterInspector({
        ...guardOptions,
        namespace,
        namespaces: (call) => inventory.namespaces(call),
        snapshots: snapshotContext,
      }),
      createSecretsInspector({
        ...inspection,
        api,
        vault,
        failures: async (call) => {
          await inventory.waitForCaches(call);
          return listFailures(context, call);
        },
        awaitingValues,
        unsupportedReferences: () => cache.secrets.unsupportedReferences(),
      }),
      createDatabasesInspector({
        api,
        send,
        vault,
        replicas: inspection.replicas,
        staticRole: async (role, call) => staticRole?.(role, call),
        dynamicRole: async (role, call) => dynamicRole?.(role, call),
        async workloadsUsing(inNamespace, secret, call) {
          await inventory.waitForCaches(call);
          cache.requireWorkloads();
          return cache.workloads.using(inNamespace, secret);
        },
      }),
      createFluxInspector({ flux, send, namespace }),
      createCertificatesInspector(certificates, clock),
    ],
    async close() {
      cache.stop();
      await connection.close();
    },
  };
}

interface InspectionOptions extends Pick<SecretsInspection, 'role' | 'replicas'> {
  /** ExternalSecrets that were merged and await their first value, which is no failure. */
  readonly awaitingValues?: (call: Call) => Promise<ReadonlySet<string>>;
  readonly staticRole?: DatabasesInspection['staticRole'];
  readonly dynamicRole?: DatabasesInspection['dynamicRole'];
}

function userAgentOf({ version, replica }: KubernetesOptions): string {
  const who = replica === undefined ? '' : ` replica/${headerSafe(replica)}`;
  return `chatelaine/${headerSafe(version)}${who}`;
}

/** The caches may never fill, which may be the very fault being inspected. */
const cacheTimeoutMs = 5_000;

const Namespaced = z.object({ metadata: z.object({ namespace: z.string() }) });

/** The bot may not list namespaces, but it may list ServiceAccounts, and every namespace has one. */
export function createInventory(send: Send, cache: ClusterCache): ClusterInventory {
  const waitForCaches = async ({ signal }: Call): Promise<void> => {
    await cache.ready(AbortSignal.any([signal, AbortSignal.timeout(cacheTimeoutMs)])).catch(() => undefined);
    signal.throwIfAborted();
  };
  return {
    waitForCaches,
    async namespaces(call) {
      const read = (object: unknown): string | undefined =>
        Namespaced.safeParse(object).data?.metadata.namespace;
      try {
        // Done first, so that a failure doesn't have to wait for the caches.
        const { items } = await listAll(send, 'ServiceAccount', read, call);
        await waitForCaches(call);
        const secretNamespaces = cache.secrets.all().map(({ namespace }) => namespace);
        return [...new Set([...items, ...secretNamespaces])].toSorted();
      } catch (error) {
        if (!isFault(error) || call.signal.aborted) throw error;
        return undefined;
      }
    },
    async vaultReads(awaitingValues, call) {
      await waitForCaches(call);
      const secrets = cache.hasSecrets() ? cache.secrets.all() : [];
      const references = secrets.flatMap(({ reads, turns }) => [
        ...reads.filter(({ how }) => how !== 'find'),
        ...(turns === undefined ? [] : [turns]),
      ]);
      const roles = secrets.flatMap(({ staticRoles = [] }) => staticRoles);
      return {
        paths: [...new Set(references.map(({ path }) => path))].toSorted(),
        awaited: secrets
          .filter((each) => awaitingValues.has(formatObjectName(each)))
          .flatMap(({ reads }) => reads.map(({ path }) => path)),
        staticRoles: [...new Map(roles.map((role) => [credentialsPath(role), role])).values()],
      };
    },
  };
}

function createCluster(context: DeliveryContext): Omit<Cluster, 'namespaces' | keyof Databases> {
  const { cache, guard } = context;
  const secrets = () => {
    cache.requireSecrets();
    return cache.secrets;
  };
  const workloads = () => {
    cache.requireWorkloads();
    return cache.workloads;
  };
  return {
    health: () => cache.health(),
    externalSecrets: () => secrets().all(),
    externalSecret: (name) => secrets().find(name),
    secretOwners: (namespace) => secrets().ownersIn(namespace),
    readersOf: (path) => secrets().readersOf(path),
    readersOfRole(role) {
      cache.requireLogins();
      return cache.secrets.readersOfRole(role);
    },
    possibleReadersOf: (path, through) => secrets().possibleReadersOf(path, through),
    sourceNamespaces: (secret) => cache.sourceNamespaces(secret),
    workloadsUsing: (namespace, secret) => workloads().using(namespace, secret),
    stores: () => secrets().stores(),
    failures: (call) => listFailures(context, call),
    policyStatus: (kind, call) => guard.check(kind, call),
    forceSync: (target, mark, call) => forceSync(context, target, mark, call),
    awaitSync: (ticket, call) => awaitSync(context, ticket, call),
    revalidateStore: (store, mark, call) => revalidateStore(context, store, mark, call),
    restart: (workload, mark, call) => restart(context, workload, mark, call),
    watchRollout: (workload, call) => watchRollout(context, workload, call),
    awaitRollout: (ticket, call) => awaitRollout(context, ticket, call),
  };
}

/**
 * The v1 schema that the API server publishes for a kind, which any authenticated account may read. Undefined
 * if the cluster doesn't have the kind. `metadata`, which all objects share, accepts anything.
 */
export async function readSchema(
  send: Send,
  kind: Parameters<FetchSchema>[0],
  call: Call,
): ReturnType<FetchSchema> {
  return findSchema(await undefinedIfMissing(fetchOpenApi(send, kind, call)), kind);
}

const apiGroups = { ExternalSecret: 'external-secrets.io', Certificate: 'cert-manager.io' } as const;

function fetchOpenApi(send: Send, kind: keyof typeof apiGroups, call: Call): Promise<unknown> {
  return send(
    {
      method: 'GET',
      verb: 'get',
      where: 'version',
      doing: `asking Kubernetes for the schema of ${kind}`,
      path: `/openapi/v3/apis/${apiGroups[kind]}/v1`,
    },
    call,
  );
}

const OpenApiDocument = z.object({
  components: z.object({
    schemas: z.record(
      z.string(),
      z.looseObject({
        properties: z.record(z.string(), z.unknown()).optional(),
        'x-kubernetes-group-version-kind': z
          .array(z.object({ group: z.string(), version: z.string(), kind: z.string() }))
          .optional(),
      }),
    ),
  }),
});

function findSchema(
  answer: unknown,
  kind: keyof typeof apiGroups,
): Readonly<Record<string, unknown>> | undefined {
  const { data } = OpenApiDocument.safeParse(answer);
  const schema = Object.values(data?.components.schemas ?? {}).find((each) =>
    each['x-kubernetes-group-version-kind']?.some(
      (name) => name.group === apiGroups[kind] && name.version === 'v1' && name.kind === kind,
    ),
  );
  return schema && { ...schema, properties: { ...schema.properties, metadata: { type: 'object' } } };
}

const StringMap = z.record(z.string(), z.string()).catch({});

const Lease = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    resourceVersion: z.string(),
    creationTimestamp: z.string(),
    labels: StringMap,
    annotations: StringMap,
  }),
  spec: z.object({
    holderIdentity: z.string().catch(''),
    leaseDurationSeconds: z.number().catch(0),
    renewTime: z.string().catch(''),
    leaseTransitions: z.number().catch(0),
  }),
});

/**
 * Leases in the bot's own namespace, with optimistic concurrency: every write names the uid and the
 * resourceVersion that were read, so that the API server refuses it (409) if somebody else has written since.
 */
export function createLeases(api: KubernetesApi, namespace: string): Leases {
  const whereOf = (name: string) => ({ kind: 'Lease', namespace, name }) as const;
  return {
    async create(lease, call) {
      const where = { kind: 'Lease', namespace } as const;
      return parseLease(await api.createLease(where, buildManifest(lease, namespace), call), lease.name);
    },
    async replace(lease, call) {
      const manifest = buildManifest(lease, namespace);
      const { uid, resourceVersion } = lease;
      const body = { ...manifest, metadata: { ...manifest.metadata, uid, resourceVersion } };
      const where = whereOf(lease.name);
      try {
        return parseLease(await api.replaceLease(where, body, call), lease.name);
      } catch (error) {
        // The API server answers 409 for a missing Lease, too. Then reading it throws kubernetes-missing.
        if (isFault(error, 'kubernetes-conflict'))
          await api.get(where, `saving the lease ${lease.name}`, call);
        throw error;
      }
    },
    async get(name, call) {
      const answer = await undefinedIfMissing(api.get(whereOf(name), `reading the lease ${name}`, call));
      return answer === undefined ? undefined : parseLease(answer, name);
    },
    async list({ key, value }, call) {
      const leases: Lease[] = [];
      const where = { kind: 'Lease', namespace } as const;
      const asked = { verb: 'list', where, doing: 'listing the leases of operations' } as const;
      const fetch = (page: Readonly<Record<string, string>>) =>
        api.get(where, asked.doing, call, {
          labelSelector: value === undefined ? key : `${key}=${value}`,
          ...page,
        });
      for await (const { items } of listPages(asked, fetch)) {
        const page = z.array(Lease).safeParse(items ?? []);
        if (!page.success) throw unexpectedAnswer(asked);
        leases.push(...page.data.map(toLease));
      }
      return leases.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    },
    async remove(lease, call) {
      await undefinedIfMissing(api.removeLease(whereOf(lease.name), lease, call));
    },
  };
}

function parseLease(answer: unknown, name: string): Lease {
  const lease = Lease.safeParse(answer);
  if (lease.success) return toLease(lease.data);
  throw unexpectedAnswer({ verb: 'get', where: { kind: 'Lease', name }, doing: `reading the lease ${name}` });
}

function toLease({ metadata, spec }: z.infer<typeof Lease>): Lease {
  const { creationTimestamp: createdAt, ...identity } = metadata;
  return {
    ...identity,
    createdAt,
    holder: spec.holderIdentity,
    durationSeconds: spec.leaseDurationSeconds,
    renewTime: spec.renewTime,
    transitions: spec.leaseTransitions,
  };
}

function buildManifest(lease: NewLease, namespace: string) {
  const { name, labels, annotations } = lease;
  return {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name, namespace, labels, annotations },
    spec: {
      holderIdentity: lease.holder,
      leaseDurationSeconds: lease.durationSeconds,
      renewTime: lease.renewTime,
      leaseTransitions: lease.transitions,
    },
  };
}
