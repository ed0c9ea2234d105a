/** Checks the source against the rules in metadata-rules.ts. */

import { expect, test } from 'vitest';
import { asksForTheStateOfAKey, seesNoRawMetadata, writesThroughUpdateHistory } from './metadata-rules.ts';
import { readSources, type Source, sourceOf } from './read-source.ts';

function problemsOf(source: Source): readonly string[] {
  return [seesNoRawMetadata, writesThroughUpdateHistory, asksForTheStateOfAKey].flatMap((rule) =>
    rule(source),
  );
}

test('only src/secrets/metadata sees raw metadata, only updateHistory writes it, and only key-state judges it', () => {
  const sources = readSources('src', 'commands');
  expect(sources.flatMap((each) => problemsOf(each).map((text) => `${each.path} ${text}`))).toEqual([]);
});

test.each([
  ["metadata.custom['chatelaine-leaked']", 1],
  ['const { custom } = metadata', 1],
  ["readList(metadata, 'chatelaine-values')", 1],
  ['context.vault.annotate(path, patch, call)', 1],
  ["context.addIssue({ code: 'custom' })", 0],
  ['awaitsRevocation(metadata, record)', 1],
  ['mayBeRestoredIn(metadata, record, 2)', 1],
  ['readLocations(metadata, keys)', 0],
])('%s breaks %i rules', (code, expected) => {
  expect(problemsOf(sourceOf('src/rotation/a.ts', code))).toHaveLength(expected);
});
