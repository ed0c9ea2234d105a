/** Checks the source against the rules in metadata-rules.ts. */

import { expect, test } from 'vitest';
import {
  asksForTheStateOfAKey,
  findStaleNames,
  seesNoRawMetadata,
  stillReadFacts,
  writesThroughUpdateHistory,
} from './metadata-rules.ts';
import { readSources, type Source, sourceOf } from './read-source.ts';

function problemsOf(source: Source): readonly string[] {
  return [seesNoRawMetadata, writesThroughUpdateHistory, asksForTheStateOfAKey].flatMap((rule) =>
    rule(source),
  );
}

test('only src/keys/metadata sees raw metadata, only updateHistory writes it, and only src/keys/state judges it', () => {
  const sources = readSources('src', 'commands');
  expect(sources.flatMap((each) => problemsOf(each).map((text) => `${each.path} ${text}`))).toEqual([]);
  expect(findStaleNames(sources)).toEqual([]);
});

test('the list of files that read raw facts only shrinks', () => {
  expect(Object.keys(stillReadFacts).length).toBeLessThanOrEqual(19);
  expect(problemsOf(sourceOf('commands/secret/history.ts', ''))).toEqual([
    "is listed for readVerifiedVersion, but doesn't import it",
  ]);
});

test.each([
  ["metadata.custom['chatelaine-leaked']", 1],
  ['const { custom } = metadata', 1],
  ["readList(metadata, 'chatelaine-values')", 1],
  ['context.vault.annotate(path, patch, call)', 1],
  ["context.addIssue({ code: 'custom' })", 0],
  ["import { readVerifiedVersion as read } from '../keys/metadata/versions.ts'", 1],
  ["import * as versions from '../keys/metadata/versions.ts'", 1],
  ["export { hasLeaked } from '../keys/metadata/values/hazards.ts'", 1],
  ["import { readLocations } from '../keys/metadata/locations.ts'", 0],
])('%s breaks %i rules', (code, expected) => {
  expect(problemsOf(sourceOf('src/features/a.ts', code))).toHaveLength(expected);
});
