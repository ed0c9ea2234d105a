import { expect, test } from 'vitest';
import { commandFromLine } from '../../../../src/core/cards/bot-command.ts';
import type { Card } from '../../../../src/core/cards/card.ts';
import { print } from '../../../../src/interfaces/terminal/cli.ts';

const card: Card = {
  state: 'info',
  title: 'Nothing is overdue',
  lines: [['See ', commandFromLine('secret list')]],
  actions: [{ label: 'List', command: commandFromLine('secret list') }],
};

function printed(output: 'text' | 'json'): string {
  const chunks: string[] = [];
  print({ output, style: { colours: false, width: 80 }, write: (text) => void chunks.push(text) }, card);
  return chunks.join('');
}

test('JSON shows a command in a text as code, and a button’s command as a line', () => {
  expect(JSON.parse(printed('json'))).toEqual({
    ...card,
    lines: [['See ', { code: '/secret list' }]],
    actions: [{ label: 'List', command: 'secret list' }],
  });
});

test('a terminal shows a command as text', () => {
  expect(printed('text')).toContain('  See /secret list\n');
});
