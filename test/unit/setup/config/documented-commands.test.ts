/** Checks that the slash commands in the documentation are accepted by the parser. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { withShownName } from '../../../../src/core/cards/command-names.ts';
import { checkArguments } from '../../../../src/interfaces/dispatcher/arguments/check.ts';
import { parseWords } from '../../../../src/interfaces/dispatcher/arguments/parse-words.ts';

const root = join(import.meta.dirname, '../../../..');

// The command reference shows usage patterns.
const pages = [
  'README.md',
  'SECURITY.md',
  ...readdirSync(join(root, 'docs'))
    .filter((name) => name.endsWith('.md') && name !== 'commands.md')
    .map((name) => `docs/${name}`),
];

function problemsOf(line: string): readonly string[] {
  const [family, name, ...words] = (line.slice(1).match(/"[^"]*"|\S+/g) ?? []).map((word) =>
    word.replaceAll('"', ''),
  );
  const command = commands.find((each) => withShownName(each.name) === `${family} ${name}`);
  if (command === undefined) return ['unknown command'];
  // Prose also names a command or a flag on its own, or with placeholders.
  if (words.every((word) => word.startsWith('--')) || /\b(?:TARGET|NAME|SCOPE)\b|…/.test(line)) return [];
  const { rawArgs, errors } = parseWords(command, words);
  return [...errors, ...Object.values(checkArguments(command, rawArgs).problems)];
}

test('every slash command in the manual is valid', () => {
  const shown = pages.flatMap((page) =>
    [...readFileSync(join(root, page), 'utf8').matchAll(/(?<=^|`)\/(?:secret|vault) [^`\n]+/gm)].map(
      ([line]) => ({
        page,
        line,
        problems: problemsOf(line),
      }),
    ),
  );
  expect(shown.length).toBeGreaterThan(100);
  expect(shown.filter(({ problems }) => problems.length > 0)).toEqual([]);
});

test.each([
  '/secret rotat media/a',
  '/secret rotate media/a --lenght 9',
  '/secret policy media/a every 3 months',
])('%s would be reported', (line) => {
  expect(problemsOf(line)).not.toEqual([]);
});
