/** Checks that the rules name only paths that exist. A rule about a moved file would pass without checking anything. */

import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { slowUnitTests } from '../support/slow-unit-tests.ts';
import { readSources, sourceOf } from './read-source.ts';
import { textsIn } from './shown-commands.ts';

const rules = readSources('test/structure').filter(({ path }) => path.endsWith('rules.ts'));

/** A path that is built from parts can't be checked, so it counts as missing. */
function missingPaths({ parsed }) {
  return textsIn(parsed.program).filter(
    (text) => /^(?:src|commands|playground|test)\/\S*$/.test(text) && !existsSync(text),
  );
}

test('every path in a rule exists', () => {
  expect(rules.length).toBeGreaterThanOrEqual(4);
  expect(rules.flatMap(missingPaths)).toEqual([]);
});

test('every slow unit test exists', () => {
  expect(slowUnitTests.filter((path) => !existsSync(path))).toEqual([]);
});

test('a missing path is found in a list, in a key and in a template', () => {
  const rule = sourceOf('x.ts', "['src/core', 'src/a.ts', { 'commands/b/': 1 }, `src/${name}`];");
  expect(missingPaths(rule)).toEqual(['src/a.ts', 'commands/b/', 'src/${}']);
});
