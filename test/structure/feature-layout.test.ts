import { expect, test } from 'vitest';
import { featureParts, features } from '../../src/app/features.ts';
import { trunkGuards } from '../../src/workflows/gate/gate.ts';
import { gateGuards } from '../../src/workflows/gate/rules.ts';
import { findTies, readLayout } from './feature-layout.ts';
import { readSources, sourceOf } from './read-source.ts';

const bot = readSources('src', 'commands');

test('only the two lists import a feature, and a feature only the exports of those that it uses', () => {
  expect(findTies(bot)).toEqual([]);
});

test('the list has every feature, and each declares those that it uses', () => {
  const { names, usesOf } = readLayout(bot);
  const declared = features.map(({ name, uses = [] }) => [name, uses.map((each) => each.name).toSorted()]);
  expect(Object.fromEntries(declared)).toEqual(
    Object.fromEntries(names.map((name) => [name, usesOf(name).toSorted()])),
  );
});

test('every guard is built in exactly once', () => {
  const tables = [trunkGuards, ...features.map(({ guards = {} }) => guards)];
  expect(tables.flatMap(Object.keys).toSorted()).toEqual(gateGuards.toSorted());
});

test('every part that a command asks for comes from exactly one feature', () => {
  const asked = bot.flatMap(
    ({ code }) => code.match(/(?<=commandPart\(context, ')\w+|(?<=commandParts\.)\w+/g) ?? [],
  );
  const given = features.flatMap(({ commandParts = {} }) => Object.keys(commandParts));
  expect(given.toSorted()).toEqual([...new Set(asked)].toSorted());
  expect(Object.keys(featureParts.commandParts)).toHaveLength(given.length);
});

test.each([
  ['the trunk', 'src/app/assemble.ts', '../features/a/feature.ts'],
  ['a shared command', 'commands/secret/rotate.ts', '../../src/features/a/cards.ts'],
  ['the list, for another file than the object', 'src/app/features.ts', '../features/a/cards.ts'],
  ['a feature that doesn’t declare it', 'src/features/c/cards.ts', '../a/exports.ts'],
  ['a feature that goes around its exports', 'src/features/b/cards.ts', '../a/cards.ts'],
  ['a command that imports its command', 'commands/secret/status.ts', './own.ts'],
])('an import of a feature is refused in %s', (_what, path, request) => {
  const sources = [
    sourceOf('src/features/b/feature.ts', "import '../a/feature.ts';"),
    sourceOf('src/features/b/other.ts', "import '../a/exports.ts';"),
    sourceOf('commands/secret/own.ts', "import '../../src/features/a/cards.ts';"),
    sourceOf(path, `import '${request}';`),
  ];
  expect(findTies(sources)).toEqual([expect.stringContaining(path)]);
});
