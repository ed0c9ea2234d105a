/** The homelab's 40 secrets, and the policies that its owner sets on the first day. */

export interface Secret {
  /** The name of its Vault path, its ExternalSecret and its Deployment. */
  readonly name: string;
  /** The location of each key that the ExternalSecret reads. */
  readonly keys: Readonly<Record<string, string | undefined>>;
  readonly unreadKey?: string;
  readonly isPinned?: true;
  /** Set if the worker tests its first key. */
  readonly isChecked?: true;
}

export const crashingApp = 'media/bazarr';
export const expiringToken = 'network/external-dns';

const generated = { 'api-key': 'vault-only' };

const group = (namespace: string, apps: string, more: Omit<Secret, 'name'>): Secret[] =>
  apps.split(' ').map((app) => ({ name: `${namespace}/${app}`, ...more }));

export const secrets: readonly Secret[] = [
  ...group('media', 'sonarr radarr prowlarr', { keys: generated, isChecked: true }),
  ...group('media', 'bazarr jellyfin lidarr navidrome sabnzbd autobrr komga', { keys: generated }),
  { name: 'media/tautulli', keys: generated, isPinned: true },
  { name: 'media/kavita', keys: generated, unreadKey: 'old-api-key' },
  ...group('home', 'mealie miniflux linkding homarr grocy memos wallos esphome frigate', {
    keys: { 'session-secret': 'vault-only', username: 'not-secret' },
  }),
  { name: 'home/n8n', keys: { 'encryption-key': undefined } },
  { name: 'home/paperless', keys: { 'session-secret': 'vault-only', 'db-password': 'shared' } },
  { name: expiringToken, keys: { 'api-token': 'external' } },
  ...group('network', 'tunnel tailscale ddns smtp-relay', { keys: { token: 'external' } }),
  ...group('monitoring', 'gatus ntfy karma unpoller', { keys: generated }),
  ...group('tools', 'atuin searxng shlink wakapi radicale syncthing', { keys: { password: undefined } }),
  ...group('storage', 'restic kopia', { keys: { 'repository-password': 'encryption-key' } }),
];

/** The values were written over the last year, so they don't all fall due on the same night. */
export function ageInDays(secret: Secret): number {
  return 3 + ((secrets.indexOf(secret) * 137) % 365);
}

export const policies: readonly string[] = [
  'secret policy storage/restic repository-password --every 1y',
  ...secrets.flatMap(({ name, keys, unreadKey }) =>
    Object.entries({ ...keys, ...(unreadKey && { [unreadKey]: 'vault-only' }) })
      .filter(([, location]) => location !== undefined)
      .map(([key, location]) => `secret policy ${name} ${key} --location ${location}`),
  ),
  'secret policy media/* --every 30d --auto',
  'secret policy home/* --every 90d --auto',
  'secret policy monitoring/* --every 1y',
  // A path's history has 50 versions, which a monthly rotation takes four years to fill.
  'secret policy home/memos session-secret --every 3d --auto',
  'secret policy home/n8n --every 180d',
  `secret policy ${expiringToken} api-token --expires 50d`,
];
