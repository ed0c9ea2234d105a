/** Reads which values the running batches have yet to replace. */

import type { KeyName } from '../../../core/names/names.ts';
import { defaultView } from '../../../core/ports/fleet.ts';
import { journals } from '../../../engine/journal/entry.ts';
import type { Context } from '../../../engine/operation.ts';
import type { RecordStore } from '../../../engine/records/records.ts';
import { safeParseStored } from '../../../engine/records/unknown-fields.ts';
import { BatchState, isRoleItem, vaultPathOfItem } from '../batch/state.ts';

export type QueueContext = Pick<Context, 'fleet' | 'view' | 'call'> & { readonly records: RecordStore };

export interface QueuedValues {
  /** A KV path, or the path of a static role's credentials. */
  readonly path: string;
  /** Absent for a role. */
  readonly keys?: readonly KeyName[];
}

/** Covers one mount. Throws Kubernetes errors. */
export async function readQueuedValues({
  records,
  fleet,
  view,
  call,
}: QueueContext): Promise<readonly QueuedValues[]> {
  const leases = (await records.listActive(call)).filter((each) => records.kindOf(each) === journals.name);
  return leases.flatMap((lease) => {
    const { record } = records.readAndLog(journals, lease);
    const batch = record?.phase === 'working' ? safeParseStored(BatchState, record.state).data : undefined;
    return (batch?.rotations ?? [])
      .filter((each) => {
        const { vault, mount } = each.view ?? record?.view ?? defaultView(fleet);
        return each.state === 'waiting' && vault === view.vault && mount === view.mount;
      })
      .map((each) => ({ path: vaultPathOfItem(each), ...(!isRoleItem(each) && { keys: each.properties }) }));
  });
}
