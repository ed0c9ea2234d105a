/** What the bot advises between the request of a new secret and its result. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { pageOnLoopback } from '../../../playground/configuration.ts';
import { standInHost } from '../../../playground/git-host/stand-in-website.ts';
import { requestReconcile } from '../../../playground/kubernetes/flux/reconcile.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { stateOf } from '../../../playground/text-client.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { untilPasses } from '../../support/until.ts';
import { ask, cardsOf } from './ask.ts';
import { ended, follow, goLive, merge, numberOf } from './pull-requests.ts';

let world: BotWorld;
beforeAll(async () => {
  world = await startBotWorld({ configuration: await pageOnLoopback() });
});
afterAll(() => world.close());

const request = (line: string) => ask(world, `/secret ${line}`, { about: 'waiting for approval' });
const say = async (line: string) => (await world.say(`/secret ${line}`)).text;
const statesAbout = (name: string) =>
  cardsOf(world)
    .filter(({ text, threadTs }) => text.includes(name) && threadTs === undefined)
    .map(({ text }) => stateOf(text));

test('a generated and an entered key end in one green result', async () => {
  const opened = await request('new media/app2 api-key DB_PORT');
  world.gitHost.as('robin').review(numberOf(opened), 'approve');
  expect((await follow(world, opened, /ready to merge/)).text).toContain('unlikely to work for DB_PORT');
  await merge(world, opened, /needs a value/);
  for (const command of ['status', 'new']) {
    await untilPasses(async () =>
      expect(await say(`${command} media/app2`)).toMatch(/set media\/app2 DB_PORT$/m),
    );
  }
  await world.slack.say({
    user: people.admin,
    channel: channels.platform,
    text: '/secret set media/app2 DB_PORT',
  });
  const findLink = () => /http:[^"]+\/value\/[\w-]{43}/.exec(JSON.stringify(cardsOf(world)))?.[0];
  const link = await world.slack.until(findLink, 'the link', 60_000);
  const body = new FormData();
  body.set('line-0', '5432');
  await (await fetch(link)).text();
  await (await fetch(link, { method: 'POST', body })).text();
  expect((await follow(world, opened, ended)).state).toBe('success');
  expect(world.kubernetes.secretValue('media', 'app2-secret', 'DB_PORT')).toBe('5432');
  await untilPasses(() => expect(statesAbout('Saved DB_PORT in media/app2')).toEqual(['info']));
  await untilPasses(async () => expect(await say('todo')).not.toContain('app2'));
});

test('a held merge offers the approval, which also ends its warning', async () => {
  const opened = await request('new media/app3 api-key');
  const number = numberOf(opened);
  await world.gitHost.as('ada').merge(number, 'squash');
  const [comment] = /\/approve \w{40}/.exec((await follow(world, opened, /merged, but not approved/)).text);
  requestReconcile(world.kubernetes, world.kubernetes.objects('GitRepository')[0]);
  await untilPasses(async () =>
    expect(await say('status media/app3')).toContain('waiting for its first value'),
  );
  for (const line of ['status media/app3', 'new media/app3', 'new media/app3 api-key']) {
    const text = await say(line);
    expect(text).toContain(comment);
    expect(text).not.toMatch(/secret set|Provide the value/);
  }
  await standInHost(world.gitHost).act({ act: 'approve', number, login: 'robin' });
  await follow(world, opened, /has been created/);
  await untilPasses(() => expect(statesAbout('New secret media/app3')).toEqual(['info']));
});

test('a key that the path’s other readers don’t take leaves nothing on the to-do list', async () => {
  await goLive(world, '/secret new media/radarr another-key');
  expect(await say('status media/radarr')).not.toContain('to-do list');
});

test('the advice for adopting a key that nothing reads opens a pull request', async () => {
  const refusal = await say('adopt home/mealie db-password --database paperless-db --user mealie');
  const [, advice] = /with \/secret (.*) first/.exec(refusal);
  expect((await request(advice)).text).toContain('Add db-password to home/mealie');
});
