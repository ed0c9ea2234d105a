/* Every command line that a release accepted still runs the same command, with the same arguments and permission. */
import { describe, expect, test } from 'vitest';
import { parseLine } from './support/product.ts';
import { releases } from './support/releases.ts';

describe.each(releases)('release $name', (release) => {
  const byCommand = Map.groupBy(Object.entries(release.read('commands')), ([, { command }]) => command);

  test.each([...byCommand])('%s keeps its aliases, flags and choices', (_command, samples) => {
    const parsed = Object.fromEntries(samples.map(([line]) => [line, parseLine(line)]));
    expect(parsed).toMatchObject(Object.fromEntries(samples));
  });
});
