/** A slow network or disk only makes a change slower. */

import { expect, test } from 'vitest';
import { pause } from '../../../playground/kubernetes/controller.ts';
import { profiles } from '../../support/latency.ts';
import { sample } from '../../support/sample.ts';
import { app, inSlowWorld, rotate, rotated, undone } from './slow-world.ts';

/** How long after the start the command is sent, which decides the steps that the SD card's stalls hit. */
const startSeconds = sample([0, 10, 20, 25, 30, 35, 40, 45, 50, 55, 60, 65], (each) => each % 25 === 0);

const cases = Object.entries(profiles).flatMap(([name, profile]) =>
  ('stalls' in profile ? startSeconds : [0]).map((seconds) => [name, seconds, profile] as const),
);

test.each(cases)('%s, after %i s: a good value is rotated', (_name, seconds, profile) =>
  inSlowWorld({ profile }, async (world) => {
    await pause(seconds * 1000);
    await world.say(rotate);
    expect(await world.outcome()).toEqual(rotated);
  }),
);

test.each(cases)('%s, after %i s: a bad value is undone', (_name, seconds, profile) =>
  inSlowWorld({ profile }, async (world) => {
    world.kubernetes.setBehavior(app, { crashes: 'on new value', crashAfterMs: 20_000 });
    await pause(seconds * 1000);
    await world.say(rotate);
    expect(await world.outcome()).toEqual(undone);
  }),
);
