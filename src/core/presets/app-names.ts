/** Names the app behind a type of login check, for messages. */

import type { LoginType } from './presets.ts';

/** A protocol that many products speak has no name. */
const appNames: Readonly<Record<LoginType, string | undefined>> = {
  http: undefined,
  oidc: undefined,
  s3: undefined,
  postgresql: 'PostgreSQL',
  mariadb: 'MariaDB',
  redis: 'Redis',
  valkey: 'Valkey',
  argocd: 'Argo CD',
  elasticsearch: 'Elasticsearch',
  forgejo: 'Forgejo',
  gitea: 'Gitea',
  grafana: 'Grafana',
  harbor: 'Harbor',
  keycloak: 'Keycloak',
  nextcloud: 'Nextcloud',
  opensearch: 'OpenSearch',
  'paperless-ngx': 'Paperless-ngx',
  rabbitmq: 'RabbitMQ',
  radarr: 'Radarr',
  sonarr: 'Sonarr',
  cloudflare: 'Cloudflare',
  github: 'GitHub',
  slack: 'Slack',
  'authelia-oidc': 'Authelia',
  'authentik-oidc': 'Authentik',
  'dex-oidc': 'Dex',
  'gitea-oidc': 'Gitea',
  'keycloak-oidc': 'Keycloak',
  'pocket-id-oidc': 'Pocket ID',
  'zitadel-oidc': 'Zitadel',
};

export function appNameOf(type: string): string | undefined {
  return Object.hasOwn(appNames, type) ? appNames[type as LoginType] : undefined;
}
