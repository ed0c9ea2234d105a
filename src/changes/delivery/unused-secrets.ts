/** Accounts for each Secret that gets a value, but that no workload uses. */

import { formatObjectName } from '../../core/names/names.ts';
import type { SecretLocation } from '../../core/ports/other-holders.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Workload } from '../../core/ports/workloads.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { count } from '../../core/text.ts';
import { otherHolder } from './inventory.ts';
import { narrowToKeys } from './plan/affected-workloads.ts';
import type { PlanContext } from './plan/context.ts';
import type { OtherHolder } from './state.ts';

/** Limits the list, because it is saved in the operation's journal. */
const maxSecrets = 30;

/**
 * Returns an entry for each Secret whose keys no workload reads, and changes nothing. Such a Secret usually has a user
 * that the bot can't see, such as an operator that reads it through the API.
 */
export async function findUnusedSecrets(
  { workloads, call }: Pick<PlanContext, 'workloads' | 'call'>,
  readers: readonly SyncedSecret[],
  secrets: readonly SecretLocation[],
): Promise<readonly OtherHolder[]> {
  const unused = [...Map.groupBy(secrets, formatObjectName).values()]
    .map(mergeLocations)
    .filter(
      ({ namespace, name, keys }) =>
        !workloads.workloadsUsing(namespace, name).some((each) => isReader(each, keys)),
    );
  if (unused.length === 0) return [];
  const found = await workloads.explainUnusedSecrets(unused, call);
  const holders = found.map(({ reason, ...secret }): OtherHolder => {
    const creators = readers.filter(
      (each) => each.namespace === secret.namespace && each.targetSecret === secret.name,
    );
    return {
      ...secret,
      state: needsRestart(reason) ? 'unverifiable' : 'unaffected',
      reason,
      syncedBy: creators.map(formatObjectName),
    };
  });
  const rest = holders.slice(maxSecrets);
  if (rest.length === 0) return holders;
  const syncedBy = rest.flatMap((each) => each.syncedBy ?? []);
  const name = count(rest.length, 'more Secret');
  return [
    ...holders.slice(0, maxSecrets),
    { kind: '', name, state: 'unaffected', reason: { code: 'no-workload-found' }, syncedBy },
  ];
}

/** Argo CD's servers read their Secret through the API, and may keep the old value until they restart. */
function needsRestart(reason: Reason): boolean {
  return reason.code === 'read-by-resource' && reason.advice === 'argo-cd';
}

/** Several ExternalSecrets can merge into one Secret. */
function mergeLocations(locations: readonly SecretLocation[]): SecretLocation {
  return locations.reduce((all, { keys }) => ({ ...all, keys: keys && all.keys && [...all.keys, ...keys] }));
}

function isReader(workload: Workload, keys: SecretLocation['keys']): boolean {
  const affected = narrowToKeys(workload, keys);
  return affected !== undefined && affected.isUnaffected !== true;
}

/**
 * Returns the Secrets without a workload as unverifiable, because whatever read the old value from them may still
 * use or accept it. A Secret whose users read it again each time they need it is exempt.
 */
export function unaccountedSecrets({
  others = [],
}: {
  readonly others?: readonly OtherHolder[] | undefined;
}): readonly OtherHolder[] {
  return others
    .filter((each) => otherHolder(each).state === 'no-workload' && each.reason?.code !== 'read-on-demand')
    .map((each) => ({ ...each, state: 'unverifiable' }));
}
