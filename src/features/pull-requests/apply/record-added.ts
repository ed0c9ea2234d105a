/** Records in Vault which of a merged proposal's keys are waiting for their ExternalSecret. */

import { findUnreadKeys } from '../../../changes/holders/unread-keys.ts';
import { updateOrWarn } from '../../../changes/write/record-version.ts';
import { formatPlainName } from '../../../core/names/locate.ts';
import type { VaultPath } from '../../../core/names/names.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { addedKeysPatch } from '../../../keys/metadata/added-keys.ts';
import { unverifiedChangePatch } from '../../../keys/metadata/changes.ts';
import { retractedKeysPatch } from '../../../keys/metadata/delivered-keys.ts';
import { retractedVersionPatch } from '../../../keys/metadata/versions.ts';
import { keyNamesOf } from '../../../keys/values/sources.ts';
import type { ApplyContext } from '../../../workflows/proposals/proposal.ts';
import { wasWithdrawn } from './withdrawal.ts';

const warning = 'record of added keys not updated';

/** Safe to repeat. An error is only logged, because the commit must still be applied. */
export async function recordAddedKeys(context: ApplyContext): Promise<void> {
  const { path, object, sources, progress } = context.state;
  const { version, proposal } = progress;
  if (path === undefined || version === undefined || proposal === undefined) return;
  const keys = keyNamesOf(sources);
  const added = keys.map((key) => ({ key, version, reader: formatPlainName(object) }));
  const unread = await findUnreadKeys(context, path, added);
  if (unread.length === 0) return;
  await updateOrWarn(
    context,
    path,
    warning,
    // The `set` of an entered value counts as delivered if nothing reads it.
    (metadata) => ({
      ...retractedVersionPatch(metadata, version),
      ...retractedKeysPatch(metadata, version),
      ...unverifiedChangePatch(metadata, version),
    }),
    (metadata) => addedKeysPatch(metadata, keys, unread),
  );
}

/** Ends the wait for keys that have arrived, or whose change was reverted, or that this proposal removes. Safe to repeat. */
export async function settleAddedKeys(context: ApplyContext): Promise<void> {
  const { path, object, progress, readers } = context.state;
  if (progress.change === 'remove') {
    const secret = progress.live?.state === 'done' ? context.secretSync.externalSecret(object) : undefined;
    for (const each of secret === undefined ? [] : pathsOf(secret)) await stopWaiting(context, each);
    return;
  }
  // A proposal only syncs an ExternalSecret that has the change. A new one couldn't be checked until now.
  if (readers.length === 0 && !wasWithdrawn(progress)) return recordAddedKeys(context);
  if (path !== undefined && progress.change === 'add') await stopWaiting(context, path);
}

function stopWaiting(context: ApplyContext, path: VaultPath): Promise<void> {
  const { properties } = context.state.progress;
  return updateOrWarn(context, path, warning, (metadata) => addedKeysPatch(metadata, properties, []));
}
