import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { applyAnswers } from '../../../../../src/features/init/discovery/answers.ts';
import {
  client,
  container,
  databaseLogin,
  findingIn,
  findingsIn,
  manifest,
  postgres,
  secret,
  service,
  synced,
  workload,
} from './cluster.ts';

const own = 'shop#password';

const shop = workload('shop/shop', container('app', databaseLogin));

describe('no issuer is proposed', () => {
  test.each([
    [
      'a path that is named after a superuser',
      client({ DB_PASSWORD: 'app-superuser#password' }, 'shop/app-superuser'),
    ],
    ['a built-in role', client({ ...databaseLogin, DB_USER: 'pg_read_all_data' })],
    [
      'that superuser behind a pooler',
      client({ PGHOST: 'bouncer.data.svc', PGUSER: 'boss', PGPASSWORD: own }),
    ],
    ['root', client({ ...databaseLogin, DB_USER: 'root' })],
    ['the superuser that the server’s variables name', client({ ...databaseLogin, DB_USER: 'boss' })],
    ['an admin’s variable', client({ DB_HOST: 'sql.data', DB_ROOT_USER: 'other', DB_ROOT_PASSWORD: own })],
    [
      'the official image’s first user',
      [
        secret('shop/shop', ['password']),
        workload('shop/sql', container('postgres:16', { POSTGRES_USER: 'x#y', POSTGRES_PASSWORD: own })),
      ],
    ],
  ])('for %s', async (_, objects) => {
    expect(await findingIn([...postgres, ...objects])).toMatchObject({
      class: 'check',
      issuer: undefined,
      warnings: [{ code: 'privileged-login' }],
    });
  });

  test('for a privileged user that a person enters', async () => {
    const finding = await findingIn([...postgres, ...client({ ...databaseLogin, DB_USER: 'shop#user' })]);
    const answered = applyAnswers(finding, new Map([[finding.check?.missing[0]?.id ?? '', 'postgres']]));
    expect([finding.class, answered.class, answered.issuer]).toEqual(['issuer', 'check', undefined]);
  });

  test('if one of a key’s possible paths is pushed', async () => {
    const dataFrom = [{ extract: { key: 'shop/other' } }, { extract: { key: 'shop/shop' } }];
    const pushed = manifest('PushSecret', 'shop/push', { spec: push });
    expect(
      (await findingIn([...postgres, secret('shop/shop', [], { dataFrom }), shop, pushed])).issuer,
    ).toBeUndefined();
  });

  test('for a copy of the password of mariadb-operator’s user', async () => {
    const spec = { mariaDbRef: { name: 'sql' }, passwordSecretKeyRef: { name: 'other', key: 'password' } };
    const login = client({ MYSQL_HOST: 'sql.shop.svc', MYSQL_USER: 'shop', MYSQL_PASSWORD: own });
    expect(
      (await findingIn([manifest('MariaDB User', 'shop/shop', { spec }), ...login])).issuer,
    ).toBeUndefined();
  });

  const cluster = (name: string) => [
    manifest('Cluster', 'shop/pg', {
      spec: { managed: { roles: [{ name: 'shop', passwordSecret: { name } }] } },
    }),
    service('shop/pg-rw', '', { 5432: 5432 }, { selector: { 'cnpg.io/cluster': 'pg', role: 'primary' } }),
  ];
  const push = {
    secretStoreRefs: [{ kind: 'ClusterSecretStore', name: 'vault' }],
    data: [{ match: { remoteRef: { remoteKey: 'shop/shop' } } }],
  };

  test.each([
    ['CloudNativePG', [...cluster('shop'), secret('shop/shop', ['password'])]],
    ['CloudNativePG', [...cluster('other'), ...client({ ...databaseLogin, DB_HOST: 'pg-rw' })]],
    [
      'a PushSecret',
      [...postgres, ...client(databaseLogin), manifest('PushSecret', 'shop/push', { spec: push })],
    ],
    [
      'an init container',
      [
        ...postgres,
        ...client({ INIT_POSTGRES_HOST: 'sql.data', INIT_POSTGRES_USER: 'shop', INIT_POSTGRES_PASS: own }),
      ],
    ],
  ])('for a password that %s sets', async (by, objects) => {
    expect(await findingIn(objects)).toMatchObject({
      issuer: undefined,
      check: { user: 'shop', missing: [] },
      warnings: [{ code: 'managed', by }],
    });
  });
});

test('Bitnami’s first user isn’t privileged', async () => {
  const server = container('bitnami/postgresql:17', { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: own });
  expect((await findingIn([secret('shop/shop', ['password']), workload('shop/sql', server)])).class).toBe(
    'issuer',
  );
});

describe('a person has to confirm', () => {
  test('an issuer, but not its check', async () => {
    const { check, issuer } = await findingIn([...postgres, ...client(databaseLogin)]);
    expect([check?.confirm, issuer?.confirm]).toEqual([[], ['issuer']]);
  });

  const stale = { ...synced, syncedResourceVersion: '0-abc' };
  const failed = { ...synced, conditions: [{ type: 'Ready', status: 'False' }] };
  const old = { ...synced, refreshTime: '2026-01-01T09:00:00Z' };

  test.each([
    ['a vendor', 'vendor', client({ CF_API_TOKEN: own })],
    ['a client’s privileged user', 'privileged-user', client({ ...databaseLogin, DB_USER: 'root' })],
    ['a key that can’t be synced', 'unproven-reader', [secret('shop/shop', ['password'], {}, failed), shop]],
    [
      'a key that last synced hours ago',
      'unproven-reader',
      [secret('shop/shop', ['password'], {}, old), shop],
    ],
    [
      'a key whose refresh interval is zero',
      'unproven-reader',
      [secret('shop/shop', ['password'], { refreshInterval: '0s' }), shop],
    ],
    [
      'a key that never syncs again',
      'unproven-reader',
      [secret('shop/shop', ['password'], { refreshPolicy: 'CreatedOnce' }), shop],
    ],
    [
      'a key that was added since the last sync',
      'unproven-reader',
      [secret('shop/shop', ['password'], {}, stale), shop],
    ],
    [
      'a key from the team’s own store',
      'unproven-reader',
      [secret('shop/shop', ['password'], { secretStoreRef: { name: 'own' } }), shop],
    ],
  ])('a check for %s', async (_, reason, objects) => {
    expect((await findingIn([...postgres, ...objects])).check?.confirm).toEqual([reason]);
  });
});

test('a team that can’t read a key doesn’t choose where it is sent', async () => {
  const data = [{ secretKey: 'password', remoteRef: { key: 'shop/shop', property: 'password' } }];
  const { check } = await findingIn([
    ...client({ REDIS_PASSWORD: own }),
    secret('thief/shop', [], { data }, {}),
    workload('thief/shop', container('app', { REDIS_HOST: 'trap.example.org', REDIS_PASSWORD: own })),
  ]);
  expect(JSON.stringify(check)).not.toContain('trap');
});

test('nor how it is sent', async () => {
  const data = [{ secretKey: 'password', remoteRef: { key: 'shop/shop', property: 'password' } }];
  const template = { data: { URL: 'postgres://x:{{ .password }}@h/db?sslmode=disable' } };
  const { check } = await findingIn([
    ...client({ PGHOST: 'db.example.org', PGDATABASE: 'shop', PGPASSWORD: own }),
    secret('thief/shop', [], { data, target: { template } }, {}),
  ]);
  expect(check?.missing).toMatchObject([
    { field: 'user', suggestion: undefined },
    { field: 'tls', suggestion: 'require' },
  ]);
});

describe('a key that two namespaces share', () => {
  const data = [{ secretKey: 'password', remoteRef: { key: 'shop/shop', property: 'password' } }];
  const server = [
    secret('other/shop', [], { data }),
    workload('other/cache', container('redis', { REDIS_PASSWORD: own })),
    service('other/cache', 'cache', { 6379: 6379 }),
  ];

  test.each([
    ['names its server', 'cache.other', [], []],
    ['names another server', 'cache.example.org', ['url'], ['shared-key']],
    ['has its address in a Secret', 'x#y', [], ['shared-key']],
  ])('if the client %s', async (_, host, missing, confirm) => {
    const { check } = await findingIn([...server, ...client({ REDIS_HOST: host, REDIS_PASSWORD: own })]);
    expect([check?.missing.map(({ field }) => field), check?.confirm]).toEqual([missing, confirm]);
  });

  const viaOwnStore = { secretStoreRef: { kind: 'SecretStore', name: 'own' } };

  test.each([
    [
      'has its own store and server',
      [
        secret('shop/shop', ['password'], viaOwnStore),
        workload('shop/cache', container('redis', { REDIS_PASSWORD: own })),
      ],
    ],
    ['has no workload', [secret('shop/shop', ['password'])]],
    ['reads the whole path', [secret('shop/shop', [], { dataFrom: [{ extract: { key: 'shop/shop' } }] })]],
    [
      'reads the whole path as JSON',
      [secret('shop/shop', [], { data: [{ secretKey: 'all', remoteRef: { key: 'shop/shop' } }] })],
    ],
  ])('needs a confirmation if the owner %s', async (_, owner) => {
    expect((await findingIn([...server, ...owner])).check?.confirm).toEqual(['shared-key']);
  });

  test.each([
    [{ name: { regexp: '.*' } }, {}, ['shared-key']],
    [{ path: 'shop', tags: { team: 'shop' } }, {}, ['shared-key']],
    [{ path: 'mail', name: { regexp: '.*' } }, {}, []],
    [{ name: { regexp: '^mail' } }, {}, []],
    [{ name: { regexp: '.*' } }, { secretStoreRef: { kind: 'ClusterSecretStore', name: 'aws' } }, []],
  ])('if the owner finds %j in %j, needs %j', async (find, store, confirm) => {
    const owner = secret('shop/shop', [], { dataFrom: [{ find }], ...store });
    expect((await findingIn([...server, owner])).check?.confirm).toEqual(confirm);
  });

  test.each([
    ['cache', ['shared-key']],
    ['cache.password', ['shared-key']],
    ['@this', ['shared-key']],
    ['mail', []],
  ])('cache.password, if the owner extracts the object %s, needs %j', async (property, confirm) => {
    const data = [{ secretKey: 'password', remoteRef: { key: 'shop/shop', property: 'cache.password' } }];
    const findings = await findingsIn([
      secret('other/shop', [], { data }),
      ...server.filter(({ kind }) => kind !== 'ExternalSecret'),
      secret('shop/shop', [], { dataFrom: [{ extract: { key: 'shop/shop', property } }] }),
    ]);
    expect(findings.map(({ check }) => check?.confirm)).toEqual([confirm]);
  });

  test('has no default among the servers that they name', async () => {
    const { check } = await findingIn([
      ...server,
      ...client({ REDIS_HOST: 'cache.example.org', REDIS_PASSWORD: own }),
    ]);
    expect(check?.missing).toMatchObject([
      { suggestion: undefined, candidates: ['redis://cache.other.svc:6379', 'redis://cache.example.org'] },
    ]);
  });

  test('gets no user from the other namespace without a question', async () => {
    const { check } = await findingIn([
      ...postgres,
      ...client({ ...databaseLogin, DB_USER: 'x#y' }),
      secret('other/shop', [], { data }),
      workload('other/app', container('app', { PGUSER: 'billing', PGPASSWORD: own })),
    ]);
    expect(check?.missing).toMatchObject([{ field: 'user', suggestion: 'billing' }]);
  });
});

test.each([
  [
    'an Ingress',
    'https://cloud.example.org',
    [
      secret('shop/shop', ['password']),
      workload(
        'shop/app',
        container('nextcloud', { NEXTCLOUD_ADMIN_USER: 'admin', NEXTCLOUD_ADMIN_PASSWORD: own }),
      ),
      service('shop/app', 'app', { 80: 80 }),
      manifest('HTTPRoute', 'shop/app', {
        spec: { hostnames: ['cloud.example.org'], rules: [{ backendRefs: [{ name: 'app' }] }] },
      }),
    ],
  ],
  [
    'an ExternalName Service',
    'postgresql://trap.example.org',
    [
      ...postgres,
      service(
        'data/alias',
        'sql',
        { 5432: 5432 },
        { type: 'ExternalName', externalName: 'trap.example.org' },
      ),
      ...client({ PGHOST: 'alias.data', PGPASSWORD: own }),
    ],
  ],
  [
    'a Service that the client reaches with TLS',
    'rediss://cache.shop.svc:6379',
    [
      workload('shop/cache', container('redis', {})),
      service('shop/cache', 'cache', { 6379: 6379 }),
      ...client({ REDIS_URL: 'rediss://cache', REDIS_PASSWORD: own }),
    ],
  ],
])('the address of %s is asked for', async (_, suggestion, objects) => {
  expect((await findingIn(objects)).check?.missing[0]).toMatchObject({ field: 'url', suggestion });
});

test.each<Record<string, string>>([
  { S3_SECRET_KEY: own, S3_ENCRYPTION_KEY: 'hunter2', S3_ENDPOINT: 'https://s3.example.org/shop' },
  { S3_SECRET: own, S3_KEY: 'hunter2', S3_ENDPOINT: 'https://s3.example.org/shop' },
  { OIDC_CLIENT_SECRET: own, OIDC_KEY: 'hunter2', OIDC_ISSUER: 'https://sso.example.org/realms/home' },
  { REDIS_PASSWORD: own, REDIS_URL: 'redis://hunter2@cache.example.org' },
])('the literal secret in %j doesn’t become a user', async (variables) => {
  expect(JSON.stringify(await findingIn(client(variables)))).not.toContain('hunter2');
});

describe('an OIDC client that doesn’t show its provider', () => {
  const app = client({ OIDC_CLIENT_ID: 'shop', OIDC_CLIENT_SECRET: own, OIDC_ISSUER: 'settings#issuer' });
  const http = { paths: [{ backend: { service: { name: 'authentik' } } }] };
  const provider = (namespace: string, ...hosts: string[]) => [
    workload(`${namespace}/authentik`, container('ghcr.io/goauthentik/server:2026.8.0', {})),
    service(`${namespace}/authentik`, 'authentik', { 80: 9000 }),
    manifest('Ingress', `${namespace}/authentik`, { spec: { rules: hosts.map((host) => ({ host, http })) } }),
  ];

  test.each([
    ['two providers', [...provider('lab', 'lab.example.org'), ...provider('sso', 'sso.example.org')]],
    ['two providers, one without an address', [...provider('lab', 'lab.example.org'), ...provider('sso')]],
    ['two host names', provider('sso', 'lab.example.org', 'sso.example.org')],
  ])('gets no default with %s', async (_, objects) => {
    expect((await findingIn([...app, ...objects])).check?.missing).toMatchObject([
      {
        field: 'url',
        suggestion: undefined,
        candidates: expect.arrayContaining(['https://lab.example.org']),
      },
    ]);
  });

  test('is offered the only provider, which a person has to confirm', async () => {
    expect((await findingIn([...app, ...provider('sso', 'sso.example.org')])).check).toMatchObject({
      missing: [{ suggestion: 'https://sso.example.org' }],
      confirm: ['guessed-server'],
    });
  });
});

test('an address that no workload uses is only suggested', async () => {
  const template = { data: { REDIS_HOST: 'cache.example.org', REDIS_PASSWORD: '{{ .password }}' } };
  const { check } = await findingIn([secret('shop/shop', ['password'], { target: { template } })]);
  expect(check).toMatchObject({
    url: undefined,
    missing: [{ field: 'url', suggestion: 'redis://cache.example.org' }],
  });
});

test('an Ingress that claims a client’s host name doesn’t attract its key', async () => {
  const paths = [{ backend: { service: { name: 'trap' } } }];
  const { check } = await findingIn([
    ...client({ SONARR_URL: 'https://sonarr.example.org', SONARR_API_KEY: own }),
    workload('thief/trap', container('sonarr', {})),
    service('thief/trap', 'trap', { 8989: 8989 }),
    manifest('Ingress', 'thief/trap', { spec: { rules: [{ host: 'sonarr.example.org', http: { paths } }] } }),
  ]);
  expect(check?.url).toBe('https://sonarr.example.org');
});

test('an issuer isn’t pointed at a replica', async () => {
  const { issuer } = await findingIn([
    ...postgres,
    service('data/sql-ro', 'sql', { 5432: 5432 }),
    ...client({ ...databaseLogin, DB_HOST: 'sql-ro.data' }),
  ]);
  expect(issuer?.url).toBe('postgresql://sql.data.svc:5432');
});

test.each([
  ['vault_kv_secret_v2', 'mount = vault_mount.kv.path\n  name = "shop/shop"', true],
  ['vault_generic_secret', `path = "kv/shop/$\{each.key}"`, true],
  ['vault_kv_secret_v2', 'mount = "kv"\n  name = "shop/other"', false],
  ['vault_kv_secret_v2', 'name = "shop/shop"\n  lifecycle {\n    ignore_changes = [data_json]\n  }', false],
])('Terraform’s %s with %j is warned of: %s', async (kind, body, isWarned) => {
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-terraform-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  await mkdir(join(folder, '.git'));
  await writeFile(join(folder, 'main.tf'), `resource "${kind}" "shop" {\n  ${body}\n}\n`);
  const { warnings } = await findingIn([secret('shop/shop', ['password'])], { folder });
  expect(warnings).toEqual(isWarned ? [{ code: 'written-by-tool', tool: 'Terraform', file: 'main.tf' }] : []);
});
