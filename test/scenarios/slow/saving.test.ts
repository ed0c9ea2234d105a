/** A request from Slack that takes long to save is acknowledged, and runs once. */

import { expect, test } from 'vitest';
import { pause } from '../../../playground/kubernetes/controller.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { profiles } from '../../support/latency.ts';
import { inSlowWorld, rotate, rotated, type SlowWorld } from './slow-world.ts';

/** Holds every attempt to save the first request, until this time after the first attempt. */
function delayFirstSave({ latency }: SlowWorld, ms: number): void {
  let first: { readonly name: string; readonly saved: Promise<void> } | undefined;
  latency.onRequest = ({ method, url, body }) => {
    const name = method === 'POST' && url.includes('/leases') ? JSON.parse(body).metadata.name : '';
    if (!name.startsWith('op-')) return undefined;
    first ??= { name, saved: pause(ms) };
    return name === first.name ? first.saved : undefined;
  };
}

test.each([2, 8, 20, 45])('a save that takes %i s gets no red reply', (seconds) =>
  inSlowWorld({ profile: profiles.home }, async (world) => {
    delayFirstSave(world, seconds * 1000);
    await world.say(rotate);
    expect(await world.outcome()).toEqual(rotated);
  }),
);

test.each([
  ['runs', 15],
  ['has ended', 45],
])('a retyped rotation rotates once, if the first request is saved when the second %s', (_when, seconds) =>
  inSlowWorld({ profile: profiles.home }, async (world) => {
    delayFirstSave(world, seconds * 1000);
    await world.say(rotate);
    await pause(5000);
    await world.say(rotate);
    expect(await world.outcome()).toEqual({ ...rotated, titles: expect.arrayContaining(rotated.titles) });
  }),
);

test('a freeze says that it isn’t in force until it is saved', () =>
  inSlowWorld({ profile: profiles.home }, async (world) => {
    const shown = () => world.slack.conversation(people.admin, channels.platform).map(({ text }) => text);
    delayFirstSave(world, 20_000);
    await world.say('/secret freeze --reason audit');
    await pause(5000);
    expect(JSON.stringify(world.slack.conversation(people.admin, channels.platform))).toContain(
      'isn’t in force',
    );
    expect(await world.outcome()).toMatchObject({ wasRed: false });
    expect(shown()).toEqual([expect.stringMatching(/froze/i)]);
  }));
