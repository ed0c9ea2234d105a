/** Adds a leak that was reported while an undo was open to the undo's effects, so that its message warns. */

import type { SecretMetadata } from '../../../core/ports/vault.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { readVersionRecords } from '../../../keys/metadata/versions.ts';
import { findHazards } from '../../../keys/state/restore.ts';
import type { VersionState } from '../../write/state.ts';

/** Does nothing for another change. An automatic undo only changes its own keys. Safe to repeat. */
export function noteLateLeak(
  context: StepContext<VersionState>,
  metadata: SecretMetadata,
  isAutomatic = false,
): void {
  const { effects, restores, before, write, properties } = context.state;
  if (effects === undefined || restores === undefined || effects.isLeaked) return;
  // Once the new version is on record, the metadata no longer shows what it has changed.
  if (readVersionRecords(metadata).some(({ version }) => version === write.version)) return;
  const changed = isAutomatic ? properties.map(({ name }) => name) : undefined;
  const replaced = { ...metadata, currentVersion: before };
  const { isLeaked, leakedKeys } = findHazards(replaced, restores, context.clock.now(), changed);
  if (isLeaked)
    context.update({
      effects: { ...effects, isLeaked, ...(leakedKeys.length > 0 && { leakedKeys: [...leakedKeys] }) },
    });
}
