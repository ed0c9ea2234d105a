import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { applyAnswers } from '../../../../../src/features/init/discovery/answers.ts';
import { buildEntries, type ExistingEntries } from '../../../../../src/features/init/discovery/entries.ts';
import type { KeyFinding } from '../../../../../src/features/init/discovery/finding.ts';
import { readConfiguration } from '../../../../../src/setup/config/load.ts';
import { client, databaseLogin, findingIn, findingsIn, postgres } from './cluster.ts';

function build(findings: readonly KeyFinding[], existing: Partial<ExistingEntries> = {}, isConfirmed = true) {
  return buildEntries(findings, { existing: { mount: 'kv', ...existing }, isConfirmed: () => isConfirmed });
}

function twoApps(user = 'blog') {
  const blog = {
    DB_HOST: 'sql.data.svc.cluster.local',
    DB_NAME: 'posts',
    DB_USER: user,
    DB_PASSWORD: 'blog#password',
  };
  return findingsIn([...postgres, ...client(databaseLogin), ...client(blog, 'blog/blog')]);
}

test('the logins at one server share an issuer, keep their checks, and are a valid configuration', async () => {
  const { checks, issuers } = build(await twoApps());
  const vault = { address: 'https://vault.example', auth: { kubernetes: {} } };
  const { worker } = readConfiguration(
    stringify({ vault, worker: { checks, issuers } }),
    'chatelaine.yaml',
  ).configuration;
  expect(worker?.checks?.map(({ url }) => url)).toEqual([
    'postgresql://sql.data.svc:5432/posts',
    'postgresql://sql.data.svc:5432/books',
  ]);
  expect(worker?.issuers).toEqual([
    {
      name: 'postgresql',
      type: 'postgresql',
      url: 'postgresql://sql.data.svc:5432/postgres',
      secretName: 'postgresql-admin',
      options: { tls: 'disable' },
      entries: [
        { path: 'blog/blog', secretKey: 'password', identity: 'blog' },
        { path: 'shop/shop', secretKey: 'password', identity: 'shop' },
      ],
    },
  ]);
});

test('only what is new is added, to the server’s existing issuer', async () => {
  const listed = { path: 'kv/blog/blog', key: 'password' };
  const issuer = {
    name: 'sql',
    type: 'postgresql',
    url: 'postgres://sql.data.svc.cluster.local/posts',
    secretName: 'dba',
  };
  const { checks, issuers } = build(await twoApps(), {
    checks: [listed],
    issuers: [{ ...issuer, entries: [{ ...listed, user: 'blog' }] }],
  });
  expect(checks).toMatchObject([{ path: 'shop/shop' }]);
  expect(issuers).toMatchObject([{ name: 'sql', secretName: 'dba', entries: [{ path: 'shop/shop' }] }]);
});

test('an issuer that nobody confirmed is left out, and its check isn’t', async () => {
  const { checks, issuers, leftOut } = build(await twoApps(), {}, false);
  expect([checks.length, issuers.length]).toEqual([2, 0]);
  expect(leftOut.map(({ reason }) => reason)).toEqual(['unconfirmed', 'unconfirmed']);
});

test('two keys for one user get no issuer', async () => {
  const { issuers, leftOut } = build(await twoApps('shop'));
  expect(issuers).toEqual([]);
  expect(leftOut.map(({ reason }) => reason)).toEqual(['shared-user', 'shared-user']);
});

test('nor does a key whose user already has a check for another key', async () => {
  const checks = [
    {
      path: 'old/shop',
      key: 'password',
      type: 'postgresql',
      url: 'postgres://sql.data.svc/books',
      user: 'shop',
    },
  ];
  expect(build(await twoApps(), { checks }).issuers).toMatchObject([{ entries: [{ user: 'blog' }] }]);
});

test('an entry for another Vault doesn’t hide a key', async () => {
  const checks = [{ path: 'shop/shop', key: 'password', vault: 'staging' }];
  expect(build(await twoApps(), { vault: 'vault', checks }).checks).toHaveLength(2);
});

test('no more checks are added than the bot accepts', async () => {
  const listed = Array.from({ length: 399 }, (_, at) => ({ path: `app-${at}`, key: 'key' }));
  const { checks, leftOut } = build(await twoApps(), { checks: listed });
  expect(checks).toHaveLength(1);
  expect(leftOut).toMatchObject([{ reason: 'limit' }]);
});

async function answer(texts: Readonly<Record<string, string>>) {
  const finding = await findingIn(client({ DB_USER: 'shop', DB_PASSWORD: 'shop#password' }));
  const open = finding.check?.missing ?? [];
  return build([applyAnswers(finding, new Map(open.map(({ id, field }) => [id, texts[field] ?? ''])))]);
}

test('answers complete an entry, and may change its type', async () => {
  const { checks, issuers } = await answer({
    type: 'mariadb',
    url: 'mysql://db.example.org:3307/shop',
    tls: 'require',
  });
  const server = { type: 'mariadb', url: 'mariadb://db.example.org:3307', options: { tls: 'require' } };
  expect([checks, issuers]).toMatchObject([[server], [server]]);
});

test.each(['', 'postgresql://shop:hunter2@db.example.org/shop', 'https://db.example.org/shop'])(
  'the URL %j leaves the entry out',
  async (url) => {
    const { checks, leftOut } = await answer({ type: 'postgresql', url, database: 'shop', tls: 'require' });
    expect(checks).toEqual([]);
    expect(leftOut.map(({ reason }) => reason)).toEqual(['incomplete', 'incomplete']);
  },
);
