/* Every command line that the newest release accepted still runs the same command, with the same arguments and permission. */
import { expect, test } from 'vitest';
import { parseLine } from './support/product.ts';
import { newestRelease } from './support/releases.ts';

const release = newestRelease();

const byCommand = Map.groupBy(Object.entries(release.read('commands')), ([, { command }]) => command);

test.each([...byCommand])('%s keeps its aliases, flags and choices', (_command, samples) => {
  const parsed = Object.fromEntries(samples.map(([line]) => [line, parseLine(line)]));
  expect(parsed).toMatchObject(Object.fromEntries(samples));
});
