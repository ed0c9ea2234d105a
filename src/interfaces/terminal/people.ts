/** Replaces Slack user IDs with names. Records only store the ID, which Slack itself would show as a name. */

import type { Card, Inline } from '../../core/cards/card.ts';
import { mapTexts } from '../../core/cards/commands.ts';
import type { Actor } from '../../core/names/names.ts';

export type FindName = (id: string) => Promise<string | undefined>;

const maxLookups = 20;

/** A user whose name can't be found keeps their ID. */
export async function withNames(card: Card, findName: FindName): Promise<Card> {
  const ids = new Set<string>();
  mapTexts(card, (text) => {
    for (const { person } of [text].flat().filter(isUnnamed)) ids.add(person.id);
    return text;
  });
  const lookUp = async (id: string) => [id, await findName(id).catch(() => undefined)] as const;
  const names = new Map(await Promise.all([...ids].slice(0, maxLookups).map(lookUp)));
  const named = (part: Inline): Inline =>
    isUnnamed(part)
      ? { person: { ...part.person, name: names.get(part.person.id) ?? part.person.id } }
      : part;
  return mapTexts(card, (text) => (typeof text === 'string' ? text : text.map(named)));
}

function isUnnamed(part: Inline): part is { readonly person: Actor } {
  return (
    typeof part !== 'string' &&
    'person' in part &&
    part.person.surface === 'slack' &&
    part.person.name === part.person.id
  );
}
