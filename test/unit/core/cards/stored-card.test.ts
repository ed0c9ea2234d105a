/* Scripts and the previous release know an unverifiable step as `unsure`. */
import { expect, test } from 'vitest';
import type { Card } from '../../../../src/core/cards/card.ts';
import { fromStoredCard, toStoredCard } from '../../../../src/core/cards/stored-card.ts';

test('an unverifiable step is stored under its released name', () => {
  const done = { text: 'write', state: 'done' } as const;
  const card: Card = {
    state: 'warning',
    title: 'Synced',
    steps: [done, { text: 'sync', state: 'unverifiable' }],
  };
  const stored = toStoredCard(card);
  expect(stored).toEqual({ ...card, steps: [done, { text: 'sync', state: 'unsure' }] });
  expect(fromStoredCard(stored)).toEqual(card);
});
