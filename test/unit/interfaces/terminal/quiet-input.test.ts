import { PassThrough } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { discardedNotice, QuietInput } from '../../../../src/interfaces/terminal/quiet-input.ts';

function afterQuestion() {
  const terminal = Object.assign(new PassThrough(), { setRawMode: vi.fn().mockReturnThis() });
  const [raise, tell] = [vi.fn(), vi.fn()];
  const input = new QuietInput(terminal, tell, raise);
  input.setRawMode(true);
  input.setRawMode(false);
  return { terminal, input, raise, tell, type: (text) => terminal.emit('data', Buffer.from(text)) };
}

test('the echo stays off after a question, and Ctrl-C still interrupts', () => {
  const { terminal, raise, type } = afterQuestion();
  expect(terminal.setRawMode.mock.calls).toEqual([[true]]);
  type('\u0003');
  expect(terminal.setRawMode).toHaveBeenLastCalledWith(false);
  expect(raise).toHaveBeenCalledWith('SIGINT');
});

test('a prompt gets no part of a line that began before it', () => {
  const { input, tell, type } = afterQuestion();
  type('ear');
  input.setRawMode(true);
  type('ly\r');
  expect(tell).toHaveBeenCalledOnce();
  type('value\r');
  expect(String(input.read())).toBe('value\r');
});

test.each([
  ['next command\r', 1],
  ['\r', 0],
])('discarding %j is reported %i times', (text, count) => {
  const { input, tell, type } = afterQuestion();
  type(text);
  input.reportDiscarded();
  input.reportDiscarded();
  expect(tell.mock.calls).toEqual(Array.from({ length: count }, () => [discardedNotice]));
});
