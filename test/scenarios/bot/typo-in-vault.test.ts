/** After a bad write in Vault's UI, every message names the version that last worked. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { grants } from '../../../playground/configuration.ts';
import { channels } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { type Answered, ask, buttonsOf, cardsOf, pressAndSee } from './ask.ts';

let world: BotWorld;

const store = {
  apiVersion: 'external-secrets.io/v1',
  kind: 'ClusterSecretStore',
  metadata: { name: 'vault' },
  spec: { provider: { vault: { server: 'http://vault.security.svc:8200', path: 'kv', version: 'v2' } } },
};

beforeAll(async () => {
  const configuration = {
    grants: grants.map((each) => ({ ...each, paths: ['**'] })),
    alerts: { channel: channels.platform, failingSeconds: 15 },
  };
  const limits = { settleSeconds: 1, watchSeconds: 120 };
  world = await startBotWorld({
    deployer: 'none',
    seed: { objects: [store] },
    vaultSeed: [],
    configuration,
    limits,
  });
});

afterAll(() => world.close());

const soon = { timeout: 45_000, interval: 500 };

const run = (line: string) => ask(world, `/secret ${line}`, { channel: channels.media });

const labelsOf = ({ entry }: Answered) => buttonsOf(entry).map(({ text }) => text.text);

/** Kubernetes reports whole seconds, so a version must be that much later than a sync or a pod. */
async function write(namespace: string, data: Record<string, string>): Promise<void> {
  await fastClock(1).sleep(1_100, new AbortController().signal);
  world.vault.write(`${namespace}/shop`, data, 'ada');
}

const extracts = (key: string) => ({ dataFrom: [{ extract: { key } }] });
const reads = (key: string) => ({
  data: [{ secretKey: 'SESSION_SECRET', remoteRef: { key, property: 'SESSION_SECRET' } }],
});
const takesAll = { envFrom: [{ secretRef: { name: 'shop' } }] };
const requires = {
  env: [{ name: 'SESSION_SECRET', valueFrom: { secretKeyRef: { name: 'shop', key: 'SESSION_SECRET' } } }],
};

/** The app runs with v2, which the bot has never delivered. */
async function deploy(namespace: string, source, container, behavior = {}): Promise<void> {
  world.vault.write(`${namespace}/shop`, { SESSION_SECRET: 'old' }, 'ada');
  world.vault.write(`${namespace}/shop`, { SESSION_SECRET: 'good' }, 'ada');
  const metadata = { name: 'shop', namespace };
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault' };
  const spec = { secretStoreRef, ...source(`${namespace}/shop`) };
  world.kubernetes.put({ apiVersion: 'external-secrets.io/v1', kind: 'ExternalSecret', metadata, spec });
  await expect
    .poll(() => world.kubernetes.secretValue(namespace, 'shop', 'SESSION_SECRET'), soon)
    .toBe('good');
  const labels = { app: 'shop' };
  const containers = [{ name: 'app', image: 'registry.example/shop:1', ...container }];
  const template = { metadata: { labels }, spec: { containers } };
  world.kubernetes.put({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { selector: { matchLabels: labels }, strategy: { type: 'Recreate' }, template },
  });
  await expect.poll(() => world.kubernetes.valuesOf(`${namespace}/shop`), soon).toContain('good');
  world.kubernetes.setBehavior(`${namespace}/shop`, behavior);
}

async function insist(line: string): Promise<Answered> {
  const card = await run(line);
  return labelsOf(card).includes('Run anyway')
    ? pressAndSee(world, card.entry, 'Run anyway', { about: 'Took' })
    : card;
}

const alerts = () =>
  cardsOf(world)
    .filter(({ channel }) => channel === channels.platform)
    .map((each) => showEntry(each, namesOf(world.slack)))
    .join('\n');

const undoTo2 = (namespace: string) =>
  new RegExp(`is v2\\. To go back to it, run /secret undo ${namespace}/shop .*--version 2`);

async function expectAdvice(namespace: string, result: Answered): Promise<void> {
  for (const card of [result, await run(`status ${namespace}/shop`)]) {
    expect(card.text).toMatch(undoTo2(namespace));
    expect(labelsOf(card)).toContain('Undo to v2');
    expect(labelsOf(card)).not.toContain('Sync');
  }
  expect(result.text).not.toContain('/secret sync');
  await expect.poll(async () => (await run(`todo ${namespace}`)).text, soon).toMatch(undoTo2(namespace));
}

test.each([
  ['an ExternalSecret', 'named', reads],
  ['a pod', 'required', extracts],
])('two versions without a key that %s needs are both skipped', async (_, namespace, source) => {
  await deploy(namespace, source, requires);
  await write(namespace, { SESSION_SECRT: 'good' });
  await write(namespace, { SESSION_SECRT: 'other' });
  await expectAdvice(namespace, await insist(`sync ${namespace}/shop`));
  await expect.poll(alerts, soon).toMatch(undoTo2(namespace));
});

test('a mistyped value stays on the to-do list, and a later change doesn’t undo to it', async () => {
  await deploy('value', extracts, takesAll, { crashes: 'on new value' });
  await write('value', { SESSION_SECRET: 'typo' });
  await expectAdvice('value', await insist('sync value/shop'));
  expect(labelsOf(await run('todo value'))).toEqual(['Undo value/shop to v2']);
  expect((await run('undo value/shop --dry-run')).text).toContain('v2');
  const rotated = await insist('rotate value/shop SESSION_SECRET --location vault-only --no-rollback');
  expect(rotated.text).toMatch(undoTo2('value'));
});

test('a crash after a green result takes the verification back', async () => {
  await deploy('late', extracts, takesAll, { crashes: 'on new value', crashAfterMs: 6_000 });
  await write('late', { SESSION_SECRET: 'typo' });
  await run('sync late/shop');
  await expect.poll(async () => (await run('todo late')).text, soon).toMatch(undoTo2('late'));
});

test('a pod that restarted before the sync hasn’t tested the newer version', async () => {
  await deploy('restarted', extracts, takesAll, { crashes: 'on new value' });
  await write('restarted', { SESSION_SECRET: 'typo' });
  const [{ metadata }] = world.kubernetes.objects('Pod', 'restarted');
  world.kubernetes.remove('Pod', 'restarted', metadata.name);
  await write('restarted', { SESSION_SECRET: 'another typo' });
  expect((await insist('sync restarted/shop')).text).toMatch(undoTo2('restarted'));
});

test('no button restores a leaked value', async () => {
  await deploy('leaked', extracts, takesAll, { crashes: 'on new value' });
  await write('leaked', { SESSION_SECRET: 'typo' });
  await insist('sync leaked/shop');
  await fetch(`${world.vault.url}/v1/kv/metadata/leaked/shop`, {
    method: 'PATCH',
    headers: { 'x-vault-token': world.vault.rootToken, 'content-type': 'application/merge-patch+json' },
    body: JSON.stringify({ custom_metadata: { 'chatelaine-leaked': 'v2' } }),
  });
  const status = await run('status leaked/shop');
  expect(status.text).toContain('is v2, but it has a value that was reported as leaked');
  for (const card of [status, await run('todo leaked')]) expect(labelsOf(card).join()).not.toContain('Undo');
});
