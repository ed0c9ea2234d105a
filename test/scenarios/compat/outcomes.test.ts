/*
 * A command line that worked in the newest release has the same exit code, outcome and writes, unless its break is listed.
 * `npm run freeze` records those for the current code, which also shows that it will work on the day of a release.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { brokenLines } from './outcomes/compare.ts';
import { intendedBreaks } from './outcomes/intended-breaks.ts';
import { newestRelease, openRelease } from './support/releases.ts';

test('the current code can be frozen, and every line of the newest release does what it did', async ({
  signal,
}) => {
  const parent = mkdtempSync(join(tmpdir(), 'chatelaine-frozen-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const script = join(import.meta.dirname, 'freeze', 'main.ts');
  await promisify(execFile)(process.execPath, [script, 'next', parent], { signal });

  const [previous, next] = [newestRelease(), openRelease('next', join(parent, 'next'))];
  expect.soft(brokenLines(previous.read('outcomes'), next.read('outcomes'), intendedBreaks)).toEqual([]);

  const filesIn = (directory: string): unknown[] => readdirSync(directory, { recursive: true });
  expect(filesIn(next.directory)).toEqual(expect.arrayContaining(filesIn(previous.directory)));
  const commandsOf = ({ read }: typeof next): string[] =>
    Object.values(read('commands')).map(({ command }) => command);
  expect(commandsOf(next)).toEqual(expect.arrayContaining(commandsOf(previous)));
}, 1_800_000);

const wrote = { exitCode: 0, outcome: 'done', writes: ['value shop/web#token'] };
const refused = { exitCode: 1, outcome: 'refused', writes: [] };
const listed = { line: { ...refused, gain: 'It keeps the only copy of a value.' } };

test.each([
  { when: 'it does the same', now: wrote, breaks: {}, isBroken: false },
  { when: 'it is refused', now: refused, breaks: {}, isBroken: true },
  { when: 'its refusal is listed', now: refused, breaks: listed, isBroken: false },
  { when: 'another result is listed', now: { ...refused, exitCode: 2 }, breaks: listed, isBroken: true },
  {
    when: 'it is listed, but does the same',
    now: wrote,
    breaks: { line: { ...wrote, gain: '' } },
    isBroken: true,
  },
])('a line is reported if $when: $isBroken', ({ now, breaks, isBroken }) => {
  expect(brokenLines({ line: wrote }, { line: now }, breaks)).toHaveLength(isBroken ? 1 : 0);
});
