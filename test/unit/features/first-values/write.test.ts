import { describe, expect, test } from 'vitest';
import { checkMessageBlocks } from '../../../../playground/slack/block-kit.ts';
import { showEntry } from '../../../../playground/text-rendering.ts';
import { plainText } from '../../../../src/core/cards/card.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { renderCard } from '../../../../src/interfaces/slack/render/render.ts';
import { readLocations } from '../../../../src/keys/metadata/locations.ts';
import { readVerifiedVersion } from '../../../../src/keys/metadata/versions.ts';
import { dataRecord } from '../../../../src/workflows/lost-data/record.ts';
import { leaveReceipt } from '../../../support/by-hand.ts';
import { workload } from '../../../support/fake-cluster.ts';
import { canary } from '../../../support/harness.ts';
import { openLoss } from '../../../support/lost-data.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { failListsOf } from '../../../support/records.ts';
import { runOnFakes } from '../../../support/run-line.ts';
import { app, call, openNewApp, waitingSecret } from './new-app.ts';

const generated = expect.stringMatching(/^[A-Za-z0-9]{32}$/);
const three = ['#JWT_SECRET', '#OPENAI_API_KEY', '#DB_USER'];
const locations = (metadata, keys) => Object.fromEntries(readLocations(metadata, keys));

const references = [{ secret: 'notebook', readAt: 'container-start', isOptional: true }];

test('a waiting pod isn’t restarted, and the result says “created”', async () => {
  const { provide, harness, stored, metadata } = openNewApp(['#SESSION_SECRET']);
  const card = await provide();
  expect([card.state, wordsOf(card)]).toEqual([
    'success',
    `Created SESSION_SECRET for ${app}\nSynced ${app}. Deployment ${app} is running.`,
  ]);
  expect(stored()).toEqual({ SESSION_SECRET: generated });
  expect(harness.cluster.restarted).toEqual([]);
  expect(readVerifiedVersion(await metadata())).toBe(1);
});

test('a workload that runs without the new key is restarted', async () => {
  const { provide, harness } = openNewApp(['#SESSION_SECRET']);
  harness.cluster.run(workload('home/running'), 'notebook');
  harness.cluster.containers.set('home/running', { references });
  expect((await provide()).state).toBe('success');
  expect(harness.cluster.restarted).toEqual(['home/running']);
});

test('an app that keeps crashing is red, and has no undo', async () => {
  const lastExit = { exitCode: 1, isOutOfMemory: false, startedAt: 1, finishedAt: 2 };
  const { provide, metadata } = openNewApp(['#SESSION_SECRET'], {
    started: { runningSince: undefined, restartCount: 3, lastExit },
  });
  const card = await provide();
  expect([card.state, card.title]).toEqual(['failure', `Deployment ${app} crashes with the new values`]);
  expect(JSON.stringify(card)).not.toMatch(/undo/i);
  expect(readVerifiedVersion(await metadata())).toBeUndefined();
});

test('a pod that started before the write, without its optional Secret, isn’t green', async () => {
  const { offer, press, harness } = openNewApp(['#SESSION_SECRET'], { started: { runningSince: 5_000 } });
  const pods = harness.cluster.pods.bind(harness.cluster);
  harness.cluster.pods = async (scope) => {
    const found = await pods(scope);
    if ('kind' in scope) harness.cluster.containers.set(app, { runningSince: 5_000, references });
    return found;
  };
  expect((await press(await offer(), 'Provide')).state).toBe('warning');
});

describe('with the one-time page', () => {
  test('one version has the entered and the generated values, and records how each is replaced', async () => {
    const { provide, enter, stored, metadata, lastCard } = openNewApp(three, { page: true });
    const link = await provide();
    expect(stored()).toBeUndefined();
    expect((await enter(link, new Map([['OPENAI_API_KEY', '2099-01-01']]))).state).toBe('written');
    await expect.poll(() => lastCard().state).toBe('success');
    expect(stored()).toEqual({
      JWT_SECRET: generated,
      OPENAI_API_KEY: 'entered-OPENAI_API_KEY',
      DB_USER: 'entered-DB_USER',
    });
    expect((await metadata()).currentVersion).toBe(1);
    expect(locations(await metadata(), Object.keys(stored()))).toEqual({
      OPENAI_API_KEY: 'external',
    });
    expect(wordsOf(lastCard())).toContain('OPENAI_API_KEY expires on 2099-01-01');
  });

  test.each([
    ['Yes', 'entered-N8N_ENCRYPTION_KEY'],
    ['No', generated],
  ])(
    '“%s” about old data decides on the encryption key and the database’s password',
    async (answer, value) => {
      const keys = ['N8N_ENCRYPTION_KEY', 'POSTGRES_PASSWORD', 'DB_USER'];
      const world = openNewApp(
        keys.map((key) => `#${key}`),
        { page: true },
      );
      world.harness.cluster.readOnce.push('POSTGRES_PASSWORD');
      await world.enter(await world.press(await world.provide(), answer));
      expect(world.stored().N8N_ENCRYPTION_KEY).toEqual(value);
      expect(locations(await world.metadata(), keys)).toEqual({
        N8N_ENCRYPTION_KEY: 'encryption-key',
        POSTGRES_PASSWORD: 'shared',
      });
    },
  );

  test('one page serves several paths, also for keys of the same name', async () => {
    const { provide, enter, stored } = openNewApp(['home/mail#password', 'home/ldap#password'], {
      page: true,
    });
    await enter(await provide());
    expect([stored('home/mail'), stored('home/ldap')]).toEqual([
      { password: 'entered-1.mail.password' },
      { password: 'entered-2.ldap.password' },
    ]);
  });

  test('nothing is written if Vault loses data while the page is open', async () => {
    const { provide, harness } = openNewApp(three, { page: true });
    const { links } = await provide();
    const { request } = await harness.store.find(links[0].url.split('/').at(-1), call);
    await openLoss(harness);
    await expect(harness.take({ request, values: new Map() }, call)).rejects.toThrow('lost');
    expect(harness.vault.writes).toEqual([]);
  });

  test('a failed check for lost data only adds a warning', async () => {
    const { provide, enter, harness, lastCard } = openNewApp(three, { page: true });
    const link = await provide();
    failListsOf(harness.leases, dataRecord);
    expect((await enter(link)).state).toBe('written');
    await expect.poll(() => wordsOf(lastCard())).toContain('couldn’t check');
  });

  test('nothing is written if the ExternalSecret changes while the page is open', async () => {
    const { provide, enter, harness } = openNewApp(three, { page: true });
    const link = await provide();
    harness.cluster.add(
      waitingSecret(
        app,
        three.map((each) => `home/elsewhere${each}`),
      ),
    );
    await expect(enter(link)).rejects.toThrow('changed in the meantime');
    expect(harness.vault.writes).toEqual([]);
  });
});

test('a key that someone writes just after the offer was built is kept', async () => {
  const { offer, press, harness, stored } = openNewApp(['#SESSION_SECRET']);
  const shown = await offer();
  const pods = harness.cluster.pods.bind(harness.cluster);
  harness.cluster.pods = (...args) => {
    if (stored() === undefined) harness.vault.put(app, { SESSION_SECRET: canary });
    return pods(...args);
  };
  expect(wordsOf(await press(shown, 'Provide'))).toContain('changed in the meantime');
  expect(stored()).toEqual({ SESSION_SECRET: canary });
});

describe('without the page', () => {
  async function startWaiting(world, flags = '') {
    const result = world.provide(flags);
    await expect.poll(world.lastCard).toBeDefined();
    const command = world
      .lastCard()
      .lines.map(plainText)
      .find((line) => line.includes('chatelaine write'));
    return { result, command };
  }

  test('the command writes the entered keys, and the bot then generates the rest', async () => {
    const world = openNewApp(three);
    const { result, command } = await startWaiting(world);
    const typed = { OPENAI_API_KEY: 'sk', DB_USER: 'notes' };
    expect(world.stored()).toBeUndefined();
    expect(await runOnFakes(world.harness, command, { piped: 'sk\nnotes\n' })).toMatchObject({ code: 0 });
    const card = await result;
    expect([card.state, card.title]).toEqual(['success', `Created 3 values for ${app}`]);
    expect(wordsOf(card)).toContain('--expires DATE');
    expect(world.stored()).toEqual({ ...typed, JWT_SECRET: generated });
    expect(readVerifiedVersion(await world.metadata())).toBe(2);
  });

  test.each([20, 50])('Slack shows the plan and the command for %d keys whole', async (length) => {
    const keys = Array.from({ length }, (_, at) => `WIDGET_SETTING_${at}_A`);
    const world = openNewApp(keys.map((key) => `#${key}`));
    const inSlack = (card) =>
      showEntry(
        { blocks: checkMessageBlocks(JSON.parse(JSON.stringify(renderCard(card).blocks))) },
        { person: String },
      );
    expect(inSlack(await world.offer()).match(/WIDGET\w+/g)).toEqual(keys);
    const { command } = await startWaiting(world);
    expect(inSlack(world.lastCard())).toContain(command);
  });

  test('a pod that started without the generated keys isn’t verified', async () => {
    const world = openNewApp([app]);
    const { result } = await startWaiting(world, '--needs DB_USER --needs JWT_SECRET');
    const { cluster, vault } = world.harness;
    const started = { runningSince: Date.now(), references };
    cluster.containers.set(app, started);
    cluster.containers.set = () => cluster.containers;
    vault.put(app, { DB_USER: 'notes' }, {}, 1);
    leaveReceipt(world.harness, app);
    expect((await result).state).toBe('warning');
    expect(world.stored()).toHaveProperty('JWT_SECRET');
  });

  test('if a partial write would sync, the command generates the other keys itself', async () => {
    const world = openNewApp([app]);
    const formats = { A: 'password', B: 'hex', C: 'base64', D: 'base64url', E: 'digits' };
    const flags = Object.entries(formats).map(([key, kind]) => `--needs ${key} --source ${key}=${kind}:32`);
    const { result, command } = await startWaiting(world, `--needs DB_USER ${flags.join(' ')}`);
    await runOnFakes(world.harness, command, { piped: 'notes\n' });
    const typed = world.stored();
    expect(typed).toEqual({
      DB_USER: 'notes',
      A: generated,
      B: expect.stringMatching(/^[a-f\d]{32}$/),
      C: expect.stringMatching(/^[A-Za-z\d+/]{31}=$/),
      D: expect.stringMatching(/^[\w-]{32}$/),
      E: expect.stringMatching(/^\d{32}$/),
    });
    expect((await result).state).toBe('success');
    expect(world.stored()).toEqual(typed);
  });

  test('a value that someone wrote in place of a generated one is kept', async () => {
    const world = openNewApp(three);
    const { result } = await startWaiting(world);
    world.harness.vault.put(app, { JWT_SECRET: canary, OPENAI_API_KEY: 'sk', DB_USER: 'notes' }, {}, 1);
    leaveReceipt(world.harness, app);
    await result;
    expect(world.stored().JWT_SECRET).toBe(canary);
    expect(locations(await world.metadata(), ['JWT_SECRET'])).toEqual({});
  });

  test.each([
    ['a freeze', (harness) => harness.ask('secret freeze home --reason audit')],
    [
      'a lost permission',
      ({ view }) => {
        view.permissions.require = () => {
          throw new ChatelaineError({
            code: 'not-permitted',
            activity: 'x',
            problem: 'no',
            state: '',
            next: '',
          });
        };
      },
    ],
  ])('%s in the meantime stops the generation', async (_what, change) => {
    const world = openNewApp(three);
    const { result } = await startWaiting(world);
    await Promise.resolve(change(world.harness));
    world.harness.vault.put(app, { OPENAI_API_KEY: 'sk', DB_USER: 'notes' }, {}, 1);
    leaveReceipt(world.harness, app);
    expect((await result).state).not.toBe('success');
    expect(world.stored()).not.toHaveProperty('JWT_SECRET');
  });
});

test.each([
  [
    'isn’t predicted to change',
    app,
    ({ cluster }) => Object.assign(cluster, { predictEffects: async () => [] }),
  ],
  [
    'reads another path',
    `${app}-db`,
    ({ cluster }) => cluster.add(waitingSecret(`${app}-db`, ['home/sonarr#token'])),
  ],
])('it isn’t green while an ExternalSecret that %s still fails', async (_, name, arrange) => {
  const { provide, harness } = openNewApp(['#SESSION_SECRET']);
  arrange(harness);
  harness.cluster.syncs.set(name, { state: 'failed', reason: { code: 'stored-text', text: 'no such key' } });
  const card = await provide();
  expect(card.state).toBe('warning');
  expect(wordsOf(card)).toMatch(/no such key/i);
});
