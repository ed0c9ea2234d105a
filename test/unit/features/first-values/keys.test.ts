import { describe, expect, test, vi } from 'vitest';
import { checkFirstValues } from '../../../../src/features/first-values/write/plan.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { grant, mediaPerson, shell } from '../../../support/harness.ts';
import { expectUntouched, wordsOf } from '../../../support/read-card.ts';
import { untilPasses } from '../../../support/until.ts';
import { app, openNewApp } from './new-app.ts';

function open(keys: string, image = 'example.org/notebook', more = {}) {
  const world = openNewApp(
    keys.split(' ').map((key) => `#${key}`),
    { pods: { images: [image] }, ...more },
  );
  const inScript = (flags = '') => world.harness.ask(`secret new ${app} ${flags}`, shell);
  return { ...world, inScript, runScript: async () => world.press(await inScript(), 'Provide', shell) };
}

const renamed = (from: string, to: string, more = {}) => ({ renamedInTemplate: [{ from, to, ...more }] });

const generatesFirst = ({ lines }) => lines[0].includes('will be generated');

test.each([
  ['APP_SECRET', 'shop', true],
  ['HMAC_KEY', 'shop', true],
  ['APP_SECRET APP_ID', 'shop', false],
  ['RECAPTCHA_SECRET', 'shop', false],
  ['AUTH_KEYCLOAK_SECRET', 'shop', false],
  ['SECRET_KEY', 'shop', false],
  ['JWT_SIGNING_KEY', 'shop', false],
  ['GF_RENDERING_RENDERER_TOKEN', 'grafana/grafana-image-renderer', true],
  ['GF_RENDERING_RENDERER_TOKEN', 'grafana/grafana', false],
])('%s in %s is generated on every route: %s', async (keys, image, expected) => {
  const { offer, inScript } = open(keys, image);
  expect([await offer(), await inScript()].map(generatesFirst)).toEqual([expected, expected]);
});

test.each([
  ['ledger', 'POSTGRES_DB', 'postgres', 'a setting'],
  ['token_argon2', 'ADMIN_TOKEN', 'vaultwarden/server', 'hash'],
  ['login', 'admin.password', 'argocd', 'hash'],
])('not even a script generates %s as %s', async (key, to, image, line) => {
  const secret = { ...renamed(key, to), ...(image === 'argocd' && { targetSecret: 'argocd-secret' }) };
  const { inScript, harness } = open(key, image, { secret });
  harness.cluster.readOnce.push('ledger');
  expect(wordsOf(await inScript())).toContain(line);
});

test('a token that is named after a workload is only generated on request', async () => {
  const { inScript, press, harness } = open('COURIER_API_TOKEN');
  harness.cluster.run(workload('home/notebook-courier', { replicas: 0, ready: 0 }), 'notebook');
  harness.cluster.containers.set('home/notebook-courier', {
    runningSince: undefined,
    startError: 'config-error',
  });
  expect(generatesFirst(await inScript())).toBe(false);
  const result = await press(await inScript('--source COURIER_API_TOKEN=generate'), 'Provide', shell);
  expect(wordsOf(result)).toContain('Created');
});

test.each([
  ['APP_SECRET', 'shop', undefined],
  ['JWT_SECRET', 'shop', undefined],
  ['SECRET_KEY', 'paperless-ngx', 'SECRET_KEY=vault-only'],
])('a generated %s in %s records the location %s', async (key, image, recorded) => {
  const { provide, metadata } = open(key, image);
  await provide(`--source ${key}=generate`);
  expect((await metadata()).custom['chatelaine-locations']).toBe(recorded);
});

test.each([
  ['SECRET_KEY', 'vault-only', true],
  ['JWT_SIGNING_KEY', 'vault-only', true],
  ['APP_SECRET', 'external', false],
])('%s gets the other source as %s', async (key, location, isGenerated) => {
  const { offer, press, stored } = open(key, 'shop', { page: true });
  const result = await press(await offer(`--source ${key}=${location}`), 'Provide');
  expect(wordsOf(result)).not.toContain('plan has changed');
  expect(stored() !== undefined).toBe(isGenerated);
});

test('a script is asked about Umami’s old data', async () => {
  expect((await open('APP_SECRET', 'umami').runScript()).title).toContain('data from before');
});

test.each([
  ['COOKIE_SECRET', 'pomerium/pomerium', /^[\w+/]{43}=$/, {}],
  [
    'COOKIE_SECRET',
    'pomerium/pomerium',
    /^\w{32}$/,
    renamed('COOKIE_SECRET', 'COOKIE_SECRET', { isDerived: true }),
  ],
  ['POMERIUM_SHARED_SECRET', 'pomerium/ingress-controller', /^\w{32}$/, {}],
  ['SECRET_ENCRYPTION_KEY', 'ghcr.io/homarr-labs/homarr', /^[\da-f]{64}$/, {}],
  ['AIRFLOW__CORE__FERNET_KEY', 'apache/airflow', /^[\w+/]{43}=$/, {}],
  ['SECRET_KEY_BASE', 'ghcr.io/plausible/community-edition', /^\w{64}$/, {}],
  ['FORGEJO__oauth2__JWT_SECRET', 'forgejo/forgejo', /^[\w-]{43}$/, {}],
])('%s in %s matches %s', async (key, image, format, secret) => {
  const { offer, harness, stored } = open(key, image, { secret });
  await harness.ask(`${(await offer()).actions[0].command.line} --no-old-data`);
  expect(stored()[key]).toMatch(format);
});

describe('entering a token later', () => {
  const key = 'PAPERLESS_API_TOKEN';

  test('ends orange, and stays on the to-do list until the key is set', async () => {
    const { offer, press, harness, enter, metadata } = open(`${key} SESSION_SECRET`, 'paperless-ngx', {
      page: true,
    });
    const todo = async () => wordsOf(await harness.ask(`secret todo ${app}`));
    const result = await press(await offer(`--source ${key}=later`), 'Provide');
    expect(result).toMatchObject({ state: 'warning', title: expect.stringContaining('still have to enter') });
    expect((await metadata()).custom['chatelaine-recipes']).not.toContain(key);
    expect((await harness.ask(`secret status ${app}`)).state).toBe('warning');
    await harness.ask(`secret rotate ${app} SESSION_SECRET`);
    expect(await todo()).toContain('placeholder');
    await enter(await press(result, 'Set'));
    await untilPasses(async () => expect(await todo()).not.toContain('placeholder'));
  });

  test.each([
    [key, 'shop'],
    ['OPENAI_API_KEY', 'paperless-ngx'],
  ])('is refused for %s in %s', async (name, image) => {
    expect(wordsOf(await open(name, image).offer(`--source ${name}=later`))).toContain(
      'can’t be entered later',
    );
  });

  test('never replaces a last copy', async () => {
    const { offer, harness } = open(key, 'paperless-ngx');
    harness.cluster.add(externalSecret('home/older', [`${app}#${key}`], { syncedResourceVersion: '1-a' }));
    const { line } = (await offer(`--source ${key}=later`)).actions[0].command;
    expect(wordsOf(await harness.ask(`${line} --checked --confirm`))).toContain('No placeholder');
    expectUntouched(harness);
  });
});

describe('a guess', () => {
  const labelsOf = ({ actions }) => actions.map(({ label }) => label);

  test('is asked about after the offer, one key at a time', async () => {
    const { offer, press, harness, metadata } = open('APP_SECRET HMAC_KEY JWT_SECRET');
    expect(labelsOf(await offer())).toEqual(['Provide the values', 'Change…']);
    const first = await press(await offer(), 'Provide');
    expect(first.title).toContain('generating APP_SECRET for');
    const second = await press(first, 'Any');
    expect(second.title).toContain('generating HMAC_KEY for');
    expectUntouched(harness);
    await press(second, 'Any');
    expect((await metadata()).custom['chatelaine-locations']).toMatch(
      /APP_SECRET=vault-only.*HMAC_KEY=vault-only/,
    );
  });

  test.each(['--source WIDGET=vault-only', '--source WIDGET=hex --source APP_SECRET=vault-only'])(
    'doesn’t let %s change an accepted offer',
    async (flags) => {
      const { offer, harness } = open('APP_SECRET WIDGET');
      const { line } = (await offer()).actions[0].command;
      expect(wordsOf(await harness.ask(`${line} ${flags}`))).toContain('The plan has changed');
    },
  );

  test('that protects data isn’t covered by an earlier answer about old data', async () => {
    const { offer, press, harness } = open('APP_SECRET');
    await press(await harness.ask(`${(await offer()).actions[0].command.line} --no-old-data`), 'It protects');
    expectUntouched(harness);
  });

  test.each(['', '--confirm'])('stops a script that adds “%s”', async (flag) => {
    const { inScript, harness } = open('APP_SECRET');
    const card = await harness.ask(`${(await inScript()).actions[0].command.line} ${flag}`.trim(), shell);
    expect(card.title).toContain('which of these is true?');
    expectUntouched(harness);
  });

  test('is settled by a request to generate the key', async () => {
    const { inScript, press, stored } = open('APP_SECRET');
    await press(await inScript('--source APP_SECRET=generate'), 'Provide', shell);
    expect(stored()).toHaveProperty('APP_SECRET');
  });

  test('isn’t made about a key that the table knows', async () => {
    const { provide, stored } = open('SECRET_KEY', 'paperless-ngx');
    await provide();
    expect(stored()).toHaveProperty('SECRET_KEY');
  });

  test('is corrected with one press, and no later command asks again', async () => {
    const { provide, press, harness, stored } = open('APP_SECRET');
    await press(await press(await provide(), 'It protects'), 'No, it is new');
    expect(stored()).toHaveProperty('APP_SECRET');
    expect(wordsOf(await harness.ask(`secret rotate ${app} APP_SECRET`))).toContain(
      'marked as an encryption key',
    );
    expect(wordsOf(await harness.ask(`secret classify ${app}`))).toContain('APP_SECRET: never rotate');
  });

  test('is only saved for someone with the policy permission', async () => {
    const grants = [grant(7, mediaPerson.id, ['read', 'rotate'], ['home'], ['home/**'])];
    const { harness, press, metadata } = open('APP_SECRET', 'shop', { grants });
    const ask = (source) => harness.ask(`secret new ${app} --source APP_SECRET=${source}`, mediaPerson);
    expect((await ask('encryption-key')).state).toBe('failure');
    expect(wordsOf(await ask('external'))).toMatch(/you enter it.*won’t save your answer/s);
    await press(await ask('vault-only'), 'Provide', mediaPerson);
    expect((await metadata()).custom['chatelaine-locations']).toBeUndefined();
  });

  test('needs that permission again for the write', () => {
    const require = vi.fn();
    const state = { target: app, paths: [{ path: app, keys: [{ guess: 'answered' }] }] };
    checkFirstValues({ state, permissions: { require }, actor: mediaPerson });
    expect(require).toHaveBeenCalledWith(mediaPerson, 'policy', { namespace: 'home', path: app });
  });

  test('replaces a weaker location that is recorded', async () => {
    const { provide, press, harness, metadata } = open('APP_SECRET');
    harness.vault.put(app, {}, { 'chatelaine-locations': 'APP_SECRET=vault-only' }, 1);
    await press(await provide('--source APP_SECRET=encryption-key'), 'No, it is new');
    expect((await metadata()).custom['chatelaine-encryption-keys']).toBe('APP_SECRET=yes');
  });

  test('can’t take the mark from a known encryption key', async () => {
    const card = await open('N8N_ENCRYPTION_KEY').offer('--source N8N_ENCRYPTION_KEY=vault-only');
    expect(wordsOf(card)).toContain('can’t be saved as vault-only');
  });
});

test.each([
  ['admin_password admin_password_hash', 'shop', 'you enter it'],
  ['admin_password user_password_hash', 'shop', 'will be generated'],
  ['PRIVATE_KEY APP_ID', 'shop', 'get one from'],
  ['PRIVATE_KEY OIDC_CLIENT_ID', 'shop', 'a file'],
  ['APP_SECRET', 'twentycrm/twenty', 'data from before'],
  ['JWT_SECRET', 'gitroomhq/postiz-app', 'data from before'],
  ['LITELLM_MASTER_KEY', 'berriai/litellm', 'in the form sk-'],
  ['NEO4J_AUTH', 'neo4j', 'in the form neo4j/'],
  ['PAPERLESS_DBPASS', 'paperless-ngx', 'a login'],
])('the first of %s in %s: “%s” on every route', async (keys, image, line) => {
  const { offer, inScript } = open(keys, image);
  const lineOf = ({ lines }) => lines.find((each) => each.startsWith(`• ${keys.split(' ')[0]}:`));
  expect(lineOf(await offer())).toMatch(new RegExp(line));
  expect(lineOf(await inScript())).toMatch(new RegExp(line));
});

test('a value is generated if a template adds its fixed part', async () => {
  const secret = renamed('NEO4J_AUTH', 'NEO4J_AUTH', { isDerived: true });
  expect(generatesFirst(await open('NEO4J_AUTH', 'neo4j', { secret }).offer())).toBe(true);
});

test.each([
  ['generate', false],
  ['vault-only', false],
  ['hex', true],
  ['generate:40', true],
])('the source %s records its format as a person’s choice: %s', async (source, isChosen) => {
  const { provide, metadata } = open('WIDGET');
  await provide(`--source WIDGET=${source}`);
  expect('chatelaine-chosen-recipes' in (await metadata()).custom).toBe(isChosen);
});
