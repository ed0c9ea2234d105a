/* The current code continues the restart counts of v0.9.0, and obeys its leaks, replaced requests and buttons. */

import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { buildBundle } from '../../support/bundle.ts';
import { buttonsOf, cardsOf } from '../bot/ask.ts';
import { runProgram } from '../bot/run-terminal.ts';
import { writeTemporaryFile } from './support/configuration.ts';
import { addApp, externalSecretOf, type HoldsWorld, openHoldsWorld, startBot } from './support/holds.ts';
import { ada, alertsChannel, channel } from './support/installation.ts';
import { journalOf, recordOf, roleOf } from './support/leases.ts';
import { parseLine } from './support/product.ts';
import { openRelease } from './support/releases.ts';
import { setMetadata } from './support/restore.ts';

const { restarts, own, replaced, provide } = JSON.parse(
  openRelease('v0.9.0').text('stored/restarts-and-own-leaks.json'),
);

const first = 'a-throw-away-value-0123456789';
const alerts = { channel: alertsChannel, pollSeconds: 0.2 };
const patiently = { timeout: 50_000 };

/** Puts a message and its records back, starts a bot, and returns the message's new ID. */
async function resume(world: HoldsWorld, { message, lease, more = [] }): Promise<string> {
  const ts = await world.restorer.message(message);
  for (const each of [lease, ...more]) world.putLease(each);
  await startBot(world);
  return ts;
}

const leasesOf = ({ kubernetes }: HoldsWorld, role: string) =>
  kubernetes.objects('Lease', 'chatelaine').filter((lease) => roleOf(lease) === role);

function addWeb(world: HoldsWorld, keys: string[]): Promise<void> {
  const containers = { web: { envFrom: [{ secretRef: { name: 'web' } }] } };
  return addApp(world, { path: 'shop/web', keys, containers });
}

describe('a restart loop', () => {
  const incidentsOf = (world: HoldsWorld) => recordOf(leasesOf(world, roleOf(restarts.lease))[0]).incidents;

  test('is in the status', async () => {
    const world = await openHoldsWorld({ alerts }, restarts.capturedAt);
    await resume(world, restarts);
    await world.slack.say({ user: ada, channel, text: '/vault status' });
    const answers = () => world.slack.conversation(ada, channel).map(({ blocks }) => blocks);
    await expect.poll(() => JSON.stringify(answers()), patiently).toContain(incidentsOf(world)[0].since);
  });

  test('is counted on in its alert, and another node’s third restart opens a second one', async () => {
    let polls = 0;
    const world = await openHoldsWorld({ alerts }, restarts.capturedAt, {
      record({ url }) {
        if (url.includes('sys/seal-status')) polls += 1;
      },
    });
    const ts = await resume(world, restarts);
    for (const node of ['vault-1', 'vault-2']) {
      world.vault.seal(node);
      polls = 0;
      await expect.poll(() => polls, patiently).toBeGreaterThan(4 * world.vault.replicas.length);
      world.vault.unseal(node);
    }
    const loop = { node: 'vault-1', restarts: 4, messageRef: { ts } };
    await expect
      .poll(() => incidentsOf(world), patiently)
      .toMatchObject([
        loop,
        { node: 'vault-2', restarts: 3, messageRef: { ts: expect.not.stringContaining(ts) } },
      ]);
  });

  test('ends after a quiet day', async () => {
    const dayLater = new Date(Date.parse(restarts.capturedAt) + 25 * 3_600_000).toISOString();
    const world = await openHoldsWorld({ alerts }, dayLater);
    const ts = await resume(world, restarts);
    expect(restarts.message.text).toMatch(/^🟠/);
    await expect.poll(() => cardsOf(world).find((each) => each.ts === ts).text, patiently).not.toMatch(/^🟠/);
  });
});

describe('a leak that was reported with --own-login', () => {
  const leaked = ['ADMIN_PASSWORD', 'ADMIN_PASSWORD_HASH', 'SESSION_SECRET'];
  const leaksIn = ({ todo }) => todo.flatMap(({ kind, key }) => (kind === 'leaked' ? key : [])).toSorted();

  async function openLeak(): Promise<HoldsWorld> {
    const world = await openHoldsWorld();
    await addWeb(world, Object.keys(own.versions[0]));
    await world.restore(own);
    return world;
  }

  /** Runs a command as a person whose cluster has no bot. */
  async function runWithoutBot(world: HoldsWorld, line: string) {
    const { kubernetes, vault } = world;
    kubernetes.remove('ServiceAccount', 'chatelaine', 'chatelaine');
    const env = {
      HOME: join(dirname(world.config), 'home'),
      KUBECONFIG: writeTemporaryFile(world, kubernetes.kubeconfig(kubernetes.adminToken)),
      VAULT_ADDR: vault.url,
      VAULT_TOKEN: vault.rootToken,
    };
    const { code, out } = await runProgram(await buildBundle(), `${line} --output json`.split(' '), { env });
    return { code, result: JSON.parse(out).result };
  }

  test('is listed with its hash, both with a bot and without one', async () => {
    const world = await openLeak();
    expect(leaksIn(await world.run('secret todo shop'))).toEqual(leaked);
    expect(leaksIn((await runWithoutBot(world, 'secret todo shop')).result)).toEqual(leaked);
  });

  test('isn’t brought back if the app crashes with the new value', async () => {
    const world = await openLeak();
    const { kubernetes, vault } = world;
    kubernetes.setBehavior('shop/web', { crashes: (values) => values.SESSION_SECRET !== first });
    const { server } = kubernetes.objects('ClusterSecretStore')[0].spec.provider.vault;
    const line = `secret rotate shop/web SESSION_SECRET --own-login --yes --store-address ${server}`;
    expect((await runWithoutBot(world, line)).code).not.toBe(0);
    expect(vault.versions('shop/web')).toHaveLength(2);
    expect(vault.read('shop/web').data.SESSION_SECRET).not.toBe(first);
  });
});

test('a set that waits is cancelled if a newer request has replaced it', async () => {
  const world = await openHoldsWorld({ operations: { leaseSeconds: 10 } }, replaced.capturedAt);
  await addWeb(world, ['TOKEN']);
  await setMetadata(world, 'shop/web', { 'chatelaine-locations': 'TOKEN=external' });
  await resume(world, replaced);
  await expect
    .poll(() => leasesOf(world, 'journal').map(journalOf), patiently)
    .toContainEqual(
      expect.objectContaining({ kind: 'set-by-hand', fault: expect.objectContaining({ code: 'cancelled' }) }),
    );
});

test('one press in the alert about a stuck pod adds its key, and keeps the other', async () => {
  const world = await openHoldsWorld({ alerts }, provide.capturedAt);
  const { kubernetes, vault, slack } = world;
  await addWeb(world, ['COOKIE_SECRET']);
  const reader = externalSecretOf({ path: 'shop/web', keys: [] });
  kubernetes.put({
    ...reader,
    spec: { ...reader.spec, data: undefined, dataFrom: [{ extract: { key: 'shop/web' } }] },
  });
  const app = structuredClone(kubernetes.object('Deployment', 'shop', 'web'));
  app.spec.template.spec.containers[0].env = [
    { name: 'SESSION_SECRET', valueFrom: { secretKeyRef: { name: 'web', key: 'SESSION_SECRET' } } },
  ];
  kubernetes.put(app);
  await expect
    .poll(() => JSON.stringify(kubernetes.objects('Pod', 'shop')))
    .toContain('CreateContainerConfigError');

  const ts = await resume(world, provide);
  const { action_id: actionId } = buttonsOf(provide.message).find(({ value }) => value.includes('--provide'));
  await slack.press({ user: ada, message: { channel: alertsChannel, ts }, actionId });
  await expect
    .poll(() => vault.read('shop/web').data, patiently)
    .toEqual({ COOKIE_SECRET: first, SESSION_SECRET: expect.any(String) });
});

test('every button names a command that parses', () => {
  const lines = [restarts, replaced, provide]
    .flatMap(({ message }) => buttonsOf(message))
    .filter(({ action_id: id }) => id.startsWith('run:'))
    .map(({ value }) => value);
  expect(lines).not.toEqual([]);
  expect(lines.filter((each) => parseLine(each) === undefined)).toEqual([]);
});
