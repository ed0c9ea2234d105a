/** Works out the steps that a reader with `defersSteps` has left open. A step can move its item down the list. */

import type { Call } from '../../core/async/call.ts';
import { mapInTurns } from '../../core/async/map-in-turns.ts';
import { withStep } from './item.ts';
import type { WorkItem } from './items.ts';
import { byUrgency, isStuck } from './order.ts';
import { distinctProblems } from './problems.ts';

export function withAllSteps<Item extends WorkItem>(items: readonly Item[]): readonly Item[] {
  return items.map(withStep).toSorted(byUrgency);
}

/**
 * Works out enough steps of a sorted list for a message with its first `count` items and its renewal links. `shownAmong`
 * gets the items of one path, and returns those that count. Pass the result to neither function again, because items
 * with the same date could change places.
 */
export async function withFirstSteps<Item extends WorkItem>(
  items: readonly Item[],
  count: number,
  call: Call,
  shownAmong: (ofPath: readonly Item[]) => readonly Item[] = distinctProblems,
): Promise<readonly Item[]> {
  const byPath = Map.groupBy(items, ({ path }) => path);
  const finished = new Map<Item, Item>();
  const shown = new Set<Item | undefined>();
  // An item can hide another one of its path.
  function finishPath({ path }: Item): void {
    const ofPath = byPath.get(path) ?? [];
    for (const each of ofPath) finished.set(each, withStep(each));
    for (const each of shownAmong(ofPath.flatMap((item) => finished.get(item) ?? [])))
      if (!isStuck(each)) shown.add(each);
  }
  let missing = count;
  const deferred = items.filter(({ readStep }) => readStep !== undefined);
  await mapInTurns(deferred, call, (item) => {
    if (!finished.has(item) && (missing > 0 || item.link !== undefined)) finishPath(item);
    if (shown.has(finished.get(item))) missing -= 1;
  });
  return items.map((each) => finished.get(each) ?? each).toSorted(byUrgency);
}
