/* The sample is repeatable, and its start already covers every command and feature. */
import { expect, test } from 'vitest';
import { listCommands } from '../../support/product.ts';
import { commandForms, formsKnownTo } from './commands.ts';
import { type GeneratedSequence, generateSequences } from './sequences.ts';
import { subjects, worldNames } from './subjects.ts';

const sampleOf = (seed: string, size: number): GeneratedSequence[] => [...generateSequences(seed, size)];

const start = sampleOf('1', 30);

test('a seed always gives the same sequences, whatever the size of the sample', () => {
  expect(sampleOf('1', 5)).toEqual(start.slice(0, 5));
});

test('another seed gives other sequences', () => {
  expect(sampleOf('2', 5)).not.toEqual(start.slice(0, 5));
});

test('a sequence has one to three commands', () => {
  expect(new Set(start.map(({ steps }) => steps.length))).toEqual(new Set([1, 2, 3]));
});

test('the first 30 sequences have every form of command', () => {
  expect(new Set(start.flatMap(({ steps }) => steps.map(({ form }) => form)))).toEqual(new Set(commandForms));
});

test('the first 30 sequences have every world and trait', () => {
  expect(new Set(start.flatMap(({ world, subject }) => [world, subject.trait]))).toEqual(
    new Set([...worldNames, ...subjects.map(({ trait }) => trait)]),
  );
});

test('a secret is only used in the worlds that have it', () => {
  const misplaced = start.filter(({ world, subject }) => subject.worlds?.includes(world) === false);
  expect(misplaced).toEqual([]);
});

test.each([
  ['0.4.0', false],
  ['0.5.0', true],
  ['0.10.0', true],
])('release %s gets the forms of 0.5.0: %s', (version, expected) => {
  expect(formsKnownTo(version).some(({ since }) => since === '0.5.0')).toBe(expected);
});

test('every usual next command exists', () => {
  const names = commandForms.map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining(commandForms.flatMap(({ next = [] }) => next)));
});

test('every secret command has a form', () => {
  const lines = commandForms.flatMap((form) => form.lines);
  const hasForm = (name: string): boolean => lines.some((line) => line.startsWith(`${name} `));
  const missing = listCommands()
    .map(({ name }) => name)
    .filter((name) => name.startsWith('secret ') && !hasForm(name));
  // `accept` needs an edited pull request, `activity` has no JSON result, and `lease` needs a Slack user.
  expect(missing.toSorted()).toEqual(['secret accept', 'secret activity', 'secret lease']);
});
