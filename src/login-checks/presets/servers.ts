/** The servers that have a login type: their images, their ports, and the variables that give them a password. */

import type { LoginType } from './presets.ts';

export interface ServerKind {
  readonly type: LoginType;
  /** Matched against the image without its tag. */
  readonly image: RegExp;
  /** The container's port for logins. */
  readonly port: number;
  /** Set if the server has other ports that could be mistaken for it. */
  readonly isPortFixed?: true;
  /** Set if it only answers to its public host name, or if its chart serves HTTPS with its own CA. */
  readonly reachedBy?: 'public-url' | 'private-ca';
  /** The variable with the path below which it serves. */
  readonly basePath?: RegExp;
  readonly logins?: readonly ServerLogin[];
  readonly isGarage?: true;
  /** Set for a database that its operator always gives a certificate. */
  readonly hasTls?: true;
  /** Set if the type's issuer doesn't support this server. */
  readonly hasNoIssuer?: true;
  /** The type for the secrets of its OIDC clients. */
  readonly oidc?: LoginType;
}

/** The patterns match a whole variable name in upper snake case. */
export interface ServerLogin {
  readonly password: RegExp;
  readonly user?: RegExp;
  /** The user if no variable names one. */
  readonly defaultUser?: string;
  readonly database?: RegExp;
  readonly isAdmin?: true;
}

function admin(password: RegExp, defaultUser?: string, user?: RegExp): ServerLogin {
  return { password, user, defaultUser, isAdmin: true };
}

const giteaAdmin = admin(
  /^(?:GITEA|FORGEJO)_ADMIN_PASSWORD$/,
  'gitea_admin',
  /^(?:GITEA|FORGEJO)_ADMIN_USER(?:NAME)?$/,
);

const redisLogins = [{ password: /^(?:(?:REDIS|VALKEY|DFLY)_PASSWORD|(?:DFLY_)?REQUIREPASS)$/ }];

const mysqlLogins = [
  admin(/^(?:MARIADB|MYSQL)_ROOT_PASSWORD$/, 'root', /^MARIADB_ROOT_USER$/),
  { password: /^(?:MARIADB|MYSQL)_PASSWORD$/, user: /^(?:MARIADB|MYSQL)_USER$/ },
];

function arr(type: 'sonarr' | 'radarr', port: number): ServerKind {
  const name = type.toUpperCase();
  return {
    type,
    image: new RegExp(`(?:^|/)${type}(?:-develop|-nightly)?$`),
    port,
    basePath: new RegExp(`^${name}_(?:SERVER_)?URL_?BASE$`),
    logins: [{ password: new RegExp(`^${name}_(?:AUTH_)?API_KEY$`) }],
  };
}

function provider(type: LoginType, image: RegExp, port: number): ServerKind {
  return { type, image, port, oidc: type, reachedBy: 'public-url' };
}

/** The first row that matches an image counts. */
const serverKinds: readonly ServerKind[] = [
  { type: 'postgresql', image: /crunchy-postgres$|spilo[\w-]*$/, port: 5432, hasTls: true, logins: [] },
  {
    // Bitnami's image creates an ordinary user, and the official image a superuser.
    type: 'postgresql',
    image: /bitnami\w*\/postgresql(?:-repmgr)?$/,
    port: 5432,
    logins: [
      admin(/^POSTGRES(?:QL)?_POSTGRES_PASSWORD$/, 'postgres'),
      {
        password: /^POSTGRES(?:QL)?_PASSWORD$/,
        user: /^POSTGRES(?:QL)?_USER(?:NAME)?$/,
        defaultUser: 'postgres',
        database: /^POSTGRES(?:QL)?_(?:DB|DATABASE)$/,
      },
    ],
  },
  {
    type: 'postgresql',
    image: /(?:^|[/-])(?:postgres(?:ql)?|postgis|pgvector|pgvecto-rs|pgautoupgrade|timescaledb(?:-ha)?)$/,
    port: 5432,
    logins: [admin(/^POSTGRES_PASSWORD$/, 'postgres', /^POSTGRES_USER$/)],
  },
  {
    type: 'mariadb',
    image: /(?:^|\/)mariadb(?:-galera)?$/,
    port: 3306,
    logins: mysqlLogins,
  },
  {
    type: 'mariadb',
    image: /(?:^|\/)(?:mysql|percona)(?:-server)?$/,
    port: 3306,
    logins: mysqlLogins,
    hasNoIssuer: true,
  },
  { type: 'valkey', image: /(?:^|\/)valkey(?:-cluster)?$/, port: 6379, logins: redisLogins },
  {
    type: 'redis',
    image: /(?:^|\/)(?:redis(?:-cluster|-stack-server)?|dragonfly|keydb)$/,
    port: 6379,
    logins: redisLogins,
  },
  {
    type: 'rabbitmq',
    image: /(?:^|\/)rabbitmq$/,
    port: 15672,
    isPortFixed: true,
    logins: [
      admin(/^RABBITMQ_DEFAULT_PASS$/, 'guest', /^RABBITMQ_DEFAULT_USER$/),
      admin(/^RABBITMQ_PASSWORD$/, 'user', /^RABBITMQ_USERNAME$/),
    ],
  },
  { type: 'gitea', image: /(?:^|\/)gitea$/, port: 3000, logins: [giteaAdmin], oidc: 'gitea-oidc' },
  { type: 'forgejo', image: /(?:^|\/)forgejo$/, port: 3000, logins: [giteaAdmin] },
  {
    type: 'grafana',
    image: /(?:^|\/)grafana(?:-oss|-enterprise)?$/,
    port: 3000,
    logins: [admin(/^GF_SECURITY_ADMIN_PASSWORD$/, 'admin', /^(?:GF_)?SECURITY_ADMIN_USER$/)],
  },
  { type: 'harbor', image: /harbor-core$/, port: 8080, logins: [admin(/^HARBOR_ADMIN_PASSWORD$/, 'admin')] },
  {
    type: 'nextcloud',
    image: /(?:^|\/)nextcloud$/,
    port: 80,
    reachedBy: 'public-url',
    logins: [admin(/^NEXTCLOUD_ADMIN_PASSWORD$/, undefined, /^NEXTCLOUD_ADMIN_USER$/)],
  },
  {
    type: 'keycloak',
    image: /(?:^|\/)keycloak$/,
    port: 8080,
    basePath: /^(?:KC_|KEYCLOAK_)?HTTP_RELATIVE_PATH$/,
    oidc: 'keycloak-oidc',
    logins: [
      admin(
        /^(?:KEYCLOAK|KC_BOOTSTRAP)_ADMIN_PASSWORD$/,
        undefined,
        /^(?:KEYCLOAK_ADMIN(?:_USER)?|KC_BOOTSTRAP_ADMIN_USERNAME)$/,
      ),
    ],
  },
  {
    type: 'paperless-ngx',
    image: /(?:^|\/)paperless-ngx$/,
    port: 8000,
    logins: [admin(/^PAPERLESS_ADMIN_PASSWORD$/, 'admin', /^PAPERLESS_ADMIN_USER$/)],
  },
  {
    type: 'elasticsearch',
    image: /(?:^|\/)elasticsearch$/,
    port: 9200,
    reachedBy: 'private-ca',
    logins: [admin(/^ELASTIC(?:SEARCH)?_PASSWORD$/, 'elastic')],
  },
  {
    type: 'opensearch',
    image: /(?:^|\/)opensearch$/,
    port: 9200,
    reachedBy: 'private-ca',
    logins: [admin(/^OPENSEARCH_INITIAL_ADMIN_PASSWORD$/, 'admin')],
  },
  {
    type: 's3',
    image: /(?:^|\/)minio$/,
    port: 9000,
    isPortFixed: true,
    logins: [admin(/^MINIO_ROOT_PASSWORD$/, undefined, /^MINIO_ROOT_USER$/)],
  },
  { type: 's3', image: /(?:^|[/_])garage$/, port: 3900, isPortFixed: true, isGarage: true },
  arr('sonarr', 8989),
  arr('radarr', 7878),
  provider('authentik-oidc', /(?:^|\/)goauthentik\/server$|(?:^|\/)authentik$/, 9000),
  provider('authelia-oidc', /(?:^|\/)authelia$/, 9091),
  provider('pocket-id-oidc', /(?:^|\/)pocket-id$/, 1411),
  provider('dex-oidc', /(?:^|\/)dex$/, 5556),
  provider('zitadel-oidc', /(?:^|\/)zitadel$/, 8080),
];

export const garageAdminPort = 3903;

export function withoutTag(image: string): string {
  return image.replace(/@.*/, '').replace(/:[^/:]*$/, '');
}

export function findServerKind(image: string): ServerKind | undefined {
  const name = withoutTag(image);
  return serverKinds.find((kind) => kind.image.test(name));
}
