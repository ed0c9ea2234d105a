import { describe, expect, test } from 'vitest';
import type { KubernetesApi } from '../../../../src/adapters/clients/kubernetes/api.ts';
import { createDatabases } from '../../../../src/adapters/databases/databases.ts';
import { readExternalSecret } from '../../../../src/adapters/external-secrets/external-secret.ts';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { readWorkload } from '../../../../src/adapters/workloads/workload.ts';
import { WorkloadIndex } from '../../../../src/adapters/workloads/workload-index.ts';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import type { DatabaseKind, ValueChange } from '../../../../src/core/ports/databases.ts';
import type { WorkloadKind } from '../../../../src/core/ports/workloads.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { reasonSaying } from '../../../support/reasons.ts';
import { call, fault, name } from '../cluster.ts';
import { externalSecret, identity, store } from '../manifests.ts';

/*
 * The contract of whatever carries a password from a Secret to its database. The objects are those of the operators' own
 * documentation, with names of ours.
 */

interface Operator {
  readonly kind: DatabaseKind;
  readonly words: { readonly operator: string; readonly server: string; readonly user: string };
  readonly label: string;
  readonly object: { readonly metadata: object; readonly spec: object };
  /** The Secret's key with the password. */
  readonly key: string;
  /**
   * The result of `awaitPassword` for a status, if the operator had previously seen version 646.
   */
  readonly outcomes: readonly [status: object, state: string, why?: string][];
}

const metadata = { name: 'paperless', namespace: 'home' };

const postgres = { operator: 'CloudNativePG', server: 'PostgreSQL', user: 'paperless' };

function managed(seen: string, set: string, cannotReconcile: object = {}) {
  return {
    secretsResourceVersion: { managedRoleSecretVersion: { 'paperless-db': seen } },
    managedRolesStatus: { passwordStatus: { paperless: { resourceVersion: set } }, cannotReconcile },
  };
}

function condition(type: string, status: string, more: object = {}) {
  return { conditions: [{ type, status, ...more }] };
}

const operators: readonly Operator[] = [
  {
    kind: 'Cluster',
    words: postgres,
    label: 'cnpg.io/reload',
    object: {
      metadata,
      spec: { managed: { roles: [{ name: 'paperless', passwordSecret: { name: 'paperless-db' } }] } },
    },
    key: 'password',
    outcomes: [
      [managed('694', '694'), 'set'],
      [managed('646', '646'), 'late', 'hasn’t picked up the new password'],
      [managed('694', '646'), 'late', 'hasn’t set it in PostgreSQL yet'],
      [
        managed('694', '646', { paperless: ['the username does not match'] }),
        'failed',
        'the username in Secret',
      ],
    ],
  },
  {
    kind: 'DatabaseRole',
    words: postgres,
    label: 'cnpg.io/reload',
    object: { metadata, spec: { name: 'paperless', passwordSecret: { name: 'paperless-db' } } },
    key: 'password',
    outcomes: [
      [
        {
          applied: true,
          secretResourceVersion: '694',
          ...condition('PasswordSecretChange', 'True', { message: '694' }),
        },
        'set',
      ],
    ],
  },
  {
    kind: 'MariaDB User',
    words: { operator: 'mariadb-operator', server: 'MariaDB', user: 'user-custom' },
    label: 'k8s.mariadb.com/watch',
    object: {
      metadata,
      spec: {
        name: 'user-custom',
        mariaDbRef: { name: 'mariadb' },
        passwordSecretKeyRef: { name: 'paperless-db', key: 'db-pass' },
        maxUserConnections: 20,
        host: '%',
      },
    },
    key: 'db-pass',
    outcomes: [
      [
        condition('Ready', 'True', { reason: 'Created' }),
        'unverifiable',
        'doesn’t report whether it has set the password',
      ],
      [
        condition('Ready', 'False', { reason: 'Failed', message: 'ALTER USER … hunter2' }),
        'late',
        'isn’t Ready',
      ],
    ],
  },
  {
    kind: 'RabbitMQ User',
    words: { operator: 'messaging-topology-operator', server: 'RabbitMQ', user: 'paperless' },
    label: 'rabbitmq.com/topology-operator',
    object: {
      metadata,
      spec: {
        tags: ['management'],
        rabbitmqClusterReference: { name: 'test' },
        importCredentialsSecret: { name: 'paperless-db' },
      },
    },
    key: 'password',
    outcomes: [
      [
        {
          username: 'paperless',
          credentials: { name: 'paperless-db' },
          ...condition('PasswordSynced', 'True'),
        },
        'unverifiable',
        'doesn’t report whether it has set the password',
      ],
      [
        { username: 'paperless', ...condition('Ready', 'False', { message: 'hunter2' }) },
        'late',
        'isn’t Ready',
      ],
    ],
  },
];

interface World {
  readonly objects?: Partial<Record<DatabaseKind, object>>;
  readonly labels?: object;
  readonly data?: Readonly<Record<string, string>>;
  readonly workloads?: readonly ReturnType<typeof readWorkload>[];
  /** The maximum length of a list response. */
  readonly longestList?: number;
  /** Further fields of the ExternalSecret's spec. */
  readonly spec?: object;
}

/** `kv/home/paperless` with `db-password` and `db-user`, in the Secret `paperless-db`. */
function startWorld({
  objects = {},
  labels = {},
  data = {},
  workloads = [],
  longestList = 500,
  spec,
}: World) {
  const reader = externalSecret('home/paperless', {
    spec: {
      target: { name: 'paperless-db', template: { metadata: { labels }, data } },
      dataFrom: [{ extract: { key: 'home/paperless' } }],
      ...spec,
    },
  });
  const secrets = new SecretIndex(identity);
  secrets.putStore(store('vault', { path: 'kv' }));
  secrets.put(readExternalSecret(reader));
  const index = new WorkloadIndex({ annotationsOf: () => ({}), watchedByFlux: () => false });
  for (const each of workloads) index.put(each);
  const api: Pick<KubernetesApi, 'get'> = {
    async get({ kind, name: one }, _doing, _call, { limit = '500' } = {}) {
      if (kind === 'ExternalSecret') return reader;
      if (one === undefined && Number(limit) > longestList) throw fault('kubernetes-unexpected');
      const object = objects[kind as DatabaseKind];
      if (object === undefined) throw fault('kubernetes-missing');
      return one === undefined ? { metadata: {}, items: [object] } : object;
    },
  };
  const databases = createDatabases({
    api: api as KubernetesApi,
    workloads: index,
    clock: fastClock(50),
    pollMs: 500,
  });
  const change: ValueChange = {
    readers: secrets.all(),
    path: VaultPath.parse('home/paperless'),
    keys: ['db-password', 'db-user'].map((each) => KeyName.parse(each)),
  };
  return { databases, change };
}

describe.each(operators)('$kind', ({ kind, words, label, object, key, outcomes }) => {
  const data = { [key]: '{{ index . "db-password" }}', username: '{{ index . "db-user" }}' };

  test('is found as soon as its operator is installed', async () => {
    const objects = {};
    const { databases, change } = startWorld({ objects, data });
    expect((await databases.databaseUsers(change, call())).users).toEqual([]);
    Object.assign(objects, { [kind]: object });
    expect((await databases.databaseUsers(change, call())).users).toMatchObject([{ kind }]);
  });

  test('is found by the Secret that it reads the password from', async () => {
    const { databases, change } = startWorld({
      objects: { [kind]: object },
      labels: { [label]: 'true' },
      data,
    });
    const [found, ...more] = (await databases.databaseUsers(change, call())).users;
    expect(found).toMatchObject({ ...name('home/paperless'), ...words, kind, password: ['db-password'] });
    expect([found?.updateBlocker, more]).toEqual([undefined, []]);
  });

  test('is found if the password is a nested key of an extracted object', async () => {
    const { databases, change } = startWorld({ objects: { [kind]: object }, data });
    const reads = [{ path: change.path, how: 'extract' as const, selector: 'db' }];
    const readers = change.readers.map((reader) => ({ ...reader, reads }));
    const keys = [KeyName.parse('db.db-password')];
    const [found] = (await databases.databaseUsers({ ...change, readers, keys }, call())).users;
    expect(found?.password).toEqual(keys);
  });

  test('suggests a line to add if it would not notice a new password', async () => {
    const { databases, change } = startWorld({ objects: { [kind]: object }, data });
    const [found] = (await databases.databaseUsers(change, call())).users;
    expect(found?.updateBlocker).toMatchObject({
      code: 'missing-label',
      operator: words.operator,
      label,
    });
  });

  test.each(outcomes)('%j is %s', async (status, state, why = '') => {
    const { databases } = startWorld({ objects: { [kind]: { ...object, status } } });
    const user = { kind, ...name('home/paperless'), user: words.user };
    const outcome = await databases.awaitPassword(user, '646', call(300));
    expect(outcome).toMatchObject({ state, ...(why === '' ? {} : { reason: reasonSaying(why) }) });
    // An operator's message may quote a statement with the password.
    expect(JSON.stringify(outcome)).not.toContain('hunter2');
  });

  test('is reported as gone if it is deleted during the wait', async () => {
    const { databases } = startWorld({});
    const user = { kind, ...name('home/paperless'), user: words.user };
    expect(await databases.awaitPassword(user, '646', call(300))).toEqual({ state: 'gone' });
  });
});

test('CloudNativePG reconciling the old password does not count as setting the new one', async () => {
  const user = { kind: 'Cluster', ...name('home/paperless'), user: 'paperless' } as const;
  const saying = (status: object) =>
    startWorld({ objects: { Cluster: { ...operators[0]?.object, status } } }).databases;
  const before = await saying(managed('600', '646')).seenSecret(user, call());
  expect(await saying(managed('646', '646')).awaitPassword(user, before, call(100))).toMatchObject({
    state: 'late',
  });
  expect(await saying(managed('694', '694')).awaitPassword(user, before, call())).toEqual({ state: 'set' });
});

test('an error that CloudNativePG reported for an older version of the Secret is not a failure', async () => {
  const user = { kind: 'Cluster', ...name('home/paperless'), user: 'paperless' } as const;
  const statuses = [managed('694', '646', { paperless: ['the username does not match'] })];
  const Cluster = () => ({ ...operators[0]?.object, status: statuses.pop() ?? managed('694', '694') });
  const objects = Object.defineProperty({}, 'Cluster', { get: Cluster });
  const { databases } = startWorld({ objects });
  expect(await databases.awaitPassword(user, '646', call())).toEqual({ state: 'set' });
});

test('a messaging-topology-operator that has copied the password is not relied on', async () => {
  const rabbit = operators.find(({ kind }) => kind === 'RabbitMQ User');
  const status = { username: 'paperless', credentials: { name: 'paperless-user-credentials' } };
  const { databases, change } = startWorld({
    objects: { 'RabbitMQ User': { ...rabbit?.object, status } },
    labels: { 'rabbitmq.com/topology-operator': 'true' },
    data: { username: 'paperless', password: '{{ index . "db-password" }}' },
  });
  const [found] = (await databases.databaseUsers(change, call())).users;
  expect(found?.updateBlocker).toEqual({ code: 'old-topology-operator' });
});

test('a key named after an Object.prototype member is treated like any other', async () => {
  const spec = { passwordSecretKeyRef: { name: 'paperless-db', key: 'constructor' } };
  const { databases, change } = startWorld({
    objects: { 'MariaDB User': { metadata, spec } },
    data: { password: '{{ index . "db-password" }}' },
  });
  expect((await databases.databaseUsers(change, call())).users).toEqual([]);
});

test('a reason to refuse is found after any number of other users', async () => {
  const passwordSecret = { name: 'paperless-db' };
  const roles = Array.from({ length: 30 }, (_, index) => ({ name: `user-${index}`, passwordSecret }));
  const { databases, change } = startWorld({
    objects: {
      Cluster: { metadata, spec: { managed: { roles } } },
      'MariaDB User': { metadata, spec: { passwordSecretKeyRef: { ...passwordSecret, key: 'password' } } },
    },
    labels: { 'cnpg.io/reload': 'true' },
    data: { username: 'any', password: '{{ index . "db-password" }}' },
  });
  const { users: found, unchecked } = await databases.databaseUsers(change, call());
  expect(unchecked).toMatchObject([{ name: '11 more database users' }]);
  expect(found.filter(({ updateBlocker }) => updateBlocker !== undefined)).toMatchObject([
    { server: 'MariaDB' },
  ]);
});

describe('a database that may use the value is reported', () => {
  const Cluster = operators[0]?.object;
  const extract = { key: 'home/paperless' };

  test.each<[string, World, string]>([
    [
      'its object can’t be parsed',
      { objects: { Cluster: { metadata, spec: { managed: 1 } } } },
      'resource-unparsable',
    ],
    [
      'its password is renamed',
      { spec: { dataFrom: [{ extract, rewrite: [{ regexp: { source: 'db-', target: '' } }] }] } },
      'password-untraced',
    ],
    [
      'its password comes from templateFrom',
      {
        spec: {
          target: { name: 'paperless-db', template: { templateFrom: [{ configMap: { name: 'db' } }] } },
        },
      },
      'password-untraced',
    ],
    [
      'an expression selects its password',
      {
        spec: {
          dataFrom: [],
          data: [{ secretKey: 'password', remoteRef: { ...extract, property: 'db-p*' } }],
        },
      },
      'password-untraced',
    ],
  ])('if %s', async (_, world, code) => {
    const { databases, change } = startWorld({ objects: { Cluster }, ...world });
    expect(await databases.databaseUsers(change, call())).toMatchObject({
      users: [],
      unchecked: [{ kind: 'Cluster', name: 'paperless', reason: { code } }],
    });
  });
});

test('users are found in a list that is too large for one response', async () => {
  const spec = { passwordSecretKeyRef: { name: 'paperless-db', key: 'password' } };
  const { databases, change } = startWorld({
    objects: { 'MariaDB User': { metadata, spec } },
    data: { password: '{{ index . "db-password" }}' },
    longestList: 5,
  });
  expect((await databases.databaseUsers(change, call())).users).toMatchObject([{ user: 'paperless' }]);
});

test('an invalid Secret name is never stored in a record', async () => {
  const roles = [{ name: 'paperless', passwordSecret: { name: 'x'.repeat(300_000) } }];
  const status = managed('694', '646', { paperless: ['the username does not match'] });
  const { databases } = startWorld({
    objects: { Cluster: { metadata, spec: { managed: { roles } }, status } },
  });
  const user = { kind: 'Cluster' as const, ...name('home/paperless'), user: 'paperless' };
  expect(await databases.awaitPassword(user, '646', call(300))).toEqual({ state: 'gone' });
});

/** A server with a container's fields. Dragonfly's operator replaces the pods of its StatefulSet itself. */
function server(
  { volumes, ...container }: Record<string, unknown>,
  spec: object = {},
  kind: WorkloadKind = 'StatefulSet',
) {
  return readWorkload(kind, {
    metadata: { ...metadata, uid: 'uid', resourceVersion: '9', generation: 1 },
    spec: { replicas: 1, template: { spec: { containers: [container], volumes } }, ...spec },
    status: { readyReplicas: 1 },
  });
}

describe('a server that reads its own password from a Secret', () => {
  const from = (variable: string, key = 'password') => ({
    image: 'registry.example/any:1',
    env: [{ name: variable, valueFrom: { secretKeyRef: { name: 'paperless-db', key } } }],
  });
  const onDelete = { updateStrategy: { type: 'OnDelete' } };
  const none = { setByApps: [], readByServers: [], needManualRestart: [], superuser: [], readOnce: [] };
  test.each([
    ['at each start', server(from('DFLY_requirepass')), { ...none, readByServers: ['db-password'] }],
    [
      'at each start, which only a person can bring about',
      server(from('DFLY_requirepass'), onDelete),
      { ...none, needManualRestart: ['db-password'] },
    ],
    [
      'only when it makes its database',
      server(from('MARIADB_ROOT_PASSWORD')),
      { ...none, readOnce: ['db-password'] },
    ],
    [
      'from a Secret whose keys are its variables',
      server({ image: 'docker.io/library/mariadb:11', envFrom: [{ secretRef: { name: 'paperless-db' } }] }),
      { ...none, readOnce: ['db-user'] },
    ],
    [
      'that apps call the same',
      server({ ...from('POSTGRES_PASSWORD'), image: 'docker.io/library/postgres:18' }),
      { ...none, readOnce: ['db-password'] },
    ],
    ['unless it is an app', server(from('POSTGRES_PASSWORD')), none],
    ['of another Secret', server({ ...from('DFLY_requirepass'), env: [] }), none],
  ])('%s', async (_, workload, expected) => {
    const { databases, change } = startWorld({
      workloads: [workload],
      data: { password: '{{ index . "db-password" }}', MARIADB_PASSWORD: '{{ index . "db-user" }}' },
    });
    expect(await databases.passwordsSetAtStart(change, call())).toEqual(expected);
  });
});

describe('a password that only initializes a database', () => {
  const image = 'docker.io/bitnami/postgresql:17.4.0';
  const secret = { name: 'paperless-db' };
  const valueFrom = { secretKeyRef: { ...secret, key: 'pw' } };
  const inFile = (name: string, value: string, volume: object, mount: object = {}) => ({
    image,
    env: [{ name, value }],
    volumeMounts: [{ name: 'files', mountPath: '/secrets/', ...mount }],
    volumes: [{ name: 'files', ...volume }],
  });
  const whole = { secret: { secretName: secret.name } };
  const items = [{ key: 'pw', path: 'db/login' }];
  const release = (chart: string, targetPath: string) =>
    readWorkload('HelmRelease', {
      metadata: { ...metadata, uid: 'uid', resourceVersion: '9', generation: 1 },
      spec: {
        interval: '1h',
        chart: { spec: { chart } },
        valuesFrom: [{ kind: 'Secret', ...secret, valuesKey: 'pw', targetPath }],
      },
    });

  async function readOnce(key: string, world: World): Promise<readonly string[]> {
    const { databases, change } = startWorld({ ...world, data: { [key]: '{{ index . "db-password" }}' } });
    return (await databases.passwordsSetAtStart(change, call())).readOnce;
  }

  test.each([
    ['a mounted file', 'pw', server(inFile('POSTGRES_PASSWORD_FILE', '/secrets/pw', whole))],
    [
      'a renamed file in a projected volume',
      'pw',
      server(
        inFile('POSTGRES_PASSWORD_FILE', '/secrets/db/login', {
          projected: { sources: [{ secret: { ...secret, items } }] },
        }),
      ),
    ],
    [
      'a subPath mount',
      'pw',
      server(inFile('FILE__MYSQL_PASSWORD', '/run/pw', whole, { mountPath: '/run/pw', subPath: 'pw' })),
    ],
    ['a file that only a script names', 'password', server(inFile('TZ', 'UTC', whole))],
    [
      'another variable',
      'pw',
      server({
        image,
        env: [
          { name: 'PW', valueFrom },
          { name: 'POSTGRESQL_PASSWORD', value: '$(PW)' },
        ],
      }),
    ],
    ['a prefix', 'PASSWORD', server({ image, envFrom: [{ prefix: 'POSTGRES_', secretRef: secret }] })],
    [
      'an image of its own',
      'pw',
      server({
        image: 'registry.example/db:1',
        env: [
          { name: 'PGDATA', value: '/data' },
          { name: 'POSTGRES_PASSWORD', valueFrom },
        ],
      }),
    ],
    ['the name of the first user', 'pw', server({ image, env: [{ name: 'POSTGRES_USER', valueFrom }] })],
    ['a variable of MongoDB', 'pw', server({ env: [{ name: 'MONGO_INITDB_ROOT_PASSWORD', valueFrom }] })],
    ['a value of a database chart', 'pw', release('postgresql', 'auth.password')],
    ['a value of a subchart', 'pw', release('wiki', 'mariadb.auth.rootPassword')],
  ])('is found in %s', async (_how, key, workload) => {
    expect(await readOnce(key, { workloads: [workload] })).toEqual(['db-password']);
  });

  test.each([
    [
      'an app’s password file',
      server({ ...inFile('POSTGRES_PASSWORD_FILE', '/secrets/pw', whole), image: 'wiki:1' }),
    ],
    ['a file outside the mount', server(inFile('POSTGRES_PASSWORD_FILE', '/secrets-old/pw', whole))],
    ['a Helm value for an external database', release('wiki', 'externalDatabase.password')],
  ])('is not found in %s', async (_what, workload) => {
    expect(await readOnce('pw', { workloads: [workload] })).toEqual([]);
  });

  const byUrl = (name: string) => ({
    chart: { kind: 'OCIRepository', spec: { url: `oci://example.org/${name}` } },
  });
  const byReference = { chartRef: { kind: 'OCIRepository', name: 'wiki-db' } };

  test.each([
    [byUrl('charts/postgresql'), undefined, true],
    [byUrl('charts/redis'), undefined, false],
    [byReference, 'mariadb', true],
    [byReference, 'redis', false],
    [byReference, undefined, true],
  ])('is only inferred for the chart %j, installed as %s: %s', async (chart, chartName, isFound) => {
    const valuesFrom = [{ kind: 'Secret', ...secret, valuesKey: 'pw', targetPath: 'auth.password' }];
    const workload = readWorkload('HelmRelease', {
      metadata: { ...metadata, uid: 'uid', resourceVersion: '9', generation: 1 },
      spec: { interval: '1h', ...chart, valuesFrom },
      status: chartName && { history: [{ chartName }] },
    });
    const { databases, change } = startWorld({
      workloads: [workload],
      data: { pw: '{{ index . "db-password" }}' },
    });
    const found = await databases.passwordsSetAtStart(change, call());
    expect(found.readOnce).toEqual([]);
    expect(found.inLikelyChart).toEqual(isFound ? ['db-password'] : undefined);
  });

  test('is found by its key, even if no workload names it', async () => {
    expect(await readOnce('mariadb-root-password', {})).toEqual(['db-password']);
  });

  test('is found in the bootstrap section of a Cluster, unless the role is managed', async () => {
    const bootstrap = { initdb: { owner: 'paperless', secret } };
    const roles = [{ name: 'paperless', passwordSecret: secret }];
    const found = (spec: object) => readOnce('password', { objects: { Cluster: { metadata, spec } } });
    expect(await found({ bootstrap })).toEqual(['db-password']);
    expect(await found({ bootstrap, managed: { roles } })).toEqual([]);
  });

  test('names the operator that could set it', async () => {
    const find = (world: World) => {
      const { databases, change } = startWorld({
        ...world,
        data: { password: '{{ index . "db-password" }}' },
      });
      return databases.passwordsSetAtStart(change, call());
    };
    const Cluster = { metadata, spec: { bootstrap: { initdb: { owner: 'paperless', secret } } } };
    expect((await find({ objects: { Cluster } })).adoptable).toEqual(['db-password']);
    const env = [
      { name: 'MARIADB_ROOT_PASSWORD', valueFrom: { secretKeyRef: { ...secret, key: 'password' } } },
    ];
    const operated = { ...server({ env }), controller: 'MariaDB main' };
    expect((await find({ workloads: [operated] })).ofMariadbOperator).toEqual(['db-password']);
  });
});

test.each([
  [{}, ['db-password']],
  [{ 'cnpg.io/reload': 'true' }, undefined],
])('a superuser’s Secret with the labels %o has the unwatched keys %o', async (labels, keys) => {
  const spec = { enableSuperuserAccess: true, superuserSecret: { name: 'paperless-db' } };
  const { databases, change } = startWorld({
    labels,
    data: { password: '{{ index . "db-password" }}' },
    objects: { Cluster: { metadata, spec } },
  });
  expect((await databases.passwordsSetAtStart(change, call())).unwatched).toEqual(keys);
});

test.each(['Merge', 'Orphan'])(
  'with %s, a superuser’s Secret may have its label from elsewhere',
  async (creationPolicy) => {
    const spec = { enableSuperuserAccess: true, superuserSecret: { name: 'paperless-db' } };
    const template = { data: { password: '{{ index . "db-password" }}' } };
    const { databases, change } = startWorld({
      spec: { target: { name: 'paperless-db', creationPolicy, template } },
      objects: { Cluster: { metadata, spec } },
    });
    const { unwatched, mayBeUnwatched } = await databases.passwordsSetAtStart(change, call());
    expect({ unwatched, mayBeUnwatched }).toEqual({ mayBeUnwatched: ['db-password'] });
  },
);
