/** How a trial's direct messages get through a Slack outage. */

import { expect, test, vi } from 'vitest';
import { DirectMessages } from '../../../../src/app/try/direct-messages.ts';
import type { Card } from '../../../../src/core/cards/card.ts';
import { type ErrorCode, errorBeforeChange } from '../../../../src/core/errors.ts';
import type { Surface } from '../../../../src/core/ports/surface.ts';
import { manualClock } from '../../interfaces/slack/manual-clock.ts';

const alert: Card = { state: 'failure', title: 'Sealed' };
const progress: Card = { state: 'working', title: 'Rotating' };
const result: Card = { state: 'success', title: 'Rotated' };

function setUp(failure?: ErrorCode) {
  const clock = manualClock();
  const slack = { failure };
  const delivered: Card[] = [];
  const lost: Card[] = [];
  async function deliver(card: Card): Promise<void> {
    if (slack.failure)
      throw errorBeforeChange({ code: slack.failure, activity: 'posting', problem: 'it failed', next: '' });
    delivered.push(card);
  }
  const show = vi.fn<Surface['show']>(async (_place, card) => {
    await deliver(card);
    return { ts: String(delivered.length) };
  });
  const update = vi.fn<Surface['update']>((_message, card) => deliver(card));
  const messages = new DirectMessages({
    surface: { show, update },
    person: { id: 'U1', name: 'alice', surface: 'slack' },
    clock,
    onLost: (card) => void lost.push(card),
  });
  return { clock, slack, delivered, lost, show, update, messages };
}

test('cards from an outage arrive in order once Slack is back', async () => {
  const { clock, slack, delivered, lost, messages } = setUp('slack-unreachable');
  const edit = messages.post(progress);
  messages.post(alert);
  await clock.advance(120_000);
  slack.failure = undefined;
  edit(result);
  await clock.advance(10_000);
  expect(delivered).toEqual([progress, alert, result]);
  expect(lost).toEqual([]);
});

test('a retry reuses the message’s name, so that Slack doesn’t show it twice', async () => {
  const { clock, show, messages } = setUp('slack-unreachable');
  messages.post(alert);
  await clock.advance(2_000);
  const [first, second] = show.mock.calls.map(([, , , name]) => name);
  expect(first).toBeDefined();
  expect(second).toBe(first);
});

test('an edit replaces its own message, and only a result is final', async () => {
  const { clock, update, messages } = setUp();
  const edit = messages.post(progress);
  messages.post(alert);
  edit(progress);
  edit(result);
  await clock.advance(0);
  expect(update.mock.calls.map(([message, , change]) => [message, change])).toEqual([
    [{ ts: '1' }, { final: false, reopen: true }],
    [{ ts: '1' }, { final: true, reopen: true }],
  ]);
});

test('a refused card is reported as lost unless it is progress, and later cards still arrive', async () => {
  const { clock, slack, delivered, lost, messages } = setUp('slack-refused');
  const edit = messages.post(progress);
  messages.post(alert);
  await clock.advance(0);
  slack.failure = undefined;
  edit(result);
  await clock.advance(0);
  expect(lost).toEqual([alert]);
  expect(delivered).toEqual([result]);
});

test('closing waits for a short outage to end', async () => {
  const { clock, slack, delivered, messages } = setUp('slack-unreachable');
  messages.post(alert);
  void messages.close();
  await clock.advance(1_000);
  slack.failure = undefined;
  await clock.advance(7_000);
  expect(delivered).toEqual([alert]);
});

test('closing reports the undelivered cards before it returns', async () => {
  const { clock, lost, messages } = setUp('slack-unreachable');
  messages.post(alert);
  messages.post(result);
  const lostAtClose = messages.close().then(() => [...lost]);
  await clock.advance(10_000);
  expect(await lostAtClose).toEqual([alert, result]);
});

test('a request that hangs blocks neither the caller nor closing', async () => {
  const { clock, show, messages } = setUp();
  show.mockReturnValue(new Promise(() => undefined));
  const edit = messages.post(progress);
  expect(edit(result)).toBeUndefined();
  const closed = messages.close().then(() => 'closed');
  expect(await Promise.race([closed, clock.advance(10_000)])).toBe('closed');
});
