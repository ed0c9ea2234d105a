/** Since External Secrets 2.14, no Event says why a sync failed. The bot still asks first, and offers the way back. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { grants } from '../../../playground/configuration.ts';
import { channels } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { type Answered, ask, buttonsOf, cardsOf, pressAndSee } from './ask.ts';

let world: BotWorld;

const apiVersion = 'external-secrets.io/v1';
const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault' };
const provider = { vault: { server: 'http://vault.security.svc:8200', path: 'kv', version: 'v2' } };

beforeAll(async () => {
  const store = { apiVersion, kind: 'ClusterSecretStore', metadata: { name: 'vault' }, spec: { provider } };
  world = await startBotWorld({
    deployer: 'none',
    seed: { objects: [store] },
    vaultSeed: [],
    limits: { syncSeconds: 20 },
    configuration: {
      grants: grants.map((each) => ({ ...each, paths: ['**'] })),
      alerts: { channel: channels.platform, failingSeconds: 15 },
    },
  });
});

afterAll(() => world.close());

const soon = { timeout: 45_000, interval: 500 };

const run = (line: string) => ask(world, `/secret ${line}`, { channel: channels.media });

async function insist(line: string): Promise<Answered> {
  const card = await run(line);
  return buttonsOf(card.entry).some(({ text }) => text.text === 'Run anyway')
    ? pressAndSee(world, card.entry, 'Run anyway', { about: 'Took' })
    : card;
}

const alerts = () =>
  cardsOf(world)
    .filter(({ channel }) => channel === channels.platform)
    .map((each) => showEntry(each, namesOf(world.slack)))
    .join('\n');

const entry = (key: string, more = {}) => ({
  secretKey: 'KEY',
  remoteRef: { key, property: 'KEY', ...more },
});

const shop = (namespace: string) => world.kubernetes.object('ExternalSecret', namespace, 'shop');

async function deploy(namespace: string, value: string, spec: object): Promise<void> {
  world.vault.write(`${namespace}/shop`, { KEY: value }, 'ada');
  const metadata = { name: 'shop', namespace };
  world.kubernetes.put({ apiVersion, kind: 'ExternalSecret', metadata, spec: { secretStoreRef, ...spec } });
  await expect.poll(() => world.kubernetes.object('Secret', namespace, 'shop'), soon).toBeDefined();
  // Kubernetes reports whole seconds, so the next version must be that much later than the sync.
  await fastClock(1).sleep(1_100, new AbortController().signal);
}

const template = { template: { data: { TOKEN: '{{ (.KEY | fromJson).token }}' } } };

test.each([
  [
    'decoding',
    btoa('good'),
    'not base64!',
    { data: [entry('decoding/shop', { decodingStrategy: 'Base64' })] },
  ],
  ['template', '{"token":"good"}', '{"tokn":"good"}', { data: [entry('template/shop')], target: template }],
])('an outside write that breaks a %s can be undone, or set again', async (namespace, good, bad, spec) => {
  await deploy(namespace, good, spec);
  world.vault.write(`${namespace}/shop`, { KEY: bad }, 'ada');
  const undo = new RegExp(`To go back to it, run /secret undo ${namespace}/shop .*--version 1`);
  expect((await insist(`sync ${namespace}/shop`)).text).toMatch(undo);
  await expect.poll(async () => (await run(`todo ${namespace}`)).text, soon).toMatch(undo);
  await expect.poll(alerts, soon).toMatch(undo);
  for (const repair of [`set ${namespace}/shop KEY`, `undo ${namespace}/shop --version 1`]) {
    const { text } = await run(`${repair} --dry-run`);
    expect(text).toContain('Dry run');
    expect(text).not.toContain('failing to sync');
  }
  world.vault.write(`${namespace}/shop`, { KEY: good }, 'ada');
  await insist(`sync ${namespace}/shop`);
});

test('a rotation asks first if its ExternalSecret also reads a path that Vault lacks', async () => {
  const data = [entry('store/shop')];
  await deploy('store', 'good', { data });
  const more = [...data, { ...entry('store/mail', { property: 'password' }), secretKey: 'MAIL' }];
  world.kubernetes.put({ ...shop('store'), spec: { secretStoreRef, data: more } });
  const rotate = 'rotate store/shop KEY --location vault-only';
  await expect.poll(async () => (await run(`${rotate} --dry-run`)).text, soon).toContain('failing to sync');
  expect((await run(rotate)).text).toContain('it reads kv/store/mail, which is missing in Vault');
  expect(world.vault.versions('store/shop')).toHaveLength(1);
});

test('a sync says what to check, and the status names the missing key', async () => {
  await deploy('renamed', 'good', { data: [entry('renamed/shop')] });
  world.vault.write('renamed/shop', { unrelated: 'value' }, 'ada');
  const { text } = await insist('sync renamed/shop');
  expect(text).toContain('for an unknown reason');
  expect((await run('status renamed/shop')).text).toContain('Vault has lost “KEY”');
});

test('a value in the Ready message doesn’t reach Slack', async () => {
  const value = 'correct/horse+battery=staple';
  await deploy('label', 'good', { data: [entry('label/shop')] });
  world.kubernetes.faults.frozenExternalSecrets.add('label/shop');
  const message = `could not update secret: Secret "shop" is invalid: metadata.labels: Invalid value: "${value}"`;
  const conditions = [{ type: 'Ready', status: 'False', reason: 'SecretSyncedError', message }];
  world.kubernetes.put({ ...shop('label'), status: { ...shop('label').status, conditions } });
  expect((await insist('sync label/shop')).text).toContain('(could not update secret)');
  expect(JSON.stringify(world.slack.history) + world.log()).not.toContain(value);
});
