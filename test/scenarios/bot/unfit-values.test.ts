/** A kept value that expires or leaks while its pull request waits. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { pageOnLoopback } from '../../../playground/configuration.ts';
import { requestReconcile } from '../../../playground/kubernetes/flux/reconcile.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { untilPasses } from '../../support/until.ts';
import { ask, cardsOf } from './ask.ts';
import { follow, goLive, merge } from './pull-requests.ts';

let world: BotWorld;
beforeAll(async () => {
  world = await startBotWorld({ configuration: await pageOnLoopback() });
});
afterAll(() => world.close());

const request = (line: string) => ask(world, `/secret ${line} --confirm`, { about: 'waiting for approval' });
const reconcile = () => requestReconcile(world.kubernetes, world.kubernetes.objects('GitRepository')[0]);
const links = () => JSON.stringify(cardsOf(world)).match(/http:[^"]+\/value\/[\w-]{43}/g) ?? [];

async function keep(target: string, key: string): Promise<void> {
  await goLive(world, `/secret new ${target} ${key}`);
  await goLive(world, `/secret remove ${target} ${key} --confirm`);
}

async function mark(path: string, key: string, facts = 'leaked:2026-01-01T00:00:00Z'): Promise<void> {
  const newest = world.vault.versions(path)[0].version;
  const response = await fetch(`${world.vault.url}/v1/kv/metadata/${path}`, {
    method: 'PATCH',
    headers: { 'X-Vault-Token': world.vault.rootToken, 'Content-Type': 'application/merge-patch+json' },
    body: JSON.stringify({ custom_metadata: { 'chatelaine-values': `${key}=${newest}-${newest}|${facts}` } }),
  });
  expect(response.ok).toBe(true);
}

/** Runs the `set` command that a message ends a line with, and enters its values. */
async function followAdvice({ text: advice }): Promise<void> {
  const [text, keys] = /\/secret set \S+((?: (?!by\b)[\w-]+)+)/.exec(advice);
  const earlier = links();
  await world.slack.say({ user: people.admin, channel: channels.platform, text });
  const link = await world.slack.until(() => links().find((each) => !earlier.includes(each)), text, 60_000);
  const body = new FormData();
  for (const index of keys.trim().split(' ').keys()) body.set(`line-${index}`, `entered-value-${index}`);
  await (await fetch(link)).text();
  await (await fetch(link, { method: 'POST', body })).text();
}

test('the open pull request says so, until the value is replaced', async () => {
  await keep('media/jellyfin', 'one-key');
  const opened = await request('new media/jellyfin one-key');
  await mark('media/jellyfin', 'one-key');
  const warned = await follow(world, opened, /one-key needs a new value[^]*has leaked/);
  expect(warned.state).toBe('warning');
  await untilPasses(async () => expect((await world.say('/secret todo')).text).toContain('reads a value'));
  await followAdvice(warned);
  await follow(world, opened, /waiting for approval/);
  await goLive(world, opened);
  expect(world.kubernetes.secretValue('media', 'jellyfin-secret', 'one-key')).toBe('entered-value-0');
});

test('after a merge, a new secret isn’t deployed by the bot, and its value can be replaced', async () => {
  await goLive(world, '/secret new home/wiki api-key');
  await goLive(world, '/secret remove home/wiki --confirm');
  world.vault.undelete('home/wiki', 1);
  const opened = await request('new home/wiki api-key session-key');
  await mark('home/wiki', 'api-key');
  await merge(world, opened, /merged, but api-key needs a new value/);
  expect(world.kubernetes.object('ExternalSecret', 'home', 'wiki')).toBeUndefined();
  reconcile();
  const result = await follow(world, opened, /^\W*🟠[^]*merged, but[^]*Replace it: /u);
  await followAdvice(result);
  await untilPasses(() =>
    expect(world.kubernetes.secretValue('home', 'wiki-secret', 'api-key')).toBe('entered-value-0'),
  );
});

test('it is asked for together with a value that is entered after the merge', async () => {
  await keep('media/radarr', 'two-key');
  const opened = await request('new media/radarr two-key DB_PORT');
  await mark('radarr', 'two-key', 'expires:2020-01-01');
  await followAdvice(await merge(world, opened, /needs values[^]*has expired/));
  await follow(world, opened, /have been added/);
  expect(world.kubernetes.secretValue('media', 'radarr-secret', 'two-key')).toBe('entered-value-1');
});
