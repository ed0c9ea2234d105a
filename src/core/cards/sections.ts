/** Joins the parts of a card's body. A section has no colour and no title, so it can't change what the card concludes. */

import type { Card } from './card.ts';

const lists = ['lines', 'fields', 'details', 'actions', 'links'] as const;

export type Section = Pick<Card, (typeof lists)[number]>;

/** Leaves out the lists that no section has. */
export function joinSections(...sections: readonly Section[]): Section {
  return Object.fromEntries(
    lists
      .filter((list) => sections.some((each) => each[list] !== undefined))
      .map((list) => [list, sections.flatMap((each): readonly unknown[] => each[list] ?? [])]),
  );
}
