/** Checks the source against the rule in wording-rules.ts. */

import { expect, test } from 'vitest';
import { readSources, sourceOf } from './read-source.ts';
import { inspectOutput, outputInspections, searchText, wordingInspections } from './wording-rules.ts';

test.each([
  ['wording', wordingInspections, searchText],
  ['cards or printed commands', outputInspections, inspectOutput],
])('no code inspects the bot’s own %s', (_what, inspections, exceptions) => {
  const allowed = new Map(Object.values(exceptions).flatMap((files) => Object.entries(files)));
  const wrong = readSources('src', 'commands').flatMap((source) => {
    const found = inspections(source);
    return found.length === (allowed.get(source.path) ?? 0) ? [] : { path: source.path, found };
  });
  expect(wrong).toEqual([]);
});

test.each([
  ["text.startsWith('It ')", 1],
  ['error.problem.includes(target)', 1],
  ['reader.why?.toLowerCase().startsWith(opening)', 1],
  ['/^(?:was )?not restarted/.exec(text)', 1],
  ['pattern.test(describeReason(reason))', 1],
  ["text.replace(/^no sync was requested/, '')", 1],
  ["holder.why === 'it is paused'", 1],
  ["path.startsWith('kv/')", 0],
  ["reason.code === 'paused'", 0],
  ['holder.why === undefined', 0],
])('%s has %i inspections', (code, expected) => {
  expect(wordingInspections(sourceOf('src/a.ts', code))).toHaveLength(expected);
});

test.each([
  ["card.actions?.[0]?.command.name === 'secret undo'", 1],
  ['buttons.at(-1)', 1],
  ['const [first] = card.actions ?? []', 1],
  ['const { actions: [first] = [] } = card', 1],
  ["action.label === 'Undo'", 1],
  ['plainText(card.title) === plainText(shown.title)', 1],
  ['approval.text === earlier?.text', 1],
  ['read.has(plainText(line))', 1],
  ['outdated.includes(note)', 1],
  ['const said = plainText(why); said.includes(name)', 1],
  ['JSON.stringify(card).includes(name)', 1],
  ["line.includes(' --from-secret ')", 1],
  ['const flag = / --(?:checked|old-data)/; flag.test(line)', 1],
  ["line.split(' ')", 1],
  ['actions.find(({ confirms }) => confirms)', 0],
  ["command.args['dryRun'] === true", 0],
  ["words.includes('--help')", 0],
  ["file.text.includes('{{')", 0],
  ['card.title === undefined', 0],
])('%s has %i inspections of output', (code, expected) => {
  expect(outputInspections(sourceOf('src/a.ts', code))).toHaveLength(expected);
});
