/** The table's rows for databases, caches, brokers and object stores. */

import { adminLogin, type Product, type ServerKind } from '../product.ts';

const postgresql: ServerKind = {
  type: 'postgresql',
  port: 5432,
  logins: [
    adminLogin(/^POSTGRES_PASSWORD$/, 'postgres', /^POSTGRES_USER$/),
    // CloudPirates' chart creates this user with an init script.
    { password: /^CUSTOM_PASSWORD$/, user: /^CUSTOM_USER$/, database: /^CUSTOM_DB$/ },
  ],
};

const mariadb: ServerKind = {
  type: 'mariadb',
  port: 3306,
  logins: [
    adminLogin(/^(?:MARIADB|MYSQL)_ROOT_PASSWORD$/, 'root', /^MARIADB_ROOT_USER$/),
    { password: /^(?:MARIADB|MYSQL)_PASSWORD$/, user: /^(?:MARIADB|MYSQL)_USER$/ },
  ],
};

const redis: ServerKind = {
  type: 'redis',
  port: 6379,
  logins: [{ password: /^(?:(?:REDIS|VALKEY|DFLY)_PASSWORD|(?:DFLY_)?REQUIREPASS)$/ }],
};

const redisKeys = { served: 'PASSWORD REDIS_PASSWORD REQUIREPASS' };

/** A key that a cluster's members share is a `login`, because a rolling restart with a new one splits the cluster. */
export const dataStores: readonly Product[] = [
  {
    name: 'PostgreSQL',
    image: /crunchy-postgres$|spilo[\w-]*$/,
    server: { ...postgresql, hasTls: true, logins: [] },
  },
  {
    // Bitnami's image creates an ordinary user, and the official image a superuser.
    name: 'PostgreSQL',
    image: /bitnami\w*\/postgresql(?:-repmgr)?$/,
    server: {
      ...postgresql,
      logins: [
        adminLogin(/^POSTGRES(?:QL)?_POSTGRES_PASSWORD$/, 'postgres'),
        {
          password: /^POSTGRES(?:QL)?_PASSWORD$/,
          user: /^POSTGRES(?:QL)?_USER(?:NAME)?$/,
          defaultUser: 'postgres',
          database: /^POSTGRES(?:QL)?_(?:DB|DATABASE)$/,
        },
      ],
    },
    database: {
      taken: 'once',
      unique: 'POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD',
      common: `POSTGRESQL_PASSWORD POSTGRES_REPLICATION_PASSWORD POSTGRESQL_REPLICATION_PASSWORD POSTGRESQL_USERNAME
        POSTGRESQL_DATABASE`,
    },
  },
  {
    name: 'PostgreSQL',
    aliases: 'POSTGRES POSTGIS PGVECTOR PGVECTO TIMESCALE TIMESCALEDB',
    image:
      /(?:^|\/)(?:(?:vchord-)?postgres|postgresql(?:-repmgr)?|postgis|pgvector|pgvecto-rs|pgautoupgrade|timescaledb(?:-ha)?)$/,
    server: postgresql,
    database: { taken: 'once', common: 'POSTGRES_PASSWORD POSTGRES_USER POSTGRES_DB' },
  },
  {
    // An image with such a name may also be a client, so it is no reason to refuse a rotation.
    name: 'PostgreSQL',
    image: /-(?:postgres(?:ql)?|postgis|pgvector|pgvecto-rs|pgautoupgrade|timescaledb(?:-ha)?)$/,
    server: postgresql,
  },
  {
    name: 'MariaDB',
    image: /(?:^|\/)mariadb(?:-galera)?$/,
    server: mariadb,
    database: {
      taken: 'once',
      unique: 'MARIADB_ROOT_PASSWORD',
      common: 'MARIADB_PASSWORD MARIADB_REPLICATION_PASSWORD MARIADB_USER MARIADB_DATABASE',
    },
  },
  {
    name: 'MySQL',
    aliases: 'PERCONA',
    image: /(?:^|\/)(?:mysql|percona)(?:-server)?$/,
    server: { ...mariadb, hasNoIssuer: true },
    database: {
      taken: 'once',
      unique: 'MYSQL_ROOT_PASSWORD',
      common: 'MYSQL_PASSWORD MYSQL_REPLICATION_PASSWORD MYSQL_USER MYSQL_DATABASE',
    },
  },
  {
    name: 'MongoDB',
    aliases: 'MONGO',
    image: /(?:^|\/)mongo(?:db)?$/,
    keys: { 'first-start': 'ROOT_PASSWORD INITDB_ROOT_PASSWORD', login: 'REPLICA_SET_KEY' },
    database: {
      taken: 'once',
      unique: 'MONGO_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD',
      common: 'MONGODB_PASSWORD MONGODB_EXTRA_PASSWORDS MONGO_INITDB_ROOT_USERNAME',
    },
  },
  {
    name: 'InfluxDB',
    aliases: 'INFLUX',
    image: /(?:^|\/)influxdb$/,
    keys: { 'first-start': 'INIT_PASSWORD INIT_ADMIN_TOKEN ADMIN_TOKEN' },
    tokens: { page: 'Load Data → API Tokens' },
    database: {
      taken: 'once',
      unique: 'DOCKER_INFLUXDB_INIT_PASSWORD DOCKER_INFLUXDB_INIT_ADMIN_TOKEN',
      common: 'INFLUXDB_ADMIN_PASSWORD INFLUXDB_ADMIN_USER_PASSWORD INFLUXDB_USER_PASSWORD',
    },
  },
  {
    name: 'Cassandra',
    image: /(?:^|\/)cassandra$/,
    database: { taken: 'once', common: 'CASSANDRA_PASSWORD' },
  },
  {
    name: 'Neo4j',
    image: /(?:^|\/)neo4j$/,
    keys: { 'first-start': 'AUTH' },
    patterns: [
      {
        names: 'AUTH',
        example: 'neo4j/PASSWORD',
        source: 'neo4j/docker-neo4j:docker-image-src/5/coredb/docker-entrypoint.sh',
      },
    ],
    database: { taken: 'once', common: 'NEO4J_AUTH' },
  },
  {
    name: 'SQL Server',
    aliases: 'MSSQL',
    image: /(?:^|\/)mssql\/server$/,
    database: { taken: 'once', unique: 'MSSQL_SA_PASSWORD', common: 'SA_PASSWORD' },
  },
  {
    name: 'Redis',
    aliases: 'KEYDB',
    image: /(?:^|\/)(?:redis(?:-cluster|-stack-server)?|keydb)$/,
    keys: { ...redisKeys, sources: ['redis/redis:src/config.c'] },
    mountedValue: 'once',
    server: redis,
  },
  {
    name: 'Valkey',
    image: /(?:^|\/)valkey(?:-cluster)?$/,
    keys: { ...redisKeys, sources: ['valkey-io/valkey:src/config.c'] },
    mountedValue: 'once',
    server: { ...redis, type: 'valkey' },
  },
  {
    name: 'Dragonfly',
    aliases: 'DFLY',
    image: /(?:^|\/)dragonfly$/,
    keys: { ...redisKeys, sources: ['dragonflydb/dragonfly:src/server/acl/user_registry.cc'] },
    mountedValue: 'once',
    server: redis,
    database: { taken: 'start', unique: 'DFLY_requirepass DFLY_PASSWORD' },
  },
  {
    name: 'RabbitMQ',
    image: /(?:^|\/)rabbitmq$/,
    keys: { login: 'ERLANG_COOKIE ERL_COOKIE' },
    adminPassword: /^RABBITMQ_DEFAULT_PASS$/,
    server: {
      type: 'rabbitmq',
      port: 15672,
      isPortFixed: true,
      logins: [
        adminLogin(/^RABBITMQ_DEFAULT_PASS$/, 'guest', /^RABBITMQ_DEFAULT_USER$/),
        adminLogin(/^RABBITMQ_PASSWORD$/, 'user', /^RABBITMQ_USERNAME$/),
      ],
    },
    database: {
      taken: 'once',
      unique: 'RABBITMQ_DEFAULT_PASS',
      common: 'RABBITMQ_PASSWORD RABBITMQ_DEFAULT_USER',
    },
  },
  {
    name: 'Elasticsearch',
    aliases: 'ELASTIC',
    image: /(?:^|\/)elasticsearch$/,
    adminPassword: /^ELASTIC_PASSWORD$/,
    server: {
      type: 'elasticsearch',
      port: 9200,
      reachedBy: 'private-ca',
      logins: [adminLogin(/^ELASTIC(?:SEARCH)?_PASSWORD$/, 'elastic')],
    },
  },
  {
    name: 'OpenSearch',
    image: /(?:^|\/)opensearch$/,
    keys: { 'first-start': 'INITIAL_ADMIN_PASSWORD' },
    server: {
      type: 'opensearch',
      port: 9200,
      reachedBy: 'private-ca',
      logins: [adminLogin(/^OPENSEARCH_INITIAL_ADMIN_PASSWORD$/, 'admin')],
    },
    database: { taken: 'once', unique: 'OPENSEARCH_INITIAL_ADMIN_PASSWORD' },
  },
  {
    name: 'MinIO',
    image: /(?:^|\/)(?:image-)?minio$/,
    // A new password invalidates temporary credentials. An access key's token is signed with its own secret.
    keys: { served: 'ROOT_PASSWORD', sources: ['minio/minio:cmd/common-main.go', 'minio/minio:cmd/iam.go'] },
    tokens: { page: 'Access Keys' },
    mountedValue: 'once',
    server: {
      type: 's3',
      port: 9000,
      isPortFixed: true,
      logins: [adminLogin(/^MINIO_ROOT_PASSWORD$/, undefined, /^MINIO_ROOT_USER$/)],
    },
  },
  {
    name: 'Garage',
    image: /(?:^|[/_])garage$/,
    keys: {
      served: 'ADMIN_TOKEN METRICS_TOKEN RPC_SECRET',
      sources: ['deuxfleurs-org/garage:src/garage/secrets.rs'],
    },
    formats: [
      { names: 'RPC_SECRET', kind: 'hex', length: 64, source: 'deuxfleurs-org/garage:src/garage/main.rs' },
    ],
    mountedValue: 'once',
    server: { type: 's3', port: 3900, isPortFixed: true, isGarage: true },
  },
  {
    // It derives every API key from the master key.
    name: 'Meilisearch',
    aliases: 'MEILI',
    keys: { data: 'MASTER_KEY', sources: ['meilisearch/meilisearch:crates/meilisearch-auth/src/store.rs'] },
    restartsFirstFor: 'MASTER_KEY',
  },
  { name: 'Typesense', keys: { served: 'API_KEY', sources: ['typesense/typesense:src/auth_manager.cpp'] } },
  {
    // If `jwt_rbac` is set, which the bot can't see, the main API key also signs access tokens.
    name: 'Qdrant',
    keys: { served: 'SERVICE_READ_ONLY_API_KEY', sources: ['qdrant/qdrant:src/common/auth/mod.rs'] },
    restartsFirstFor: 'API_KEY SERVICE_API_KEY',
  },
  {
    // Its image ignores the variable if a configuration file already has a secret.
    name: 'CouchDB',
    keys: {
      'first-start': 'SECRET COOKIE_AUTH_SECRET',
      sources: ['apache/couchdb-docker:dev/docker-entrypoint.sh'],
    },
  },
  {
    // Bitnami's chart only writes these into the configuration for PLAIN logins, and also enables SCRAM.
    name: 'Kafka',
    restartsFirstFor: 'CLIENT_PASSWORDS INTER_BROKER_PASSWORD CONTROLLER_PASSWORD SYSTEM_USER_PASSWORD',
  },
  { name: 'EMQX', keys: { 'first-start': 'DASHBOARD_DEFAULT_PASSWORD', login: 'NODE_COOKIE' } },
];
