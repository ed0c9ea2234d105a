/** The card for a Vault node that keeps restarting. */

import type { Card } from '../../../core/cards/card.ts';
import { guideLine } from '../../../core/cards/packaged-files.ts';
import { loopLines, type RestartLoop } from '../../../workflows/health/restarts.ts';
import { vaultStatusAction } from '../cards.ts';

export function restartLoopCard(loop: RestartLoop, address: string | undefined): Card {
  const lines = loopLines(loop, address);
  // This isn't green, because the node may have stopped for good.
  if (loop.endedAt !== undefined)
    return {
      state: 'info',
      title: `Chatelaine has seen no short restart of ${loop.node} for a day`,
      details: lines,
    };
  return {
    state: 'warning',
    title: `${loop.node} keeps restarting`,
    lines: [
      ...lines,
      'Its short restarts get no more alerts until it has run for a day. A lasting seal is still reported.',
    ],
    actions: [vaultStatusAction],
    details: [guideLine('runbooks/sealed-vault.md#a-node-keeps-restarting')],
  };
}
