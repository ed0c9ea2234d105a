import { describe, expect, test } from 'vitest';
import { ChatelaineError } from '../../../../../src/core/errors.ts';
import { KeyName } from '../../../../../src/core/names/names.ts';
import type { EntryProposal } from '../../../../../src/features/init/discovery/finding.ts';
import { summarise } from '../../../../../src/features/init/discovery/wording.ts';
import { locationSteps } from '../../../../../src/features/init/worker/location-steps.ts';
import { completeEntries } from '../../../../../src/features/init/worker/questions.ts';
import {
  client,
  container,
  databaseLogin,
  discoverWith,
  findingIn,
  findingsIn,
  listing,
  manifest,
  postgres,
  secret,
  service,
  workload,
} from './cluster.ts';

const asked = (proposal: EntryProposal | undefined) => proposal?.missing.map(({ field }) => field);

const own = 'shop#password';

describe('a server’s own password', () => {
  test.each([
    ['grafana/grafana:12', { GF_SECURITY_ADMIN_PASSWORD: own }, 3000, { type: 'grafana', user: 'admin' }],
    ['ghcr.io/home-operations/sonarr:4@sha256:0', { SONARR__AUTH__APIKEY: own }, 8989, { type: 'sonarr' }],
    [
      'rabbitmq:4-management',
      { RABBITMQ_DEFAULT_USER: 'bunny', RABBITMQ_DEFAULT_PASS: own },
      15672,
      { type: 'rabbitmq', user: 'bunny' },
    ],
  ])('of %s is tested through the port of its Service', async (image, variables, port, expected) => {
    const { check } = await findingIn([
      secret('shop/shop', ['password']),
      workload('shop/app', container(image, variables, { ports: [{ name: 'web', containerPort: port }] })),
      service('shop/metrics', 'app', { 9100: 9100 }),
      service('shop/web', 'app', { 80: 'web' }),
    ]);
    expect(check).toMatchObject({ ...expected, url: 'http://web.shop.svc:80', missing: [], confirm: [] });
  });

  test('Gitea’s is found in an init container, and a user name in Vault is asked for', async () => {
    const admin = { GITEA_ADMIN_USERNAME: 'shop#username', GITEA_ADMIN_PASSWORD: own };
    const { check, issuer } = await findingIn([
      secret('shop/shop', ['username', 'password']),
      workload('shop/gitea', container('gitea/gitea:1', {}), {
        initContainers: [container('gitea/gitea:1', admin)],
      }),
      service('shop/gitea-ssh', 'gitea', { 22: 2222 }, { clusterIP: 'None' }),
      service('shop/gitea-http', 'gitea', { 80: 3000 }, { clusterIP: 'None' }),
    ]);
    expect(issuer).toMatchObject({
      type: 'gitea',
      url: 'http://gitea-http.shop.svc:3000',
      needsAdmin: false,
    });
    expect(check?.missing).toMatchObject([{ field: 'user', suggestion: 'gitea_admin' }]);
    expect(issuer?.missing).toEqual(check?.missing);
  });

  const volumeMounts = [{ name: 'auth', mountPath: '/secrets/' }];

  test.each([
    ['a flag', container('valkey/valkey:9', { P: own }, { args: ['--requirepass', '$(P)'] })],
    [
      'a shell',
      container('valkey/valkey:9', { P: own }, { command: ['sh', '-c', 'valkey-server --requirepass "$P"'] }),
    ],
    [
      'a file',
      container('bitnami/valkey:9', { VALKEY_PASSWORD_FILE: '/secrets/password' }, { volumeMounts }),
    ],
  ])('Valkey’s is followed through %s', async (_, main) => {
    const finding = await findingIn([
      secret('shop/shop', ['password']),
      workload('shop/cache', main, { volumes: [{ name: 'auth', secret: { secretName: 'shop' } }] }),
      service('shop/a-headless', 'cache', { 6379: 6379 }, { clusterIP: 'None' }),
      service('shop/cache', 'cache', { 6379: 6379 }),
    ]);
    expect(finding).toMatchObject({
      class: 'check',
      check: { type: 'valkey', url: 'redis://cache.shop.svc:6379', missing: [] },
    });
  });

  test('isn’t judged by the name of its file', async () => {
    const variables = {
      POSTGRES_USER: 'shop',
      POSTGRES_POSTGRES_PASSWORD_FILE: '/secrets/postgres-password',
    };
    const items = [{ key: 'password', path: 'postgres-password' }];
    const { check } = await findingIn([
      secret('shop/shop', ['password']),
      workload('shop/sql', container('bitnami/postgresql', variables, { volumeMounts }), {
        volumes: [{ name: 'auth', secret: { secretName: 'shop', items } }],
      }),
    ]);
    expect(check?.user).toBe('postgres');
  });

  test.each([
    ['postgres:17', 'postgresql', { CUSTOM_USER: 'shop', CUSTOM_DB: 'shop', CUSTOM_PASSWORD: own }],
    ['cloudpirates/image-minio', 's3', { MINIO_ROOT_USER: 'shop', MINIO_ROOT_PASSWORD: own }],
  ])('is found in CloudPirates’ chart for %s', async (image, type, variables) => {
    const { check } = await findingIn([
      secret('shop/shop', ['password']),
      workload('shop/store', container(image, variables)),
    ]);
    expect(check).toMatchObject({ type, user: 'shop' });
  });

  test('of MySQL gets no issuer, because that only supports MariaDB', async () => {
    const server = container('mysql:8', { MYSQL_USER: 'shop', MYSQL_PASSWORD: own });
    expect((await findingIn([secret('shop/shop', ['password']), workload('shop/sql', server)])).class).toBe(
      'check',
    );
  });

  test('has no default user if an unknown Secret may name another', async () => {
    const main = container(
      'grafana/grafana',
      { GF_SECURITY_ADMIN_PASSWORD: own },
      { envFrom: [{ secretRef: { name: 'other' } }] },
    );
    const { check } = await findingIn([secret('shop/shop', ['password']), workload('shop/app', main)]);
    expect(asked(check)).toEqual(['url', 'user']);
  });
});

describe('a database login', () => {
  const expected = {
    type: 'postgresql',
    url: 'postgresql://sql.data.svc:5432',
    user: 'shop',
    database: 'books',
    tls: 'disable',
    missing: [],
  };
  const fromSecret = container('app', {}, { envFrom: [{ secretRef: { name: 'shop' } }] });
  const templated = (data: object) => [
    secret('shop/shop', ['password'], { target: { template: { data } } }),
    workload('shop/shop', fromSecret),
  ];

  test.each([
    ['variables', client(databaseLogin)],
    [
      'libpq’s variables',
      client({ PGHOST: 'sql.data.svc.cluster.local', PGUSER: 'shop', PGDATABASE: 'books', PGPASSWORD: own }),
    ],
    ['a URL with a variable', client({ P: own, DATABASE_URL: 'postgres://shop:$(P)@sql.data:5432/books' })],
    [
      'a JDBC URL',
      client({ DS_URL: 'jdbc:postgresql://sql.data/books', DS_USERNAME: 'shop', DS_PASSWORD: own }),
    ],
    ['a template’s URL', templated({ DSN: 'postgresql://shop:{{ .password | urlquery }}@sql.data/books' })],
    [
      'a connection string',
      templated({ DSN: 'host=sql.data user=shop dbname=books password={{ .password }}' }),
    ],
    [
      'a template’s file',
      templated({
        'app.yaml':
          'mail:\n  host: mx\ndb:\n  host: sql.data\n  name: books\n  user: shop\n  password: "{{ .password }}"',
      }),
    ],
    [
      'a ConfigMap',
      [
        secret('shop/shop', ['password']),
        manifest('ConfigMap', 'shop/env', {
          data: { DB_HOST: 'sql.data', DB_NAME: 'books', DB_USER: 'shop' },
        }),
        workload(
          'shop/shop',
          container('app', { DB_PASSWORD: own }, { envFrom: [{ configMapRef: { name: 'env' } }] }),
        ),
      ],
    ],
  ])('is complete from %s', async (_, objects) => {
    const finding = await findingIn([...postgres, ...objects]);
    expect(finding.check).toMatchObject(expected);
    expect(finding.class).toBe('issuer');
  });

  test('doesn’t borrow the user of another password', async () => {
    const { check } = await findingIn([
      ...postgres,
      ...client({ ...databaseLogin, DB_PASSWORD: 'x#y', DB_READER_PASSWORD: own }),
    ]);
    expect(check).toMatchObject({ url: expected.url, missing: [{ field: 'user' }] });
  });

  test('at an unknown server has its type and TLS mode asked for', async () => {
    expect(asked((await findingIn(client(databaseLogin))).check)).toEqual(['type', 'tls']);
  });

  test('has no entry if the template changes the value', async () => {
    const data = { ...databaseLogin, DB_PASSWORD: '{{ .password | sha256sum }}' };
    expect((await findingIn([...postgres, ...templated(data)])).check).toBeUndefined();
  });

  test('has its address asked for if two workloads name different servers', async () => {
    const other = workload(
      'shop/other',
      container('app', { ...databaseLogin, DB_HOST: 'db.example.org', DB_PORT: '5432' }),
    );
    expect(asked((await findingIn([...postgres, ...client(databaseLogin), other])).check)).toEqual(['url']);
  });

  test.each([
    'postgres://shop:hunter2@sql.data/books',
    'postgres://shop:a/hunter2?b#c@d@sql.data/books',
    'postgres://sql.data/books?password=a@hunter2',
    'postgres://shop:hunter2/books',
    'postgres://sql.data/books?password=hunter2',
  ])('keeps no password from %s', async (url) => {
    const findings = await findingsIn([...postgres, ...client({ DB_URL: url, DB_PASSWORD: own })]);
    expect(JSON.stringify(findings)).not.toContain('hunter2');
  });
});

test('a Garage key gets its region from the server, and only its name is asked for', async () => {
  const garage = container('dxflrs/garage:v2', {}, { volumeMounts: [{ name: 'config', mountPath: '/etc' }] });
  const findings = await findingsIn([
    manifest('ConfigMap', 'data/garage', { data: { 'garage.toml': '[s3_api]\ns3_region = "home"\n' } }),
    workload('data/garage', garage, { volumes: [{ name: 'config', configMap: { name: 'garage' } }] }),
    service('data/garage', 'garage', { 3900: 3900, 3902: 3902 }),
    service('data/garage-metrics', 'garage', { 3903: 3903 }, { clusterIP: 'None' }),
    secret('shop/shop', ['id', 'password']),
    workload(
      'shop/shop',
      container('app', {
        S3_ENDPOINT: 'http://garage.data:3900',
        AWS_ACCESS_KEY_ID: 'shop#id',
        AWS_SECRET_ACCESS_KEY: own,
      }),
    ),
  ]);
  expect(findings).toMatchObject([
    { key: 'id', class: 'not-secret' },
    {
      check: { type: 's3', url: 'http://garage.data.svc:3900', idKey: 'id', region: 'home', missing: [] },
      issuer: { type: 'garage', url: 'http://garage-metrics.data.svc:3903', missing: [{ field: 'user' }] },
    },
  ]);
});

test.each([
  ['https://sso.example.org/application/o/shop/', 'authentik-oidc', 'https://sso.example.org'],
  [
    'https://sso.example.org/realms/home/.well-known/openid-configuration',
    'keycloak-oidc',
    'https://sso.example.org/realms/home',
  ],
  ['https://id.example.org', 'pocket-id-oidc', 'https://id.example.org'],
])('the OIDC provider at %s is recognised', async (issuer, type, url) => {
  const { check } = await findingIn([
    workload('auth/id', container('ghcr.io/pocket-id/pocket-id:v2', {})),
    service('auth/id', 'id', { 80: 1411 }),
    manifest('HTTPRoute', 'auth/id', {
      spec: { hostnames: ['id.example.org'], rules: [{ backendRefs: [{ name: 'id' }] }] },
    }),
    ...client({ OIDC_ISSUER_URL: issuer, OIDC_CLIENT_ID: 'shop', OIDC_CLIENT_SECRET: own }),
  ]);
  expect(check).toMatchObject({ type, url, user: 'shop', missing: [] });
});

test('another OIDC provider has only its token endpoint asked for', async () => {
  const { check } = await findingIn(
    client({ OIDC_ISSUER: 'https://idm.example.org/x', OIDC_CLIENT_ID: 'shop', OIDC_CLIENT_SECRET: own }),
  );
  expect(check).toMatchObject({ type: 'oidc', user: 'shop', missing: [{ field: 'url' }] });
});

test('an OIDC client is found in a template’s JSON', async () => {
  const app = {
    client_id: 'shop',
    secret: '{{ .password }}',
    settings: { server_url: 'https://sso.example.org/application/o/shop/' },
  };
  const template = { data: { PROVIDERS: JSON.stringify({ openid_connect: { APPS: [app] } }, undefined, 1) } };
  const { check } = await findingIn([
    secret('shop/shop', ['password'], { target: { template } }),
    workload('shop/shop', container('app', { PROVIDERS: 'shop#PROVIDERS' })),
  ]);
  expect(check).toMatchObject({ type: 'authentik-oidc', url: 'https://sso.example.org', user: 'shop' });
});

describe('paths that are extracted whole', () => {
  const dataFrom = [{ extract: { key: 'shop/shop' } }, { extract: { key: 'shared/sql' } }];
  const objects = [
    ...postgres,
    secret('shop/shop', [], { dataFrom }),
    workload('shop/shop', container('app', databaseLogin)),
  ];

  test('are told apart by the names of their keys', async () => {
    const listKeys = async (_: string, path: string) =>
      path === 'shared/sql' ? [KeyName.parse('password')] : [];
    expect(await findingIn(objects, { listKeys })).toMatchObject({
      path: 'shared/sql',
      check: { missing: [] },
    });
  });

  test('are asked for without those names', async () => {
    const { findings, unseen } = await discoverWith(listing(objects));
    expect(findings[0]?.check?.missing).toMatchObject([
      { field: 'path', choices: ['shop/shop', 'shared/sql'] },
    ]);
    expect(unseen).toEqual([expect.stringContaining('2 paths')]);
  });
});

test('a path that the bot can’t name is reported', async () => {
  const data = [{ secretKey: 'token', remoteRef: { key: 'shop/my app', property: 'token' } }];
  const { unseen } = await discoverWith(listing([secret('shop/web', [], { data })]));
  expect(unseen).toEqual([expect.stringContaining('shop/my app”, because the path contains a space')]);
});

test('the summary counts every key once', async () => {
  const keys = ['SESSION_SECRET', 'RESTIC_PASSWORD', 'GITHUB_TOKEN', 'SMTP_PASSWORD', 'username', 'thing'];
  expect(
    summarise(await findingsIn([...postgres, ...client(databaseLogin), secret('shop/more', keys)])),
  ).toBe(
    '7 keys: 1 can be changed at its server, 1 more can be tested, 1 needs only a restart, 1 must never be rotated, 1 has to be changed by hand, 1 isn’t secret and 1 is unknown',
  );
});

test('lists each kind once, and no Secret', async () => {
  const paths: string[] = [];
  await discoverWith(listing([...postgres, ...client(databaseLogin)], ({ path }) => paths.push(path)));
  expect(new Set(paths).size).toBe(paths.length);
  expect(paths.filter((path) => path.endsWith('/secrets'))).toEqual([]);
});

test('says which kinds it may not list', async () => {
  const text = { activity: 'listing', problem: 'denied', state: '', next: '' };
  const send = listing(client(databaseLogin), ({ where }) => {
    if (where.kind === 'Service')
      throw new ChatelaineError({ ...text, code: 'kubernetes-denied', status: 403 });
  });
  expect(await discoverWith(send)).toMatchObject({
    isClusterPartial: true,
    unseen: [expect.stringContaining('services')],
  });
});

test.each([
  ['AUTHENTIK_SECRET_KEY', 'ghcr.io/goauthentik/server:2026.8', 'restart'],
  ['PAPERLESS_SECRET_KEY', 'ghcr.io/paperless-ngx/paperless-ngx:2', 'restart'],
  ['SEARXNG_SECRET', 'docker.io/searxng/searxng:1', 'restart'],
  ['LLDAP_JWT_SECRET', 'ghcr.io/lldap/lldap:1', 'restart'],
  ['SHELF_CREDENTIAL_AES_256_KEY', 'example.org/shelf', 'never'],
  ['SHELF_ACCESS_KEY_ENCRYPTION', 'example.org/shelf', 'never'],
  ['SHELF_SECRETS_ENCRYPTION', 'example.org/shelf', 'never'],
  ['LLDAP_SERVER_KEY_SEED', 'example.org/shelf', 'never'],
  ['ZIGBEE2MQTT_CONFIG_ADVANCED_NETWORK_KEY', 'example.org/shelf', 'never'],
  ['GITHUB_APP_PRIVATE_KEY', 'example.org/shelf', 'manual'],
  ['WIREGUARD_PRIVATE_KEY', 'example.org/shelf', 'manual'],
])('the variable %s of %s has the class %s', async (variable, image, expected) => {
  const objects = [
    secret('shop/shop', ['value']),
    workload('shop/shop', container(image, { [variable]: 'shop#value' })),
  ];
  expect(await findingsIn(objects)).toMatchObject([{ class: expected }]);
});

test('an app’s admin password isn’t taken for a login at its database', async () => {
  const variables = { SEMAPHORE_HOST: 'sql.data', SEMAPHORE_ADMIN_PASSWORD: own };
  expect(await findingIn([...postgres, ...client(variables)])).toMatchObject({ class: 'manual' });
});

test('a client ID isn’t taken from another variable that ends in ID', async () => {
  const variables = {
    OAUTH_SIGNING_KEY_ID: 'key-1',
    OAUTH_ISSUER: 'https://login.example.org',
    CLIENT_SECRET: own,
  };
  const { check } = await findingIn(client(variables));
  expect(asked(check)).toEqual(['url', 'user']);
});

test('a key that another store’s rewrite explains isn’t listed', async () => {
  const dataFrom = [
    { extract: { key: 'shop/shop' } },
    {
      extract: { key: 'login' },
      sourceRef: { storeRef: { kind: 'ClusterSecretStore', name: 'operator' } },
      rewrite: [{ regexp: { source: '(.*)', target: 'db_$1' } }],
    },
  ];
  const data = { SESSION_SECRET: '{{ .SESSION_SECRET }}', POSTGRES_PASSWORD: '{{ .db_password }}' };
  const findings = await findingsIn([secret('shop/shop', [], { dataFrom, target: { template: { data } } })]);
  expect(findings.map(({ key }) => key)).toEqual(['SESSION_SECRET']);
});

test('init warns against vault-only if a server’s password has a copy', async () => {
  const server = [
    secret('cache/redis', ['password']),
    workload('cache/redis', container('bitnami/redis:8', { REDIS_PASSWORD: 'redis#password' })),
    service('cache/redis', 'redis', { 6379: 6379 }),
  ];
  const stepsFor = async (objects: typeof server) => {
    const findings = await findingsIn(objects);
    return locationSteps({ checked: findings, findings, added: [] }).join('\n');
  };
  expect(await stepsFor(server)).toBe('');
  const steps = await stepsFor([
    ...server,
    ...client({ REDIS_HOST: 'redis.cache.svc.cluster.local', REDIS_PASSWORD: own }),
  ]);
  expect(steps).not.toContain('--location vault-only');
  expect(steps).toContain('password in shop/shop is for the same login');
});

test.each([
  ['login', 'vault kv get -mount=kv -field=login shop/shop'],
  ['other-password', 'The cluster doesn’t show this'],
])('if the user name is the key %s in Vault, init’s question has the hint “%s”', async (key, hint) => {
  const findings = await findingsIn([
    ...postgres,
    secret('shop/shop', ['password', key]),
    workload('shop/shop', container('app', { ...databaseLogin, DB_USER: `shop#${key}` })),
  ]);
  const hints: string[] = [];
  const ask = async (question: { hint: string }) => hints.push(question.hint) && '';
  await completeEntries({ ask }, findings, {
    ticked: new Set(findings.flatMap(({ check }) => check ?? [])),
    edited: new Set(),
  });
  expect(hints).toEqual([expect.stringContaining(hint)]);
});

test.each([
  ['WIKI_ADMIN_PASSWORD', { WIKI_DB_DIALECT: 'postgres', WIKI_DB_HOST: 'sql.data' }, undefined],
  ['WIKI_ADMIN_PASSWORD', { WIKI_DSN: 'postgres://sql.data/wiki' }, undefined],
  ['WIKI_MAIL_PASSWORD', { WIKI_DB_TYPE: 'postgres', WIKI_MAIL_HOST: 'mail.example.org' }, undefined],
  ['WIKI_DB_ADMIN_PASSWORD', { WIKI_DB_HOST: 'sql.data' }, 'postgresql'],
  ['STORE_ADMIN_PASSWORD', { STORE_ADMIN_HOST: 'sql.data' }, 'postgresql'],
  ['STORE_PASSWORD', { STORE_TYPE: 'mysql', STORE_HOST: 'db.example.org' }, 'mariadb'],
])('the check for %s next to %j has the type %s', async (name, others, type) => {
  const { check } = await findingIn([...postgres, ...client({ [name]: own, ...others })]);
  expect(check?.type).toBe(type);
});

test('a certificate isn’t secret if its path has another key for the private key', async () => {
  const findings = await findingsIn([secret('shop/shop', ['proxy-cert', 'proxy-key'])]);
  expect(findings.find(({ key }) => key === 'proxy-cert')?.class).toBe('not-secret');
});

test.each([
  ['HMAC_KEY', 'http://inbox:80', 'inbox', true],
  ['HMAC_KEY', 'http://other:80', 'inbox', false],
  ['HMAC_KEY', 'http://inbox:80', 'sender', false],
  ['INBOX_API_TOKEN', 'http://inbox:80', 'inbox', false],
  ['STRIPE_WEBHOOK_SECRET', 'http://inbox:80', 'inbox', false],
])('%s, sent to %s with the image %s, needs only a restart: %s', async (name, url, image, isOwn) => {
  const [found] = await findingsIn([
    secret('shop/pair', ['value']),
    workload('shop/sender', container('sender:1', { [name]: 'pair#value', TARGET: url })),
    workload('shop/inbox', container(`${image}:1`, { [name]: 'pair#value' })),
    service('shop/inbox', 'inbox', { 80: 80 }),
    service('shop/other', 'other', { 80: 80 }),
  ]);
  expect(found?.class === 'restart').toBe(isOwn);
});
