/** Chooses the version that an automatic rollback restores. */

import type { PlanContext } from '../../changes/delivery/plan/context.ts';
import { formatWorkload } from '../../changes/delivery/state.ts';
import { recipientsOfKeys } from '../../changes/holders/recipients.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { findKeysChangedBetween, mayHaveRunOn, readLastRestore } from '../../keys/metadata/restores.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { isBrokenByChange } from './conditions.ts';
import type { RollbackItem } from './state.ts';

/**
 * Returns a version on which the broken workloads have worked, and that differs from the newest one only in the rotated
 * keys. That is the target of an undo, unless the previous version is as good for those workloads. Returns undefined if
 * there is none, because only a person may give up other changes.
 */
export async function chooseVersion(
  context: PlanContext,
  { path, keys, version, consumers, loginChecks }: RollbackItem,
  metadata: SecretMetadata,
): Promise<number | undefined> {
  const previous = version - 1;
  // The server that refused the new value has accepted that one.
  if (loginChecks !== undefined) return previous;
  const lastHealthy = pathStateOf(metadata).lastHealthy() ?? previous;
  const broken = consumers.filter(isBrokenByChange);
  const isTested = broken.every(({ before }) => before && mayHaveRunOn(metadata, previous, before));
  if (isSameValue(metadata, previous, lastHealthy) || isTested) return previous;

  const changed = findKeysChangedBetween(metadata, lastHealthy, previous);
  if (changed === undefined) return undefined;
  if (changed.every((key) => keys.includes(key))) return lastHealthy;

  const recipients = await recipientsOfKeys(context, { path, keys: changed });
  const affected = [...recipients.consumers, ...(recipients.possibleConsumers ?? [])].flatMap(
    ({ workload }) => (workload.isUnaffected === true ? [] : formatWorkload(workload)),
  );
  return broken.some((each) => affected.includes(formatWorkload(each))) ? undefined : previous;
}

function isSameValue(metadata: SecretMetadata, version: number, original: number): boolean {
  const last = readLastRestore(metadata);
  return version === original || (last?.version === version && last.restores === original);
}
