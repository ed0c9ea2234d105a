/** Warns that an ExternalSecret already fails for a reason that the new value won't fix. */

import { fallBackTo } from '../../core/async/interruption.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { isDormant } from '../../core/ports/workloads.ts';
import { listKeys } from '../../core/text.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { includesKey } from '../../keys/selection/missing.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { isUnfinished } from '../delivery/state.ts';
import { findSyncFailure } from '../delivery/sync-failure.ts';
import { readKeysIfAny } from '../lost/find.ts';
import type { PlannedChange, VaultChange } from './change.ts';
import { isUndo } from './delivery-checks.ts';

/** Makes no request unless an ExternalSecret is failing. */
export async function noteFailingReaders(
  { source, recipients, delivery }: PlannedChange,
  context: PlanContext,
): Promise<void> {
  const { addNote, permissions, actor } = context;
  if (addNote === undefined || isUndo(source) || suppliesMissingValue(source)) return;
  const synced = new Set(delivery.readers.filter(isUnfinished).map(formatObjectName));
  for (const reader of recipients.readers) {
    const name = formatObjectName(reader);
    if (reader.ready.status !== 'False' || !synced.has(name)) continue;
    const cause = await findLastingCause(reader, source, context).catch(
      fallBackTo('the cause couldn’t be read', context.call),
    );
    if (cause === undefined) continue;
    addNote(
      isIdle(context, reader) ? 'idle-reader-failing' : 'undeliverable',
      permissions.allows(actor, 'read', { namespace: reader.namespace })
        ? `${name} is failing to sync (${cause})`
        : 'an ExternalSecret that you don’t have access to is failing to sync',
    );
  }
}

/** A Secret without a workload may be an operator's or an Ingress's. */
function isIdle({ workloads }: PlanContext, { namespace, targetSecret }: SyncedSecret): boolean {
  const users = workloads.workloadsUsing(namespace, targetSecret);
  return users.length > 0 && users.every(isDormant);
}

/** Several missing values are supplied one after the other, so each counts as a repair. */
function suppliesMissingValue(source: VaultChange): boolean {
  return source.type === 'kv' && source.keys.some((key) => !source.existing.includes(key));
}

/** Returns undefined if the next sync may work. */
async function findLastingCause(
  reader: SyncedSecret,
  source: VaultChange,
  context: PlanContext,
): Promise<string | undefined> {
  const failure = await findSyncFailure(reader, context.secretSync, context.call);
  // Vault has just answered, and a store that isn't Ready is reported as an outage.
  if (failure?.hasReadyStore !== true) return undefined;
  const missing = await describeMissingEntry(reader, context);
  const mayRepair = failure.mayRejectValue && source.type === 'kv' && source.action === 'set';
  const reported = `${failure.bySeal ? 'last reported error: ' : ''}${failure.description}`;
  return missing ?? (mayRepair ? undefined : reported);
}

async function describeMissingEntry(reader: SyncedSecret, context: PlanContext): Promise<string | undefined> {
  const { vault, permissions, actor } = context;
  for (const path of pathsOf(reader)) {
    const reads = reader.reads.filter((each) => each.path === path && each.how !== 'find' && !each.version);
    if (reads.length === 0 || !permissions.allows(actor, 'read', { namespace: reader.namespace, path }))
      continue;
    const existing = await readKeysIfAny(context, path);
    if (existing === undefined) return `it reads ${vault.mount}/${path}, which is missing in Vault`;
    const missing = reads
      .flatMap(({ property }) => property ?? [])
      .filter((key) => !includesKey(existing, key));
    if (missing.length > 0) return `${vault.mount}/${path} has no value for ${listKeys(missing)}`;
  }
  return undefined;
}
