/** Orders the to-do list: by `SortKey`, and then by date and next step. */

import { byDateAndStep } from '../../keys/state/work-order.ts';
import type { LocatedFinding } from './item.ts';
import { type WorkKind, workKinds } from './kinds.ts';
import { findBlocker, isPostponed, waitsFor } from './problems.ts';

/** The places within a group, in order. The first two are for a blocker, by the place of the item that waits for it. */
const places = ['blocks-usual', 'blocks-postponed', 'usual', 'postponed'] as const;

/** `stuck` is for overdue keys that can't be rotated. They come last, so that an item that can be done gets the button. */
const groups = [...workKinds, 'stuck'] as const;

export interface SortKey {
  readonly group: (typeof groups)[number];
  readonly place: (typeof places)[number];
}

type Item = LocatedFinding & { readonly kind: WorkKind };

type Sortable = Pick<Item, 'kind' | 'next' | 'date' | 'obstacle' | 'doubt' | 'isExternal' | 'isReplaced'> & {
  readonly sortKey?: SortKey;
};

export function byUrgency(a: Sortable, b: Sortable): number {
  return compareKeys(a.sortKey ?? usualKeyOf(a), b.sortKey ?? usualKeyOf(b)) || byDateAndStep(a, b);
}

/** Returns an item's key, given all the items of its path. The path's blocker moves ahead of those that wait for it. */
export function sortKeyAmong(items: readonly Item[], item: Item): SortKey {
  const ownKeyOf = (each: Item): SortKey =>
    isPostponed(each, items) ? { ...usualKeyOf(each), place: 'postponed' } : usualKeyOf(each);
  const waiting = item === findBlocker(items) ? items.filter((each) => waitsFor(each, item)) : [];
  return waiting
    .map((each) => keyBefore(ownKeyOf(each)))
    .reduce((first, each) => (compareKeys(each, first) < 0 ? each : first), ownKeyOf(item));
}

export function isStuck({ kind, obstacle, next }: Sortable): boolean {
  return kind === 'overdue' && obstacle !== undefined && next !== 'inspect';
}

function usualKeyOf(item: Sortable): SortKey {
  return { group: isStuck(item) ? 'stuck' : item.kind, place: 'usual' };
}

function keyBefore({ group, place }: SortKey): SortKey {
  return { group, place: place === 'postponed' ? 'blocks-postponed' : 'blocks-usual' };
}

function compareKeys(a: SortKey, b: SortKey): number {
  return (
    groups.indexOf(a.group) - groups.indexOf(b.group) || places.indexOf(a.place) - places.indexOf(b.place)
  );
}
