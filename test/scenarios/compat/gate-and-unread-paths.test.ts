/* The current code obeys the answers that v0.7.0's gate got, finishes its copies, and keeps its to-do items and unread paths. */

import { describe, expect, test } from 'vitest';
import type { KubeObject } from '../../../playground/kubernetes/api/kube-object.ts';
import { confirmVersion, leaveReceiptInWorld } from '../../support/by-hand.ts';
import { buttonsOf, cardsOf } from '../bot/ask.ts';
import {
  addApp,
  addDeployments,
  addNewApp,
  answerSecretIsNew,
  externalSecretOf,
  type HoldsWorld,
  openHoldsWorld,
  startBot,
} from './support/holds.ts';
import { ada, alertsChannel, channel } from './support/installation.ts';
import { journalOf, recordAnnotation, recordOf, withAnnotation } from './support/leases.ts';
import { parseLine } from './support/product.ts';
import { type MessageSample, openRelease } from './support/releases.ts';
import { storedRecords } from './takeover/bots.ts';

const { young, unread, removed, placeholder, write, answers, erased, copy, from } = JSON.parse(
  openRelease('v0.7.0').text('stored/gate-and-unread-paths.json'),
);

const alerts = { channel: alertsChannel };
const runningValue = 'a-throw-away-value-0123456789';

/** Starts the mocks without the homelab's apps, which these samples don't need. */
function open(configuration: object = {}, capturedAt?: string): Promise<HoldsWorld> {
  const auth = { kubernetes: { mountPath: 'kubernetes', role: 'eso' } };
  const store = {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterSecretStore',
    metadata: { name: 'vault' },
    spec: {
      provider: { vault: { server: 'http://vault.security.svc:8200', path: 'kv', version: 'v2', auth } },
    },
  };
  return openHoldsWorld(configuration, capturedAt, {
    deployer: 'none',
    seed: { objects: [store] },
    vaultSeed: [],
  });
}

function withRecord(lease: KubeObject, record: unknown): KubeObject {
  return withAnnotation(lease, recordAnnotation, JSON.stringify(record));
}

function press({ slack }: HoldsWorld, message: MessageSample, ts: string, label: string): Promise<unknown> {
  const { action_id: actionId } = buttonsOf(message).find(({ text }) => text.text.startsWith(label));
  return slack.press({ user: ada, message: { channel: message.channel, ts }, actionId });
}

const textAt = (world: HoldsWorld, ts: string): string => cardsOf(world).find((each) => each.ts === ts).text;

const journalsOf = (world: HoldsWorld, kind: string) =>
  storedRecords(world, 'journal').filter((journal) => journal.kind === kind);

async function todoOf(world: HoldsWorld): Promise<readonly string[]> {
  const { todo } = await world.run('secret todo shop');
  return todo.map(({ kind }) => kind);
}

describe('the answer that a mount is new', () => {
  async function provideWith(lease: (world: HoldsWorld) => Promise<KubeObject>): Promise<HoldsWorld> {
    const world = await open();
    await addNewApp(world, 'shop/notebook', ['JWT_SECRET'], young.uid);
    world.putLease(await lease(world));
    await startBot(world);
    await world.slack.say({ user: ada, channel, text: young.typed[1] });
    return world;
  }

  test('ends the question for that Vault', async () => {
    const world = await provideWith(async (world) => {
      const status = await (await fetch(`${world.vault.url}/v1/sys/seal-status`)).json();
      const [entry] = recordOf(young.lease);
      return withRecord(young.lease, [entry.replace(/^\S+/, status.cluster_id)]);
    });
    expect(await answerSecretIsNew(world)).not.toContain('initialised again');
    await expect.poll(() => world.vault.read('shop/notebook')).toBeDefined();
  });

  test('doesn’t count for another Vault, where the old button leads to the values', async () => {
    const world = await provideWith(async () => young.lease);
    await expect.poll(() => cardsOf(world).flatMap(buttonsOf)).not.toEqual([]);
    expect(world.vault.read('shop/notebook')).toBeUndefined();
    await press(world, young.question, await world.restorer.message(young.question), 'Only this app');
    expect(await answerSecretIsNew(world)).toContain('initialised again');
    await expect.poll(() => world.vault.read('shop/notebook')).toBeDefined();
  });
});

test('an unread path keeps its last reader, and is announced once', async () => {
  const { unreadSince } = recordOf(unread.lease).find(({ path }) => path === 'shop/gone');
  const world = await open({ alerts }, new Date(unreadSince + 15 * 86_400_000).toISOString());
  await addApp(world, { path: 'shop/kept', keys: ['session'] });
  for (const path of ['shop/gone', 'shop/told']) world.vault.write(path, { session: runningValue }, 'admin');
  world.putLease(unread.lease);
  await startBot(world);
  const named = () =>
    JSON.stringify(cardsOf(world).map(({ text }) => text)).match(/(?:kv\/)?shop\/\w+/g) ?? [];
  await expect.poll(() => new Set(named())).toEqual(new Set(['kv/shop/gone', 'shop/gone']));
  await world.slack.say({ user: ada, channel, text: '/secret status shop/gone' });
  const status = () => cardsOf(world).find((each) => each.channel === channel)?.text;
  await expect.poll(status).toMatch(/(?<!kv\/)shop\/gone/);
});

describe('the to-do list', () => {
  test('hides a removed encryption key that was dismissed', async () => {
    const world = await open();
    const app = { path: 'shop/flows', keys: Object.keys(removed.stored.versions[0]) };
    await addApp(world, app);
    const { spec, ...rest } = externalSecretOf(app);
    world.kubernetes.put({
      ...rest,
      spec: { ...spec, data: [], dataFrom: [{ extract: { key: app.path } }] },
    });
    await world.restore(removed.stored, 'chatelaine-dismissed');
    expect(await todoOf(world)).toEqual(['key-removed']);
    await world.restore(removed.stored);
    expect(await todoOf(world)).toEqual([]);
  });

  test('has a placeholder until it is replaced', async () => {
    const world = await open();
    await world.restore(placeholder.waits);
    const app = { path: 'shop/papers', keys: Object.keys(placeholder.waits.versions[0]) };
    world.kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } });
    world.kubernetes.put(externalSecretOf(app));
    expect(await todoOf(world)).toContain('placeholder');
    await world.restore(placeholder.replaced);
    expect(await todoOf(world)).not.toContain('placeholder');
  });

  test('has a write that the metadata lacks, until a sync delivers it', async () => {
    const world = await open();
    const containers = { web: { envFrom: [{ secretRef: { name: 'web' } }] } };
    await addApp(world, { path: 'shop/web', keys: ['session'], containers });
    await world.restore(write.stored);
    world.putLease(write.lease);
    expect(await todoOf(world)).toEqual(['undelivered']);
    await world.run('secret sync shop/web');
    expect(await todoOf(world)).toEqual([]);
  });

  test('has a leak whose metadata was erased', async () => {
    const world = await open();
    await addApp(world, { path: 'shop/pay', keys: ['token'] });
    const { url, rootToken } = world.vault;
    const response = await fetch(`${url}/v1/kv/metadata/shop/pay`, {
      headers: { 'x-vault-token': rootToken },
    });
    // The record names its path by the time of creation, which the mock chooses anew.
    const createdAt = (await response.json()).data.created_time;
    const record = { ...recordOf(erased.lease), createdAt, reportedAt: new Date().toISOString() };
    world.putLease(withRecord(erased.lease, record), { keepsTimes: true });
    expect(await todoOf(world)).toEqual(['leaked']);
  });
});

/** Without the homelab's old values, the gate would also ask whether the mount is new. */
const openHomelab = (configuration: object, { capturedAt }: { capturedAt: string }): Promise<HoldsWorld> =>
  openHoldsWorld({ operations: { leaseSeconds: 10 }, ...configuration }, capturedAt);

/** Adds an app that runs on a hand-made Secret, and whose ExternalSecret has just been committed. */
async function addRunningApp(world: HoldsWorld, keys: readonly string[], uid: string): Promise<void> {
  const data = Object.fromEntries(keys.map((key) => [key, btoa(runningValue)]));
  world.kubernetes.put({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { namespace: 'media', name: 'ledger' },
    data,
  });
  const containers = { ledger: { envFrom: [{ secretRef: { name: 'ledger' } }] } };
  await addDeployments(world, { path: 'media/ledger', keys, containers });
  await addNewApp(world, 'media/ledger', keys, uid);
}

describe('the answer that a running app’s values may be replaced', () => {
  const keys = ['JWT_SECRET', 'OPENAI_API_KEY'];

  async function keysAfterEntry(world: HoldsWorld): Promise<readonly string[]> {
    world.vault.write('media/ledger', { OPENAI_API_KEY: 'an-entered-throw-away-value' }, 'ada');
    await confirmVersion(world, ada, channel);
    await expect
      .poll(() => journalsOf(world, 'first-values').some(({ phase }) => phase === 'working'))
      .toBe(false);
    return Object.keys(world.vault.read('media/ledger').data).toSorted();
  }

  test('is given by its button', async () => {
    const world = await openHomelab({}, answers);
    await addRunningApp(world, keys, answers.uid);
    await startBot(world);
    await press(world, answers.question, await world.restorer.message(answers.question), 'Replace');
    await expect.poll(() => journalsOf(world, 'first-values')).toHaveLength(1);
    expect(await keysAfterEntry(world)).toEqual(keys);
  });

  const journal = journalOf(answers.lease);

  test.each([
    ['with it generates the other key', answers.lease, keys],
    ['without it stops', withRecord(answers.lease, { ...journal, answers: [] }), ['OPENAI_API_KEY']],
  ])('a journal %s', async (_, lease, written) => {
    const world = await openHomelab({}, answers);
    await addRunningApp(world, keys, answers.uid);
    await world.restorer.message(answers.message);
    world.putLease(lease);
    await startBot(world);
    expect(await keysAfterEntry(world)).toEqual(written);
  });
});

describe.each([
  {
    source: 'its Secret',
    sample: copy,
    path: 'media/ledger',
    keys: ['JWT_SECRET', 'SESSION_SECRET'],
    add: (world: HoldsWorld, keys: readonly string[]) => addRunningApp(world, keys, copy.uid),
    marks: undefined,
  },
  {
    source: 'its former path',
    sample: from,
    path: 'shop/flows-new',
    keys: ['JWT_SECRET', 'N8N_ENCRYPTION_KEY'],
    async add(world: HoldsWorld, keys: readonly string[]) {
      const custom = { 'chatelaine-locations': 'JWT_SECRET=vault-only,N8N_ENCRYPTION_KEY=encryption-key' };
      await world.restore({ path: 'shop/flows', versions: [valuesOf(keys)], custom });
      await addNewApp(world, 'shop/flows-new', keys, from.uid);
      world.putLease(from.readers);
    },
    marks: 'N8N_ENCRYPTION_KEY=yes',
  },
])('a copy of an app’s values from $source', ({ sample, path, keys, add, marks }) => {
  test('is started by the offer’s first button, which writes nothing', async () => {
    const world = await openHomelab({ alerts }, sample);
    await add(world, keys);
    const ts = await world.restorer.message(sample.offered);
    world.putLease(sample.offer);
    await startBot(world);
    await press(world, sample.offered, ts, 'Copy');
    const sources = () => journalsOf(world, 'move-in').map(({ state }) => state.from?.path);
    await expect.poll(sources).toEqual([journalOf(sample.lease).state.from?.path]);
    expect(world.vault.read(path)).toBeUndefined();
    // A stopping bot would wait for the copy.
    world.vault.write(path, valuesOf(keys), 'ada');
    await leaveReceiptInWorld(world, path);
  });

  test('is finished by another bot, and keeps the values and their marks', async () => {
    const world = await openHomelab({}, sample);
    await add(world, keys);
    const ts = await world.restorer.message(sample.message);
    world.putLease(sample.lease);
    await startBot(world);
    world.vault.write(path, valuesOf(keys), 'ada');
    await confirmVersion(world, ada, channel);
    await expect.poll(() => textAt(world, ts)).toMatch(/^✅/);
    expect(world.vault.read(path).data).toEqual(valuesOf(keys));
    expect(world.vault.custom(path)['chatelaine-encryption-keys']).toBe(marks);
  });
});

function valuesOf(keys: readonly string[]): Record<string, string> {
  return Object.fromEntries(keys.map((key) => [key, runningValue]));
}

test('every button names a command that parses', () => {
  const lines = [young.question, unread.message, answers.question, copy.offered, from.offered]
    .flatMap(buttonsOf)
    .filter(({ action_id: id }) => id.startsWith('run:'))
    .map(({ value }) => value);
  expect([...lines, ...placeholder.buttons].filter((line) => parseLine(line) === undefined)).toEqual([]);
});
