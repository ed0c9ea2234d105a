/** The line that a whole bot prints on the playground's servers. */

import { expect, onTestFinished, test } from 'vitest';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { lineIn, runInWorld } from '../../support/run-line.ts';
import { ask, cardsOf } from './ask.ts';

test('the line for one key is short, and finishes a `set`', async () => {
  const world = await startBotWorld();
  onTestFinished(() => world.close());
  const result = ask(world, '/secret set media/sonarr SONARR_API_KEY');
  const shown = () => cardsOf(world).map((each) => showEntry(each, namesOf(world.slack)));
  const text = await world.slack.until(() => shown().find((each) => each.includes('--request')), 'the line');
  expect(lineIn(text).length).toBeLessThan(120);
  const ran = await runInWorld(world, text, { types: ['0123456789abcdef0123456789abcdef'] });
  expect(ran).toEqual({ code: 0, text: expect.not.stringMatching(/can’t check/i) });
  expect((await result).text).toContain('Set SONARR_API_KEY in media/sonarr');
});
