/* The current code runs the lines that v0.8.0 printed, finishes its waits, and keeps its alerts and answers. */

import { describe, expect, test, vi } from 'vitest';
import { runInWorld } from '../../support/run-line.ts';
import { buttonsOf, cardsOf } from '../bot/ask.ts';
import {
  addDeployments,
  addNewApp,
  externalSecretOf,
  type HoldsWorld,
  openHoldsWorld,
  startBot,
} from './support/holds.ts';
import { ada, alertsChannel } from './support/installation.ts';
import { parseLine } from './support/product.ts';
import { openRelease } from './support/releases.ts';
import { setMetadata } from './support/restore.ts';

const { line, question, generate, copy, from, stuck, missing, chosen, choices } = JSON.parse(
  openRelease('v0.8.0').text('stored/receipts-and-references.json'),
);

const [first, entered] = ['a-throw-away-value-0123456789', 'an-entered-throw-away-value'];

// Fingerprints and receipts cover these facts of the world in which the samples were taken.
const clusterId = '00000000-0000-4000-8000-000000000001';
const readerUid = '00000000-0000-4000-8000-000000000002';
const [firstWrittenAt, secondWrittenAt] = ['2027-01-01T00:00:00Z', '2027-01-01T00:01:00Z'];

function open(capturedAt?: string, configuration = {}, vaultClusterId = clusterId): Promise<HoldsWorld> {
  return openHoldsWorld({ operations: { leaseSeconds: 10 }, ...configuration }, capturedAt, {
    vaultClusterId,
  });
}

function writeAt({ vault }: HoldsWorld, time: string, path: string, data: Record<string, string>): void {
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.parse(time));
  vault.write(path, data, 'ada');
  now.mockRestore();
}

function deploy(world: HoldsWorld, path: string, keys: string[], container = {}): Promise<void> {
  const [, name] = path.split('/');
  const env = keys.map((key) => ({ name: key, valueFrom: { secretKeyRef: { name, key } } }));
  return addDeployments(world, { path, keys, containers: { [name]: { env, ...container } } });
}

async function addRunningApp(world: HoldsWorld, path: string, keys: string[], container = {}): Promise<void> {
  writeAt(world, firstWrittenAt, path, Object.fromEntries(keys.map((key) => [key, first])));
  await addNewApp(world, path, keys, readerUid);
  await deploy(world, path, keys, container);
}

const run = async (world: HoldsWorld, { wait }) =>
  (await runInWorld(world, JSON.stringify(wait.message.blocks), { piped: `${entered}\n` })).code;

/** Puts a message and its records back, and starts a bot. */
async function resume(world: HoldsWorld, message, ...leases) {
  const ts = await world.restorer.message(message);
  for (const lease of leases) world.putLease(lease);
  await startBot(world);
  return {
    text: () => cardsOf(world).find((each) => each.ts === ts).text,
    press(label: RegExp) {
      const { action_id: actionId } = buttonsOf(message).find(({ text }) => label.test(text.text));
      return world.slack.press({ user: ada, message: { channel: message.channel, ts }, actionId });
    },
  };
}

describe('a set that waits', () => {
  async function openWeb({ wait }, id = clusterId): Promise<HoldsWorld> {
    const world = await open(wait.capturedAt, {}, id);
    await addRunningApp(world, 'shop/web', ['TOKEN']);
    await setMetadata(world, 'shop/web', { 'chatelaine-locations': 'TOKEN=external' });
    return world;
  }

  test('is finished by its line, which works once', async () => {
    const world = await openWeb(line);
    const { text } = await resume(world, line.wait.message, line.wait.lease);
    expect([await run(world, line), await run(world, line)]).toEqual([0, 1]);
    await expect.poll(text).toMatch(/^✅/);
    expect(world.kubernetes.secretValue('shop', 'web', 'TOKEN')).toBe(entered);
  });

  test('has a line that writes nothing to another Vault', async () => {
    const world = await openWeb(line, 'another');
    expect(await run(world, line)).toBe(1);
    expect(world.vault.read('shop/web').data).toEqual({ TOKEN: first });
  });

  test('is finished by that release’s receipt', async () => {
    const world = await openWeb(line);
    writeAt(world, line.writtenAt, 'shop/web', { TOKEN: entered });
    await setMetadata(world, 'shop/web', line.custom);
    const { text } = await resume(world, line.wait.message, line.wait.lease);
    await expect.poll(text).toMatch(/^✅/);
  });

  test.each(['pressed', 'stored'])('is finished by a %s yes to its question', async (how) => {
    const world = await openWeb(question);
    writeAt(world, secondWrittenAt, 'shop/web', { TOKEN: entered });
    const stored = how === 'stored' ? [question.answer] : [];
    const { text, press } = await resume(world, question.wait.message, question.wait.lease, ...stored);
    if (how === 'pressed') await press(/^Yes/);
    await expect.poll(text).toMatch(/^✅/);
  });
});

test('the lines that generate and copy values write one whole version each', async () => {
  const world = await open();
  const values = { JWT_SECRET: first, SESSION_SECRET: first };
  world.kubernetes.put({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { namespace: 'media', name: 'ledger-old' },
    data: { JWT_SECRET: btoa(first), SESSION_SECRET: btoa(first) },
  });
  await addNewApp(world, 'media/ledger', Object.keys(values), readerUid);
  writeAt(world, firstWrittenAt, 'shop/wiki', { TOKEN: first });
  for (const sample of [generate, copy, from]) expect(await run(world, sample)).toBe(0);
  expect(
    ['shop/notes', 'media/ledger', 'shop/wiki-new'].map((path) => world.vault.read(path, 1).data),
  ).toEqual([
    { OPENAI_API_KEY: entered, SESSION_SECRET: expect.stringMatching(/^\w{32}$/) },
    values,
    { TOKEN: first },
  ]);
});

test('the alert about a stuck pod ends once that pod runs', async () => {
  const world = await open(stuck.capturedAt, { alerts: { channel: alertsChannel } });
  await addRunningApp(world, 'shop/web', ['SESSION_SECRET']);
  const { text } = await resume(world, stuck.message, stuck.lease);
  expect(stuck.message.text).toMatch(/^🔴/);
  await expect.poll(text).not.toMatch(/^🔴/);
});

test('a dismissed missing key stays off the to-do list', async () => {
  const world = await open();
  await addRunningApp(world, 'shop/web', ['SESSION_SECRET', 'MAIL_KEY']);
  world.kubernetes.put(externalSecretOf({ path: 'shop/web', keys: ['SESSION_SECRET'] }));
  expect((await world.run('secret todo shop')).todo).toMatchObject([{ kind: 'key-missing' }]);
  await world.restore(missing.stored);
  expect((await world.run('secret todo shop')).todo).toEqual([]);
});

test('a recipe beats the app’s format only if a person chose it', async () => {
  const world = await open();
  await addRunningApp(world, 'shop/gate', ['COOKIE_SECRET'], { image: 'pomerium/pomerium:v0.30' });
  async function rotateWithout(...fields: string[]): Promise<unknown> {
    await world.restore(chosen.stored, ...fields);
    await world.run('secret rotate shop/gate COOKIE_SECRET');
    return world.vault.read('shop/gate').data.COOKIE_SECRET;
  }
  expect(await rotateWithout()).toHaveLength(40);
  expect(await rotateWithout('chatelaine-chosen-recipes')).toHaveLength(44);
});

test('a choice for an unknown key rotates it, and is saved', async () => {
  const world = await open();
  await addRunningApp(world, 'shop/web', ['WIDGET']);
  await (await resume(world, choices.question)).press(/any new value/i);
  await expect.poll(() => world.vault.read('shop/web').data.WIDGET).not.toBe(first);
  await expect.poll(() => world.vault.custom('shop/web')['chatelaine-locations']).toBe('WIDGET=vault-only');
});

test('every button names a command that parses', () => {
  const waits = [line, question, generate, copy, from].map(({ wait }) => wait.message);
  const lines = [...waits, stuck.message, choices.question, choices.offered, choices.plan]
    .flatMap(buttonsOf)
    .filter(({ action_id: id }) => id.startsWith('run:'))
    .map(({ value }) => value);
  expect(lines).not.toEqual([]);
  expect(lines.filter((each) => parseLine(each) === undefined)).toEqual([]);
});
