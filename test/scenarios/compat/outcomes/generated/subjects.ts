/* The secrets that generated commands are about: those of the playground's homelab, and of the apps in added-apps.ts. */
import { homelab } from '../../../../../playground/vault/seed.ts';
import { addedSecrets } from './added-apps.ts';

export const worldNames = ['flux', 'flux+worker', 'argocd'] as const;

export interface Subject {
  /** `namespace/name` of an ExternalSecret or a Certificate. */
  readonly target: string;
  /** Each key with its recorded location. A database role or a certificate has none. */
  readonly keys: Readonly<Record<string, string>>;
  /** What sets it apart from a plain app. */
  readonly trait: string;
  /** Default: all. */
  readonly worlds?: readonly (typeof worldNames)[number][];
}

const homelabTraits: Readonly<Record<string, string>> = {
  'media/jellyfin': 'read in two namespaces',
  'media/sonarr': 'template',
  'media/radarr': 'merged Secret',
  'media/tautulli': 'pinned version',
  'home/paperless': 'database operator',
  'home/mealie': 'failing sync',
  'observability/grafana': 'admin password',
  'network/cloudflared': 'vendor token',
  'network/external-dns': 'Flux variable',
  'database/postgres': 'database server',
  'security/oauth2-proxy': 'created once',
};

const homelabSubjects = homelab.map(({ path, keys, custom }): Subject => {
  const target = path.includes('/') ? path : `media/${path}`;
  const entries = custom?.['chatelaine-locations']?.split(',') ?? [];
  const locations = new Map(entries.map((entry) => entry.split('=') as [string, string]));
  return {
    target,
    keys: Object.fromEntries(Object.keys(keys).map((key) => [key, locations.get(key) ?? 'unclassified'])),
    trait: homelabTraits[target] ?? 'plain',
  };
});

export const subjects: readonly Subject[] = [
  ...homelabSubjects,
  ...addedSecrets,
  { target: 'home/wallabag', keys: {}, trait: 'database role' },
  { target: 'home/miniflux', keys: {}, trait: 'database role' },
  { target: 'network/envoy-gateway', keys: {}, trait: 'certificate' },
  {
    target: 'storage/backups',
    keys: { 'secret-access-key': 'issuer' },
    trait: 'issuer',
    worlds: ['flux+worker'],
  },
];
