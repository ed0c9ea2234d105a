/** Finds the leaked values that a running batch is about to replace, so that the list doesn't ask for that too. */

import { fallBackTo } from '../../core/async/interruption.ts';
import { defaultView } from '../../core/ports/fleet.ts';
import { credentialsPath } from '../../core/ports/vault.ts';
import { journals } from '../../engine/journal/entry.ts';
import type { Context } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { safeParseStored } from '../../engine/records/unknown-fields.ts';
import { BatchState, type ItemRotation, isRoleItem, vaultPathOfItem } from '../rotation/batch/state.ts';
import type { WorkItem } from './items.ts';

type QueueContext = Pick<Context, 'fleet' | 'view' | 'call'> & { readonly records: RecordStore };

/** If the journals can't be read, the items stay as they are. */
export async function markQueuedRotations<Item extends WorkItem>(
  context: QueueContext,
  items: readonly Item[],
): Promise<readonly Item[]> {
  const asksForRotation = ({ kind, next }: Item): boolean => kind === 'leaked' && next === 'rotate';
  if (!items.some(asksForRotation)) return items;
  const queued = await readQueue(context).catch(fallBackTo([], context.call));
  return items.map((item) =>
    asksForRotation(item) && queued.some((each) => covers(each, item))
      ? { ...item, isQueued: true, next: 'inspect' }
      : item,
  );
}

/** Returns the waiting items of the running batches in this mount. */
async function readQueue({ records, fleet, view, call }: QueueContext): Promise<readonly ItemRotation[]> {
  const leases = (await records.listActive(call)).filter((each) => records.kindOf(each) === journals.name);
  return leases.flatMap((lease) => {
    const { record } = records.readAndLog(journals, lease);
    const batch = record?.phase === 'working' ? safeParseStored(BatchState, record.state).data : undefined;
    return (batch?.rotations ?? []).filter((each) => {
      const { vault, mount } = each.view ?? record?.view ?? defaultView(fleet);
      return each.state === 'waiting' && vault === view.vault && mount === view.mount;
    });
  });
}

function covers(rotation: ItemRotation, { path, role, key }: WorkItem): boolean {
  return isRoleItem(rotation)
    ? role !== undefined && credentialsPath(role) === vaultPathOfItem(rotation)
    : rotation.path === path && rotation.properties.some((each) => each === key);
}
