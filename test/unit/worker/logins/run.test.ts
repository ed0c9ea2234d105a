import { expect, onTestFinished, test } from 'vitest';
import { type Handler, type Reply, startHttpStandIn } from '../../../../playground/http-stand-in.ts';
import { lockoutOf, loginPresets } from '../../../../src/core/presets/presets.ts';
import { useVaultMock } from '../../../scenarios/contract/issuers/mocks.ts';
import { prove, runChecks, storeCheck } from '../../../scenarios/contract/logins/check.ts';
import { type MockType, mockApps, startMockApp } from '../../../scenarios/contract/logins/mock-apps.ts';

const vault = useVaultMock();

async function serve(handler: Handler): Promise<string> {
  const server = await startHttpStandIn('app', handler);
  onTestFinished(() => server.close());
  return server.url;
}

/** Answers with these statuses in turn, and records each token. A made-up one is recorded as `?`. */
async function scripted(...statuses: number[]) {
  const tried: string[] = [];
  const url = await serve(({ headers }) => {
    tried.push(headers['authorization']?.replace('Bearer ', '').replace(/^\w{40}$/, '?') ?? '');
    return { status: statuses.shift() ?? 401 };
  });
  return { check: { type: 'http', url }, tried };
}

test.each([
  [[200, 401, 200], 'new old new', 'accepted refused'],
  [[401, 200], 'new old', 'refused accepted'],
  [[401, 401], 'new old', 'refused refused'],
  [[200, 200, 401], 'new old ?', 'accepted accepted'],
  [[200, 200, 200], 'new old ?', 'accepts-anything accepted'],
  [[200, 401, 401], 'new old new', 'inconsistent inconsistent'],
  [[200, 401, 503], 'new old new', 'unreachable unreachable'],
  [[200, 403, 401], 'new old ?', 'accepted unexpected'],
  [[200, 200, 403], 'new old ?', 'unexpected accepted'],
  [[429], 'new', 'unexpected'],
  [[503], 'new', 'unreachable'],
])('if the server answers %j, the worker tries "%s", and reports "%s"', async (statuses, logins, result) => {
  const { check, tried } = await scripted(...statuses);
  expect(await prove(vault(), check, 'old', 'new')).toBe(result);
  expect(tried.join(' ')).toBe(logins);
});

test('a value that is missing, or that a header can’t carry, is never sent', async () => {
  const { check, tried } = await scripted(200, 401);
  for (const value of [{ other: 'new' }, { secret: 7 }, '', 'new\n', 'new '])
    expect(await prove(vault(), check, value)).toBe('no-value');
  expect(await prove(vault(), check, { other: 'old' }, 'new')).toBe('accepted no-value');
  expect(tried).toEqual(['new', '?']);
});

test('a nested key is tested, unless a top-level key has its name', async () => {
  const { check, tried } = await scripted(200, 401, 200);
  const versions = [
    { admin: { password: 'old' } },
    { admin: { password: 'hidden' }, 'admin.password': 'new' },
  ];
  expect(await prove(vault(), { ...check, key: 'admin.password' }, ...versions)).toBe('accepted refused');
  expect(tried).toEqual(['new', 'old', 'new']);
});

test('a redirect isn’t followed', async () => {
  const { check, tried } = await scripted(200);
  const url = await serve(() => ({ status: 307, headers: { location: check.url } }));
  expect([await prove(vault(), { ...check, url }, 'new'), tried]).toEqual(['unexpected', []]);
});

test('a response that is too long, or matches both lists, is unknown', async () => {
  const answer = async (reply: Reply, refused?: object) => {
    const accepted = [{ status: 200, json: { ok: true } }];
    const url = await serve(({ headers }) =>
      headers['authorization'] === 'Bearer new' ? reply : { status: 401 },
    );
    return prove(vault(), { type: 'http', url, accepted, refused }, 'new');
  };
  const body = { ok: true, padding: '' };
  expect(await answer({ status: 200, body })).toBe('accepted');
  expect(await answer({ status: 200, body: { ...body, padding: 'x'.repeat(1_100_000) } })).toBe('unexpected');
  expect(await answer({ status: 200, body }, [{ status: 200 }, { status: 401 }])).toBe('unexpected');
});

test.each(['http', 's3', 'redis', 'postgresql', 'mariadb'])(
  '%s: a closed connection is unknown',
  async (type) => {
    const server = await startHttpStandIn('app', () => ({ status: 401 }));
    onTestFinished(() => server.close());
    server.server.on('connection', (socket) => socket.destroy());
    const url = server.url.replace('http', type === 's3' ? 'http' : type);
    const options = type.endsWith('db') ? { tls: 'disable' } : undefined;
    expect(await prove(vault(), { type, url, user: 'me', options }, 'new')).toBe('unreachable');
  },
);

test('the test of all checks stops after two refusals for one account, and goes on for the others', async () => {
  const { check, tried } = await scripted();
  const users = ['admin', 'Admin', 'admin', 'other', undefined, undefined, undefined];
  const stored = await Promise.all(users.map((user) => storeCheck(vault(), { ...check, user }, ['old'])));
  const report = await runChecks(
    vault(),
    stored.map((each) => each.check),
    { LOGIN_ACTION: 'test-all' },
  );
  expect(stored.map(({ id }) => report?.get(id))).toEqual(
    users.map((_, at) => (at === 2 ? 'not-run' : 'refused')),
  );
  expect(tried).toHaveLength(6);
});

test.each(Object.keys(mockApps) as MockType[])(
  'the preset %s tells both values apart at its mock',
  async (type) => {
    const value = 'new&"=+%:value';
    const app = await startMockApp(type, value);
    const url = type === 'keycloak-oidc' ? `${app.url}/realms/home` : app.url;
    const user = loginPresets[type].user === 'none' ? undefined : 'me';
    expect(await prove(vault(), { type, url, user }, 'old', value)).toBe('accepted refused');
  },
);

test.each(['paperless-ngx', 'forgejo', 'authelia-oidc'] as const)(
  '%s: the right value isn’t called refused if the account has to log in another way',
  async (type) => {
    const { url, account } = await startMockApp(type, 'right');
    account.isRestricted = true;
    expect(await prove(vault(), { type, url, user: 'me' }, 'old', 'right')).toBe('not-allowed');
  },
);

test('a Grafana that an old client has locked refuses both values, and has a known lockout', async () => {
  const { url, account } = await startMockApp('grafana', 'right');
  account.failures = lockoutOf('grafana')?.attempts ?? 0;
  expect(await prove(vault(), { type: 'grafana', url, user: 'me' }, 'old', 'right')).toBe('refused refused');
});

const globalKey = 'a1'.repeat(18).concat('f');
const atAccount = { request: { path: '/accounts/home/tokens/verify' } };

test.each([
  ['an account’s token is the new one', {}, 'cfut_live', ['cfut_live', 'cfat_new'], 'not-allowed'],
  ['an account’s token is the old one', {}, 'cfut_new', ['cfat_live', 'cfut_new'], 'accepted not-allowed'],
  ['both are an account’s', atAccount, 'cfat_new', ['cfat_old', 'cfat_new'], 'accepted refused'],
  ['the new one is malformed', {}, 'cfut_live', ['cfut_live', '"cfat_new"'], 'refused accepted'],
  ['the new one is the global key', {}, 'cfut_live', ['cfut_live', globalKey], 'refused accepted'],
  ['the old one is the global key', {}, 'cfut_new', [globalKey, 'cfut_new'], 'accepted not-allowed'],
  ['a user’s token is tested at an account', atAccount, 'cfut_new', ['cfut_new'], 'not-allowed'],
])('cloudflare: %s', async (_, fields, valid, versions, result) => {
  const { url } = await startMockApp('cloudflare', valid);
  expect(await prove(vault(), { type: 'cloudflare', url, ...fields }, ...versions)).toBe(result);
});

test('cloudflare: a global key that is in use doesn’t count as refused', async () => {
  const { url } = await startMockApp('cloudflare', 'cfut_new');
  const { check, id } = await storeCheck(vault(), { type: 'cloudflare', url }, [globalKey]);
  const alone = { LOGIN_ACTION: 'test', LOGIN_CHECK: id, LOGIN_VERSION: '1', LOGIN_CONTROL: 'none' };
  for (const parameters of [alone, { LOGIN_ACTION: 'test-all' }])
    expect((await runChecks(vault(), [check], parameters))?.get(id)).toBe('not-allowed');
});
