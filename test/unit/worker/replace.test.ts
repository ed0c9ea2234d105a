import { describe, expect, test } from 'vitest';
import { changePresets, isAppType } from '../../../src/core/presets/changes.ts';
import { dropped, type Intercept, openEntry } from '../../scenarios/contract/issuers/entry.ts';
import { useVaultMock } from '../../scenarios/contract/issuers/mocks.ts';
import {
  type MockType,
  mockAdmin,
  mockApps,
  startMockApp,
} from '../../scenarios/contract/logins/mock-apps.ts';

const vault = useVaultMock();

async function open(type: MockType = 'harbor') {
  const app = await startMockApp(type, 'first');
  const hasAdmin = isAppType(type) && changePresets[type].admin === 'required';
  const issuer = { type, url: app.url, admin: mockAdmin, ...(hasAdmin && { secretName: 'admin' }) };
  const urlPath = type === 'keycloak-oidc' ? '/realms/home' : '';
  const entry = await openEntry(vault(), { ...issuer, urlPath }, { identity: 'me' });
  await entry.write({ secret: 'first', other: 'kept' });
  const expectRotated = async (): Promise<void> => {
    expect(await entry.read()).toEqual({ secret: app.secrets.join(), other: 'kept' });
    expect(app.secrets).not.toContain('first');
  };
  return { ...entry, app, expectRotated };
}

const onChange =
  (reply: Intercept): Intercept =>
  (call, forward) =>
    call.method === 'PUT' ? reply(call, forward) : forward();

test.each((Object.keys(mockApps) as MockType[]).filter(isAppType))(
  'the preset %s changes the value at its mock',
  async (type) => {
    const { run, expectRotated, version } = await open(type);
    expect([await run('scheduled'), await run('replace'), await version()]).toEqual(['ok', 'ok', 2]);
    await expectRotated();
  },
);

test('the schedule doesn’t log in with the stored value', async () => {
  const { run, app } = await open();
  expect([await run('scheduled'), app.statuses]).toEqual(['ok', []]);
});

describe('nothing is changed', () => {
  const answering =
    (status: number, body?: object): Intercept =>
    (call, forward) =>
      call.server === 'issuer' ? { status, body } : forward();

  test.each([
    ['accepts-anything', answering(200, { username: 'me', user_id: 7 })],
    ['stored-invalid', answering(401)],
    ['issuer-unexpected', answering(404)],
    ['issuer-unreachable', answering(503)],
  ])('after %s', async (reason, intercept) => {
    const { run, version } = await open();
    expect([await run('replace', { intercept }), await version()]).toEqual([reason, 1]);
  });

  test('if the admin credential is wrong, which the schedule reports too', async () => {
    const { run, version } = await open('authentik-oidc');
    const issuer = { admin: { token: 'wrong' } };
    const results = [await run('scheduled', { issuer }), await run('replace', { issuer }), await version()];
    expect(results).toEqual(['issuer-denied', 'issuer-denied', 1]);
  });
});

test.each([400, 200])(
  'if the app answers %i and keeps its password, Vault gets that back',
  async (status) => {
    const { run, read, version } = await open();
    expect(await run('replace', { intercept: onChange(() => ({ status })) })).toBe('change-reverted');
    expect([(await read()).secret, await version()]).toEqual(['first', 3]);
  },
);

test.each(['forgejo', 'nextcloud'] as const)(
  '%s: a stored token isn’t taken for the password',
  async (type) => {
    const { run, write, version, app } = await open(type);
    app.account.token = 'a-token';
    await write({ secret: 'a-token' });
    expect([await run('replace'), await version(), app.secrets]).toEqual(['stored-token', 2, ['first']]);
  },
);

test('an account with a second factor isn’t said to have a wrong password', async () => {
  const { run, app } = await open('paperless-ngx');
  app.account.isRestricted = true;
  expect(await run('replace')).toBe('login-not-allowed');
});

describe('Keycloak', () => {
  const settings = {
    serviceAccountsEnabled: true,
    authorizationServicesEnabled: true,
    description: '$value',
  };

  test('keeps the client’s other settings, and never reads them as placeholders', async () => {
    const { run, app, expectRotated } = await open('keycloak-oidc');
    Object.assign(app.account.settings, settings);
    expect(await run('replace')).toBe('ok');
    await expectRotated();
    expect(app.account.settings).toMatchObject(settings);
  });

  test.each([
    ['another setting has changed', { description: 'changed' }, undefined],
    ['the client can’t be read again', {}, { status: 503 }],
  ])('reports it if %s, and leaves no receipt that would hide that', async (_, change, laterReply) => {
    const { run, app, kv, expectRotated } = await open('keycloak-oidc');
    const intercept: Intercept = (call, forward) => {
      if (app.secrets[0] === 'first' || !call.url.endsWith('/uuid')) return forward();
      Object.assign(app.account.settings, change);
      return laterReply ?? forward();
    };
    expect(await run('replace', { intercept })).toBe('settings-changed');
    await expectRotated();
    expect((await kv('GET', 'metadata')).custom_metadata ?? {}).toEqual({});
  });
});

describe('Pocket ID', () => {
  const failingDeletes =
    (times: number, fail: Intercept): Intercept =>
    (call, forward) =>
      call.method === 'DELETE' && times-- > 0 ? fail(call, forward) : forward();

  test.each<[string, Intercept]>([
    ['fails', () => ({ status: 503 })],
    ['loses its response', async (_, forward) => (await forward()) && dropped],
  ])('deletes the old secret although one request %s', async (_, fail) => {
    const { run, expectRotated } = await open('pocket-id-oidc');
    expect(await run('replace', { intercept: failingDeletes(1, fail) })).toBe('ok');
    await expectRotated();
  });

  test('says so if the old secret stays, and deletes none while two are active', async () => {
    const { run, app } = await open('pocket-id-oidc');
    const intercept = failingDeletes(9, () => ({ status: 503 }));
    expect(await run('replace', { intercept })).toBe('old-secret-kept');
    expect([await run('replace'), app.secrets.length]).toEqual(['several-secrets', 2]);
    app.secrets.shift();
    expect(await run('replace')).toBe('ok');
  });

  test('ignores expired secrets', async () => {
    const { run, app, expectRotated } = await open('pocket-id-oidc');
    app.account.expired.push('expired');
    expect(await run('replace')).toBe('ok');
    await expectRotated();
  });
});

test('after two wrong values, the worker logs in with the version that the bot names', async () => {
  const { run, write, expectRotated } = await open();
  for (const secret of ['typo', 'another typo']) await write({ secret, other: 'kept' });
  expect([await run('replace'), await run('replace', { version: 1 })]).toEqual(['stored-invalid', 'ok']);
  await expectRotated();
});

test('a change that the app confirms and applies a moment later is kept', async () => {
  const { run, expectRotated } = await open();
  let lateLogins = 0;
  const intercept: Intercept = (call, forward) => {
    if (call.method === 'PUT') lateLogins = 1;
    else if (call.server === 'issuer' && lateLogins-- > 0) return { status: 401 };
    return forward();
  };
  expect(await run('replace', { intercept })).toBe('ok');
  await expectRotated();
});

test('no action sets a value that the bot wrote to Vault', async () => {
  const { run, write, app, expectRotated } = await open();
  const chosen = 'Chosen-by-the-b0t';
  await write({ secret: chosen, other: 'kept' });
  for (const action of ['apply', 'enable', 'issue'])
    expect(await run(action, { version: 1 })).toBe('invalid-request');
  expect(await run('replace', { current: 1 })).toBe('ok');
  await expectRotated();
  expect(app.bodies.join()).not.toContain(chosen);
});

test('a version that is written during the change isn’t set either', async () => {
  const { run, write, app } = await open();
  const chosen = 'Chosen-by-the-b0t';
  const intercept: Intercept = async (call, forward) => {
    const reply = await forward();
    if (call.server === 'vault' && call.method === 'POST') await write({ secret: chosen });
    return reply;
  };
  expect(await run('replace', { intercept })).toBe('ok');
  expect(app.bodies.join()).not.toContain(chosen);
});

test('the working password outlasts more failures than Vault keeps versions', async () => {
  const { run, kv, expectRotated } = await open();
  await kv('POST', 'metadata', { max_versions: 2 });
  for (let round = 0; round < 3; round += 1)
    expect(await run('replace', { intercept: onChange(() => dropped) })).toBe('apply-unconfirmed');
  expect(await run('replace')).toBe('ok');
  await expectRotated();
});

/** Vault read, three logins, a lookup, the write, the change, a login and the receipt. */
describe.each([0, 1, 2, 3, 4, 5, 6, 7, 8])('at call %i', (at) => {
  test.each([
    ['the worker dies before it', (call: number) => (call >= at ? 'lost' : undefined)],
    ['its response is dropped', (call: number) => (call === at ? 'unanswered' : undefined)],
  ])('%s, and the next pod finishes without locking the account', async (_, faultAt) => {
    const { run, app, read, expectRotated } = await open();
    let calls = 0;
    const intercept: Intercept = async (_call, forward) => {
      const fault = faultAt(calls++);
      const reply = fault === 'lost' ? dropped : await forward();
      return fault === undefined ? reply : dropped;
    };
    const result = await run('replace', { intercept });
    expect(calls).toBeGreaterThan(at);
    // A success is true.
    expect(result !== 'ok' || (await read()).secret === app.secrets[0]).toBe(true);
    expect(await run('replace', { current: 1 })).toBe('ok');
    await expectRotated();
    expect(app.statuses.filter((status) => status === 401).length).toBeLessThanOrEqual(2);
  });
});
