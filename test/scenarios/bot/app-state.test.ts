/** `status`, `list`, `todo`, Home and the gate agree about an app. The generated homelabs vary its manifests. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { grants } from '../../../playground/configuration.ts';
import { people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { ask, buttonsOf, formText, pressAndSee } from './ask.ts';

let world: BotWorld;

const store = {
  apiVersion: 'external-secrets.io/v1',
  kind: 'ClusterSecretStore',
  metadata: { name: 'vault' },
  spec: { provider: { vault: { server: 'http://vault.security.svc:8200', path: 'kv', version: 'v2' } } },
};

beforeAll(async () => {
  const configuration = { grants: grants.map((each) => ({ ...each, paths: ['**'] })) };
  world = await startBotWorld({ deployer: 'none', seed: { objects: [store] }, vaultSeed: [], configuration });
});

afterAll(() => world.close());

const soon = { timeout: 45_000, interval: 500 };

function putSecret(namespace: string, spec = {}, annotations = {}): void {
  world.kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: 'shop', namespace, annotations },
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      dataFrom: [{ extract: { key: `${namespace}/shop` } }],
      ...spec,
    },
  });
}

/** Without keys, the workload takes the whole Secret. */
function putWorkload(namespace: string, keys: readonly string[], secret = 'shop'): void {
  const labels = { app: 'shop' };
  const env = keys.map((key) => ({ name: key, valueFrom: { secretKeyRef: { name: secret, key } } }));
  const uses = keys.length === 0 ? { envFrom: [{ secretRef: { name: secret } }] } : { env };
  const containers = [{ name: 'app', image: 'registry.example/shop:1', ...uses }];
  world.kubernetes.put({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'shop', namespace },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  });
}

async function write(namespace: string, data: Record<string, string>): Promise<void> {
  world.vault.write(`${namespace}/shop`, data, 'ada');
  const [key, value] = Object.entries(data)[0];
  putSecret(namespace, {}, { 'force-sync': value });
  await expect.poll(() => world.kubernetes.secretValue(namespace, 'shop', key), soon).toBe(value);
}

async function deploy(namespace: string): Promise<void> {
  await write(namespace, { SESSION_SECRET: 'first' });
  putWorkload(namespace, ['SESSION_SECRET']);
  await expect.poll(() => world.kubernetes.valuesOf(`${namespace}/shop`), soon).toContain('first');
}

const textOf = (line: string, as?: string) => async () => (await ask(world, `/secret ${line}`, { as })).text;

/** A page that was opened before may be out of date, so poll it. */
async function homeOf(person: string): Promise<string> {
  world.slack.openHome(person);
  const view = await world.slack.until(() => world.slack.home(person), 'Home');
  return formText(world, view).split('Latest changes')[0];
}

async function expectEveryView(namespace: string, words: string): Promise<void> {
  for (const line of [`status ${namespace}/shop`, `list ${namespace}`, `todo ${namespace}`])
    await expect.poll(textOf(line), soon).toContain(words);
  await expect.poll(() => homeOf(people.admin), soon).toContain(words);
}

async function remove(namespace: string): Promise<void> {
  world.kubernetes.remove('Deployment', namespace, 'shop');
  world.kubernetes.remove('ExternalSecret', namespace, 'shop');
  await expect.poll(textOf(`list ${namespace}`), soon).toContain('No secrets');
}

test('a key that a write dropped is in every view, and a dismissal ends when the app is down', async () => {
  await deploy('dropped');
  await write('dropped', { OTHER: 'second' });
  await expectEveryView('dropped', 'Deployment dropped/shop needs SESSION_SECRET');
  expect(await textOf('list dropped --failing')()).toContain('needs SESSION_SECRET');
  await ask(world, '/secret dismiss dropped/shop --kind key-missing --reason later');
  const dismissed = await ask(world, '/secret todo dropped');
  expect(dismissed.text).toContain('No open items');
  expect(buttonsOf(dismissed.entry)).toEqual([]);
  for (const { metadata } of world.kubernetes.objects('Pod', 'dropped'))
    world.kubernetes.remove('Pod', 'dropped', metadata.name);
  await expect.poll(textOf('todo dropped'), soon).toContain('Deployment dropped/shop needs SESSION_SECRET');
  expect(await textOf('undo dropped/shop --version 1 --dry-run')()).not.toContain('needs SESSION_SECRET');
  await remove('dropped');
});

test.each(['untouched', 'rotated'])(
  'an encryption key that a write dropped is in every view, and the list offers no sync: %s',
  async (name) => {
    await write(name, { password: 'first', ENCRYPTION_KEY: 'first-key' });
    putWorkload(name, []);
    await expect.poll(() => world.kubernetes.valuesOf(`${name}/shop`), soon).toContain('first-key');
    if (name === 'rotated') {
      const { text } = await ask(world, `/secret rotate ${name}/shop password --location vault-only`);
      expect(text).toContain('Rotated');
    }
    await write(name, { password: 'by-hand' });
    await expectEveryView(name, 'ENCRYPTION_KEY');
    expect(await textOf(`status ${name}/shop`)()).toMatch(/removed.*ENCRYPTION_KEY/);
    const { entry } = await ask(world, `/secret list ${name}`);
    expect(buttonsOf(entry).map(({ text }) => text.text)).not.toContain(`Sync ${name}/shop`);
    await remove(name);
  },
);

test('a deleted path isn’t a missing key, because the Secret keeps it', async () => {
  await deploy('deleted');
  const headers = { 'x-vault-token': world.vault.rootToken };
  await fetch(`${world.vault.url}/v1/kv/data/deleted/shop`, { method: 'DELETE', headers });
  expect(await textOf('status deleted/shop')()).toContain('last copy');
  expect(await textOf('todo deleted')()).not.toContain('needs SESSION_SECRET');
  await remove('deleted');
});

test('a Secret that nothing makes is in every view, for those who may see its namespace', async () => {
  await write('absent', { SESSION_SECRET: 'first' });
  putWorkload('absent', ['SESSION_SECRET'], 'credentials');
  const words = 'Deployment absent/shop is waiting for Secret credentials';
  await expectEveryView('absent', words);
  expect(await textOf('status absent/credentials')()).toContain(words);
  expect(await textOf('list absent --failing')()).toContain(words);
  expect(buttonsOf((await ask(world, '/secret todo absent')).entry)).toEqual([]);
  expect(await textOf('todo', people.requester)()).not.toContain('absent');
  await remove('absent');
});

test('a pod that waits for another Secret says nothing about one that an Ingress uses', async () => {
  const spec = { tls: [{ secretName: 'shop' }] };
  const metadata = { name: 'shop', namespace: 'ingress' };
  world.kubernetes.put({ apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata, spec });
  await write('ingress', { SESSION_SECRET: 'first' });
  putWorkload('ingress', ['SESSION_SECRET'], 'credentials');
  await expect.poll(textOf('todo ingress'), soon).toContain('is waiting for Secret credentials');
  expect(await textOf('status ingress/shop')()).not.toContain('credentials');
  await remove('ingress');
});

test('an emptied template line over an extracted path is failing, and a restart asks', async () => {
  await deploy('emptied');
  putSecret('emptied', { target: { template: { data: { SESSION_SECRET: '', USER: '{{ .USER }}' } } } });
  world.vault.write('emptied/shop', { SESSION_SECRET: 'first', USER: 'shop' }, 'ada');
  await expect.poll(textOf('list emptied --failing'), soon).toContain('SESSION_SECRET');
  expect(await textOf('sync emptied/shop --restart')()).toContain('Run it anyway?');
  await remove('emptied');
});

/** Its template has an empty setting, and doesn't use OLD_TOKEN. */
function putEmptySetting(namespace: string, annotations = {}): void {
  const data = ['SESSION_SECRET', 'OLD_TOKEN'].map((key) => ({
    secretKey: key,
    remoteRef: { key: `${namespace}/shop`, property: key },
  }));
  const template = { data: { SESSION_SECRET: '{{ .SESSION_SECRET }}', URL_BASE: '' } };
  putSecret(namespace, { dataFrom: undefined, data, target: { template } }, annotations);
}

async function deployEmptySetting(namespace: string): Promise<void> {
  world.vault.write(`${namespace}/shop`, { SESSION_SECRET: 'first', OLD_TOKEN: 'old' }, 'ada');
  putEmptySetting(namespace);
  await expect
    .poll(() => world.kubernetes.secretValue(namespace, 'shop', 'SESSION_SECRET'), soon)
    .toBe('first');
  putWorkload(namespace, ['SESSION_SECRET', 'URL_BASE']);
  await expectEveryView(namespace, 'may be missing OLD_TOKEN');
}

test('an empty setting is only a hint for the keys that it can’t hide', async () => {
  await deployEmptySetting('blank');
  const rotated = await ask(world, '/secret rotate blank/shop SESSION_SECRET --location vault-only');
  expect(rotated.state, rotated.text).toBe('success');
  expect(rotated.text).toContain('may be missing OLD_TOKEN');
  expect((await ask(world, '/secret sync blank/shop --restart')).state).toBe('success');
  expect(await textOf('rotate blank/shop OLD_TOKEN --location vault-only')()).toContain('Run it anyway?');
  const about = 'Replaced 1 leaked value';
  expect((await ask(world, '/secret leaked blank/shop SESSION_SECRET --confirm', { about })).state).toBe(
    'success',
  );
  await expect.poll(textOf('todo blank'), soon).toContain('1 item needs attention');
  await remove('blank');
});

test('an empty setting doesn’t hide an older value, whose sync may concern the unused key', async () => {
  await deployEmptySetting('older');
  world.vault.write('older/shop', { SESSION_SECRET: 'second', OLD_TOKEN: 'new' }, 'ada');
  putEmptySetting('older', { 'force-sync': 'second' });
  await expect.poll(textOf('todo older'), soon).toContain('is still using an older value');
  const synced = await pressAndSee(world, (await ask(world, '/secret status older/shop')).entry, 'Sync');
  expect(synced.state, synced.text).toBe('warning');
  expect(synced.text).toContain('may be missing OLD_TOKEN');
  await remove('older');
});

test('an empty setting doesn’t hide a crash', async () => {
  world.kubernetes.setBehavior('down/shop', { crashes: 'always' });
  await deployEmptySetting('down');
  await expect.poll(textOf('todo down'), soon).toContain('Deployment down/shop is failing');
  // The container runs for a moment between two crashes.
  await expect.poll(textOf('list down'), soon).toContain('workload failing');
  await expect.poll(textOf('status down/shop'), soon).toContain('down/shop: Deployment down/shop is failing');
  await remove('down');
});

test('a wrong store is in every view, for those who may see its namespace', async () => {
  await deploy('store');
  putSecret('store', { secretStoreRef: { kind: 'ClusterSecretStore', name: 'valut' } });
  await expectEveryView('store', 'names the ClusterSecretStore “valut”, which doesn’t exist');
  expect(await textOf('list store --failing')()).toContain('valut');
  expect(await textOf('todo other')()).not.toContain('valut');
  expect(await textOf('todo', people.requester)()).not.toContain('valut');
  expect(await homeOf(people.requester)).not.toContain('valut');
  await remove('store');
});

test('a value that was changed in Vault gets a line and a sync, but no item', async () => {
  await deploy('typed');
  await expect.poll(textOf('status typed/shop'), soon).toContain('every app has');
  expect(await textOf('todo typed')()).not.toContain('older value');
  await write('typed', { SESSION_SECRET: 'second' });
  await expectEveryView('typed', 'Deployment typed/shop is still using an older value');
  expect(await textOf('list typed --failing')()).not.toContain('Apps');
  expect((await ask(world, '/secret list typed')).state).toBe('info');
  const viewed = await ask(world, '/secret todo typed', { as: people.viewer });
  expect(buttonsOf(viewed.entry)).toEqual([]);
  const todo = await ask(world, '/secret todo typed');
  expect(todo.text).toContain('No open items');
  expect((await pressAndSee(world, todo.entry, 'Sync typed/shop')).state).toBe('success');
  expect(await textOf('todo typed')()).not.toContain('older value');
  await remove('typed');
});

test('a crash is counted, but is no item', async () => {
  world.kubernetes.setBehavior('crash/shop', { crashes: 'always' });
  await write('crash', { SESSION_SECRET: 'first' });
  putWorkload('crash', ['SESSION_SECRET']);
  await expect.poll(textOf('todo crash'), soon).toContain('Deployment crash/shop is failing');
  expect(await textOf('todo crash')()).toContain('Found no open items');
  await remove('crash');
});

test('the gate asks about a key that an extracted path lacks', async () => {
  await deploy('gate');
  putWorkload('gate', ['SESSION_SECRET', 'STRIPE_API_KEY']);
  await expect.poll(textOf('todo gate'), soon).toContain('needs STRIPE_API_KEY');
  const question = await textOf('rotate gate/shop SESSION_SECRET --location vault-only')();
  expect(question).toContain('Deployment gate/shop needs STRIPE_API_KEY');
  expect(world.vault.read('gate/shop').data['SESSION_SECRET']).toBe('first');
});

function putMounting(namespace: string, secret: object, more = {}): void {
  const labels = { app: 'shop' };
  const volumeMounts = [{ name: 'files', mountPath: '/files' }];
  const containers = [{ name: 'app', image: 'registry.example/shop:1', volumeMounts, ...more }];
  const template = { metadata: { labels }, spec: { containers, volumes: [{ name: 'files', secret }] } };
  world.kubernetes.put({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'shop', namespace },
    spec: { selector: { matchLabels: labels }, template },
  });
}

test('no view is calm about an app that may be waiting for a mounted Secret', async () => {
  await write('mounted', { SESSION_SECRET: 'first' });
  putMounting('mounted', { secretName: 'shop-secret' });
  await expectEveryView('mounted', 'may be waiting to mount Secret shop-secret');
  for (const line of ['status mounted/shop', 'list mounted', 'todo mounted'])
    expect(await textOf(line)()).toContain('can’t tell whether Deployment mounted/shop can start');
  expect(await textOf('status mounted/shop')()).not.toContain('[Sync]');
  expect(await homeOf(people.admin)).not.toContain('Nothing needs');
  await remove('mounted');
});

test('every view says that an app may not have reread a file that was changed in Vault', async () => {
  await write('file', { SESSION_SECRET: 'first' });
  putMounting('file', { secretName: 'shop' });
  await expect.poll(textOf('status file/shop'), soon).toContain('every app has');
  await write('file', { SESSION_SECRET: 'second' });
  await expectEveryView('file', 'Deployment file/shop may still be using');
  const todo = await ask(world, '/secret todo file');
  expect((await pressAndSee(world, todo.entry, 'Sync file/shop')).state).toBe('success');
  expect(await textOf('todo file')()).not.toContain('older value');
  await remove('file');
});

test('a pod that is stuck on a key is in every view, although no workload owns it', async () => {
  await deploy('bare');
  const env = [{ name: 'API_TOKEN', valueFrom: { secretKeyRef: { name: 'shop', key: 'API_TOKEN' } } }];
  const message = "couldn't find key API_TOKEN in Secret bare/shop";
  const state = { waiting: { reason: 'CreateContainerConfigError', message } };
  world.kubernetes.put({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'import', namespace: 'bare' },
    spec: { containers: [{ name: 'app', image: 'registry.example/shop:1', env }] },
    status: { phase: 'Pending', containerStatuses: [{ name: 'app', restartCount: 0, state }] },
  });
  await expectEveryView('bare', 'Pod bare/import needs API_TOKEN');
  world.kubernetes.remove('Pod', 'bare', 'import');
  await remove('bare');
});

test('status names the key that an app lacks from its other Secret', async () => {
  await write('second', { SESSION_SECRET: 'first' });
  const { apiVersion, kind, spec } = world.kubernetes.object('ExternalSecret', 'second', 'shop');
  world.kubernetes.put({ apiVersion, kind, metadata: { name: 'extra', namespace: 'second' }, spec });
  const items = [{ key: 'hook-token', path: 'token' }];
  putMounting('second', { secretName: 'extra', items }, { envFrom: [{ secretRef: { name: 'shop' } }] });
  await expectEveryView('second', 'Deployment second/shop needs hook-token from Secret extra');
  world.kubernetes.remove('ExternalSecret', 'second', 'extra');
  await remove('second');
});

test('status names the same cause of a failing sync as the lists', async ({ onTestFinished }) => {
  // Only the Events of an older External Secrets have this cause.
  world.kubernetes.faults.sanitisedEvents = false;
  onTestFinished(() => void (world.kubernetes.faults.sanitisedEvents = true));
  const spec = { ...store.spec, conditions: [{ namespaces: ['media'] }] };
  world.kubernetes.put({ ...store, metadata: { name: 'narrow' }, spec });
  world.vault.write('excluded/shop', { SESSION_SECRET: 'first' }, 'ada');
  putSecret('excluded', { secretStoreRef: { kind: 'ClusterSecretStore', name: 'narrow' } });
  await expectEveryView('excluded', 'doesn’t allow this namespace');
  world.kubernetes.remove('ExternalSecret', 'excluded', 'shop');
});

test('status names the cause for an ExternalSecret that only searches', async () => {
  world.vault.write('searched/shop/db', { SESSION_SECRET: 'first' }, 'ada');
  putSecret('searched', {
    dataFrom: [{ find: { path: 'searched/shop', name: { regexp: '.*' } } }],
    target: { template: { data: { URL: '{{ .MISSING }}' } } },
  });
  await expectEveryView('searched', 'searched/shop can’t be synced');
  world.kubernetes.remove('ExternalSecret', 'searched', 'shop');
});
