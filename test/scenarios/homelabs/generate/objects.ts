/** The Kubernetes objects that every generated homelab is built from. */

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly [field: string]: unknown;
}

/** What Git and Vault hold at one time. */
export interface Contents {
  readonly objects: readonly Manifest[];
  /** The keys and values of each path in the KV v2 mount. */
  readonly vault: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

/** The cluster must have this store for the KV v2 mount. */
export const vaultStore = { kind: 'ClusterSecretStore', name: 'vault' };

/** The cluster must have this store, whose `kubernetes` provider reads the namespace of the same name. */
export const databaseStore = { kind: 'ClusterSecretStore', name: 'databases' };

export function externalSecret(namespace: string, name: string, spec: object): Manifest {
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace },
    spec: { refreshInterval: '1h', secretStoreRef: vaultStore, ...spec },
  };
}

/** A Secret that no ExternalSecret makes. */
export function plainSecret(namespace: string, name: string, values: Record<string, string>): Manifest {
  const data = Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString('base64')]);
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace }, data: Object.fromEntries(data) };
}

/** The first values of a path. Each is different, and none contains another. */
export function firstValues(path: string, keys: readonly string[]): Record<string, string> {
  return Object.fromEntries(keys.map((key) => [key, `first.${path.replaceAll('/', '.')}.${key}.value`]));
}

export function combine(all: readonly Contents[]): Contents {
  return {
    objects: all.flatMap(({ objects }) => objects),
    vault: Object.fromEntries(all.flatMap(({ vault }) => Object.entries(vault))),
  };
}
