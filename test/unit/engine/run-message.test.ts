import { expect, test, vi } from 'vitest';
import { RunMessage } from '../../../src/engine/run-message.ts';
import { onlyView } from '../../support/fleet-of-one.ts';
import { manualClock } from '../interfaces/slack/manual-clock.ts';

/** Returns a message whose card has this many steps, after its first update. */
async function messageWith(length: number, card = { state: 'working' }) {
  const clock = manualClock();
  const update = vi.fn(async () => undefined);
  const call = { signal: new AbortController().signal, requestId: 'r' };
  const steps = Array.from({ length }, () => ({ text: 'a step', state: 'waiting' }));
  const entry = { phase: 'working', messageRef: { id: '1' }, actor: { id: 'U1' } };
  const message = new RunMessage(
    { clock, surface: { update }, ...onlyView({ permissions: { may: () => true } } as never) } as never,
    { card: () => ({ ...card, title: 'Working', steps }) } as never,
    { entry } as never,
    { call, shutdownCall: call, state: () => ({}), elapsedMs: () => 0, logFields: () => ({}) },
  );
  message.showProgress();
  await clock.advance(0);
  return { clock, update, entry, message };
}

test.each([
  [50, 0],
  [51, 1_000],
  [1_000, 5_000],
])('changes to a card with %i steps share one update, after %i ms', async (length, pauseMs) => {
  const { clock, update, message } = await messageWith(length);
  message.showProgress();
  message.showProgress();
  if (pauseMs > 0) await clock.advance(pauseMs - 1);
  expect(update).toHaveBeenCalledTimes(1);
  await clock.advance(1);
  expect(update).toHaveBeenCalledTimes(2);
});

test('a delayed update is dropped once the operation has ended', async () => {
  const { clock, update, entry, message } = await messageWith(1_000);
  message.showProgress();
  entry.phase = 'ended';
  await clock.advance(60_000);
  expect(update).toHaveBeenCalledTimes(1);
});

test('only the update that first shows a result is urgent', async () => {
  const card = { state: 'working' };
  const { clock, update, message } = await messageWith(1, card);
  for (const state of ['success', 'success', 'working', 'failure']) {
    card.state = state;
    message.showProgress();
    await clock.advance(0);
  }
  expect(update.mock.calls.map((call) => call[2].isUrgent)).toEqual([false, true, false, false, true]);
});
