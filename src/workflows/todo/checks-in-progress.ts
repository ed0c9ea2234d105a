/** Tells a delivery that an operation is still checking from one that was left unverified. */

import { vaultLockKey } from '../../changes/write/vault-lock.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { findLockedKeys } from '../../engine/locks.ts';
import type { Context } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { WorkItem } from './items.ts';
import { markQueuedRotations } from './queued-rotations.ts';

type LockContext = Pick<Context, 'vault' | 'call'> & { readonly records: RecordStore };

/** Returns those of the paths that an operation has locked. If that can't be read, they just count as unverified. */
export async function findBusyPaths(
  { records, vault, call }: LockContext,
  paths: readonly string[],
): Promise<ReadonlySet<string>> {
  if (paths.length === 0) return new Set();
  const keys = paths.map((path) => vaultLockKey(vault, path));
  const locked = await findLockedKeys(records, keys, call).catch(fallBackTo(new Set<string>(), call));
  return new Set(paths.filter((path) => locked.has(vaultLockKey(vault, path))));
}

/** Marks the deliveries that are still running, and the rotations that are about to. They need no action yet. */
export async function markChecksInProgress<Item extends WorkItem>(
  context: LockContext & Pick<Context, 'fleet' | 'view'>,
  all: readonly Item[],
): Promise<readonly Item[]> {
  const items = await markQueuedRotations(context, all);
  const pathOf = ({ kind, path }: Item): string | undefined => (kind === 'undelivered' ? path : undefined);
  const busy = await findBusyPaths(
    context,
    items.flatMap((item) => pathOf(item) ?? []),
  );
  if (busy.size === 0) return items;
  return items.map((item) =>
    busy.has(pathOf(item) ?? '') ? { ...item, isBeingChecked: true, next: 'inspect' } : item,
  );
}
