/** Builds the `Vault` port from the configuration. */

import { readFileSync } from 'node:fs';
import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import type { VaultProduct } from '../../../core/cards/shell-command.ts';
import { type Clock, systemClock } from '../../../core/clock.ts';
import { errorBeforeChange } from '../../../core/errors.ts';
import type { Log } from '../../../core/log.ts';
import type { VaultMount } from '../../../core/names/names.ts';
import type { DoctorCheck } from '../../../core/ports/doctor.ts';
import type { ShortLock } from '../../../core/ports/leases.ts';
import { credentialsPath, type Replication, type Vault } from '../../../core/ports/vault.ts';
import { findVersionLimit } from '../../../core/ports/version-limit.ts';
import { trimEndSlashes, trimSlashes } from '../../../core/text.ts';
import { Transport, withTimeout } from '../http.ts';
import type { Network } from '../pool.ts';
import { getAccessEnd, getAccessTerms, getAccessTicket, listAccessLogins } from './access.ts';
import { annotate, type LockingKv } from './annotate.ts';
import type { OwnToken, VaultAuth } from './auth.ts';
import { createBotClient, type RequestAsBot } from './bot-client.ts';
import { ServerCertificates } from './certificates.ts';
import { readDynamicRole, readStaticRole } from './database-roles.ts';
import { createVaultDoctorCheck, type VaultDoctorOptions } from './doctor/doctor.ts';
import { HealthCheck } from './health-check.ts';
import { getMountLimit, mayRequireMetadataCas } from './mount-config.ts';
import { fetchCapabilities, readOnlyRequests } from './own-token.ts';
import { PolicyCheck, type PolicyCheckOptions } from './policy-check.ts';
import { ProductDetector } from './product.ts';
import { readRaft } from './raft.ts';
import { getKeyNames, getMetadata, getVersionKeys, listNames } from './read.ts';
import {
  checkForwarding,
  fetchAppliedIndex,
  fetchReplicas,
  type ReplicaAddress,
  replicaTimeoutMs,
  statusRequest,
} from './replicas.ts';
import { openClient, type VaultConnection } from './request.ts';
import { explainingSeals } from './sealed-nodes.ts';
import { ServingCheck } from './serving-check.ts';
import { Session } from './session.ts';
import { createSecret, deleteVersions, patchSecret, rotateStaticRole } from './write.ts';

const Unsealed = z.object({ sealed: z.literal(false), cluster_id: z.string().max(128).default('') });

export interface VaultOptions extends Network {
  /**
   * The Vault's name in the configuration, or undefined for the main Vault. It becomes part of lock keys, so that the
   * same path in two Vaults has separate locks.
   */
  readonly name?: string | undefined;
  /** The URL of the Service in front of the nodes: `http://vault-active.security.svc:8200`. */
  readonly address: string;
  readonly namespace?: string;
  readonly mount: VaultMount;
  readonly auth: VaultAuth | OwnToken;
  /** The URL of each Vault node, because each has its own seal status. Default: `address` as the only node. */
  readonly replicas?: readonly ReplicaAddress[];
  /** PEM file of the CA that signed the server's certificate. It replaces `tls`. */
  readonly caFile?: string;
  /** Awaited before each request that uses the bot's token. If it throws, the request isn't sent. */
  readonly beforeRequest?: ((signal: AbortSignal) => Promise<void>) | undefined;
  /** Guards changes to metadata if the server has no check-and-set for them. A client that only reads needs none. */
  readonly lock?: ShortLock | undefined;
  /** Without it, the policy is never found to be at fault. */
  readonly pathsInUse?: PolicyCheckOptions['pathsInUse'] | undefined;
  readonly log: Log;
  readonly clock?: Clock;
  /** The API server's time, with which Vault's is compared. By default, that of `clock`. */
  readonly clusterTime?: () => number;
  /** Returns a number from 0 to 1. Adds jitter to renewals and retries. */
  readonly random?: () => number;
}

export interface VaultAdapter {
  readonly vault: Vault;
  readonly replication: Replication;
  /** Whether the server is OpenBao or HashiCorp Vault. Undefined until it has responded. Makes no request. */
  readonly product: () => VaultProduct | undefined;
  /** See `fetchClusterId`. */
  clusterId(signal: AbortSignal): Promise<string | undefined>;
  /** See `fetchCapabilities`. */
  capabilities(path: string, call: Call): Promise<readonly string[]>;
  /** Creates the doctor checks. */
  inspector(reads: VaultDoctorOptions['reads']): DoctorCheck;
  /** The adapter for another KV v2 mount. It shares this adapter's login and connections, and their lifetime. */
  withMount(mount: VaultMount): VaultAdapter;
  /** Logs in and keeps the token renewed in the background. If this isn't called, the first request logs in. */
  start(): void;
  /** Stops renewing, revokes the token and closes all connections. */
  close(): Promise<void>;
}

/**
 * Creates the adapter for one KV v2 mount, without sending any request. Throws config-invalid if the CA file can't be
 * read.
 */
export function connectVault(options: VaultOptions): VaultAdapter {
  const { auth, log, clock = systemClock, random = Math.random } = options;
  const address = trimEndSlashes(options.address);
  const namespace = trimSlashes(options.namespace ?? '');
  const certificates = new ServerCertificates(clock);
  const tls = options.caFile === undefined ? options.tls : { ca: readCa(options.caFile, options.name) };
  const transport = new Transport({ ...tls, onCertificate: certificates.note }, options.proxy, {
    headers: options.headers,
  });
  const connection: VaultConnection = {
    send: openClient(address, options.namespace, transport),
    transport,
    clock,
    random,
  };
  const session = new Session(connection, auth, log);
  const detector = new ProductDetector(connection);
  const usesTls = [options, ...(options.replicas ?? [])].some((each) => each.address.startsWith('https:'));
  const health = new HealthCheck({ connection, session, auth, address, namespace, usesTls });
  const client = explainingSeals(
    createBotClient(connection, session, log),
    options.replicas ?? [],
    connection,
  );
  const withToken: RequestAsBot = (info, request, call) => health.observe(info, client(info, request, call));
  const sendAsBot =
    auth.kind === 'own-token' ? readOnlyRequests(withToken, auth.mounts, auth.mayWrite) : withToken;
  const send: RequestAsBot = async (info, request, call) => {
    if (options.beforeRequest !== undefined) await options.beforeRequest(call.signal);
    const response = await sendAsBot(info, request, call);
    policy.observe(info, response.status);
    await detector.detect(address, call.signal);
    return response;
  };
  const { pathsInUse = () => ({ paths: [], isComplete: false }) } = options;
  const policy = new PolicyCheck({ pathsInUse, send, session, clock });
  const serving = new ServingCheck({ address, namespace, transport, clock }, (signal) =>
    health.failsWrites(signal),
  );
  return adapterFor(options.mount, {
    options,
    address,
    connection,
    session,
    detector,
    serving,
    fault: async ({ signal }, maxAgeMs) =>
      (await health.fault(signal, maxAgeMs)) ?? policy.fault(signal, maxAgeMs),
    certificates,
    send,
  });
}

/** The parts that all mounts of one Vault share. */
interface Connection {
  readonly options: VaultOptions;
  readonly address: string;
  readonly connection: VaultConnection;
  readonly session: Session;
  readonly detector: ProductDetector;
  readonly serving: ServingCheck;
  readonly fault: Vault['fault'];
  readonly certificates: ServerCertificates;
  readonly send: RequestAsBot;
}

function adapterFor(mount: VaultMount, login: Connection): VaultAdapter {
  const { options, address, connection, session, detector, serving, fault, certificates, send } = login;
  const { auth, name } = options;
  const configured = options.replicas ?? [];
  const replicas = configured.length > 0 ? configured : [{ name: new URL(address).hostname, address }];
  const server = `${name === undefined ? '' : `${name}:`}${trimSlashes(options.namespace ?? '')}`;
  const identity = `${server}|${mount}`;
  const { lock = (_key, call, work) => work(call) } = options;
  const kv: LockingKv = {
    mount,
    send,
    clock: connection.clock,
    clusterTime: options.clusterTime,
    random: connection.random,
    lock: (path, call, work) => lock(`${identity}/${path}`, call, work),
  };
  const writeCounts = new Map<string, number>();
  // A failed write counts too, because it may have happened.
  const counted = <T>(path: string, write: Promise<T>): Promise<T> =>
    write.finally(() => writeCounts.set(path, (writeCounts.get(path) ?? 0) + 1));
  const fetchNodes: Vault['replicas'] = async ({ signal }) =>
    detector.describe(await fetchReplicas(replicas, connection, signal), signal);
  const vault: Vault = {
    mount,
    namespace: options.namespace ?? '',
    identity,
    ...(mount !== options.mount && { mainIdentity: `${server}|${options.mount}` }),
    metadata: (path, call) => getMetadata(kv, path, call),
    keys: (path, call) => getKeyNames(kv, path, call),
    versionKeys: (path, version, call) => getVersionKeys(kv, path, version, call),
    versionLimit: async (metadata, call) =>
      findVersionLimit(metadata, await getMountLimit(kv, call), () => fetchNodes(call)),
    mayRequireMetadataCas: (path, call) => mayRequireMetadataCas(kv, path, call),
    list: (prefix, call) => listNames(kv, prefix, call),
    create: (path, values, call) => counted(path, createSecret(kv, path, values, call)),
    patch: (path, values, cas, call) => counted(path, patchSecret(kv, path, { values, cas }, call)),
    annotate: (path, change, call) => counted(path, annotate(kv, path, change, call)),
    deleteVersions: (path, versions, call) => counted(path, deleteVersions(kv, path, versions, call)),
    staticRole: (role, call) => readStaticRole(kv, role, call),
    dynamicRole: (role, call) => readDynamicRole(kv.send, role, call),
    rotateRole: (role, call) => counted(credentialsPath(role), rotateStaticRole(kv.send, role, call)),
    writeCount: (path) => writeCounts.get(path) ?? 0,
    accessTerms: (role, person, call) => getAccessTerms(kv.send, { ...role, person }, call),
    accessTicket: (role, person, ticket, call) => getAccessTicket(kv.send, { ...role, person, ticket }, call),
    accessLogins: (role, call) => listAccessLogins(kv.send, role, call),
    accessEnd: (role, login, call) => getAccessEnd(kv.send, { ...role, login }, call),
    clusterId: ({ signal }) => fetchClusterId(address, connection, signal),
    knownClusterId: () => detector.clusterId,
    replicas: async (call) =>
      serving.apply(await checkForwarding(await fetchNodes(call), connection, call.signal), call.signal),
    fault,
    expiringCertificate: () => certificates.expiring(),
    raft: (call) => readRaft(kv, call),
    session: () => session.describe(),
  };
  return {
    vault,
    replication: {
      // A standby behind a load balancer may serve outdated values, so here it must stay a standby.
      replicas: fetchNodes,
      raft: (call) => vault.raft(call),
      appliedIndex: (replica, { signal }) => fetchAppliedIndex(replica.address, connection, signal),
    },
    product: () => detector.product,
    clusterId: (signal) => fetchClusterId(address, connection, signal),
    capabilities: (path, call) => fetchCapabilities(send, path, call),
    inspector(reads) {
      if (auth.kind === 'own-token') throw new Error('The doctor needs the bot’s own login');
      return createVaultDoctorCheck({ connection, address, name, auth, vault, reads });
    },
    withMount: (other) => adapterFor(other, login),
    start() {
      session.start();
      void detector.detect(address, new AbortController().signal);
    },
    async close() {
      await session.close();
      await connection.transport.close();
    },
  };
}

function readCa(file: string, name: string | undefined): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    throw errorBeforeChange({
      code: 'config-invalid',
      activity: 'connecting to Vault',
      problem: `${file} can’t be read`,
      next: `Check ${name === undefined ? 'vault.caFile' : `the caFile of Vault ${name}`} in the configuration.`,
    });
  }
}

/**
 * Reads Vault's cluster ID from `sys/seal-status`. Needs no token, and never throws. Returns undefined if Vault is
 * sealed or doesn't respond, and an empty string if it reports no ID.
 */
export async function fetchClusterId(
  address: string,
  { transport, clock }: Pick<VaultConnection, 'transport' | 'clock'>,
  caller: AbortSignal,
): Promise<string | undefined> {
  const response = await withTimeout(clock, caller, replicaTimeoutMs, (signal) =>
    transport.send(statusRequest(address, 'sys/seal-status', signal)),
  ).catch(() => undefined);
  return Unsealed.safeParse(response?.body).data?.cluster_id;
}
