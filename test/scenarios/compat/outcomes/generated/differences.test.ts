/* Finds and groups the differences between observations. */
import { expect, test } from 'vitest';
import { changesOf, describeChange, differencesOf, groupDifferences } from './differences.ts';
import { normalize } from './observe.ts';

const web = { kind: 'Deployment', name: 'shop/web', state: 'verified' };
const cache = { ...web, name: 'shop/cache' };

test.each([
  ['equal results', { todo: [web] }, { todo: [web] }, []],
  ['a value', { exitCode: 0 }, { exitCode: 3 }, ['exitCode: 0 → 3']],
  ['a new field', { result: {} }, { result: { upToDate: true } }, ['result.upToDate: (none) → true']],
  ['a removed empty list', { todo: [] }, {}, ['todo: [] → (none)']],
  ['an entry before others', { all: [web] }, { all: [cache, web] }, ['all[]: (none) → Deployment']],
  ['the first entry of a new list', {}, { all: [web] }, ['all[]: (none) → Deployment']],
  ['a repeated entry', { all: [web, web] }, { all: [web] }, ['all[]: Deployment → (none)']],
  [
    'a field of an entry',
    { all: [web] },
    { all: [{ ...web, state: 'stale' }] },
    ['all[].state: verified → stale'],
  ],
  ['the order', { all: [web, cache] }, { all: [cache, web] }, ['all[order]: one order → another']],
])('compares %s', (_name, before, after, expected) => {
  expect(changesOf(before, after).map(describeChange)).toEqual(expected);
});

const sequenceOf = (name, ...lines) => ({ name, world: 'flux', steps: lines.map((line) => ({ line })) });

const twoCommands = sequenceOf(1, 'secret leaked shop/web', 'secret todo shop');

test('goes on after a command whose result differs', () => {
  const found = differencesOf(
    twoCommands,
    [{ exitCode: 0 }, { exitCode: 0 }],
    [{ exitCode: 3 }, { exitCode: 3 }],
  );
  expect(found.map(({ step }) => step)).toEqual([0, 1]);
});

test.each(['writes', 'deletions', 'restarts'])('stops after a command whose %s differ', (field) => {
  const found = differencesOf(
    twoCommands,
    [{ [field]: [] }, { exitCode: 0 }],
    [{ [field]: [web] }, { exitCode: 3 }],
  );
  expect(found.map(({ step }) => step)).toEqual([0]);
});

test('groups equal changes of one command, whichever secret and version they are about', () => {
  const differences = [
    ['secret rotate shop/web', { exitCode: 0, version: 2 }, { exitCode: 3, version: 3 }],
    ['secret rotate shop/web', { exitCode: 0, version: 2 }, { exitCode: 1, version: 3 }],
    ['secret set shop/web', { exitCode: 0, version: 2 }, { exitCode: 3, version: 3 }],
    ['secret rotate wiki/wiki', { exitCode: 0, version: 7 }, { exitCode: 3, version: 8 }],
  ].flatMap(([line, before, after], index) => differencesOf(sequenceOf(index + 1, line), [before], [after]));
  const numbers = groupDifferences(differences).map((group) => group.map(({ sequence }) => sequence.name));
  expect(numbers).toEqual([[1, 4], [2], [3]]);
});

test('masks only what differs from run to run', () => {
  const result = {
    dueAt: '2030-01-31T00:00:02Z',
    server: '127.0.0.1:4711',
    gapMs: 12,
    plan: { id: 'a1' },
    id: 'a1',
  };
  expect(normalize({ result }, Date.parse('2030-01-01'))).toEqual({
    result: { dueAt: 'day 30', server: '127.0.0.1', gapMs: '…', plan: { id: '…' }, id: 'a1' },
  });
});
