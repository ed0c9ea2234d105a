import { expect, test } from 'vitest';
import { botCommand } from '../../../../src/core/cards/bot-command.ts';
import { replyFor } from '../../../../src/core/cards/card.ts';
import { shell } from '../../../../src/core/cards/shell-command.ts';
import { annotationsOf } from '../../../../src/interfaces/alertmanager/text.ts';

const describeCard = (card) =>
  annotationsOf({ state: 'warning', title: 'Title', ...card }, (line) => `chatelaine ${line.slice(1)}`)
    .description;

const status = { label: 'Status', command: botCommand('vault status') };

const person = { id: 'U0ADA0001', name: 'U0ADA0001', surface: 'slack' };

test.each([
  [
    'its first line',
    { lines: [[shell`bao operator unseal`], 'Why.'], actions: [status] },
    'bao operator unseal\nWhy.\nStatus: chatelaine vault status',
  ],
  ['its first button', { lines: ['Why.'], actions: [status] }, 'Status: chatelaine vault status\nWhy.'],
  ['a later line', { lines: ['Why.', 'Run `/secret list`.'] }, 'Run chatelaine secret list.\nWhy.'],
  ['the to-do list', { lines: ['Why.'] }, 'Show to-do list: chatelaine secret todo\nWhy.'],
])('the next step comes first, from %s', (_, card, expected) => {
  expect(describeCard(card)).toBe(expected);
});

test('a long text ends before the first line that doesn’t fit', () => {
  const lines = ['Why.', `Only if ${'x'.repeat(800)}:`, [shell`bao operator init`]];
  expect(describeCard({ lines, actions: [status] })).toBe('Status: chatelaine vault status\nWhy.');
});

test('no mention and no one-time link is sent', () => {
  const card = replyFor(person, {
    lines: [[{ person }, ' ', 'Ask ', { person }, ' about <!channel>\nand <@U0ADA0001>.']],
    links: [
      { label: 'Enter the value', url: 'https://bot.example.org/token', linkId: 'id' },
      { label: 'Pull request', url: 'https://git.example.org/1' },
    ],
  });
  expect(describeCard({ ...card, title: 'Title' })).toBe(
    'Pull request: https://git.example.org/1\nAsk someone about ‹!channel>·and ‹@U0ADA0001>.',
  );
});
