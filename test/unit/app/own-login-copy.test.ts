import { once } from 'node:events';
import { expect, test, vi } from 'vitest';
import { surfaceThatCopies } from '../../../src/app/own-login/copy.ts';
import { botInstalled } from '../../../src/app/try/errors.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import { toStoredCard } from '../../../src/core/cards/stored-card.ts';

const line = 'chatelaine write kv/a --after 0 --from-secret a --for home/a';
const words = line.split(' ').slice(2);
const waiting = { state: 'working', title: 'Copy', awaitedCopy: words, lines: [[{ code: line }]] };

async function open(runWrite, recheck?) {
  const shown = [];
  const draw = async (_where, card) => void shown.push(card);
  const questions = { show: vi.fn() };
  const surface = surfaceThatCopies({ show: draw, update: draw }, runWrite, questions, recheck);
  await surface.show({}, waiting);
  return { shown, questions, update: (card) => surface.update({}, card, { final: false }) };
}

test.each([
  ['fails', { state: 'failure', title: 'Too late' }],
  ['gets another line', { ...waiting, lines: [], awaitedCopy: words.toSpliced(1, 0, 'KEY') }],
])('the copy’s question ends when its request %s', async (_what, card) => {
  const runWrite = vi.fn((_words, signal) => once(signal, 'abort').then(() => 1));
  const { shown, update } = await open(runWrite);
  void update({ ...waiting, awaitedCopy: [...words] });
  expect(runWrite.mock.lastCall[1].aborted).toBe(false);
  await update(card);
  expect(shown.at(-1)).toEqual(card);
  expect(JSON.stringify(shown.map(({ lines }) => lines))).not.toContain(line);
});

test('an internal error is shown without its message, and the line is printed', async () => {
  const { shown, questions, update } = await open(() => Promise.reject(new TypeError('a value')));
  await update(waiting);
  expect(questions.show.mock.lastCall[0].title).toMatch(/internal error: TypeError$/);
  expect(shown[0]).toEqual(waiting);
});

test('if a bot was installed during the question, the copy is refused, and the line isn’t printed', async () => {
  const allowed = [];
  const { shown, questions, update } = await open(
    async (_words, _signal, mayWrite) => allowed.push(await mayWrite()),
    () => Promise.reject(botInstalled('home')),
  );
  await update(waiting);
  expect(allowed).toEqual([false]);
  expect(JSON.stringify(questions.show.mock.calls)).toContain('bot manages the context home');
  expect(JSON.stringify(shown.map(({ lines }) => lines))).not.toContain(line);
});

test('a line that a card only shows isn’t run', async () => {
  const runWrite = vi.fn(async () => 0);
  const surface = surfaceThatCopies({ show: vi.fn() }, runWrite, { show: vi.fn() });
  await surface.show({}, { ...waiting, awaitedCopy: undefined });
  expect(runWrite).not.toHaveBeenCalled();
});

test('journals and JSON output don’t get the facts that only the terminal needs', () => {
  const stored = toStoredCard({ ...waiting, undo: botCommand('secret undo', { target: 'home/a' }) });
  expect(stored).toEqual({ state: 'working', title: 'Copy', lines: waiting.lines });
});
