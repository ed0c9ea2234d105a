import { expect, test } from 'vitest';
import { formatWords } from '../../src/core/card.ts';
import { renameCommands, renameCommandsInText } from '../../src/core/command-names.ts';

const swapped = { secret: '/vault', vault: '/secret' };

test.each([
  ['Run /secret status, then `/vault doctor`.', 'Run /vault status, then `/secret doctor`.'],
  ['/secret --help', '/vault --help'],
  ['Reason: “see /secret status”. Run /secret thaw.', 'Reason: “see /secret status”. Run /vault thaw.'],
])('renames each command once in %s', (text, expected) => {
  expect(renameCommands(text, swapped)).toBe(expected);
});

test.each(['kv/secret is empty', 'mounted at /vault/data now', 'mounted at /vault', '/secrets are there'])(
  'leaves the path in "%s" alone',
  (text) => {
    expect(renameCommands(text, swapped)).toBe(text);
  },
);

test('renames the first word of a command, and never code', () => {
  const parts = [
    { command: '/secret freeze --reason "the /vault is down"' },
    { code: '/vault status' },
  ] as const;
  expect(renameCommandsInText(parts, swapped)).toEqual([
    { code: '/vault freeze --reason "the /vault is down"' },
    { code: '/vault status' },
  ]);
});

test('finds a command in stored text only if it starts the code, outside a quotation', () => {
  const parts = formatWords('Run `/vault status`, not `ls /vault -l` or “`/vault doctor`”.');
  expect(parts.filter((part) => typeof part !== 'string')).toEqual([
    { command: '/vault status' },
    { code: 'ls /vault -l' },
  ]);
});
