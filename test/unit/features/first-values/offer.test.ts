import { describe, expect, test, vi } from 'vitest';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { alertOffer } from '../../../../src/workflows/new-values/alert.ts';
import { externalSecret, objectName, workload } from '../../../support/fake-cluster.ts';
import { canary, grant, mediaPerson, shownText } from '../../../support/harness.ts';
import { expectUntouched, wordsOf } from '../../../support/read-card.ts';
import { app, openNewApp, waitingSecret } from './new-app.ts';

const labels = ({ actions = [] }) => actions.map(({ label }) => label);

test('the offer has one line for each key, and changes nothing', async () => {
  const { offer, harness } = openNewApp(['#JWT_SECRET', '#OPENAI_API_KEY', '#DB_USER']);
  expect(shownText(await offer()).replace(/--provide \w+/, '--provide ID')).toMatchInlineSnapshot(`
    "○ home/notebook needs 3 values at kv/home/notebook
      • JWT_SECRET: will be generated
      • OPENAI_API_KEY: get one from OpenAI
      • DB_USER: a setting, which you enter
      If stored data depends on JWT_SECRET, enter the old value instead.
      Only the namespace home reads this path.
      Nothing is written until someone with permission asks for it.
      For more information, see docs/first-values.md.
      Provide the values: /secret new home/notebook --provide ID
      Change…: /secret new home/notebook --source KEY=SOURCE
      Request ID
    "
  `);
  expectUntouched(harness);
});

test.each([
  ['SESSION_SECRET', 'will be generated'],
  ['N8N_ENCRYPTION_KEY', 'will be generated, unless the app has data from before'],
  ['CLOUDFLARE_API_TOKEN', 'get one from Cloudflare'],
  ['LDAP_BIND_PASSWORD', 'a login for'],
  ['SMTP_HOST', 'a setting'],
  ['TLS_KEY', 'a file, key or hash'],
  ['SOPS_AGE_KEY', 'a file, key or hash'],
  ['WIDGET', 'Chatelaine doesn’t know this key, so you enter it'],
])('%s: %s', async (key, line) => {
  expect(wordsOf(await openNewApp([`#${key}`]).offer())).toContain(`• ${key}: ${line}`);
});

describe('the key names', () => {
  test('come from the template', async () => {
    const secret = { templateInputs: ['SESSION_SECRET'], templateKeys: ['OTHER'], isPlain: undefined };
    const text = wordsOf(await openNewApp([app], { secret }).offer());
    expect(text).toContain('• SESSION_SECRET');
    expect(text).not.toContain('If the app needs more');
  });

  test('come from the workloads for a bare extract', async () => {
    const pods = { references: [{ use: 'env', keys: ['SESSION_SECRET'] }] };
    expect(wordsOf(await openNewApp([app], { pods }).offer())).toMatch(
      /• SESSION_SECRET.*If the app needs more/s,
    );
  });

  test('are asked for if nothing has them', async () => {
    const { offer } = openNewApp([app]);
    expect(labels(await offer())).toEqual(['Name the keys…']);
    expect(wordsOf(await offer('--needs SESSION_SECRET'))).toContain('• SESSION_SECRET: will be generated');
  });

  test('can’t be added to an ExternalSecret that lists its own', async () => {
    expect(wordsOf(await openNewApp(['#SESSION_SECRET']).offer('--needs EXTRA'))).toContain(
      'wouldn’t be read',
    );
  });
});

test('the ExternalSecrets of one app share an offer, but not across namespaces or apps', async () => {
  const { harness, offer } = openNewApp(['#SESSION_SECRET']);
  harness.cluster.add(
    waitingSecret('home/mailer', [`${app}#SESSION_SECRET`, 'home/mail#SMTP_HOST']),
    waitingSecret('home/sidecar', ['home/sidecar#CRON_SECRET']),
    waitingSecret('home/unrelated', ['home/unrelated#DB_HOST']),
    waitingSecret('media/notebook', ['media/notebook#DB_USER']),
  );
  harness.cluster.run(workload(app), 'sidecar');
  const keys = wordsOf(await offer()).match(/(?<=• )\w+/g);
  expect(keys.toSorted()).toEqual(['CRON_SECRET', 'SESSION_SECRET', 'SMTP_HOST']);
});

test('a person can switch a key, or pick its format', async () => {
  const { offer } = openNewApp(['#SESSION_SECRET', '#OPENAI_API_KEY']);
  const card = await offer('--source SESSION_SECRET=enter --source OPENAI_API_KEY=hex:40');
  expect(wordsOf(card)).toMatch(/SESSION_SECRET: you enter it.*OPENAI_API_KEY: will be generated \(hex, 40/s);
});

describe('before it writes, the bot asks', () => {
  test.each(['N8N_ENCRYPTION_KEY', 'POSTGRES_PASSWORD'])(
    'about old data for %s, with no default',
    async (key) => {
      const { provide, harness } = openNewApp([`#${key}`]);
      harness.cluster.readOnce.push('POSTGRES_PASSWORD');
      const question = await provide();
      expect(question.title).toBe(`Does ${app} have data from before?`);
      expect(question.actions.map(({ style }) => style)).toEqual([undefined, undefined]);
      expectUntouched(harness);
    },
  );

  test.each([
    ['is also read in media', ({ cluster }) => cluster.otherReaders.push(objectName('media/spy'))],
    ['already has other values', ({ vault }) => vault.put(app, { other: canary })],
    [
      'Vault may be empty',
      ({ cluster }) =>
        cluster.add(...['a', 'b', 'c', 'd'].map((name) => waitingSecret(`${name}/web`, [`${name}#x`]))),
    ],
  ])('if the path %s', async (doubt, arrange) => {
    const { provide, press, harness, stored } = openNewApp(['#SESSION_SECRET']);
    arrange(harness);
    const question = await provide();
    expect(wordsOf(question)).toContain(doubt);
    expectUntouched(harness);
    await press(question, 'Yes');
    expect(stored()).toHaveProperty('SESSION_SECRET');
  });

  test('if a secret that has synced now names a path with values that it doesn’t read', async () => {
    const { provide, harness } = openNewApp(['#SESSION_SECRET'], {
      secret: { syncedResourceVersion: '1-a' },
    });
    harness.vault.put(app, { other: canary });
    expect(wordsOf(await provide())).toContain('already has other values');
  });

  test('about a lost value, whatever was answered before', async () => {
    const { offer, harness } = openNewApp(['#N8N_ENCRYPTION_KEY']);
    const synced = { syncedResourceVersion: '1-a' };
    harness.cluster.add(externalSecret('home/older', [`${app}#N8N_ENCRYPTION_KEY`], synced));
    const { line } = (await offer()).actions[0].command;
    expect(wordsOf(await harness.ask(`${line} --checked --no-old-data`))).toContain('last copy');
    expectUntouched(harness);
  });
});

test.each([
  ['reads another path', () => waitingSecret(app, ['security/root#SESSION_SECRET'])],
  ['reads one more key', () => waitingSecret(app, [`${app}#SESSION_SECRET`, `${app}#JWT_SECRET`])],
  ['was created again', () => waitingSecret(app, [`${app}#SESSION_SECRET`], { uid: 'other' })],
])('the button writes nothing if the ExternalSecret now %s', async (_change, changed) => {
  const { offer, press, harness } = openNewApp(['#SESSION_SECRET']);
  const shown = await offer();
  harness.cluster.add(changed());
  expect(wordsOf(await press(shown, 'Provide'))).toContain('The plan has changed');
  expectUntouched(harness);
});

test('an ExternalSecret with `deletionPolicy: Delete` gets its values', async () => {
  const ready = { status: 'True', reason: 'SecretDeleted', message: 'secret deleted' };
  const secret = { ready, syncedResourceVersion: '1-a', secretHolds: 'nothing' };
  const { provide, stored } = openNewApp(['#SESSION_SECRET'], { secret });
  await provide();
  expect(stored()).toHaveProperty('SESSION_SECRET');
});

test('nothing is written if the bot can’t read whether the app is in a summary', async () => {
  const { offer, press, harness } = openNewApp(['#SESSION_SECRET']);
  const shown = await offer();
  const list = harness.leases.list.bind(harness.leases);
  const denied = new ChatelaineError({
    code: 'kubernetes-denied',
    activity: 'x',
    problem: 'no Leases',
    state: '',
    next: '',
  });
  harness.leases.list = (...args) =>
    JSON.stringify(args[0]).includes('first-value-offers') ? Promise.reject(denied) : list(...args);
  expect(wordsOf(await press(shown, 'Provide'))).toContain('Leases');
  expectUntouched(harness);
});

test('a path that a PushSecret writes gets no offer', async () => {
  const { offer, harness } = openNewApp(['#SESSION_SECRET']);
  harness.cluster.unverifiable = [
    { kind: 'PushSecret', name: 'x', reason: { code: 'pushes-to-path', path: app } },
  ];
  expect(wordsOf(await offer())).toContain('PushSecret writes kv/home/notebook');
});

test.each([
  ['another namespace', ['#SESSION_SECRET'], []],
  [
    'an entered value without `set`',
    ['#DB_USER'],
    [grant(7, mediaPerson.id, ['read', 'rotate'], ['home'], ['home/**'])],
  ],
  [
    'a generated value without `rotate`',
    ['#SESSION_SECRET'],
    [grant(7, mediaPerson.id, ['read', 'set'], ['home'], ['home/**'])],
  ],
])('the grants refuse %s', async (_what, reads, grants) => {
  const { offer, press, harness } = openNewApp(reads, { grants, page: true });
  expect(wordsOf(await press(await offer(), 'Provide', mediaPerson))).toMatch(
    /don’t have (permission|access)/,
  );
  expectUntouched(harness);
});

test('`rotate` is enough without `propose`, and the namespaces that the person can’t see are only counted', async () => {
  const grants = [grant(7, mediaPerson.id, ['read', 'rotate'], ['home'], ['home/**'])];
  const { harness } = openNewApp(['#SESSION_SECRET'], { grants });
  harness.cluster.otherReaders.push(objectName('payroll/spy'));
  const text = wordsOf(await harness.ask(`secret new ${app}`, mediaPerson));
  expect(text).toContain('1 namespace that you can’t see');
  expect(text).not.toContain('payroll');
});

test('someone who may only propose gets a pull request’s questions, as for any other name', async () => {
  const grants = [grant(7, mediaPerson.id, ['read', 'propose'], ['home'], ['home/**'])];
  const { harness } = openNewApp(['#SESSION_SECRET'], { grants });
  const card = await harness.ask(`secret new ${app}`, mediaPerson);
  expect(wordsOf(card)).not.toMatch(/permission|needs 1 value/);
});

test.each(['secret todo', `secret status ${app}`])('%s leads to the offer', async (line) => {
  const { harness } = openNewApp(['#SESSION_SECRET']);
  harness.cluster.failed = [
    { ...objectName(app), group: 'x', description: 'x', bySeal: false, lacksValue: true },
  ];
  const { actions } = await harness.ask(line);
  expect(actions.map(({ command }) => command.line)).toContain(`secret new ${app}`);
});

test('keys can’t be combined with the flags for first values', async () => {
  const { harness } = openNewApp(['#SESSION_SECRET']);
  expect(wordsOf(await harness.ask(`secret new ${app} SESSION_SECRET --old-data`))).toContain(
    'can’t be combined',
  );
});

describe('an alert’s button', () => {
  const images = ['gitea/gitea'];
  const flag = `--provide ${alertOffer(app, ['INTERNAL_TOKEN'], true).token}`;

  test('writes the key that the alert names', async () => {
    const { offer, stored } = openNewApp(['#INTERNAL_TOKEN'], { pods: { images } });
    await offer(flag);
    expect(stored()).toHaveProperty('INTERNAL_TOKEN');
  });

  test('writes a guess that the alert warns about', async () => {
    const { press, stored } = openNewApp(['#JWT_SECRET']);
    const alert = alertOffer(app, ['JWT_SECRET'], true);
    expect(alert.warnings).toEqual([expect.stringContaining('If stored data depends')]);
    await press(alert, 'Provide the values');
    expect(stored()).toHaveProperty('JWT_SECRET');
  });

  test('shows the offer if only that warns about a guess', async () => {
    const secret = { reads: [{ how: 'property', path: app, property: 'hs256', secretKey: 'JWT_SECRET' }] };
    const { press, harness } = openNewApp(['#hs256'], { secret });
    const alert = alertOffer(app, ['hs256'], true);
    expect(alert.warnings).toEqual([]);
    expect(wordsOf(await press(alert, 'Provide the values'))).toContain('If stored data depends');
    expectUntouched(harness);
  });

  test('still asks about a key that may protect stored data', async () => {
    const { press, harness } = openNewApp(['#APP_SECRET']);
    const question = await press(alertOffer(app, ['APP_SECRET']), 'Provide the values');
    expect(question.title).toContain('which of these is true?');
    expectUntouched(harness);
  });

  test('shows the offer again if the app stops matching Git before the button is pressed', async () => {
    const { offer, press, harness } = openNewApp(['#INTERNAL_TOKEN'], { pods: { images } });
    const shown = await offer();
    harness.flux.reviewedSources = () => [];
    expect(wordsOf(await press(shown, 'Provide the values'))).toContain('this ExternalSecret matches Git');
    expectUntouched(harness);
  });

  test('accepts an offer whose warning about Git has gone', async () => {
    const { offer, press, harness, stored } = openNewApp(['#INTERNAL_TOKEN'], { pods: { images } });
    const reviewed = vi.spyOn(harness.flux, 'reviewedSources').mockReturnValue([]);
    const shown = await offer();
    reviewed.mockRestore();
    await press(shown, 'Provide the values');
    expect(stored()).toHaveProperty('INTERNAL_TOKEN');
  });

  test('only writes for an app that may not come from Git if the alert says so', async () => {
    const { press, harness, stored } = openNewApp(['#INTERNAL_TOKEN'], { pods: { images } });
    harness.flux.reviewedSources = () => [];
    const offer = await press(alertOffer(app, ['INTERNAL_TOKEN'], true), 'Provide the values');
    expect(wordsOf(offer)).toContain('this ExternalSecret matches Git');
    expectUntouched(harness);
    const alert = alertOffer(app, ['INTERNAL_TOKEN'], false);
    expect(alert.warnings).toEqual([expect.stringContaining('this ExternalSecret matches Git')]);
    await press(alert, 'Provide the values');
    expect(stored()).toHaveProperty('INTERNAL_TOKEN');
  });

  test.each([
    ['another key is missing', ['#INTERNAL_TOKEN', '#SECURITY_INTERNAL_TOKEN']],
    ['the app may need more keys', [app]],
  ])('shows the offer if %s', async (_, reads) => {
    const pods = { images, references: [{ use: 'env', keys: ['INTERNAL_TOKEN'] }] };
    const { offer, harness } = openNewApp(reads, { pods });
    expect(labels(await offer(flag))).toEqual(['Provide the values', 'Change…']);
    expectUntouched(harness);
  });
});
