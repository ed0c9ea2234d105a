/** Recognizes the passwords that a database server reads when it starts. */

import { upperSnakeCase } from '../../core/text.ts';
import type { WorkloadKind } from '../../ports/workloads.ts';
import type { PodSpec } from './pod-spec.ts';
import {
  type Container,
  type SecretKey,
  secretsInVolume,
  secretVariablesOf,
  sourcesInEnvFrom,
} from './variables.ts';

/** A Secret key from which a database server reads the password that it requires of its clients. */
export interface OwnPassword extends SecretKey {
  /** start: read every time a pod starts. once: read only when the server initializes its database. */
  readonly taken: 'start' | 'once';
}

function readOnce(names: string): readonly (readonly [string, OwnPassword['taken']])[] {
  return names.split(/\s+/).map((name) => [name, 'once']);
}

/**
 * Password variables that only database servers have, so they identify a server whatever its image is called. The
 * Dragonfly operator sets `DFLY_requirepass`.
 */
const ownVariables = new Map<string, OwnPassword['taken']>([
  ['DFLY_requirepass', 'start'],
  ['DFLY_PASSWORD', 'start'],
  ...readOnce(`MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD
    MONGO_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD DOCKER_INFLUXDB_INIT_PASSWORD DOCKER_INFLUXDB_INIT_ADMIN_TOKEN
    RABBITMQ_DEFAULT_PASS MSSQL_SA_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD`),
]);

/**
 * The variables that hold a server's own password in a database container. Clients also use names like
 * `POSTGRES_PASSWORD` for their login, so in any other container the bot looks only for `ownVariables`.
 */
const serverVariables = new Map<string, OwnPassword['taken']>([
  ...ownVariables,
  ...readOnce(`POSTGRES_PASSWORD POSTGRESQL_PASSWORD POSTGRES_REPLICATION_PASSWORD POSTGRESQL_REPLICATION_PASSWORD
    MARIADB_PASSWORD MARIADB_REPLICATION_PASSWORD MYSQL_PASSWORD MYSQL_REPLICATION_PASSWORD MONGODB_PASSWORD
    MONGODB_EXTRA_PASSWORDS INFLUXDB_ADMIN_PASSWORD INFLUXDB_ADMIN_USER_PASSWORD INFLUXDB_USER_PASSWORD
    RABBITMQ_PASSWORD CASSANDRA_PASSWORD NEO4J_AUTH SA_PASSWORD`),
  // A server ignores a new name for its first user or database, too.
  ...readOnce(`POSTGRES_USER POSTGRES_DB POSTGRESQL_USERNAME POSTGRESQL_DATABASE MARIADB_USER MARIADB_DATABASE
    MYSQL_USER MYSQL_DATABASE MONGO_INITDB_ROOT_USERNAME RABBITMQ_DEFAULT_USER`),
]);

/** Matches the official database images, and images that are built on them. */
const serverImage =
  /(?:^|\/)(?:dragonfly|mariadb(?:-galera)?|mysql(?:-server)?|percona(?:-server)?|postgres|postgresql(?:-repmgr)?|postgis|pgvector|pgvecto-rs|pgautoupgrade|vchord-postgres|timescaledb(?:-ha)?|mongo|mongodb|influxdb|rabbitmq|cassandra|neo4j|mssql\/server)(?:[:@]|$)/;

const dataDirectory = /^\/(?:var\/lib|bitnami)\/(?:postgresql|mysql|mariadb|mongodb)(?:\/|$)/;

/** A server with an image of its own still has a data directory. */
function isServer({ image, env, volumeMounts }: Container): boolean {
  return (
    serverImage.test(image) ||
    env.some(({ name }) => name === 'PGDATA') ||
    volumeMounts.some(({ mountPath }) => dataDirectory.test(mountPath))
  );
}

export function ownPasswordsOf(
  kind: WorkloadKind,
  pod: PodSpec,
): { readonly ownPasswords?: readonly OwnPassword[] } {
  // A Job is a client, so its variables hold the password that it logs in with. So is an init container, unless it is
  // a sidecar.
  if (kind === 'CronJob') return {};
  const sidecars = pod.initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always');
  const found = [...pod.containers, ...sidecars].flatMap((container) => passwordsOf(container, pod));
  return found.length === 0 ? {} : { ownPasswords: found.slice(0, maxOwnPasswords) };
}

function passwordsOf(container: Container, pod: PodSpec): readonly OwnPassword[] {
  const variables = isServer(container) ? serverVariables : ownVariables;
  const named = secretVariablesOf(container, pod).flatMap(({ name, secret, key }) => {
    const taken = variables.get(name);
    return taken === undefined ? [] : { secret, key, taken };
  });
  if (variables === ownVariables) return named;
  const copied = [...variables].flatMap(([name, taken]) =>
    sourcesInEnvFrom(name, container).map((source) => ({ ...source, taken })),
  );
  return [...named, ...mountedPasswords(container, pod), ...copied];
}

/** The usual names of password files. A ConfigMap or a script may point the server to one, which the bot can't see. */
const passwordFiles = [
  'password',
  'root-password',
  'postgres-password',
  'mariadb-password',
  'mysql-password',
];

function mountedPasswords({ volumeMounts, image }: Container, pod: PodSpec): readonly OwnPassword[] {
  if (image.includes('dragonfly')) return [];
  return volumeMounts
    .flatMap(({ name }) => secretsInVolume(name, pod))
    .flatMap(({ name: secret, items }) =>
      passwordFiles
        .filter((key) => !items?.length || items.some((item) => item.key === key))
        .map((key) => ({ secret, key, taken: 'once' as const })),
    );
}

/** Whether a key's name alone shows that it initializes a database, whichever object passes it to the server. */
export function isInitialPasswordName(key: string): boolean {
  return ownVariables.get(upperSnakeCase(key)) === 'once';
}

/** Whether a Helm value is the password of the chart's database, or of a database that the chart includes. */
export function isInitialPasswordValue(chart: string, targetPath: string): boolean {
  return /(?:^|\.)(?:postgres(?:ql)?|mariadb|mysql|mongodb)(?:-ha|-galera)?\.(?:global\.\w+\.)?auth\.\w*[pP]asswords?$/.test(
    `${chart}.${targetPath}`,
  );
}

/** More passwords than any realistic pod has. */
const maxOwnPasswords = 300;
