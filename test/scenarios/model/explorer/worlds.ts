/** The worlds to explore. Each is one Vault path, one app that reads all its keys, and the servers that accept them. About half have no worker. */

/** Names the app, its ExternalSecret, and the Vault path until someone moves it. */
export const path = 'apps/web';

export type Behaviour =
  /** Accepts the values of the app's ready pods. */
  | 'takes-at-restart'
  /** Stores its own password. Only a person or an issuer changes it. */
  | 'keeps-first'
  /** Accepts its stored password, and the values of the app's ready pods. */
  | 'accepts-both'
  /** Like `takes-at-restart`, but clients with the old value lock the account for some minutes after a change. */
  | 'locks'
  /** Like `keeps-first`, but logins see a change two seconds after it was confirmed. */
  | 'applies-late'
  /** Like `keeps-first`, but it goes down after a change, before it has answered. */
  | 'loses-response'
  /** A database whose operator gives it the password in the Secret, unless that operator is down. */
  | 'operator'
  /** Has a list of client secrets. */
  | 'keeps-several'
  /** Like `keeps-several`, but fails to delete one. */
  | 'fails-to-delete'
  /** Accepts every token that a person has created and not revoked. */
  | 'vendor'
  /** Accepts the keys that are active in Garage. */
  | 'object-store'
  /** Like `object-store`, but refuses every key except the first. */
  | 'refuses-new-keys';

export interface Key {
  readonly name: string;
  /** Absent if only the pods use the value. */
  readonly server?: Behaviour;
  readonly location?: 'vault-only' | 'shared' | 'external' | 'encryption-key';
  /** Set if backups need every value that the key has had in use. */
  readonly protectsData?: true;
  /** The type of its login check. */
  readonly check?: 'http' | 'grafana' | 'github';
  readonly issuer?: 'grafana' | 'pocket-id-oidc' | 'garage';
  readonly idKey?: string;
  /** What the check is told, whatever the server would say. */
  readonly wrongPreset?: 'refuses-everything' | 'accepts-everything';
  /** Set once a person has corrected such a check, which changes its URL. */
  readonly isCorrected?: boolean;
  /** Added to the first value. The app trims it, and a check doesn't. */
  readonly padding?: string;
}

export interface World {
  readonly name: string;
  readonly keys: readonly Key[];
  readonly hasNoWorker?: true;
  /** Another Deployment uses the first key. One that `overrides` its variable keeps the first value. */
  readonly secondApp?: 'reads' | 'overrides';
  /** Set if the first app is a well-known server that mounts its Secret, and reads the files when it starts. */
  readonly isMountedServer?: true;
  /** Why the bot can't restart the first app. A `paused` one mounts its Secret, and reads the files when it starts. */
  readonly notRestarted?: 'scaled-to-zero' | 'paused';
  /** Vault's `max_versions`. Default: 10. If it is set, the schedule can run for that many nights. */
  readonly maxVersions?: number;
  /** Set if the daily test has run before the first move. */
  readonly isTested?: true;
  /** Set if nothing stands in the way of a first rotation. */
  readonly isHealthy?: true;
}

const cookie: Key = { name: 'cookie', location: 'vault-only' };

const checked = (server: Behaviour, more: Partial<Key> = {}): Key => ({
  name: 'password',
  server,
  check: 'http',
  location: 'vault-only',
  ...more,
});

const inApp = (server: Behaviour): Key => ({ name: 'password', server, issuer: 'grafana' });

const clientSecret: Key = { name: 'password', server: 'fails-to-delete', issuer: 'pocket-id-oidc' };

const token: Key = { name: 'token', server: 'vendor', check: 'github', location: 'external' };

const accessKey: Key = { name: 'secret', idKey: 'id', server: 'object-store', issuer: 'garage' };

const withCookie = (name: string, key: Key): World => ({ name, keys: [key, cookie] });

/** Only a login could show which value the key's server has, and the bot has no way to try one. */
export function isUnchecked({ name, server, check, issuer }: Key): boolean {
  return server !== undefined && server !== 'operator' && name !== firstStart.name && !(check ?? issuer);
}

const firstStart: Key = { name: 'GF_SECURITY_ADMIN_PASSWORD', server: 'keeps-first', location: 'vault-only' };

/** The keys of an ordinary installation. */
const ordinary: Readonly<Record<string, Key>> = {
  generated: { name: 'password', location: 'vault-only' },
  password: { name: 'password', server: 'keeps-first', location: 'shared' },
  token: { name: 'token', server: 'vendor', location: 'external' },
  database: { name: 'password', server: 'operator', location: 'shared' },
  'backup-key': { name: 'password', server: 'keeps-first', location: 'encryption-key', protectsData: true },
};

const suspectedKey: Key = { ...ordinary['backup-key']!, name: 'ENCRYPTION_KEY', location: 'shared' };

const withoutWorker = (name: string, key: Key): World => ({
  ...withCookie(`plain-${name}`, key),
  hasNoWorker: true,
});

const plainWorlds: readonly World[] = [
  ...Object.entries(ordinary).flatMap(([name, key]): World[] => [
    {
      ...withoutWorker(name, key),
      ...((name === 'generated' || name === 'database') && { isHealthy: true }),
    },
    { ...withoutWorker(`${name}-two-apps`, key), secondApp: 'reads' },
    { ...withoutWorker(`${name}-overridden`, key), secondApp: 'overrides' },
  ]),
  {
    ...withoutWorker('mounted-server', ordinary['generated']!),
    isMountedServer: true,
    secondApp: 'reads',
    isHealthy: true,
  },
  withoutWorker('first-start', firstStart),
  withoutWorker('suspected-key', suspectedKey),
  ...['generated', 'token'].flatMap((name): World[] => [
    { ...withoutWorker(`${name}-no-pods`, ordinary[name]!), notRestarted: 'scaled-to-zero' },
    { ...withoutWorker(`${name}-paused`, ordinary[name]!), notRestarted: 'paused' },
  ]),
  { ...withoutWorker('backup-key-ten-versions', ordinary['backup-key']!), maxVersions: 10 },
  { ...withoutWorker('suspected-key-short-history', suspectedKey), maxVersions: 4 },
  { ...withoutWorker('short-history', ordinary['password']!), maxVersions: 4 },
];

export const worlds: readonly World[] = [
  ...plainWorlds,
  withCookie('unchecked-password', ordinary['password']!),
  { ...withCookie('database', ordinary['database']!), isHealthy: true },
  { ...withCookie('pods-only', { name: 'password', location: 'vault-only' }), isHealthy: true },
  { ...withCookie('takes-at-restart', checked('takes-at-restart')), isHealthy: true },
  withCookie('keeps-first', checked('keeps-first')),
  { ...withCookie('short-history', checked('keeps-first')), maxVersions: 4 },
  withCookie('shared', checked('keeps-first', { location: 'shared' })),
  withCookie('accepts-both', checked('accepts-both')),
  // Only a refusal while the value is in use can show that the check doesn't recognise it.
  { ...withCookie('line-break', checked('accepts-both', { padding: '\n' })), isTested: true },
  withCookie('locks', checked('locks', { check: 'grafana' })),
  withCookie('check-refuses-all', checked('accepts-both', { wrongPreset: 'refuses-everything' })),
  withCookie('check-accepts-all', checked('keeps-first', { wrongPreset: 'accepts-everything' })),
  withCookie('first-start-name', firstStart),
  withCookie('vendor', token),
  { ...withCookie('app', inApp('keeps-first')), isHealthy: true },
  withCookie('app-applies-late', inApp('applies-late')),
  withCookie('app-loses-response', inApp('loses-response')),
  withCookie('client-secret', clientSecret),
  {
    name: 'external-client-secret',
    keys: [
      { ...clientSecret, location: 'external' },
      { name: 'salt', location: 'shared' },
    ],
  },
  withCookie('access-key', accessKey),
  withCookie('access-key-refused', { ...accessKey, server: 'refuses-new-keys', check: 'http' }),
  { name: 'three-keys', keys: [checked('takes-at-restart'), token, cookie] },
];
