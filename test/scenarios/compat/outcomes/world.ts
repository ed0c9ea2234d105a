/* The fixed world in which outcomes are recorded: the playground's homelab, and apps with unusual names and settings. */

import { randomUUID } from 'node:crypto';
import { stringify } from 'yaml';
import {
  type JsonObject,
  type KubeObject,
  type Manifest,
  valueAt,
} from '../../../../playground/kubernetes/api/kube-object.ts';
import { externalSecretInTurn, setActiveUser } from '../../../../playground/stand-in-scene.ts';
import { startWorld, type World } from '../../../../playground/world.ts';
import { addDatabaseApps, addExternalSecret } from '../support/apps.ts';
import { eventually, quickServers } from '../support/installation.ts';
import { setMetadata } from '../support/restore.ts';
import { hexId, ulid, uuid } from './lines.ts';

const may = 'read rotate set sync policy inspect freeze thaw confirm propose remove'.split(' ');

const addedRoles = ['ledger-a', 'ledger-b', 'mixed', 'mealie', 'mealie-a', 'mealie-b'];

export const staticRoles = ['wallabag-a', 'wallabag-b', 'miniflux', ...addedRoles];

function configurationWith(limits: JsonObject = {}): JsonObject {
  return {
    grants: [{ to: ['platform-admins', 'terminal'], may, namespaces: ['*'], paths: ['**'] }],
    limits: {
      pauseSeconds: 0,
      rotationsPerDay: 50,
      syncSeconds: 40,
      ...limits,
      settleSeconds: 0,
      watchSeconds: 0,
    },
    operations: { leaseSeconds: 120 },
  };
}

/** A world without `limits.rolloutSeconds`. After `slowDown`, a new pod runs for 40 seconds before it is ready. */
export async function startDefaultsWorld(): Promise<{ world: World; slowDown(): void }> {
  let startMs = quickServers.timing.rolloutMs;
  // The mock reads the time again for each pod, and spends half of it creating the container.
  const rolloutMs = { valueOf: () => startMs } as number;
  const world = await startWorld({
    ...quickServers,
    timing: { ...quickServers.timing, rolloutMs },
    configuration: configurationWith(),
  });
  const added: readonly App[] = [
    { name: 'shop/login', keys: ['password'], template: { PASSWORD_HASH: '{{ .password | sha256sum }}' } },
    { name: 'git/gitea', keys: ['GITEA_ADMIN_PASSWORD'] },
  ];
  for (const app of added) await addSecret(world, app);
  await startApps(
    world,
    added.map(({ name }) => name),
  );
  return {
    world,
    slowDown() {
      startMs = 80_000;
    },
  };
}

export async function startOutcomeWorld(): Promise<World> {
  const configuration = configurationWith({ rolloutSeconds: 40 });
  const world = await startWorld({ ...quickServers, configuration });
  await addDatabaseApps(world);
  await addUnusualLogins(world);
  for (const app of apps) await addSecret(world, app);
  // Flux substitutes this value.
  await setMetadata(world, 'network/external-dns', {
    'chatelaine-locations': 'api-token=vault-only',
    'chatelaine-recipes': 'api-token=password:32:symbols',
  });
  await setMetadata(world, 'home/paperless', { 'chatelaine-locations': 'db-password=vault-only' });
  await startApps(world, [...apps.map(({ name }) => name), 'home/ledger', 'home/mixed']);
  return world;
}

async function startApps(world: World, names: readonly string[]): Promise<void> {
  await eventually('the Secrets', () => names.every((name) => hasSecret(world, name)));
  const users = names.map((name) => world.kubernetes.put(userOf(name)));
  const isUp = ({ kind, metadata }: KubeObject): boolean =>
    valueAt(world.kubernetes.object(kind, metadata.namespace, metadata.name), 'status', 'readyReplicas') ===
    1;
  await eventually('the apps to start', () => users.every(isUp));
}

interface App {
  readonly name: string;
  /** Default: the name. */
  readonly path?: string;
  /** The keys that are recorded as stored only in Vault. */
  readonly keys: readonly string[];
  readonly unclassified?: readonly string[];
  readonly recipes?: string;
  readonly template?: JsonObject;
  readonly readsWholePath?: true;
}

const apps: readonly App[] = [
  { name: `tenant-${hexId}/api`, path: `accounts/${hexId}`, keys: ['token'] },
  { name: `${uuid}/api`, keys: ['token'] },
  { name: `preview-${ulid}/preview-${ulid}`, keys: ['token'] },
  { name: 'shop/tenants', keys: [hexId, uuid], readsWholePath: true },
  {
    name: 'shop/settings',
    keys: ['token', 'oauth2ClientID', 'v1.2_key'],
    unclassified: ['first', 'second', 'third', 'fourth'],
    readsWholePath: true,
  },
  {
    name: 'shop/dsn',
    keys: ['plain', 'saved-symbols'],
    recipes: 'saved-symbols=password:32:symbols',
    template: { one: 'redis://:{{ .plain }}@cache', other: 'amqp://shop:{{ index . "saved-symbols" }}@mq' },
  },
  { name: 'shop/flags', keys: ['token'], unclassified: ['unclassified'], readsWholePath: true },
];

async function addSecret(world: World, app: App): Promise<void> {
  const { vault, kubernetes } = world;
  const { keys, path = app.name, unclassified = [], recipes, template } = app;
  const [namespace = '', name = ''] = app.name.split('/');
  vault.write(
    path,
    Object.fromEntries([...keys, ...unclassified].map((key) => [key, randomUUID()])),
    'setup',
  );
  await setMetadata(world, path, {
    'chatelaine-locations': keys.map((key) => `${key}=vault-only`).join(','),
    ...(recipes !== undefined && { 'chatelaine-recipes': recipes }),
  });
  kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  const reads: JsonObject = app.readsWholePath
    ? { dataFrom: [{ extract: { key: path } }] }
    : { data: keys.map((property) => ({ secretKey: property, remoteRef: { key: path, property } })) };
  kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      ...(template && { target: { template: { data: template } } }),
      ...reads,
    },
  });
}

async function addUnusualLogins(world: World): Promise<void> {
  const { vault, kubernetes, gitHost } = world;
  for (const role of addedRoles) vault.database.create(role, role.replace('-', '_'), 365 * 86_400);
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault-database' };
  const field = (role: string, property: string): JsonObject => ({
    secretKey: property,
    remoteRef: { key: `static-creds/${role}`, property },
  });

  const verifiedLogin = { 'chatelaine-login': 'a|before|2026-01-01T00:00:00Z|before|proven' };
  await setActiveUser(world, 'a', 'home/wallabag', verifiedLogin);

  // The key of its `active` setting starts with the mount's name.
  await setActiveUser(world, 'a', 'kv/home/ledger', verifiedLogin);
  const ledger = JSON.stringify(externalSecretInTurn('ledger')).replace('"home/ledger"', '"kv/home/ledger"');
  kubernetes.put(JSON.parse(ledger) as Manifest);

  // It reads both a role and a KV path.
  vault.write('home/mixed', { token: randomUUID() }, 'setup');
  const token = {
    secretKey: 'token',
    remoteRef: { key: 'home/mixed', property: 'token' },
    sourceRef: { storeRef: { kind: 'ClusterSecretStore', name: 'vault' } },
  };
  addExternalSecret(world, 'mixed', { secretStoreRef, data: [field('mixed', 'password'), token] });

  // It has one user, and is ready for a second.
  await setActiveUser(world, 'a', 'home/mealie');
  const spec = {
    target: { name: 'mealie-secret' },
    secretStoreRef,
    data: [field('mealie', 'username'), field('mealie', 'password')],
  };
  const inGit = {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: 'mealie' },
    spec,
  };
  await gitHost
    .as('ada')
    .push('main', { 'kubernetes/apps/home/mealie/app/externalsecret.yaml': stringify(inGit) });
  kubernetes.put({ ...(kubernetes.object('ExternalSecret', 'home', 'mealie') as Manifest), spec });
}

function hasSecret({ kubernetes }: World, fullName: string): boolean {
  const [namespace, name = ''] = fullName.split('/');
  return kubernetes.object('Secret', namespace, name) !== undefined;
}

function userOf(fullName: string): Manifest {
  const [namespace, name = ''] = fullName.split('/');
  const labels = { app: name };
  const containers = [{ name: 'app', image: 'example.org/app:1', envFrom: [{ secretRef: { name } }] }];
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace },
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers } },
    },
  };
}
