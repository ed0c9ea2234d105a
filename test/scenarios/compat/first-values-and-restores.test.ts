/* The current code finishes the first values that v0.6.0 began, and obeys what it stored about restores and unproven values. */

import { expect, test } from 'vitest';
import { confirmVersion } from '../../support/by-hand.ts';
import { buttonsOf, cardsOf } from '../bot/ask.ts';
import { reservePorts } from './support/configuration.ts';
import { addApp, addNewApp, answerSecretIsNew, openHoldsWorld, startBot } from './support/holds.ts';
import { ada, alertsChannel, channel, enterValue } from './support/installation.ts';
import { parseLine } from './support/product.ts';
import { openRelease } from './support/releases.ts';
import { setMetadata } from './support/restore.ts';

const { offer, waiting, link, restore, unused, parsed, own } = JSON.parse(
  openRelease('v0.6.0').text('stored/first-values-and-restores.json'),
);

const entered = 'an-entered-throw-away-value';
const chat = { JWT_SECRET: expect.any(String), OPENAI_API_KEY: entered };

test('the button of an offer writes the values, and its message turns green', async () => {
  const world = await openHoldsWorld({ alerts: { channel: alertsChannel } }, offer.capturedAt);
  const keys = ['JWT_SECRET', 'SESSION_SECRET'];
  await addNewApp(world, 'media/notebook', keys, offer.uid);
  const ts = await world.restorer.message(offer.message);
  world.putLease(offer.lease);
  await startBot(world);
  const [{ action_id: actionId }] = buttonsOf(offer.message);
  await world.slack.press({ user: ada, message: { channel: alertsChannel, ts }, actionId });
  await answerSecretIsNew(world);
  await expect.poll(() => cardsOf(world).find((each) => each.ts === ts).text).toMatch(/^✅/);
  expect(Object.keys(world.vault.read('media/notebook').data).toSorted()).toEqual(keys);
});

test('another bot takes over the wait for an entered value, and generates the rest', async () => {
  const world = await openHoldsWorld({ operations: { leaseSeconds: 10 } }, waiting.capturedAt);
  await addNewApp(world, 'media/chat', Object.keys(chat), waiting.uid);
  await world.restorer.message(waiting.message);
  world.putLease(waiting.lease);
  world.vault.write('media/chat', { OPENAI_API_KEY: entered }, 'ada');
  await startBot(world);
  await confirmVersion(world, ada, channel);
  await expect.poll(() => world.vault.read('media/chat').data).toEqual(chat);
});

test('a link for first values writes all keys as one version', async () => {
  const { health, page } = await reservePorts();
  const publicUrl = `http://127.0.0.1:${page}`;
  const world = await openHoldsWorld(
    { web: { port: health, page: { port: page, publicUrl } } },
    link.capturedAt,
  );
  await addNewApp(world, 'media/chat', Object.keys(chat), link.uid);
  world.putLease(link.lease);
  await startBot(world);
  await enterValue(publicUrl, link.link, entered);
  await expect.poll(() => world.vault.read('media/chat', 1)?.data).toEqual(chat);
});

test('after a confirmed loss, a plain sync leaves the older pods alone', async () => {
  // The Secret's sync is moved an hour ahead, so that every pod is older.
  const world = await openHoldsWorld({}, new Date(Date.parse(restore.syncedAt) - 3_600_000).toISOString());
  const containers = { web: { envFrom: [{ secretRef: { name: 'web' } }] } };
  await addApp(world, { path: 'shop/web', keys: ['session'], containers });
  await world.run('secret rotate shop/web session --location vault-only --no-restart');
  const actions = async () =>
    (await world.run('secret sync shop/web --dry-run')).plan.steps.map(({ action }) => action);
  expect(await actions()).toContain('restart');
  world.putLease(restore.ended);
  expect(await actions()).not.toContain('restart');
});

test('after a loss, a remembered leak and its revocation come back', async () => {
  const world = await openHoldsWorld({ alerts: { channel: alertsChannel } }, restore.syncedAt);
  const { vault } = world;
  const paths = Object.keys(restore.created);
  const yesterday = new Date(Date.now() - 86_400_000).toISOString().slice(0, 10);
  let memory = JSON.stringify(restore.memory).replaceAll(/\d{4}-\d\d-\d\d/g, yesterday);
  for (const path of paths) {
    await addApp(world, { path, keys: ['token'] });
    await setMetadata(world, path, { 'chatelaine-locations': 'token=external' });
    const response = await fetch(`${vault.url}/v1/kv/metadata/${path}`, {
      headers: { 'x-vault-token': vault.rootToken },
    });
    const { data } = await response.json();
    // A leak names its version by the time of creation, which the mock chooses anew.
    memory = memory.replaceAll(restore.created[path], Date.parse(data.versions[1].created_time));
  }
  await world.restorer.message(restore.alert);
  world.putLease(JSON.parse(memory), { keepsTimes: true });
  world.putLease(restore.loss);
  await startBot(world);
  await expect.poll(() => paths.filter((path) => vault.custom(path)['chatelaine-values'])).toEqual(paths);
  const { todo } = await world.run('secret todo shop');
  expect(todo.map(({ kind, next, secret }) => `${kind} ${next} ${secret}`).toSorted()).toEqual(restore.todo);
});

test('a leaked version stays while no pod has run with its replacement', async () => {
  const world = await openHoldsWorld();
  const { path, custom } = unused.stored;
  await addApp(world, { path, keys: ['token'] });
  async function stateAfterSync(changes: string): Promise<string> {
    await world.restore({ ...unused.stored, custom: { ...custom, 'chatelaine-changes': changes } });
    await world.run(`secret sync ${path}`);
    return world.vault.versions(path).at(-1).state;
  }
  expect(await stateAfterSync(custom['chatelaine-changes'])).toBe('live');
  expect(await stateAfterSync(custom['chatelaine-changes'].replace('&unused=token', ''))).toBe('deleted');
});

test('a value that Helm would change stays unverified', async () => {
  const world = await openHoldsWorld();
  await addApp(world, { path: 'shop/chart', keys: ['token'] });
  world.kubernetes.put({
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name: 'chart', namespace: 'shop' },
    spec: {
      interval: '1h',
      chartRef: { kind: 'OCIRepository', name: 'app-template' },
      valuesFrom: [{ kind: 'Secret', name: 'chart', valuesKey: 'token', targetPath: 'auth.token' }],
    },
  });
  const holders = async () => (await world.run('secret status shop/chart')).otherHolders ?? [];
  await world.restore(parsed.stored);
  expect(await holders()).toMatchObject([{ state: 'unverifiable' }]);
  await world.restore(parsed.stored, 'chatelaine-parsed');
  expect(await holders()).toEqual([]);
});

test('a bot shows the history that --own-login wrote, and knows its marks', async () => {
  const world = await openHoldsWorld();
  for (const sample of [own.web, own.flows]) {
    await addApp(world, { path: sample.path, keys: Object.keys(sample.versions[0]) });
    await world.restore(sample);
  }
  const [{ versions }] = (await world.run('secret history shop/web')).paths;
  expect(versions.flatMap(({ action, keys }) => (action ? `${action} ${keys}` : []))).toEqual([
    'set token',
    'rotate session',
  ]);
  const { keys } = await world.run('secret list');
  const rowOf = (name: string) => keys.find(({ key }) => key === name);
  expect(rowOf('N8N_ENCRYPTION_KEY').location).toBe('encryption-key');
  expect(JSON.stringify(rowOf('session'))).toContain('"everyDays":90');
  expect(JSON.stringify(keys)).toContain('2099-01-31');
});

test('every button and command line names a command that parses', () => {
  // `secret new NAME` only parses if the cluster has that ExternalSecret.
  const lines = [...restore.buttons, ...unused.buttons, ...Object.keys(own.lines)].filter(
    (line) => !line.startsWith('secret new'),
  );
  expect(lines.filter((line) => parseLine(line) === undefined)).toEqual([]);
});
