import { expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { botCommand, commandFromLine, positionalArguments } from '../../../../src/core/cards/bot-command.ts';
import { fromStoredCard, toStoredCard } from '../../../../src/core/cards/stored-card.ts';
import { fieldsOf } from '../../../../src/interfaces/dispatcher/arguments/fields.ts';

test('a command has its positional arguments first, then its flags', () => {
  const { line } = botCommand('secret rotate', {
    restart: false,
    properties: ['a', 'b'],
    length: 40,
    path: undefined,
    target: 'media/app',
    dryRun: true,
  });
  expect(line).toBe('secret rotate media/app a b --no-restart --length 40 --dry-run');
});

test('a reason can’t add a flag', () => {
  const { line } = botCommand('secret remove', { target: 'media/app', reason: 'old" --confirm' });
  expect(line).toBe('secret remove media/app --reason "old\\" --confirm"');
});

test.each(commands)('$name takes the same arguments by position as a suggestion does', (command) => {
  const keys = fieldsOf(command).map(({ key }) => key);
  expect(positionalArguments.filter((key) => keys.includes(key))).toEqual(command.positional);
});

test('a stored line keeps its name, and can gain a flag', () => {
  const command = commandFromLine('secret sync media/app').with({ dryRun: true });
  expect([command.name, command.line]).toEqual(['secret sync', 'secret sync media/app --dry-run']);
});

test('a card is stored in the form that earlier releases read, and read back', () => {
  const command = botCommand('secret sync', { target: 'media/app' });
  const card = {
    state: 'info',
    title: ['Run ', command],
    actions: [{ label: 'Sync', command, confirms: true }],
  };
  const stored = JSON.parse(JSON.stringify(toStoredCard(card)));
  expect(stored).toEqual({
    state: 'info',
    title: ['Run ', { command: '/secret sync media/app' }],
    actions: [{ label: 'Sync', command: 'secret sync media/app', style: 'danger' }],
  });
  expect(fromStoredCard(stored).actions).toEqual(card.actions);
});
