/** The table's rows for media apps. */

import type { Product, ServerKind } from '../../product.ts';
import { laravel, protectingTokens } from './rows.ts';

function arr(name: string, server?: Pick<ServerKind, 'type' | 'port'>): Product {
  const prefix = name.toUpperCase();
  return {
    name,
    image: new RegExp(`(?:^|/)${name.toLowerCase()}(?:-develop|-nightly)?$`),
    keys: {
      served: 'API_KEY AUTH_API_KEY',
      sources: [`${name}/${name}:src/NzbDrone.Core/Configuration/ConfigFileProvider.cs`],
    },
    tokens: { page: 'Settings → General → API Key' },
    server: server && {
      ...server,
      basePath: new RegExp(`^${prefix}_(?:SERVER_)?URL_?BASE$`),
      logins: [{ password: new RegExp(`^${prefix}_(?:AUTH_)?API_KEY$`) }],
    },
  };
}

export const media: readonly Product[] = [
  arr('Sonarr', { type: 'sonarr', port: 8989 }),
  arr('Radarr', { type: 'radarr', port: 7878 }),
  arr('Lidarr'),
  arr('Prowlarr'),
  { ...arr('Readarr'), keys: {}, restartsFirstFor: 'API_KEY AUTH_API_KEY' },
  arr('Whisparr'),
  { name: 'Bazarr', tokens: { page: 'Settings → General → Security' } },
  {
    name: 'SABnzbd',
    keys: {
      served: 'API_KEY NZB_KEY',
      sources: [
        'sabnzbd/sabnzbd:sabnzbd/interface.py',
        'home-operations/containers:apps/sabnzbd/entrypoint.sh',
      ],
    },
    tokens: { page: 'Config → General' },
  },
  {
    name: 'NZBGet',
    keys: {
      served: 'PASS PASSWORD',
      sources: ['linuxserver/docker-nzbget:root/etc/s6-overlay/s6-rc.d/svc-nzbget/run'],
    },
  },
  {
    name: 'cross-seed',
    aliases: 'XSEED',
    keys: { served: 'API_KEY', sources: ['cross-seed/cross-seed:packages/cross-seed/src/auth.ts'] },
  },
  {
    name: 'slskd',
    keys: {
      served: 'PASSWORD API_KEY',
      issued: 'SLSK_PASSWORD',
      own: 'JWT_KEY',
      sources: ['slskd/slskd:src/slskd/Core/Options.cs'],
    },
    formats: [
      {
        names: 'JWT_KEY',
        kind: 'password',
        length: 32,
        isMinimum: true,
        source: 'slskd/slskd:src/slskd/Core/Options.cs',
      },
    ],
  },
  { name: 'autobrr', tokens: { page: 'Settings → API keys' } },
  { name: 'qui', keys: { data: 'SESSION_SECRET' } },
  { name: 'Jellyfin', tokens: { page: 'Dashboard → API Keys' } },
  { name: 'Emby', tokens: { page: 'Manage Emby Server → API Keys' } },
  { name: 'Jellystat', tokens: { page: 'Settings → API Key' } },
  {
    name: 'Seerr',
    aliases: 'JELLYSEERR OVERSEERR',
    keys: { served: 'API_KEY', sources: ['seerr-team/seerr:server/lib/settings/index.ts'] },
    tokens: { page: 'Settings → General' },
  },
  {
    name: 'Tautulli',
    keys: { served: 'API_KEY', sources: ['Tautulli/Tautulli:plexpy/config.py'] },
    formats: [{ names: 'API_KEY', kind: 'password', length: 32, source: 'Tautulli/Tautulli:plexpy/api2.py' }],
    tokens: { page: 'Settings → Web Interface → API' },
  },
  { name: 'Audiobookshelf', tokens: { page: 'Settings → API Keys' } },
  { name: 'Komga', tokens: { page: 'My Account → API Keys' } },
  { name: 'Immich', tokens: { page: 'Account Settings → API Keys' } },
  { name: 'PhotoPrism', keys: { 'first-start': 'ADMIN_PASSWORD' } },
  {
    name: 'RomM',
    keys: { own: 'AUTH_SECRET_KEY', sources: ['rommapp/romm:backend/handler/auth/base_handler.py'] },
  },
  { name: 'PeerTube', keys: { data: 'SECRET' } },
  protectingTokens(
    'Yamtrack',
    'FuzzyGrim/Yamtrack:src/integrations/imports/helpers.py',
    'SECRET SECRET_KEY DJANGO_SECRET_KEY',
  ),
  laravel('Pixelfed', /pixelfed/),
];
