/** Runs each command that a guide shows with its output, in the playground's scene. */

import { globSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Scene } from '../../../playground/scene.ts';
import { openStandInScene } from '../../../playground/stand-in-scene.ts';
import { type Bot, startBot } from '../../../src/app.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { createLog } from '../../../src/core/log.ts';
import { loadConfiguration } from '../../../src/setup/config/load.ts';
import { version } from '../../../src/version.ts';
import { until } from '../../support/until.ts';
import { ask } from '../bot/ask.ts';
import { correctSample, isUpdating, updateSample } from './samples.ts';

/** These pages need an untouched playground. History then continues from the rotation. */
const first = ['docs/review.md', 'docs/troubleshooting.md', 'docs/leaks.md', 'docs/rotation.md'];
/** A thaw is announced a moment later, which would be taken for the next command's reply. */
const last = 'docs/freezes.md';
const pages = [
  ...first,
  ...globSync('docs/**/*.md', { exclude: [...first, last, 'docs/everyday.md'] }).toSorted(),
  last,
];

const examples = pages.flatMap((page) =>
  [...readFileSync(page, 'utf8').matchAll(/^(\/.+)\n```\n```text\n([^`]+)```/gm)].map(
    ([, command, sample]) => [page, command, sample],
  ),
);

let scene: Scene;
let bot: Bot;

beforeAll(async () => {
  scene = await openStandInScene({
    rateLimits: false,
    timing: { reconcileMs: 20, spreadMs: 10, rolloutMs: 50, reloaderMs: 20 },
    configuration: { limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 } },
  });
  const loaded = loadConfiguration(scene.config, { env: scene.env });
  bot = await startBot({ loaded, clock: systemClock, log: createLog('error', version), version });
  await until('the bot is ready', () => bot.problems().length === 0);
});

afterAll(async () => {
  await bot.close();
  await scene.close();
});

test('finds the examples', () => {
  expect(examples.length).toBeGreaterThan(20);
});

test.each(examples)('%s: %s (see test/README.md to update it)', async (page, command, sample) => {
  if (command.includes('home/notebook')) await deployNewApp();
  // An alert has no request ID, and neither has a freeze.
  const { text } = await ask(scene, command, { about: page === last ? command.split(' ')[2] : 'Request ' });
  const shown = text.split('\n').map((line) => line.replace(/^ {2}/, ''));
  if (isUpdating) updateSample(page, sample, shown);
  else expect(sample, text).toBe(correctSample(sample, shown));
});

async function deployNewApp(): Promise<void> {
  await scene.switches.find(({ id }) => id === 'new-app')?.set(true);
  await expect
    .poll(async () => (await ask(scene, '/secret list --failing', { about: 'Request ' })).text, {
      interval: 500,
    })
    .toContain('home/notebook');
}
