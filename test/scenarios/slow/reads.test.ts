/** A slow answer delays a decision, but doesn't change it. */

import { expect, test } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import { pause } from '../../../playground/kubernetes/controller.ts';
import { isWrite } from '../../support/latency.ts';
import { ask, buttonsOf, press } from '../bot/ask.ts';
import { app, inSlowWorld, rotate, rotated, type SlowWorld, undone } from './slow-world.ts';

const listsPods = ({ url }: Received): boolean => /\/namespaces\/media\/pods\?/.test(url);

/** Holds each of these requests until Vault has the new value. */
function delayBeforeWrite(world: SlowWorld, isHeld: (request: Received) => boolean, ms: number): void {
  const version = (): number => world.vault.versions(app)[0].version;
  const before = version();
  world.latency.onRequest = (request) => (version() === before && isHeld(request) ? pause(ms) : undefined);
}

test('a bad value is undone although each list of pods took 25 s before the write', () =>
  inSlowWorld({}, async (world) => {
    world.kubernetes.setBehavior(app, { crashes: 'on new value', crashAfterMs: 20_000 });
    delayBeforeWrite(world, listsPods, 25_000);
    await world.say(rotate);
    await pause(60_000);
    expect(await world.outcome()).toEqual(undone);
  }));

test('if the list of pods takes over 30 s, Slack asks, and the answer counts', () =>
  inSlowWorld({}, async (world) => {
    const old = world.value();
    delayBeforeWrite(world, listsPods, 35_000);
    const { entry, text } = await ask(world, rotate, { deadlineMs: 120_000 });
    expect(text).toContain('Can’t tell whether the workloads are healthy now');
    expect(world.value()).toBe(old);
    await press(world, entry, buttonsOf(entry)[0].text.text);
    await pause(120_000);
    expect(await world.outcome()).toMatchObject({ versions: 1, restarts: 1, wasRed: false });
  }));

test.each([
  ['the freezes', ({ url }: Received) => url.includes('/leases/') && url.includes('freeze')],
  ['the incidents', ({ url }: Received) => /\/leases\?.*incident/.test(url)],
  ['the secret’s metadata', ({ url }: Received) => url.endsWith(`/metadata/${app}`)],
  ['the user', ({ url }: Received) => url.includes('users.info')],
])('a rotation waits 20 s for %s', (_what, isAbout) =>
  inSlowWorld({}, async (world) => {
    const end = Date.now() + 20_000;
    let held = 0;
    world.latency.onRequest = async (request) => {
      if (!isAbout(request) || (request.server !== 'slack' && isWrite(request))) return;
      if (Date.now() < end) held += 1;
      await pause(end - Date.now());
    };
    await world.say(rotate);
    expect(await world.outcome()).toEqual(rotated);
    expect(held).toBeGreaterThan(0);
  }),
);
