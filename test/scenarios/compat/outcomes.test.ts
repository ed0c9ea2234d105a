/*
 * A command line that worked in a release still has the same exit code, outcome and writes. `npm run freeze` records
 * those for the current code, which also shows that it won't turn out to be broken on the day of a release.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { brokenLines } from './outcomes/compare.ts';
import { newestRelease, openRelease, releases } from './support/releases.ts';

const capturedSeparately = [
  'issuers-and-marks',
  'todo-metadata',
  'logins-and-leaks',
  'states-and-incidents',
  'holds-and-answers',
  'first-values-and-restores',
  'gate-and-unread-paths',
  'receipts-and-references',
  'restarts-and-own-leaks',
].map((name) => `stored/${name}.json`);

test('the current code can be frozen, and every line of every release does what it did', async ({
  signal,
}) => {
  const parent = mkdtempSync(join(tmpdir(), 'chatelaine-frozen-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const script = join(import.meta.dirname, 'freeze', 'main.ts');
  await promisify(execFile)(process.execPath, [script, 'next', parent], { signal });

  const [previous, next] = [newestRelease(), openRelease('next', join(parent, 'next'))];
  for (const release of releases.filter((each) => each.has('outcomes')))
    expect.soft(brokenLines(release, next.read('outcomes')), `changes since ${release.name}`).toEqual([]);

  const filesIn = (directory: string): unknown[] => readdirSync(directory, { recursive: true });
  const recorded = filesIn(previous.directory).filter((file) => !capturedSeparately.includes(String(file)));
  expect(filesIn(next.directory)).toEqual(expect.arrayContaining(recorded));
  const commandsOf = ({ read }: typeof next): string[] =>
    Object.values(read('commands')).map(({ command }) => command);
  expect(commandsOf(next)).toEqual(expect.arrayContaining(commandsOf(previous)));
}, 1_800_000);

test.each([
  'secret freeze --reason "trace',
  'secret leaked home/plex --confirm --reason "key AKIA',
  'secret status tenant-',
  'secret leaked accounts/',
  'secret leaked network/external-dns',
  'secret policy shop/settings first --location shared --no-auto',
  'secret rotate home/ledger',
  'secret rotate home/wallabag --no-overlap',
  'secret rotate home/mixed mixed --path',
  'secret rotate home/paperless db-password --location shared',
  'secret rotate shop/dsn saved-symbols',
  'secret adopt home/mealie password --overlap --user',
  'secret new media/bazarr api-key backup01 Stripe2',
])('the comparison catches a release that refuses %s…', (start) => {
  const broken = brokenLines(openRelease('b2bc3ece'), openRelease('85448be8').read('outcomes'));
  expect(broken.map(({ line }) => line)).toContainEqual(expect.stringContaining(start));
});
