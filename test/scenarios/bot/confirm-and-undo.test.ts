/** Messages that wait for the user: the preview of a batch, and the command of an undo. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { panelsOf } from '../../../playground/stand-in-panels.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { ask, buttonsOf, cardsOf, pressAndSee } from './ask.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld({
    clock: fastClock(20),
    configuration: { operations: { leaseSeconds: 120 } },
  });
});
afterAll(() => world.close());

test('a confirmed preview loses its button and no longer says what will happen', async () => {
  const { entry, text } = await ask(world, '/secret leaked media/radarr');
  expect(text).toContain('Chatelaine will replace');
  await pressAndSee(world, entry, buttonsOf(entry)[0].text.text);
  const preview = () => cardsOf(world).find(({ ts }) => ts === entry.ts)!;
  await expect.poll(() => preview().text).toContain('You confirmed `/secret leaked media/radarr`');
  expect(JSON.stringify(preview())).not.toContain('Chatelaine will replace');
  expect(buttonsOf(preview())).toEqual([]);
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
