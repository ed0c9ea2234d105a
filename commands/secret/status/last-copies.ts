/** Adds to the card of `secret status` that a restart may destroy the only copy of a value. */

import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { Card } from '../../../src/core/cards/card.ts';
import { nameOrCount } from '../../../src/core/text.ts';
import type { ObservedConsumer } from '../../../src/delivery/observe-pods.ts';
import { formatWorkload } from '../../../src/delivery/state.ts';

export function withLastCopies(card: Card, target: string, copies: readonly ObservedConsumer[]): Card {
  if (copies.length === 0) return card;
  const names = [...new Set(copies.map(({ workload }) => formatWorkload(workload)))];
  return {
    ...card,
    ...(card.state !== 'failure' && {
      state: 'warning',
      title: `${target}: running pods may have the only copy of a value`,
    }),
    lines: [
      `Its Secret synced after Vault lost data, so ${nameOrCount(names, 'workload')} may still run with a newer value. Recover it with docs/runbooks/restore.md#secrets-that-have-already-synced.`,
      ['Once Vault has the right values, run ', botCommand('secret sync', { target, restart: true })],
      ...(card.lines ?? []),
    ],
    actions: (card.actions ?? []).filter(({ command }) => command.name !== 'secret sync'),
  };
}
