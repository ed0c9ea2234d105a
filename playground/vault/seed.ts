/** The initial secrets in the homelab's Vault. */

import { randomBytes } from 'node:crypto';
import { timeOf } from './http.ts';
import type { KvStore } from './kv-store.ts';

/** A secret that the playground starts with. The values of each version are generated at startup. */
export interface SeedSecret {
  readonly path: string;
  /** The secret's keys, each with the kind of value that the app typically uses. */
  readonly keys: Readonly<Record<string, 'hex' | 'password' | 'token' | 'key' | 'user'>>;
  /** Fixed values for some of those keys. */
  readonly values?: Readonly<Record<string, string>>;
  /** The newest version. Versions are dated three weeks apart. */
  readonly version: number;
  readonly custom?: Readonly<Record<string, string>>;
  /**
   * The authors of the newest versions, newest first. Stored in custom_metadata, because KV v2 doesn't record
   * authors.
   */
  readonly writtenBy?: readonly string[];
}

export type VaultSeed = readonly SeedSecret[];

const vaultOnly = (...names: readonly string[]): Readonly<Record<string, string>> =>
  locations(Object.fromEntries(names.map((name) => [name, 'vault-only'])));

function locations(known: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  const entries = Object.entries(known).map(([name, location]) => `${name}=${location}`);
  return { 'chatelaine-locations': entries.join(',') };
}

/** The homelab's secrets, with paths relative to the `kv` mount. */
export const homelab: VaultSeed = [
  {
    path: 'media/jellyfin',
    keys: { 'api-key': 'hex' },
    version: 7,
    custom: { ...vaultOnly('api-key'), owner: 'media' },
    writtenBy: ['U0ROBIN01', 'U0ADA0001', 'U0ROBIN01'],
  },
  {
    path: 'home/homarr',
    keys: { 'secret-key': 'hex' },
    version: 2,
    custom: vaultOnly('secret-key'),
    writtenBy: ['U0ROBIN01'],
  },
  {
    path: 'sonarr',
    keys: { SONARR_API_KEY: 'hex', SONARR_DB_PASSWORD: 'password' },
    version: 3,
    custom: locations({ SONARR_API_KEY: 'vault-only', SONARR_DB_PASSWORD: 'shared' }),
  },
  {
    path: 'radarr',
    keys: { RADARR_API_KEY: 'hex' },
    version: 2,
    custom: vaultOnly('RADARR_API_KEY'),
  },
  {
    path: 'prowlarr',
    keys: { PROWLARR_API_KEY: 'hex' },
    version: 1,
    custom: vaultOnly('PROWLARR_API_KEY'),
  },
  {
    path: 'home/paperless',
    keys: { 'db-password': 'password', 'secret-key': 'key' },
    version: 4,
    custom: locations({ 'db-password': 'shared', 'secret-key': 'vault-only' }),
    writtenBy: ['U0ADA0001'],
  },
  {
    path: 'home/home-assistant',
    keys: { 'recorder-key': 'key', 'mqtt-password': 'password' },
    version: 1,
    // `mqtt-password` has no entry here, so the bot doesn't know yet whether its value is also stored outside Vault.
    custom: vaultOnly('recorder-key'),
  },
  {
    path: 'observability/grafana',
    keys: { 'admin-user': 'user', 'admin-password': 'password' },
    version: 5,
    custom: vaultOnly('admin-password'),
    writtenBy: ['U0ADA0001', 'U0ADA0001'],
  },
  {
    path: 'network/cloudflared',
    keys: { 'tunnel-token': 'token' },
    version: 1,
    custom: locations({ 'tunnel-token': 'external' }),
  },
  {
    path: 'network/external-dns',
    keys: { 'api-token': 'token' },
    version: 2,
    custom: locations({ 'api-token': 'external' }),
  },
  {
    path: 'database/postgres',
    keys: { 'superuser-password': 'password' },
    version: 2,
    custom: locations({ 'superuser-password': 'shared' }),
  },
  {
    path: 'media/plex',
    keys: { 'claim-token': 'token' },
    version: 1,
    custom: locations({ 'claim-token': 'external' }),
  },
  { path: 'home/plex', keys: { 'api-key': 'hex' }, version: 1, custom: vaultOnly('api-key') },
  { path: 'media/tautulli', keys: { 'api-key': 'hex' }, version: 2, custom: vaultOnly('api-key') },
  {
    path: 'security/oauth2-proxy',
    keys: { 'client-secret': 'token', 'cookie-secret': 'key' },
    version: 3,
    custom: locations({ 'client-secret': 'external', 'cookie-secret': 'vault-only' }),
  },
  {
    // This secret is broken on purpose. Its key `secret-key` was renamed to `session-key`, but the ExternalSecret
    // still reads the old name and therefore fails.
    path: 'home/mealie',
    keys: { 'session-key': 'key' },
    version: 2,
    custom: vaultOnly('session-key'),
  },
];

const day = 24 * 60 * 60_000;

/** Writes the seed's secrets, with a history that ends some days before `now`. */
export function seedStore(store: KvStore, seed: VaultSeed, now: number): void {
  for (const [index, secret] of seed.entries()) seedSecret(store, secret, now - (4 + index) * day);
}

function seedSecret(store: KvStore, secret: SeedSecret, newest: number): void {
  const { path, version, writtenBy = [] } = secret;
  for (let number = 1; number <= version; number += 1) {
    const who = writtenBy[version - number] ?? 'setup';
    const at = timeOfVersion(secret, number, newest);
    store.write(path, { data: generateVersion(secret), cas: number - 1, who, at });
  }
  const custom = customOf(secret, newest);
  if (Object.keys(custom).length === 0) return;
  store.annotate(path, 'setup', false, (entry) => {
    entry.custom = custom;
  });
}

function timeOfVersion({ version }: SeedSecret, number: number, newest: number): number {
  return newest - (version - number) * 21 * day;
}

/** Generates the data of one version. */
export function generateVersion({ keys, values }: SeedSecret): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(keys).map(([name, kind]) => [name, values?.[name] ?? generateValue(kind)]),
  );
}

/** Returns the `custom_metadata` of a secret whose newest version was written at `newest`. It may be empty. */
export function customOf(secret: SeedSecret, newest: number): Readonly<Record<string, string>> {
  const { version, writtenBy = [] } = secret;
  const records = writtenBy.map((who, back) => {
    const number = version - back;
    const at = timeOf(timeOfVersion(secret, number, newest));
    return `v${number}=${who}|r${randomBytes(3).toString('hex')}|${at}`;
  });
  return {
    ...secret.custom,
    ...(records.length > 0
      ? { 'chatelaine-versions': records.join(','), 'chatelaine-proven': `v${version}` }
      : {}),
  };
}

function generateValue(kind: SeedSecret['keys'][string]): string {
  if (kind === 'hex') return randomBytes(16).toString('hex');
  if (kind === 'password') return randomBytes(18).toString('base64url');
  if (kind === 'key') return randomBytes(32).toString('base64');
  if (kind === 'token') return `tok-${randomBytes(24).toString('base64url')}`;
  return `user-${randomBytes(3).toString('hex')}`;
}
