/** What a batch, `/secret leaked` and a rotation across clusters do when simulated pods crash. */

import { describe, expect, test } from 'vitest';
import type { AppBehavior } from '../../../playground/kubernetes/pods/behavior.ts';
import { people } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry, stateOf } from '../../../playground/text-client.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { startFleetWorld } from '../../support/fleet-world.ts';
import { waitFor } from '../../support/until.ts';
import { withApps } from './apps.ts';
import { ask, buttonsOf, cardsOf } from './ask.ts';

type World = Parameters<typeof cardsOf>[0];

const names = ['a', 'b', 'c', 'd'];

const cause = /Container app in pod \S+ crashed with exit code 1/;

async function open(
  onTestFinished: (close: () => Promise<void>) => void,
  behaviors: Readonly<Record<string, AppBehavior>>,
  limits = {},
) {
  const world = await startBotWorld({
    ...withApps(names.map((name) => ({ name: `app-${name}`, hasProbe: false }))),
    limits: { rolloutSeconds: 60, syncSeconds: 60, ...limits },
  });
  onTestFinished(() => world.close());
  for (const [name, behavior] of Object.entries(behaviors))
    world.kubernetes.setBehavior(`media/app-${name}`, behavior);
  const having = (matches: (path: string) => boolean) =>
    names.filter((name) => matches(`media/app-${name}`)).join('');
  return {
    world,
    written: () => having((path) => world.vault.read(path)?.version === 2),
    deleted: () => having((path) => world.vault.read(path, 1)?.deleted === true),
  };
}

const labelsOf = (entry: Parameters<typeof buttonsOf>[0]) => buttonsOf(entry).map(({ text }) => text.text);

const notification = (world: World) =>
  world.slack.until(
    () =>
      cardsOf(world).find(
        ({ threadTs, text }) =>
          threadTs && stateOf(text) === 'failure' && text.includes(`<@${people.admin}>`),
      ),
    'a red reply that mentions the requester',
    60_000,
  );

/** Waits until the bot watches the pods, starts a crash, and returns the corrected message from the next bot pod. */
async function crashAfterwards(world: World & Awaited<ReturnType<typeof startBotWorld>>, crash: () => void) {
  const isWatching = () => world.transcript.some(({ body }) => body.includes('\\"watch\\":'));
  await waitFor(isWatching, 'the watch', 60_000);
  await world.restart();
  crash();
  await notification(world);
  const red = await world.slack.until(
    () => cardsOf(world).find(({ threadTs, text }) => threadTs === undefined && stateOf(text) === 'failure'),
    'a red message',
    60_000,
  );
  return showEntry(red, namesOf(world.slack));
}

describe.concurrent('an app that crashes with its new value', () => {
  const crashing = { b: { crashes: 'on new value' } } as const;

  test('stops a batch, whose red message names it and offers undo', async ({ onTestFinished }) => {
    const { world, written } = await open(onTestFinished, crashing, { settleSeconds: 5 });
    const { state, text, entry } = await ask(world, '/secret rotate media/app-* --confirm');
    expect(state).toBe('failure');
    expect(text).toMatch(/^.*Deployment media\/app-b crashes with the new value/);
    expect(text).toMatch(cause);
    expect(written()).toBe('ab');
    expect(labelsOf(entry)).toEqual(expect.arrayContaining(['Undo media/app-b', 'Continue']));
    await notification(world);
  });

  test('keeps its leaked version, without undo, and no further wave starts', async ({ onTestFinished }) => {
    const { world, written, deleted } = await open(onTestFinished, crashing, { settleSeconds: 5 });
    const { state, text, entry } = await ask(world, '/secret leaked media/app-* --confirm');
    expect(state).toBe('failure');
    expect(text).toMatch(/^.*Deployment media\/app-b crashes with the new value/);
    expect(text).toMatch(cause);
    expect([written(), deleted()]).toEqual(['abc', 'ac']);
    expect(labelsOf(entry).join()).not.toContain('Undo');
  });

  test('after the batch has ended turns its message red', async ({ onTestFinished }) => {
    const { world } = await open(onTestFinished, {}, { watchSeconds: 3600 });
    expect((await ask(world, '/secret rotate media/app-* --confirm')).state).toBe('success');
    const text = await crashAfterwards(world, () =>
      world.kubernetes.setBehavior('media/app-b', { crashes: 'always' }),
    );
    expect(text).toMatch(/^.*Deployment media\/app-b crashes with the new value/);
    expect(text).toMatch(cause);
  });
});

test.concurrent.for([
  ['its restart is reverted', { revertsRestarts: true }, /restart was reverted/],
  ['its old pod never stops', { terminationMs: Infinity }, /is still terminating with the old value/],
] as const)('an app keeps its leaked version if %s', async ([, behavior, why], { onTestFinished }) => {
  const { world, written, deleted } = await open(onTestFinished, { a: behavior }, { rolloutSeconds: 10 });
  const { state, text } = await ask(world, '/secret leaked media/app-* --confirm');
  expect(state).toBe('failure');
  expect(text).toMatch(why);
  expect([written(), deleted()]).toEqual(['a', '']);
});

describe.concurrent('a secret with its own value in each cluster', () => {
  const line = '/secret rotate media/jellyfin api-key';

  test('is red if the app crashes in the second cluster', async ({ onTestFinished }) => {
    const world = await startFleetWorld({ shape: 'vault-per-cluster', limits: { rolloutSeconds: 60 } });
    onTestFinished(() => world.close());
    world.production.kubernetes.setBehavior('media/jellyfin', { crashes: 'on new value' });
    const { state, text, entry } = await ask(world, line);
    expect(state).toBe('failure');
    expect(text).toMatch(/^.*Deployment production:media\/jellyfin crashes/);
    expect(labelsOf(entry)).toContain('Undo');
    await notification(world);
  });

  test('turns red if the app crashes in the first cluster afterwards', async ({ onTestFinished }) => {
    const limits = { rolloutSeconds: 60, watchSeconds: 3600 };
    const world = await startFleetWorld({ shape: 'vault-per-cluster', limits });
    onTestFinished(() => world.close());
    expect((await ask(world, line)).state).toBe('success');
    const crash = () => world.staging.kubernetes.setBehavior('media/jellyfin', { crashes: 'always' });
    expect(await crashAfterwards(world, crash)).toMatch(/^.*Deployment staging:media\/jellyfin crashes/);
  });
});
