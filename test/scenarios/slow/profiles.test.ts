/** A slow network or disk only makes a change slower. */

import { expect, test } from 'vitest';
import { pause } from '../../../playground/kubernetes/controller.ts';
import { profiles } from '../../support/latency.ts';
import { app, inSlowWorld, rotate, rotated, undone } from './slow-world.ts';

const cases = Object.entries(profiles).flatMap(([name, profile]) =>
  ('stalls' in profile ? [] : [0]).map((seconds) => [name, seconds, profile] as const),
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
