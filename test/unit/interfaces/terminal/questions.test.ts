import { PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { openQuestions } from '../../../../src/interfaces/terminal/questions.ts';
import { discardedNotice } from '../../../../src/interfaces/terminal/quiet-input.ts';

/** `early` is in the terminal's buffer before the question, and `reply` is typed at the prompt. */
async function confirm(early: string, reply: string) {
  const input = Object.assign(new PassThrough(), { isTTY: true });
  let screen = '';
  const write = (text: string): void => {
    screen += text;
    if (text === '> ') setImmediate(() => input.write(reply));
  };
  input.write(early);
  const { signal } = new AbortController();
  const options = { input, write, signal, hasPerson: true, style: {}, clock: { sleep: () => turn() } };
  const answer = await openQuestions({ ...options, interrupted: () => new Error('stopped') }).confirm('Go?');
  return { answer, isReported: screen.includes(discardedNotice) };
}

test.each([
  ['', 'y\r', { answer: true, isReported: false }],
  ['y\r', 'n\r', { answer: false, isReported: true }],
  ['', 'y\rnext command\r', { answer: true, isReported: true }],
])('a question after %j, with the reply %j', async (early, reply, expected) => {
  expect(await confirm(early, reply)).toEqual(expected);
});
