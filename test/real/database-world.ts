import { randomBytes } from 'node:crypto';
import { stringify } from 'yaml';
import { externalSecretInTurn } from '../../playground/stand-in-scene.ts';
import type { KeyName, Namespace, ResourceName, VaultPath } from '../../src/core/names/names.ts';
import { manifests, snapshotOf } from '../unit/features/pull-requests/manifests/repository.ts';
import type { ClusterWith } from './servers/cluster.ts';
import { applyManifests, type Manifest, parseManifests } from './servers/manifests.ts';
import { until } from './servers/until.ts';
import { forceSync, readSecretAsAdmin, vaultCall } from './support.ts';

/** A cluster with PostgreSQL and CloudNativePG. All objects are created in the namespace `home`. */
export type DatabaseCluster = ClusterWith<{ databases: true }>;

/** The servers that Vault's database engine needs. */
type EngineServers = Pick<DatabaseCluster, 'adminApi' | 'vault'> & {
  readonly databases: Pick<DatabaseCluster['databases'], 'postgres'>;
};

const namespace = 'home';

/** The path of an ExternalSecret. */
export function externalSecretAt(name: string): string {
  return `/apis/external-secrets.io/v1/namespaces/${namespace}/externalsecrets/${name}`;
}

/** Logs in to PostgreSQL with the credentials in an app's Secret. */
export async function canLogInWithSecret(cluster: DatabaseCluster, name: string): Promise<boolean> {
  const { username = '', password = '' } = await readSecretAsAdmin(cluster, namespace, name);
  return cluster.databases.postgres.canLogIn(username, password);
}

/**
 * Adds a role whose password CloudNativePG takes from Vault: `db-password` at `kv/home/ROLE`, the
 * ExternalSecret `ROLE-db`, and the role in the Cluster. Resolves when PostgreSQL has the password.
 */
export async function addManagedRole(
  cluster: DatabaseCluster,
  role: string,
  password: string,
): Promise<void> {
  const { adminApi, databases } = cluster;
  const secret = `${role}-db`;
  await ask(cluster, `kv/data/home/${role}`, { options: { cas: 0 }, data: { 'db-password': password } });
  const template = {
    type: 'kubernetes.io/basic-auth',
    // Without it CloudNativePG doesn't notice that the Secret has changed.
    metadata: { labels: { 'cnpg.io/reload': 'true' } },
    data: { username: role, password: '{{ .password }}' },
  };
  await addExternalSecret(cluster, secret, {
    secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
    target: { template },
    data: [{ secretKey: 'password', remoteRef: { key: `home/${role}`, property: 'db-password' } }],
  });
  const { spec } = await adminApi.need('GET', databases.cluster);
  const added = { name: role, login: true, passwordSecret: { name: secret } };
  await adminApi.patch('merge', databases.cluster, {
    spec: { managed: { roles: [...(spec.managed?.roles ?? []), added] } },
  });
  const isMade = async (): Promise<boolean> =>
    (await readRoleStatus(cluster, role)).applied !== undefined && canLogInWithSecret(cluster, secret);
  await until(isMade, { what: `CloudNativePG to make the role ${role}` });
}

/**
 * A typical ExternalSecret `home/APP`, and the changes to it and to the Cluster that adopting its
 * `db-password` proposes.
 */
export async function adoptedManifests(
  { adminApi, databases }: DatabaseCluster,
  app: string,
): Promise<readonly [readonly Manifest[], readonly Manifest[]]> {
  const target = { namespace: namespace as Namespace, name: app as ResourceName };
  const folder = `kubernetes/apps/${namespace}/${app}/app`;
  const key = 'db-password' as KeyName;
  const reads = [{ secretKey: 'DB_PASSWORD', remoteRef: { key: `home/${app}`, property: key } }];
  const secret = {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: app, namespace },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      data: reads,
    },
  };
  const { metadata, spec } = await adminApi.need('GET', databases.cluster);
  const { name } = metadata;
  const database = {
    apiVersion: 'postgresql.cnpg.io/v1',
    kind: 'Cluster',
    metadata: { name, namespace },
    spec,
  };
  // Flux builds both from one folder.
  const files = {
    [`${folder}/externalsecret.yaml`]: stringify(secret),
    [`${folder}/cluster.yaml`]: stringify(database),
  };
  const plan = await manifests().adoptPassword(snapshotOf(files), {
    target,
    path: `home/${app}` as VaultPath,
    key,
    user: app,
    label: 'cnpg.io/reload',
    cluster: { ...target, name },
  });
  return [[secret], plan.files.flatMap((file) => ('text' in file ? parseManifests(file.text) : []))];
}

/**
 * The Cluster's status for a role from `addManagedRole`. Ignores `byStatus`, which still reports `reconciled`
 * while PostgreSQL is down.
 */
export interface RoleStatus {
  /** The Secret's resource version that the operator last saw. */
  readonly seen: string | undefined;
  /** The resource version whose password PostgreSQL has. */
  readonly applied: string | undefined;
  /** Why its password can't be set. */
  readonly errors: readonly string[];
}

export async function readRoleStatus(
  { adminApi, databases }: DatabaseCluster,
  role: string,
): Promise<RoleStatus> {
  const { status } = await adminApi.need('GET', databases.cluster);
  const roles = status.managedRolesStatus;
  return {
    seen: status.secretsResourceVersion?.managedRoleSecretVersion?.[`${role}-db`],
    applied: roles?.passwordStatus?.[role]?.resourceVersion,
    errors: roles?.cannotReconcile?.[role] ?? [],
  };
}

export interface EngineOptions {
  /** The store through which External Secrets reads the engine. */
  readonly store: string;
  /** The store's authentication. Default: the same as the store `vault`. */
  readonly auth?: object;
  /** The store for the KV engine, if the Vault has none yet. */
  readonly kv?: string;
}

const ownStore: EngineOptions = { store: 'vault-database' };

/** Enables the `database` engine for PostgreSQL in the cluster's Vault, and creates a store for it. */
export async function setUpDatabaseEngine(
  cluster: EngineServers,
  { store, auth, kv }: EngineOptions = ownStore,
): Promise<void> {
  const { adminApi, databases, vault } = cluster;
  const username = store.replaceAll('-', '_');
  const password = randomBytes(16).toString('hex');
  await databases.postgres.sql(`create role ${username} login superuser password '${password}'`);
  await ask(cluster, 'sys/mounts/database', { type: 'database' });
  await ask(cluster, 'database/config/postgres', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@${databases.postgres.address}/postgres?sslmode=disable`,
    username,
    password,
    allowed_roles: '*',
  });
  const login = { server: vault.address, auth: auth ?? (await letReadStaticRoles(cluster)) };
  const storeOf = (name: string, engine: object): Manifest => ({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterSecretStore',
    metadata: { name },
    spec: { provider: { vault: { ...login, ...engine } } },
  });
  // External Secrets reads a static role like a KV v1 secret.
  const stores = [storeOf(store, { path: 'database', version: 'v1' })];
  if (kv !== undefined) {
    await ask(cluster, 'sys/mounts/kv', { type: 'kv', options: { version: '2' } });
    stores.push(storeOf(kv, { path: 'kv', version: 'v2' }));
  }
  await applyManifests(adminApi, stores);
}

/** Extends the External Secrets policy from manifests/, and returns the login settings. */
async function letReadStaticRoles(cluster: EngineServers): Promise<object> {
  const policy = 'path "database/static-creds/+" { capabilities = ["read"] }';
  await ask(cluster, 'sys/policies/acl/external-secrets-database', { policy });
  const policies = ['external-secrets', 'external-secrets-database'];
  await ask(cluster, 'auth/kubernetes/role/external-secrets', { token_policies: policies });
  const stores = '/apis/external-secrets.io/v1/clustersecretstores';
  return (await cluster.adminApi.need('GET', `${stores}/vault`)).spec.provider.vault.auth;
}

/**
 * Adds a database user with a Vault static role of the same name and an ExternalSecret. Resolves when it has
 * synced.
 */
export async function addStaticRole(
  cluster: DatabaseCluster,
  role: string,
  { store }: EngineOptions = ownStore,
): Promise<void> {
  await cluster.databases.postgres.sql(`create role ${role} login`);
  const settings = { db_name: 'postgres', username: role, rotation_period: '8760h' };
  await ask(cluster, `database/static-roles/${role}`, settings);
  const keys = ['username', 'password'];
  await addExternalSecret(cluster, role, {
    secretStoreRef: { kind: 'ClusterSecretStore', name: store },
    target: { template: { data: Object.fromEntries(keys.map((key) => [key, `{{ .${key} }}`])) } },
    data: keys.map((key) => ({
      secretKey: key,
      remoteRef: { key: `static-creds/${role}`, property: key },
    })),
  });
  await forceSync(cluster.adminApi, externalSecretAt(role));
}

const creation_statements = `create role "{{name}}" login password '{{password}}' valid until '{{expiration}}'`;

/** A VaultDynamicSecret, and the reference to it for an ExternalSecret. */
function generatorFor({ vault }: DatabaseCluster, name: string, auth: object) {
  const ref = {
    apiVersion: 'generators.external-secrets.io/v1alpha1',
    kind: 'VaultDynamicSecret',
    name,
  };
  const kubernetes = { mountPath: 'kubernetes', serviceAccountRef: { name: 'default' }, ...auth };
  const object: Manifest = {
    apiVersion: ref.apiVersion,
    kind: ref.kind,
    metadata: { namespace, name },
    spec: { path: `database/creds/${name}`, provider: { server: vault.address, auth: { kubernetes } } },
  };
  return { object, dataFrom: [{ sourceRef: { generatorRef: ref } }] };
}

/**
 * Adds a dynamic role, and an ExternalSecret of the same name that reads it through a generator. Resolves
 * when the Secret has a user.
 */
export async function addDynamicRole(cluster: DatabaseCluster, role: string): Promise<void> {
  await ask(cluster, `database/roles/${role}`, { db_name: 'postgres', creation_statements });
  const policy = 'path "database/creds/+" { capabilities = ["read"] }';
  await ask(cluster, 'sys/policies/acl/database-users', { policy });
  // A generator can only log in with a ServiceAccount in its own namespace.
  await ask(cluster, `auth/kubernetes/role/${role}`, {
    bound_service_account_names: 'default',
    bound_service_account_namespaces: namespace,
    token_policies: ['database-users'],
  });
  const { object, dataFrom } = generatorFor(cluster, role, { role });
  await applyManifests(cluster.adminApi, [object]);
  await addExternalSecret(cluster, role, { dataFrom });
  await forceSync(cluster.adminApi, externalSecretAt(role));
}

/** The `custom_metadata` key at `kv/home/APP` that selects the Secret's user. */
export async function switchUser({ vault }: DatabaseCluster, app: string, active: 'a' | 'b'): Promise<void> {
  const path = `kv/metadata/home/${app}`;
  const change = { custom_metadata: { active } };
  const { status } = await vaultCall(vault.address, vault.rootToken)('PATCH', path, change);
  if (status >= 300) throw new Error(`PATCH ${path}: ${status}`);
}

/**
 * Adds the static roles `APP_a` and `APP_b`, and an ExternalSecret that reads one of them. Resolves when it
 * has synced the first.
 */
export async function addUsersInTurn(
  cluster: DatabaseCluster,
  app: string,
  { store: engine, kv = 'vault' }: EngineOptions = ownStore,
): Promise<void> {
  await cluster.databases.postgres.sql(`create role ${app}`);
  for (const each of ['a', 'b']) {
    const username = `${app}_${each}`;
    await cluster.databases.postgres.sql(`create role ${username} login in role ${app}`);
    // Both users must own the objects that either one creates.
    await cluster.databases.postgres.sql(`alter role ${username} set role ${app}`);
    const settings = { db_name: 'postgres', username, rotation_period: '8760h' };
    await ask(cluster, `database/static-roles/${app}-${each}`, settings);
  }
  await ask(cluster, `kv/metadata/home/${app}`, { custom_metadata: { active: 'a' } });
  await applyManifests(cluster.adminApi, [externalSecretInTurn(app, { engine, kv })]);
  await forceSync(cluster.adminApi, externalSecretAt(app));
}

/**
 * Adds setups that lock an app out: a daily rotation for an app that nothing restarts and whose Secret
 * extracts every field, and dynamic users read through a store and through a generator.
 */
export async function addLoginsThatEnd(cluster: DatabaseCluster, user: string): Promise<void> {
  const { adminApi } = cluster;
  await cluster.databases.postgres.sql(`create role ${user} login`);
  const daily = { db_name: 'postgres', username: user, rotation_period: '24h' };
  await ask(cluster, `database/static-roles/${user}`, daily);
  await ask(cluster, 'database/roles/reports', { db_name: 'postgres', creation_statements });
  const policy = ['static-creds', 'creds'].map(
    (kind) => `path "database/${kind}/+" { capabilities = ["read"] }`,
  );
  await ask(cluster, 'sys/policies/acl/external-secrets-database', { policy: policy.join('\n') });
  const stored = (path: string): object => ({
    secretStoreRef: { kind: 'ClusterSecretStore', name: ownStore.store },
    dataFrom: [{ extract: { key: path } }],
  });
  await addExternalSecret(cluster, user, stored(`static-creds/${user}`));
  await addExternalSecret(cluster, 'reports', stored('creds/reports'));
  const { object, dataFrom } = generatorFor(cluster, 'reports', { role: 'external-secrets' });
  await addExternalSecret(cluster, 'more-reports', { dataFrom });
  const labels = { app: user };
  const container = { name: 'app', image: 'none', envFrom: [{ secretRef: { name: user } }] };
  await applyManifests(adminApi, [
    object,
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { namespace, name: user },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [container] } },
      },
    },
  ]);
  for (const name of [user, 'reports']) await forceSync(adminApi, externalSecretAt(name));
}

async function addExternalSecret({ adminApi }: DatabaseCluster, name: string, spec: object): Promise<void> {
  await applyManifests(adminApi, [
    {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { namespace, name },
      spec: { refreshInterval: '1h', ...spec },
    },
  ]);
}

/** Sends a request to the cluster's Vault as root. Throws if it fails. */
async function ask({ vault }: EngineServers, path: string, body: object): Promise<void> {
  const answer = await vaultCall(vault.address, vault.rootToken)('POST', path, body);
  if (answer.status >= 300) {
    throw new Error(`POST ${path}: ${answer.status} ${JSON.stringify(answer.body)}`);
  }
}
