/* A comparison starts with the fixed sequences, and can be limited to some by name. */
import { expect, test } from 'vitest';
import { fixedSequences } from './fixed/sequences.ts';
import { isKnownName, selectSequences } from './select.ts';

const namesOf = (only?: readonly string[]): readonly string[] =>
  [...selectSequences('0.5.0', { seed: '1', sequences: 2, only })].map(({ name }) => name);

test('the fixed sequences come first', () => {
  expect(namesOf()).toEqual([...fixedSequences.map(({ name }) => name), '1', '2']);
});

test('a name selects one sequence, or a group', () => {
  expect(namesOf(['3', 'init-new', 'keys-slack'])).toEqual([
    'keys-slack-unrecorded',
    'keys-slack-recorded',
    'init-new',
    '3',
  ]);
});

test.each(['ini', '0', ''])('“%s” names no sequence', (name) => {
  expect(isKnownName(name)).toBe(false);
});
