/** Starts the mock Vault, which imitates an OpenBao cluster. */

import {
  type HttpStandIn,
  noFaults,
  type Received,
  type Reply,
  type StandInOptions,
  startHttpStandIn,
} from '../http-stand-in.ts';
import type { AccessLogins } from './access.ts';
import type { ReviewToken } from './auth.ts';
import type { DatabaseEngine } from './database-engine.ts';
import type { VaultFaults } from './faults.ts';
import { type VaultForSync, vaultForSync } from './for-sync.ts';
import type { KvChange, KvStore, ReadSecret } from './kv-store.ts';
import type { Release } from './release.ts';
import { seedStore, type VaultSeed } from './seed.ts';
import { VaultServer } from './server.ts';

export interface VaultStandInOptions extends StandInOptions {
  /** Asks the cluster which ServiceAccount a token belongs to. If absent, Kubernetes auth logins fail. */
  readonly reviewToken?: ReviewToken;
  readonly seed?: VaultSeed;
  /** Further KV v2 mounts, by name, with their initial secrets. */
  readonly otherMounts?: Readonly<Record<string, VaultSeed>>;
  /** The number of nodes. Default: 3. */
  readonly replicas?: number;
  readonly now?: () => number;
  /** The server to imitate. Default: OpenBao. */
  readonly release?: Release | undefined;
  /** Default: a random one. */
  readonly clusterId?: string | undefined;
}

export interface VaultStandIn {
  /** The service URL. It routes to the active node, and to a sealed node only if all are sealed. */
  readonly url: string;
  readonly rootToken: string;
  readonly unsealKeys: readonly string[];
  /** The nodes, each with its own URL. */
  readonly replicas: readonly { readonly name: string; readonly url: string }[];
  readonly faults: VaultFaults;
  /** Creates a token. `ttl` and `maxTtl` are in seconds, 0 for none. */
  tokenFor(policies: readonly string[], ttl?: number, maxTtl?: number): string;
  /** Expires all tokens except the root token. */
  expireTokens(): void;
  seal(replica: string): void;
  unseal(replica: string): void;
  /** Switches all nodes to another release, and keeps the data and the tokens. */
  upgrade(release: Release): void;
  /** Like `raft remove-peer`. */
  removePeer(replica: string): void;
  /** Returns the names of the sealed nodes. */
  sealed(): readonly string[];
  /** All paths in the mount `kv`. */
  list(): readonly string[];
  /** A version of a path in the mount `kv`. Default: the newest. Undefined if there is none. */
  read(path: string, version?: number): ReadSecret | undefined;
  /** Writes a complete new version as another client, and returns its number. */
  write(path: string, data: Readonly<Record<string, unknown>>, who: string): number;
  /** Restores a soft-deleted version, as `kv undelete` does. */
  undelete(path: string, version: number): void;
  /** All stored versions, newest first, with who wrote them. */
  versions(path: string): readonly {
    readonly version: number;
    readonly who: string;
    readonly state: 'live' | 'deleted' | 'destroyed';
  }[];
  custom(path: string): Readonly<Record<string, string>>;
  /** The contents of a KV mount. Throws if there is no such mount. */
  mount(name: string): MountContents;
  /** The engine at `database`, and the database in which it sets passwords. */
  readonly database: DatabaseEngine;
  /** The temporary access requests of `/secret lease`. */
  readonly access: AccessLogins;
  /** The interface through which the simulated External Secrets Operator reads this Vault. */
  readonly forSync: VaultForSync;
  /** Calls the listener after each KV change. Returns a function that unsubscribes. */
  onChange(listener: (change: KvChange) => void): () => void;
  /** Returns the number of open connections to the service and all nodes. */
  connections(): Promise<number>;
  dropConnections(): void;
  close(): Promise<void>;
}

/** Starts the mock on loopback, with several nodes and KV v2 mounted at `kv`. */
export async function startVault(options: VaultStandInOptions = {}): Promise<VaultStandIn> {
  const {
    replicas: count = 3,
    now = () => Date.now(),
    seed = [],
    otherMounts = {},
    port,
    release,
    ...common
  } = options;
  const http: HttpStandIn[] = [];
  const faults: VaultFaults = {
    ...noFaults(),
    denied: false,
    reviewsFail: false,
    auditFails: false,
    conflict: 0,
    loseAnswer: 0,
    standbyLag: 0,
    databaseDown: false,
    forgetRotation: 0,
  };
  const addresses = new Map<string, string>();
  const server = new VaultServer(count, {
    now,
    release,
    clusterId: options.clusterId,
    faults,
    reviewToken: options.reviewToken ?? (() => Promise.resolve(undefined)),
    addressOf: (name) => addresses.get(name) ?? '',
    otherMounts: Object.keys(otherMounts),
  });
  for (const [name, store] of server.mounts) seedStore(store, otherMounts[name] ?? seed, now());
  http.push(
    await startHttpStandIn('vault', (received) => throughService(server, received), {
      ...common,
      faults,
      port,
    }),
  );
  for (const { name } of server.replicas.all) {
    const replica = await startHttpStandIn(name, (received) => server.handle(name, received), {
      ...common,
      faults,
    });
    addresses.set(name, replica.url);
    http.push(replica);
  }
  return { ...handleOf(server), ...addressesOf(http, addresses) };
}

/**
 * Routes a request to the active node, like the Vault chart's `vault-active` Service. If no node is active, the
 * request goes to a standby, which responds with a redirect. If all nodes are sealed, the first one responds with
 * 503.
 */
function throughService(server: VaultServer, received: Received): Promise<Reply> | Reply {
  const { all, active } = server.replicas;
  const name = active ?? all.find(({ sealed }) => !sealed)?.name ?? all[0]?.name ?? '';
  return server.handle(name, received);
}

type Addresses = Pick<VaultStandIn, 'url' | 'replicas' | 'connections' | 'dropConnections' | 'close'>;

function addressesOf(http: readonly HttpStandIn[], addresses: ReadonlyMap<string, string>): Addresses {
  return {
    url: http[0]?.url ?? '',
    replicas: [...addresses].map(([name, url]) => ({ name, url })),
    connections: async () =>
      (await Promise.all(http.map(countConnections))).reduce((sum, each) => sum + each, 0),
    dropConnections: () => http.forEach((each) => each.dropConnections()),
    close: async () => {
      await Promise.all(http.map((each) => each.close()));
    },
  };
}

function handleOf(server: VaultServer): Omit<VaultStandIn, keyof Addresses> {
  return {
    rootToken: server.rootToken,
    unsealKeys: server.replicas.unsealKeys,
    faults: server.faults,
    tokenFor: (policies, ttl = 0, maxTtl = 0) =>
      server.tokens.create({ policies, ttl: ttl * 1000, maxTtl: maxTtl * 1000 }).id,
    expireTokens: () => server.tokens.expireAll(),
    seal: (name) => server.replicas.seal(name),
    unseal: (name) => server.replicas.unseal(name),
    upgrade(release) {
      server.replicas.release = release;
    },
    removePeer: (name) => server.replicas.remove(name),
    sealed: () => server.replicas.all.filter(({ sealed }) => sealed).map(({ name }) => name),
    forSync: vaultForSync(server.mounts, server.database, () =>
      server.replicas.all.every(({ sealed }) => sealed),
    ),
    database: server.database,
    access: server.access,
    ...contentsOf(server.store),
    mount(name) {
      const store = server.mounts.get(name);
      if (store === undefined) throw new Error(`the mock Vault has no mount ${name}`);
      return contentsOf(store);
    },
  };
}

export type MountContents = Pick<
  VaultStandIn,
  'list' | 'read' | 'write' | 'undelete' | 'versions' | 'custom' | 'onChange'
>;

function contentsOf(store: KvStore): MountContents {
  return {
    list: () => store.paths(),
    read: (path, wanted) => store.read(path, wanted),
    write: (path, data, who) =>
      store.write(path, { data, cas: store.entry(path)?.current ?? 0, who }).version,
    undelete: (path, version) => store.mark(path, [version], 'undeleted', 'kv undelete'),
    versions: (path) =>
      [...(store.entry(path)?.versions.values() ?? [])]
        .map((each) => ({
          version: each.version,
          who: each.who,
          state: each.destroyed
            ? ('destroyed' as const)
            : store.isLive(each)
              ? ('live' as const)
              : ('deleted' as const),
        }))
        .toReversed(),
    custom: (path) => ({ ...store.entry(path)?.custom }),
    onChange: (listener) => store.onChange(listener),
  };
}

function countConnections({ server }: HttpStandIn): Promise<number> {
  return new Promise((resolve, reject) => {
    server.getConnections((error, count) => (error ? reject(error) : resolve(count)));
  });
}
