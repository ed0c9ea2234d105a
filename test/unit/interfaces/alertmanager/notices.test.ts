import { expect, test, vi } from 'vitest';
import { replyFor } from '../../../../src/core/cards/card.ts';
import { notificationOf } from '../../../../src/engine/operation-message.ts';
import { Notices, withNotices } from '../../../../src/interfaces/alertmanager/notices.ts';

const terminal = { surface: 'terminal' };
const actor = { id: 'terminal', name: 'ada', surface: 'terminal' };
const crash = { state: 'failure', title: 'It crashes', lines: ['Why.', 'What to do.'], requestId: 'one' };

function open(slack?: object) {
  const notices = new Notices({ monotonic: () => 0 });
  return { surface: withNotices(slack, notices), cards: () => notices.all.map(({ card }) => card) };
}

test('an edit with bad news is one notice, despite its replies, and another request gets its own', async () => {
  const { surface, cards } = open();
  await surface.update(terminal, crash, { final: true });
  await surface.update(terminal, crash, { final: true });
  await surface.reply(terminal, notificationOf(crash, actor));
  await surface.reply(terminal, replyFor(actor, crash));
  await surface.update(terminal, { ...crash, requestId: 'two' }, { final: true });
  expect(cards()).toEqual([crash, { ...crash, requestId: 'two' }]);
});

test('a separate message that repeats an edit, as for a held merge, is no second notice', async () => {
  const { surface, cards } = open();
  await surface.update(terminal, crash, { final: false });
  await surface.show(terminal, { ...crash, lines: ['Why.'] }, undefined, 'is held');
  expect(cards()).toEqual([crash]);
});

test('progress and success need nobody', async () => {
  const { surface, cards } = open();
  const message = await surface.show({ surface: 'none' }, { state: 'working', title: 'Rotating' });
  await surface.update(message, { state: 'waiting', title: 'Waiting' }, { final: false });
  await surface.update(message, { state: 'success', title: 'Rotated' }, { final: true });
  expect(cards()).toEqual([]);
});

test('work from Slack stays in Slack, unless that is no longer configured', async () => {
  const [slack, message] = [{ update: vi.fn() }, { channel: 'C1', ts: '1' }];
  const [withSlack, without] = [open(slack), open()];
  for (const { surface } of [withSlack, without]) await surface.update(message, crash, { final: true });
  expect([slack.update.mock.calls.length, withSlack.cards(), without.cards()]).toEqual([1, [], [crash]]);
});
