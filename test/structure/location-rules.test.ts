/** Checks the source against the rule in location-rules.ts. */

import { expect, test } from 'vitest';
import * as codec from '../../src/keys/metadata/locations.ts';
import { asksForTheAnswerAboutAKey, locationReaders, stillReadLocations } from './location-rules.ts';
import { readSources, sourceOf } from './read-source.ts';

test('no other file reads a key’s stored location instead of asking for its answer', () => {
  const problems = readSources('src', 'commands').flatMap((each) =>
    asksForTheAnswerAboutAKey(each).map((text) => `${each.path} ${text}`),
  );
  expect(problems).toEqual([]);
  expect(Object.keys(codec)).toEqual(expect.arrayContaining(locationReaders));
});

test('the list of files that read a location only shrinks', () => {
  expect(stillReadLocations.length).toBeLessThanOrEqual(29);
  expect(asksForTheAnswerAboutAKey(sourceOf(stillReadLocations[0]!, ''))).toHaveLength(1);
});

test.each([
  ["import { readLocations as read } from '../keys/metadata/locations.ts'", 1],
  ["import * as locations from '../keys/metadata/locations.ts'", 1],
  ["export { isConfirmedRotatable } from '../keys/metadata/locations.ts'", 1],
  ["import { locationLabels } from '../keys/metadata/locations.ts'", 0],
])('%s breaks the rule %i times', (code, expected) => {
  expect(asksForTheAnswerAboutAKey(sourceOf('src/features/a.ts', code))).toHaveLength(expected);
});
