import { expect, test } from 'vitest';
import { formatMarkup } from '../../../../src/core/cards/card.ts';
import {
  renameCommands,
  renameCommandsInCard,
  renameCommandsInText,
} from '../../../../src/core/cards/command-names.ts';
import { commandExample, quoted } from '../../../../src/core/cards/message.ts';
import { oneLine } from '../../../../src/core/sanitize.ts';

const swapped = { secret: '/vault', vault: '/secret' };

test.each([
  ['Run `/secret status`, then `/vault doctor`.', 'Run /vault status, then /secret doctor.'],
  ['`/secret --help`', '/vault --help'],
  ['Reason: “see `/secret status`”. Run `/secret thaw`.', 'Reason: “see `/secret status`”. Run /vault thaw.'],
])('renames each command once in %s', (text, expected) => {
  expect(renameCommands(text, swapped)).toBe(expected);
  expect(renameCommands(renameCommandsInText(text, swapped), swapped)).toBe(expected);
});

test.each([
  'mounted at `/vault/data` now',
  'open /vault failed: permission denied',
  'See which replicas are sealed with /vault status.',
  `the issuer says: ${oneLine('run `/vault status` first')}`,
  `Reason: ${quoted('” then `/secret thaw`')}`,
])('leaves "%s" alone', (text) => {
  expect(renameCommandsInText(text, swapped)).toBe(text);
});

test('a stray backtick from another system does not hide the next command', () => {
  const text = `${oneLine('bad `')} Run ${commandExample('secret sync')}.`;
  expect(renameCommands(text, swapped)).toBe("bad ' Run /vault sync.");
});

test('renames a field label only if it is a command, and never a string value', () => {
  const fields = [
    { label: '/secret list', value: '`/secret get`', isCommand: true },
    { label: '/secret list', value: '' },
  ] as const;
  expect(renameCommandsInCard({ state: 'info', title: '', fields }, swapped).fields).toMatchObject([
    { label: '/vault list', value: '`/secret get`' },
    { label: '/secret list' },
  ]);
});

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
  const parts = formatMarkup('Run `/vault status`, not `ls /vault -l` or “`/vault doctor`”.');
  expect(parts.filter((part) => typeof part !== 'string')).toEqual([
    { command: '/vault status' },
    { code: 'ls /vault -l' },
  ]);
});
