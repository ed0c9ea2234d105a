import { expect, test } from 'vitest';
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

test('renames code only if it is one of our commands', () => {
  const parts = [{ code: '/secret freeze --reason "/vault is down"' }, { code: 'ls /vault -l' }];
  expect(renameCommandsInText(parts, swapped)).toEqual([
    { code: '/vault freeze --reason "/vault is down"' },
    { code: 'ls /vault -l' },
  ]);
});
