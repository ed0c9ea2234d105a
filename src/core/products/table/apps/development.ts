/** The table's rows for development tools. */

import { adminLogin, type Product } from '../../product.ts';
import { protectingTokens, secretKeyOf } from './rows.ts';

const forgeKeys = { data: 'SECRET_KEY', own: 'INTERNAL_TOKEN SECURITY_INTERNAL_TOKEN' };

const forgeJwt = {
  names: 'OAUTH2_JWT_SECRET LFS_JWT_SECRET SERVER_LFS_JWT_SECRET',
  kind: 'base64url',
  length: 43,
} as const;

const forgeTokens = { page: 'Settings → Applications, or for a runner Settings → Actions → Runners' };

const forgeAdmin = adminLogin(
  /^(?:GITEA|FORGEJO)_ADMIN_PASSWORD$/,
  'gitea_admin',
  /^(?:GITEA|FORGEJO)_ADMIN_USER(?:NAME)?$/,
);

export const development: readonly Product[] = [
  {
    name: 'Gitea',
    image: /(?:^|\/)gitea$/,
    keys: {
      ...forgeKeys,
      served: 'METRICS_TOKEN',
      sources: ['go-gitea/gitea:routers/private/internal.go', 'go-gitea/gitea:routers/web/metrics.go'],
    },
    formats: [{ ...forgeJwt, source: 'go-gitea/gitea:modules/generate/generate.go' }],
    tokens: forgeTokens,
    refused: secretKeyOf(/gitea/),
    adminPassword: /^GITEA_ADMIN_PASSWORD$/,
    server: { type: 'gitea', port: 3000, logins: [forgeAdmin], oidc: 'gitea-oidc' },
  },
  {
    name: 'Forgejo',
    image: /(?:^|\/)forgejo$/,
    keys: { ...forgeKeys, sources: ['codeberg.org/forgejo/forgejo:routers/private/internal.go'] },
    formats: [{ ...forgeJwt, source: 'codeberg.org/forgejo/forgejo:modules/generate/generate.go' }],
    restartsFirstFor: 'METRICS_TOKEN',
    tokens: forgeTokens,
    refused: secretKeyOf(/forgejo/),
    adminPassword: /^FORGEJO_ADMIN_PASSWORD$/,
    server: { type: 'forgejo', port: 3000, logins: [forgeAdmin] },
  },
  {
    name: 'GitLab',
    keys: { 'first-start': 'ROOT_PASSWORD INITIAL_ROOT_PASSWORD' },
    tokens: { page: 'Edit profile → Access tokens' },
  },
  {
    name: 'Harbor',
    image: /harbor-core$/,
    sharesName: true,
    keys: {
      data: 'SECRET_KEY',
      own: 'CORE_SECRET JOBSERVICE_SECRET REGISTRY_HTTP_SECRET',
      sources: [
        'goharbor/harbor:src/lib/config/systemconfig.go',
        'distribution/distribution:registry/handlers/blobupload.go',
      ],
    },
    refused: secretKeyOf(/goharbor/),
    tokens: { page: 'Administration → Robot Accounts' },
    adminPassword: /^HARBOR_ADMIN_PASSWORD$/,
    server: { type: 'harbor', port: 8080, logins: [adminLogin(/^HARBOR_ADMIN_PASSWORD$/, 'admin')] },
  },
  {
    ...protectingTokens('Argo CD', 'argoproj/argo-cd:util/session/sessionmanager.go', 'SERVER_SECRET_KEY'),
    tokens: { page: 'Settings → Accounts → Tokens' },
  },
  {
    name: 'Woodpecker',
    keys: {
      served: 'AGENT_SECRET GRPC_SECRET',
      sources: [
        'woodpecker-ci/woodpecker:server/rpc/auth_server.go',
        'woodpecker-ci/woodpecker:cmd/server/grpc_server.go',
      ],
    },
  },
  // The file is on the branch `drone`.
  {
    name: 'Drone',
    keys: {
      data: 'DATABASE_SECRET',
      served: 'RPC_SECRET',
      sources: ['harness/harness:cmd/drone-server/inject_server.go'],
    },
  },
  {
    name: 'Backstage',
    keys: {
      own: 'BACKEND_SECRET',
      sources: ['backstage/backstage:packages/backend-defaults/src/entrypoints/auth/external/legacy.ts'],
    },
  },
  {
    name: 'Semaphore',
    keys: {
      'first-start': 'ADMIN_PASSWORD',
      own: 'COOKIE_HASH COOKIE_ENCRYPTION',
      sources: ['semaphoreui/semaphore:util/config.go'],
    },
    formats: [
      {
        names: 'COOKIE_HASH COOKIE_ENCRYPTION',
        kind: 'base64',
        length: 44,
        source: 'semaphoreui/semaphore:util/config.go',
      },
    ],
  },
  { name: 'AWX', keys: { data: 'SECRET_KEY' }, refused: secretKeyOf(/awx/) },
  {
    name: 'Airflow',
    keys: {
      own: 'API_SECRET_KEY',
      sources: ['apache/airflow:providers/fab/src/airflow/providers/fab/www/app.py'],
    },
    // A Fernet key needs its padding, and Python decodes both alphabets.
    formats: [
      {
        names: 'FERNET_KEY CORE_FERNET_KEY',
        kind: 'base64',
        length: 44,
        source: 'apache/airflow:airflow-core/src/airflow/models/crypto.py',
      },
    ],
  },
  { name: 'Superset', keys: { data: 'SECRET_KEY' }, refused: secretKeyOf(/superset/) },
  {
    name: 'Plane',
    image: /(?:^|\/)makeplane\//,
    keys: {
      data: 'SECRET_KEY',
      own: 'LIVE_SERVER_SECRET_KEY',
      sources: ['makeplane/plane:apps/live/src/lib/auth-middleware.ts'],
    },
  },
  {
    name: 'DefectDojo',
    image: /(?:^|\/)defectdojo[\w-]*$/,
    keys: {
      'first-start': 'ADMIN_PASSWORD DD_ADMIN_PASSWORD',
      served: 'METRICS_HTTP_AUTH_PASSWORD',
      own: 'SECRET_KEY DD_SECRET_KEY',
      sources: [
        'DefectDojo/django-DefectDojo:dojo/settings/settings.dist.py',
        'DefectDojo/django-DefectDojo:docker/entrypoint-nginx.sh',
      ],
    },
  },
  {
    name: 'NetBox',
    keys: {
      'first-start': 'ADMIN_PASSWORD ADMIN_API_TOKEN SUPERUSER_PASSWORD SUPERUSER_API_TOKEN',
      own: 'SECRET_KEY',
      sources: ['netbox-community/netbox:netbox/netbox/settings.py'],
    },
    formats: [
      {
        names: 'SECRET_KEY',
        kind: 'password',
        length: 50,
        isMinimum: true,
        source: 'netbox-community/netbox:netbox/netbox/settings.py',
      },
    ],
    tokens: { page: 'your profile → API Tokens' },
  },
  { name: 'pgAdmin', image: /(?:^|\/)pgadmin4?$/, keys: { 'first-start': 'DEFAULT_PASSWORD' } },
  {
    name: 'code-server',
    keys: {
      served: 'PASSWORD SUDO_PASSWORD',
      sources: [
        'coder/code-server:src/node/cli.ts',
        'linuxserver/docker-code-server:root/etc/s6-overlay/s6-rc.d/init-code-server/run',
      ],
    },
  },
  { name: 'Attic', keys: { file: 'SERVER_TOKEN_HS256_SECRET_BASE64 SERVER_TOKEN_RS256_SECRET_BASE64' } },
  {
    name: 'Supabase',
    aliases: 'POSTGREST PGRST GOTRUE',
    image: /(?:^|\/)(?:supabase|postgrest)\//,
    keys: { login: 'JWT_SECRET ANON_KEY SERVICE_ROLE_KEY' },
  },
  { name: 'Portainer', tokens: { page: 'My account → Access tokens' } },
  { name: 'Sentry', keys: { issued: 'DSN' } },
  { name: 'GlitchTip' },
  { name: 'Weblate' },
  protectingTokens('Penpot', 'penpot/penpot:backend/src/app/rpc/commands/access_token.clj', 'SECRET_KEY'),
];
