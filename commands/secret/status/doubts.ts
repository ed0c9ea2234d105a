/** Adds the doubts that keep the card of `secret status` from being green, but don't change `upToDate`. */

import { isNeutralDoubt } from '../../../src/changes/delivery/other-holders.ts';
import type { Inventory } from '../../../src/changes/verdict/inventory.ts';
import { describeCopies, reasonsOf } from '../../../src/changes/verdict/inventory-cards.ts';
import type { Card } from '../../../src/core/cards/card.ts';

export function withNeutralDoubts(card: Card, holders: Inventory): Card {
  const copies = holders.filter(isNeutralDoubt);
  if (copies.length === 0) return card;
  return {
    ...card,
    ...(card.state === 'success' && { state: 'info', title: [card.title, describeCopies(copies)].flat() }),
    lines: [...(card.lines ?? []), ...reasonsOf(copies)],
  };
}
