/** When an answer in a trial's terminal counts. */

import { expect, test, vi } from 'vitest';
import { answerTimeoutMs, expiringQuestions } from '../../../../src/app/try/questions.ts';
import { untilAborted } from '../../../../src/core/async/promises.ts';
import { errorBeforeChange } from '../../../../src/core/errors.ts';
import type { Questions } from '../../../../src/interfaces/terminal/questions.ts';
import { manualClock } from '../../interfaces/slack/manual-clock.ts';

type Ask = (questions: Questions) => Promise<unknown>;

const choice = { label: 'Undo' };
const confirm: Ask = (questions) => questions.confirm('Rotate?');
const choose: Ask = (questions) => questions.choose([choice]);
const askHidden: Ask = (questions) => questions.askHidden('Value?');

const kinds = [
  { name: 'confirm', ask: confirm, answer: true },
  { name: 'choose', ask: choose, answer: choice },
  { name: 'askHidden', ask: askHidden, answer: 'value' },
];

const interrupted = errorBeforeChange({ code: 'stopping', activity: 'asking', problem: 'Ctrl-C', next: '' });
const expired = { code: 'asked-too-long-ago' };

/** Opens a question. `outcome` returns its answer or error, or `open` if it has neither yet. */
function openQuestion(ask: Ask) {
  const timers = manualClock();
  const wall = { now: 0 };
  const typed = Promise.withResolvers<unknown>();
  const ending = new AbortController();
  const stop = vi.fn<() => void>();
  const recheck = vi.fn(async (): Promise<void> => undefined);
  function open(signal: AbortSignal): Questions {
    // An abort fails like Ctrl-C here, so only the signal tells them apart.
    const read = () =>
      untilAborted(typed.promise, signal).catch((error: unknown) =>
        Promise.reject(signal.aborted ? interrupted : (error as Error)),
      );
    return { confirm: read, choose: read, askHidden: read } as unknown as Questions;
  }
  const clock = { ...timers, now: () => wall.now };
  const settled = ask(
    expiringQuestions({ questionsUntil: open, clock, ending: ending.signal, stop, recheck }),
  ).catch((error: unknown) => error);
  const outcome = (afterMs = 0) => Promise.race([settled, timers.advance(afterMs).then(() => 'open')]);
  return { wall, typed, ending, stop, recheck, outcome };
}

test.for(kinds)('an unanswered $name expires, without stopping the trial', async ({ ask }) => {
  const { outcome, stop } = openQuestion(ask);
  expect(await outcome(answerTimeoutMs - 1)).toBe('open');
  expect(await outcome(1)).toMatchObject(expired);
  expect(stop).not.toHaveBeenCalled();
});

test.for(kinds)('an answer to $name is rechecked before it counts', async ({ ask, answer }) => {
  const { wall, typed, recheck, outcome } = openQuestion(ask);
  await outcome();
  expect(recheck).not.toHaveBeenCalled();
  wall.now = answerTimeoutMs - 1;
  typed.resolve(answer);
  expect(await outcome()).toBe(answer);
  expect(recheck).toHaveBeenCalledOnce();
});

test('an answer doesn’t count if the laptop slept past the deadline', async () => {
  const { wall, typed, outcome } = openQuestion(confirm);
  wall.now = answerTimeoutMs;
  typed.resolve(true);
  expect(await outcome()).toMatchObject(expired);
});

test('a failed recheck overrides the answer', async () => {
  const { typed, recheck, outcome } = openQuestion(confirm);
  const error = new Error('another Vault');
  recheck.mockRejectedValue(error);
  typed.resolve(true);
  expect(await outcome()).toBe(error);
});

test('a negative answer isn’t rechecked', async () => {
  const { typed, recheck, outcome } = openQuestion(confirm);
  typed.resolve(false);
  expect(await outcome()).toBe(false);
  expect(recheck).not.toHaveBeenCalled();
});

test.for([
  { name: 'Ctrl-C stops', error: interrupted, stops: 1 },
  { name: 'another error doesn’t stop', error: new Error('read failed'), stops: 0 },
])('$name the trial', async ({ error, stops }) => {
  const { typed, stop, outcome } = openQuestion(confirm);
  typed.reject(error);
  expect(await outcome()).toBe(error);
  expect(stop).toHaveBeenCalledTimes(stops);
});

test('the end of the trial closes an open question', async () => {
  const { ending, outcome } = openQuestion(confirm);
  const reason = new Error('a bot was installed');
  ending.abort(reason);
  expect(await outcome()).toBe(reason);
});
