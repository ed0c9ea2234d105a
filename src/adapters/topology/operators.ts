/** Describes the objects of database operators as apps, with the settings that their pods would get. */

import { z } from 'zod';
import type { DatabaseKind } from '../../core/ports/databases.ts';
import {
  type App,
  type AppContainer,
  keysInParts,
  type ManagedKey,
  type Parts,
} from '../../core/ports/topology.ts';
import { boundedText } from '../clients/kubernetes/fields.ts';
import { operators, readUsers } from '../databases/objects.ts';
import { ObjectMeta } from './apps.ts';
import { entryOf, type Secrets } from './secrets.ts';

export const clusterLabel = 'cnpg.io/cluster';

const Named = z.object({ name: boundedText() });

const KeyRef = Named.extend({ key: boundedText() });

const Bucket = z.object({
  destinationPath: boundedText(),
  endpointURL: boundedText().optional(),
  s3Credentials: z.object({ accessKeyId: KeyRef, secretAccessKey: KeyRef, region: KeyRef.optional() }),
});

const FirstDatabase = z.object({
  database: boundedText().default('app'),
  owner: boundedText().optional(),
  secret: Named.nullish(),
});

const DatabaseObject = z.object({
  metadata: ObjectMeta,
  spec: z.object({
    cluster: Named.optional(),
    mariaDbRef: Named.extend({ namespace: boundedText().optional() }).optional(),
    bootstrap: z.record(z.string(), FirstDatabase).catch({}),
    superuserSecret: Named.nullish(),
    enableSuperuserAccess: z.boolean().nullish(),
    backup: z.object({ barmanObjectStore: Bucket }).optional().catch(undefined),
  }),
});

type DatabaseObject = z.infer<typeof DatabaseObject>;

interface Account {
  readonly user: string;
  readonly secret: string;
  readonly key: string;
  readonly database?: string;
}

export function readDatabaseObject(
  kind: DatabaseKind,
  object: unknown,
  secrets: Secrets,
): { readonly apps: readonly App[]; readonly managed: readonly ManagedKey[] } | undefined {
  const parsed = DatabaseObject.safeParse(object).data;
  if (parsed === undefined) return undefined;
  const { namespace, name } = parsed.metadata;
  const declared = readUsers(kind, object).users.map((each) => ({ ...each, key: each.keys.password }));
  const accounts = [...declared, ...builtInAccounts(parsed)];
  const passwordOf = ({ secret, key }: Account): Parts => entryOf(secrets.entriesOf(namespace, secret), key);
  const logins = accounts.flatMap((account) => loginSettings(kind, parsed, account, passwordOf(account)));
  const by = operators[kind].operator;
  const operator =
    kind === 'RabbitMQ User' ? undefined : { name: by, users: accounts.map(({ user }) => user) };
  const backup = parsed.spec.backup?.barmanObjectStore;
  const server: App = {
    namespace,
    name,
    labels: { [clusterLabel]: name },
    containers: [{ ...taskWith({}), image: 'postgresql', isTask: false }],
    operator,
  };
  const containers = [...logins, ...(backup ? [bucketSettings(backup, namespace, secrets)] : [])];
  return {
    apps: [{ namespace, name, labels: {}, containers, operator }, ...(kind === 'Cluster' ? [server] : [])],
    managed: accounts.flatMap((each) => keysInParts(passwordOf(each))).map((key) => ({ ...key, by })),
  };
}

function builtInAccounts({ spec }: DatabaseObject): readonly Account[] {
  const owners = Object.values(spec.bootstrap).map(({ database, owner, secret }) => ({
    user: owner ?? database,
    secret: secret?.name ?? '',
    key: 'password',
    database,
  }));
  const superuser = spec.enableSuperuserAccess === true ? spec.superuserSecret?.name : undefined;
  return [...owners, ...(superuser ? [{ user: 'postgres', secret: superuser, key: 'password' }] : [])];
}

function loginSettings(
  kind: DatabaseKind,
  { metadata, spec }: DatabaseObject,
  { user, database = 'postgres' }: Account,
  password: Parts,
): readonly AppContainer[] {
  if (kind === 'RabbitMQ User') return [];
  if (spec.mariaDbRef === undefined) {
    const host = `${spec.cluster?.name ?? metadata.name}-rw`;
    return [taskWith({ PGHOST: [host], PGUSER: [user], PGDATABASE: [database], PGPASSWORD: password })];
  }
  const host = `${spec.mariaDbRef.name}.${spec.mariaDbRef.namespace ?? metadata.namespace}.svc`;
  return [taskWith({ MARIADB_HOST: [host], MARIADB_USER: [user], MARIADB_PASSWORD: password })];
}

const ObjectStore = z.object({ metadata: ObjectMeta, spec: z.object({ configuration: Bucket }) });

export function readObjectStore(object: unknown, secrets: Secrets): App | undefined {
  const { metadata, spec } = ObjectStore.safeParse(object).data ?? {};
  if (metadata === undefined || spec === undefined) return undefined;
  return {
    ...metadata,
    labels: {},
    containers: [bucketSettings(spec.configuration, metadata.namespace, secrets)],
  };
}

function bucketSettings(
  { destinationPath, endpointURL, s3Credentials }: z.infer<typeof Bucket>,
  namespace: string,
  secrets: Secrets,
): AppContainer {
  const read = ({ name, key }: z.infer<typeof KeyRef>): Parts =>
    entryOf(secrets.entriesOf(namespace, name), key);
  return taskWith({
    AWS_ACCESS_KEY_ID: read(s3Credentials.accessKeyId),
    AWS_SECRET_ACCESS_KEY: read(s3Credentials.secretAccessKey),
    AWS_ENDPOINT_URL: [endpointURL ?? 'https://s3.amazonaws.com'],
    AWS_BUCKET: [destinationPath.split('/')[2] ?? ''],
    ...(s3Credentials.region && { AWS_REGION: read(s3Credentials.region) }),
  });
}

function taskWith(variables: Readonly<Record<string, Parts>>): AppContainer {
  const settings = Object.entries(variables).map(([name, value]) => ({ name, value }));
  return { image: '', isTask: true, ports: [], settings, hasUnknownSettings: false };
}
