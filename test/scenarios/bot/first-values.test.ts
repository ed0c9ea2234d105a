import { afterAll, beforeAll, expect, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { externalSecretOf, objectsOf } from './apps.ts';
import { ask, formText, nextCard, press, pressAndSee } from './ask.ts';

let world: BotWorld;

beforeAll(async () => {
  const alerts = { channel: channels.media, mention: ['platform-admins'], failingSeconds: 4 };
  world = await startBotWorld({ configuration: { alerts } });
});

afterAll(() => world.close());

const textOf = (entry) => showEntry(entry, namesOf(world.slack));

const messagesAbout = (name: string) =>
  world.slack
    .conversation(people.admin, channels.media)
    .filter((entry) => entry.fromApp && textOf(entry).includes(name));

const untilSays = (name: string, words: string) =>
  world.slack.until(() => messagesAbout(name).find((each) => textOf(each).includes(words)), words, 45_000);

test('one message takes a new app from its manifest to a running pod', async () => {
  const keys = { JWT_SECRET: '?', N8N_ENCRYPTION_KEY: '?' };
  for (const each of objectsOf({ name: 'notebook', keys })) world.kubernetes.put(each);
  const offer = await untilSays('media/notebook', 'needs 2 values at kv/media/notebook');
  expect(textOf(offer)).toContain('this ExternalSecret matches Git');
  const question = await pressAndSee(world, offer, 'Provide the values', { about: 'data from before?' });
  await press(world, question.entry, 'No, it is new');
  const result = await untilSays('media/notebook', '✅ Created JWT_SECRET and N8N_ENCRYPTION_KEY');
  expect(result.ts).toBe(offer.ts);
  expect(messagesAbout('have data from before?')).toEqual([]);
  expect(textOf(result)).toContain('Deployment media/notebook is running');
  expect(JSON.stringify(world.kubernetes.object('Deployment', 'media', 'notebook').spec)).not.toMatch(
    /restart/i,
  );
  expect(messagesAbout('media/notebook').map(textOf).join()).not.toContain('can’t be synced');
});

test('the form switches a key, and leads to the changed plan', async () => {
  for (const each of objectsOf({ name: 'wiki', keys: { WIDGET: '?' } })) world.kubernetes.put(each);
  await press(world, await untilSays('media/wiki', 'needs 1 value'), 'Change…');
  const isLoaded = (view) => view && formText(world, view).includes('WIDGET');
  await world.slack.until(() => isLoaded(world.slack.modal(people.admin)), 'the form');
  const answer = nextCard(world, { about: 'WIDGET: will be generated (hex' });
  await world.slack.submit({ user: people.admin, values: { 'row:source:WIDGET': 'hex' } });
  await pressAndSee(world, (await answer('the form')).entry, 'Provide the values', { about: 'Created' });
  expect(world.vault.read('media/wiki').data['WIDGET']).toMatch(/^[a-f\d]+$/);
  await untilSays('media/wiki', 'no longer needs values');
});

test('a path that a PushSecret is about to write gets no plan', async () => {
  world.kubernetes.put({
    apiVersion: 'external-secrets.io/v1alpha1',
    kind: 'PushSecret',
    metadata: { name: 'pusher', namespace: 'home' },
    spec: {
      selector: { secret: { name: 'x' } },
      data: [{ match: { remoteRef: { remoteKey: 'media/pushed' } } }],
    },
  });
  world.kubernetes.put(externalSecretOf({ name: 'pushed' }, 'media'));
  const refusal = async () => (await ask(world, '/secret new media/pushed --provide ask')).text;
  await expect.poll(refusal).toContain('PushSecret writes kv/media/pushed');
  expect(messagesAbout('media/pushed').map(textOf).join()).not.toContain('needs 1 value');
});

test('a key that is added to a template is named in the alert, and its path survives the form', async () => {
  const put = (text: string) => {
    const { spec, ...rest } = externalSecretOf({ name: 'board' }, 'media');
    const dataFrom = ['media/common', 'media/board'].map((key) => ({ extract: { key } }));
    world.kubernetes.put({
      ...rest,
      spec: { ...spec, data: [], dataFrom, target: { template: { data: { text } } } },
    });
  };
  for (const path of ['media/common', 'media/board']) world.vault.write(path, { OLD: 'old' }, 'ada');
  put('{{ .OLD }}');
  await expect.poll(() => world.kubernetes.object('Secret', 'media', 'board')).toBeDefined();
  put('{{ .OLD }}{{ .SESSION_SECRET }}');
  const alert = await untilSays('media/board', 'Vault has no value for SESSION_SECRET');
  const question = await pressAndSee(world, alert, 'Provide the values', { about: 'Which path' });
  const plan = await pressAndSee(world, question.entry, 'Use kv/media/board', { about: 'needs 1 value' });
  await press(world, plan.entry, 'Change…');
  const isLoaded = (view) => view && formText(world, view).includes('SESSION_SECRET');
  await world.slack.until(() => isLoaded(world.slack.modal(people.admin)), 'the form');
  const answer = nextCard(world, { about: 'media/board needs' });
  await world.slack.submit({ user: people.admin, values: { 'row:source:SESSION_SECRET': 'hex' } });
  await pressAndSee(world, (await answer('the form')).entry, 'Provide the values', { about: 'Created' });
  expect(world.vault.read('media/board').data).toHaveProperty('SESSION_SECRET');
});
