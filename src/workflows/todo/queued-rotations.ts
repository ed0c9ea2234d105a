/** Finds the leaked values that a running batch is about to replace, so that the list doesn't ask for that too. */

import { fallBackTo } from '../../core/async/interruption.ts';
import { credentialsPath } from '../../core/ports/vault.ts';
import { type QueueContext, type QueuedValues, readQueuedValues } from '../rotation/leaks/queue.ts';
import type { WorkItem } from './items.ts';

/** If the journals can't be read, the items stay as they are. */
export async function markQueuedRotations<Item extends WorkItem>(
  context: QueueContext,
  items: readonly Item[],
): Promise<readonly Item[]> {
  const asksForRotation = ({ kind, next }: Item): boolean => kind === 'leaked' && next === 'rotate';
  if (!items.some(asksForRotation)) return items;
  const queued = await readQueuedValues(context).catch(fallBackTo([], context.call));
  return items.map((item) =>
    asksForRotation(item) && queued.some((each) => covers(each, item))
      ? { ...item, isQueued: true, next: 'inspect' }
      : item,
  );
}

function covers(queued: QueuedValues, { path, role, key }: WorkItem): boolean {
  if (role !== undefined) return queued.keys === undefined && queued.path === credentialsPath(role);
  return queued.path === path && queued.keys?.some((each) => each === key) === true;
}
