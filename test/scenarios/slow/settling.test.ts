/** A stall neither hides a failing app, nor keeps a rotation waiting for ever. */

import { describe, expect, test } from 'vitest';
import { pause } from '../../../playground/kubernetes/controller.ts';
import { type Profile, profiles, type Stall } from '../../support/latency.ts';
import { app, inSlowWorld, rotate, rotated, type SlowWorld, undone, until } from './slow-world.ts';

/** Resolves with the new value once a container has it. */
async function rotateUntilRunning({ say, value, kubernetes }: SlowWorld): Promise<string> {
  const old = value();
  await say(rotate);
  await until('the new pod runs', () => value() !== old && kubernetes.valuesOf(app).includes(value()));
  return value();
}

/** Crashes the app just before its settle time would end. */
async function crashLate(world: SlowWorld, stall: Stall): Promise<void> {
  const bad = await rotateUntilRunning(world);
  await pause(25_000);
  world.latency.stall({ ...stall, kubeletLagMs: 10_000 });
  await pause(3000);
  world.kubernetes.setBehavior(app, { crashes: (values) => Object.values(values).includes(bad) });
}

describe.each([
  ['all requests', 7000],
  ['all requests', 12_000],
  ['writes', 7000],
  ['writes', 12_000],
] as const)('if %s stall for %i ms over the end of the settle time', (holds, ms) => {
  test('an app that keeps crashing is never green', () =>
    inSlowWorld({ profile: profiles.home }, async (world) => {
      await crashLate(world, { ms, holds });
      expect(await world.outcome()).toEqual(undone);
    }));

  test('the result mentions a single crash', () =>
    inSlowWorld({ profile: profiles.home }, async (world) => {
      await crashLate(world, { ms, holds });
      await pause(10);
      world.kubernetes.setBehavior(app, {});
      expect(await world.outcome()).toEqual(rotated);
      const texts = world.slack.history.flatMap(({ versions }) => versions.map(({ text }) => text));
      expect(texts.find((text) => text.startsWith('✅'))).toContain('was restarted (exit code 1)');
    }));
});

function rotateWithStuckRollout(profile: Profile) {
  const options = { profile, limits: { rolloutSeconds: 40 }, timing: { progressDeadlineMs: 3_600_000 } };
  return inSlowWorld(options, async (world) => {
    world.kubernetes.setBehavior(app, { pullMs: Number.POSITIVE_INFINITY });
    await world.say(rotate);
    return world.outcome();
  });
}

test.each(['all requests', 'writes'] as const)(
  'a stuck rollout times out while %s keep stalling',
  async (holds) => {
    const calm = await rotateWithStuckRollout(profiles.home);
    expect(calm).toMatchObject({ wasGreen: false, takeovers: 0 });
    const stalls = { ms: 11_000, everyMs: 35_000, holds };
    expect(await rotateWithStuckRollout({ ...profiles.home, stalls })).toEqual(calm);
  },
);
