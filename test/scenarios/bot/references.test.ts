/** Apps whose ExternalSecret is Ready, or merely mistyped, but that don't get their values. */

import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { ask, cardsOf, press, pressAndSee } from './ask.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld({ configuration: { alerts: { channel: channels.media, failingSeconds: 4 } } });
});

afterAll(() => world.close());

const textOf = (entry) => showEntry(entry, namesOf(world.slack));

const alertsAbout = (words: string) =>
  world.slack.conversation(people.admin, channels.media).filter((each) => textOf(each).includes(words));

const alertAbout = (words: string) => world.slack.until(() => alertsAbout(words)[0], words, 45_000);

const soon = { timeout: 40_000 };

function putSecret(name: string, spec: object = {}, namespace = 'media'): void {
  world.kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace },
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      dataFrom: [{ extract: { key: `media/${name}` } }],
      ...spec,
    },
  });
}

function putWorkload(name: string, keys: readonly string[], secret = name): void {
  const labels = { app: name };
  const env = keys.map((key) => ({ name: key, valueFrom: { secretKeyRef: { name: secret, key } } }));
  const containers = [{ name: 'app', image: 'registry.example/app:1', env }];
  world.kubernetes.put({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: 'media' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  });
}

/** Runs an app that extracts its path, and names the key. */
async function deploy(name: string, key: string): Promise<void> {
  world.vault.write(`media/${name}`, { [key]: 'old-value', hash: 'old-hash' }, 'ada');
  putSecret(name);
  await expect.poll(() => world.kubernetes.object('Secret', 'media', name), soon).toBeDefined();
  putWorkload(name, [key]);
  await expect.poll(() => world.kubernetes.valuesOf(`media/${name}`), soon).toContain('old-value');
}

const statusOf = (name: string) => async () =>
  (await ask(world, `/secret status media/${name}`, { about: `media/${name}` })).text;

test('a workload’s new key gets an alert, and then its first value', async () => {
  await deploy('shop', 'SESSION_SECRET');
  putWorkload('shop', ['SESSION_SECRET', 'JWT_SECRET']);
  const alert = await alertAbout('Deployment media/shop can’t start a pod without JWT_SECRET');
  expect(textOf(alert)).toContain('If stored data depends on the old value');
  expect(textOf(alert)).toContain('this ExternalSecret matches Git');
  const result = await pressAndSee(world, alert, 'Provide the values', { about: 'Created' });
  expect(result.state).toBe('success');
  await alertAbout('Deployment media/shop is no longer waiting');
  expect(alertsAbout('Deployment media/shop can’t start')).toEqual([]);
});

test('a running app whose ExternalSecret is pruned gets an alert, until that is restored', async () => {
  await deploy('pruned', 'TOKEN');
  // The bot only misses an ExternalSecret that it has seen synced, and nothing shows when it last looked.
  const pruneAfterLook = async () => {
    putSecret('pruned');
    await setTimeout(2_500);
    world.kubernetes.remove('ExternalSecret', 'media', 'pruned');
    await setTimeout(2_500);
    return JSON.stringify(world.kubernetes.objects('Lease')).includes('optional-orphaned-secret');
  };
  await expect.poll(pruneAfterLook, soon).toBe(true);
  await alertAbout('Deployment media/pruned has lost the ExternalSecret');
  putSecret('pruned');
  await alertAbout('Deployment media/pruned is no longer missing an ExternalSecret');
});

test('a key that was removed from Vault isn’t offered a new value', async () => {
  await deploy('vaulted', 'JWT_SECRET');
  world.vault.write('media/vaulted', { hash: 'old-hash' }, 'ada');
  const { text } = await ask(world, '/secret new media/vaulted --provide ask');
  expect(text).toContain('removed JWT_SECRET');
});

test('a key that a template drops is named, and doesn’t rotate in green', async () => {
  await deploy('wiki', 'JWT_SECRET');
  putSecret('wiki', { target: { template: { data: { users: 'admin: {{ .hash }}' } } } });
  const words = 'Deployment media/wiki needs JWT_SECRET from Secret wiki to start a pod, but the template';
  await expect.poll(statusOf('wiki'), soon).toContain(words);
  expect((await ask(world, '/secret todo media --kind key-missing')).text).toContain(words);
  const question = await ask(world, '/secret rotate media/wiki JWT_SECRET --location vault-only');
  expect(question.text).toContain(words);
  expect(world.vault.read('media/wiki').data['JWT_SECRET']).toBe('old-value');
  const result = await pressAndSee(world, question.entry, 'Run anyway', { about: 'is in Vault' });
  expect(result.state).toBe('warning');
  expect(alertsAbout('media/wiki')).toEqual([]);
});

test('a template that uses no key isn’t up to date', async () => {
  world.vault.write('media/dns', { apiToken: 'token' }, 'ada');
  putSecret('dns', { target: { template: { data: { CF_API_TOKEN: '' } } } });
  await expect.poll(statusOf('dns'), soon).toContain('uses none of the keys that it reads');
  expect((await ask(world, '/secret status media/dns')).state).toBe('warning');
});

test('a pod that waits for a similar name is told of both', async () => {
  world.vault.write('media/notes', { TOKEN: 'token' }, 'ada');
  putSecret('notes', { target: { name: 'notes-secrets' } });
  putWorkload('notes', ['TOKEN'], 'notes-secret');
  const words =
    'Secret notes-secret, which doesn’t exist. The ExternalSecret media/notes makes Secret notes-secrets';
  await alertAbout(words);
  expect(await statusOf('notes')()).toContain(words);
});

test('a mistyped property is shown the similar key, but the channel isn’t', async () => {
  world.vault.write('media/typo', { api_token: 'token' }, 'ada');
  putSecret('typo', {
    dataFrom: [],
    data: [{ secretKey: 'a', remoteRef: { key: 'media/typo', property: 'api-tokn' } }],
  });
  expect(textOf(await alertAbout('this may be a typo'))).not.toContain('api_token');
  expect((await ask(world, '/secret new media/typo')).text).toContain('Vault has api_token, but no api-tokn');
  expect(await statusOf('typo')()).toContain('Vault has api_token, but no api-tokn');
});

test('a wrong store is named', async () => {
  putSecret('lost', { secretStoreRef: { kind: 'ClusterSecretStore', name: 'valut' } });
  await expect
    .poll(statusOf('lost'), soon)
    .toMatch(/names the ClusterSecretStore .valut., which doesn’t exist/);
});

test('the kubelet names the key that a shared Secret lacks, and the name alone gets the offer', async () => {
  await deploy('orphan', 'SESSION_SECRET');
  putSecret('orphan', { target: { creationPolicy: 'Orphan' } });
  putWorkload('orphan', ['SESSION_SECRET', 'JWT_SECRET']);
  await expect.poll(statusOf('orphan'), soon).toContain('Vault has no value for it');
  expect((await ask(world, '/secret new media/orphan', { about: 'media/orphan needs 1' })).text).toContain(
    'needs 1 value',
  );
});

test('a key that running pods got from another Secret isn’t generated unasked', async () => {
  await deploy('sops', 'JWT_SECRET');
  world.vault.write('media/moved', { hash: 'old-hash' }, 'ada');
  putSecret('moved');
  await expect.poll(() => world.kubernetes.object('Secret', 'media', 'moved'), soon).toBeDefined();
  putWorkload('sops', ['JWT_SECRET'], 'moved');
  await expect.poll(statusOf('moved'), soon).toContain('Vault has no value for it');
  const offer = await ask(world, '/secret new media/moved --provide ask', { about: 'media/moved needs 1' });
  expect(offer.text).toContain('Pods have already started with the Secret media/sops');
  const question = await pressAndSee(world, offer.entry, 'Provide the values', { about: 'Continue?' });
  expect(world.vault.read('media/moved').data['JWT_SECRET']).toBeUndefined();
  await press(world, question.entry, 'Copy its values into Vault');
  await expect
    .poll(() => cardsOf(world).map(textOf).join(), soon)
    .toContain('Compare its spec with the Secret media/sops');
});

test('nor is one whose entry was dropped', async () => {
  await deploy('dropped', 'JWT_SECRET');
  world.vault.write('media/dropped-new', { hash: 'old-hash' }, 'ada');
  putSecret('dropped', { dataFrom: [{ extract: { key: 'media/dropped-new' } }] });
  await expect.poll(statusOf('dropped'), soon).toContain('Vault has no value for it');
  const offer = await ask(world, '/secret new media/dropped --provide ask', {
    about: 'media/dropped needs 1',
  });
  const question = await pressAndSee(world, offer.entry, 'Provide the values', {
    about: 'Pods have started',
  });
  expect(question.text).toContain('the Secret media/dropped');
  expect(world.vault.read('media/dropped-new').data['JWT_SECRET']).toBeUndefined();
});

function putCronJob(name: string, namespace = 'media'): void {
  world.vault.write(`media/${name}`, { hash: 'old-hash' }, 'ada');
  putSecret(name, {}, namespace);
  const env = [{ name: 'TOKEN', valueFrom: { secretKeyRef: { name, key: 'API_TOKEN' } } }];
  const template = { spec: { containers: [{ name: 'app', image: 'registry.example/app:1', env }] } };
  world.kubernetes.put({
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata: { name, namespace },
    spec: { schedule: '0 3 * * *', jobTemplate: { spec: { template } } },
  });
}

test('a CronJob that lacks a key is on the to-do list', async () => {
  putCronJob('nightly');
  const words = 'CronJob media/nightly needs API_TOKEN';
  await expect.poll(statusOf('nightly'), soon).toContain(words);
  expect((await ask(world, '/secret todo media --kind key-missing')).text).toContain(words);
});

test('a CronJob’s stuck pod gets an alert', async () => {
  // The namespace `media` already has as many alerts as it may.
  putCronJob('backup', 'home');
  world.kubernetes.runCronJob('home/backup');
  const alert = await alertAbout('CronJob home/backup can’t start a pod without API_TOKEN');
  expect(textOf(alert)).toContain('Provide the values');
});

test('a Secret without a workload gets the hint of a similar name, and keeps its colour', async () => {
  await deploy('blog', 'JWT_SECRET');
  world.vault.write('media/blog-mail', { JWT_SECRET: 'old-value' }, 'ada');
  putSecret('blog-mail');
  await expect.poll(statusOf('blog-mail'), soon).toContain('found no workload');
  const { state } = await ask(world, '/secret status media/blog-mail');
  world.kubernetes.put({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'blog-mails', namespace: 'media' },
    data: { JWT_SECRET: 'eA==' },
  });
  putWorkload('blog', ['JWT_SECRET'], 'blog-mails');
  const hint = 'Deployment blog refers to Secret blog-mails, which no ExternalSecret makes';
  await expect.poll(statusOf('blog-mail'), soon).toContain(hint);
  expect((await ask(world, '/secret status media/blog-mail')).state).toBe(state);
  expect((await ask(world, '/secret uses media/blog-mail')).text).toContain(hint);
  const rotation = '/secret rotate media/blog-mail JWT_SECRET --location vault-only';
  expect((await ask(world, rotation, { about: hint })).state).toBe('success');
});
