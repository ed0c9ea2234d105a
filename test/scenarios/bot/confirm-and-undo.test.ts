/** Messages that wait for the user: the preview of a batch, and the command of an undo. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { panelsOf } from '../../../playground/stand-in-panels.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { ask, buttonsOf, cardsOf, press, pressAndSee } from './ask.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld({
    clock: fastClock(20),
    configuration: { operations: { leaseSeconds: 120 } },
  });
});
afterAll(() => world.close());

/** Presses a button, and waits until its message has no buttons left. */
async function closeBy(entry, label: string): Promise<string> {
  await press(world, entry, label);
  const message = () => cardsOf(world).find(({ ts }) => ts === entry.ts)!;
  await world.slack.until(() => buttonsOf(message()).length === 0, 'the message to close');
  return JSON.stringify(message());
}

test.for([
  ['the preview of a batch', 'rotate home/*', 'Nothing was changed.'],
  ['the preview of a leak', 'leaked media/jellyfin', 'This request didn’t record the leak'],
  ['a leak that is asked again', 'leaked media/sonarr --confirm --plan 0123456789ab', 'is on the to-do list'],
  ['a finding', 'rotate media/prowlarr --no-restart', 'Nothing was changed.'],
  ['a question about a key', 'rotate home/paperless', 'Nothing was changed.'],
])('cancelling %s only edits its message', async ([, line, state]) => {
  const { entry } = await ask(world, `/secret ${line}`);
  const before = cardsOf(world).length;
  const closed = await closeBy(entry, 'Cancel');
  expect(closed).toContain('Cancelled');
  expect(closed).toContain(state);
  expect(cardsOf(world)).toHaveLength(before);
});

test('a confirmed preview loses its button and no longer says what will happen', async () => {
  const { entry, text } = await ask(world, '/secret leaked media/radarr');
  expect(text).toContain('Chatelaine will replace');
  await pressAndSee(world, entry, buttonsOf(entry)[0].text.text);
  const preview = () => cardsOf(world).find(({ ts }) => ts === entry.ts)!;
  await expect.poll(() => preview().text).toContain('You confirmed `/secret leaked media/radarr`');
  expect(JSON.stringify(preview())).not.toContain('Chatelaine will replace');
  expect(buttonsOf(preview())).toEqual([]);
});

test('a question loses its buttons whichever answer is chosen', async () => {
  const { entry } = await ask(world, '/secret rotate home/paperless', { about: 'home/paperless' });
  const [choice] = buttonsOf(entry);
  expect(choice.action_id).not.toContain('confirm');
  expect(await closeBy(entry, choice.text.text)).toContain('You confirmed');
});

test('the playground offers a button that runs the rollback of a waiting undo', async () => {
  const value = () => world.kubernetes.secretValue('media', 'jellyfin-secret', 'api-key');
  const before = value();
  await ask(world, '/secret rotate media/jellyfin api-key', { about: 'media/jellyfin' });
  expect(value()).not.toBe(before);
  const undone = ask(world, '/secret undo media/jellyfin');
  const { rows } = panelsOf(world).find(({ id }) => id === 'undo')!;
  const row = await world.slack.until(() => rows()[0], 'the rollback button');
  await row.actions![0].run();
  expect((await undone).state).toBe('success');
  expect(value()).toBe(before);
  expect(rows()).toEqual([]);
});
