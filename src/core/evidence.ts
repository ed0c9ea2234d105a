/** Defines what it takes to call something finished. An empty list or a missing record never does. */

import type { Actor } from './names/names.ts';

type NonEmpty<Item> = readonly [Item, ...Item[]];

function isNonEmpty<Item>(items: readonly Item[]): items is NonEmpty<Item> {
  return items.length > 0;
}

declare const isClosed: unique symbol;

/** Why something may be shown as finished, or its record deleted: what the bot saw, or a person's word. Only this file makes one. */
export type Closed<Seen = unknown> = { readonly [isClosed]: true } & (
  | { readonly by: 'evidence'; readonly saw: NonEmpty<Seen> }
  | { readonly by: 'person'; readonly who: Pick<Actor, 'id'> }
);

export function closeByPerson(who: Pick<Actor, 'id'>): Closed<never> {
  return { by: 'person', who } as Closed<never>;
}

/** The result of a search for open work. It separates "there is none" from "couldn't look". */
export interface WorkSurvey<Found, Seen = unknown, Gap = unknown> {
  readonly found: readonly Found[];
  readonly checked: readonly Seen[];
  /** What should have been checked too, but couldn't be. */
  readonly gaps: readonly Gap[];
}

/** Returns undefined unless the survey checked something, missed nothing and found nothing. */
export function closeSurvey<Seen>({
  found,
  checked,
  gaps,
}: WorkSurvey<unknown, Seen>): Closed<Seen> | undefined {
  return found.length + gaps.length === 0 && isNonEmpty(checked)
    ? ({ by: 'evidence', saw: checked } as Closed<Seen>)
    : undefined;
}
