/** Decides which keys of a path a delivery has taken to every one of their holders. */

import { deciding } from '../../core/async/decision.ts';
import { formatObjectName, type KeyName, type VaultPath } from '../../core/names/names.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import { readRecipe } from '../../keys/metadata/recipes.ts';
import { deliveryInventory, otherHolder } from '../delivery/inventory.ts';
import { findOtherHolders } from '../delivery/other-holders.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import type { Recipients } from '../delivery/plan/recipients.ts';
import { keepsPreviousValue } from '../delivery/plan/restart-decision.ts';
import { type DeliveryState, formatWorkload, type OtherHolder } from '../delivery/state.ts';
import { findAmbiguousPaths } from '../holders/ambiguous-paths.ts';
import { findUnconfirmedHashes } from '../holders/hashes.ts';
import { observeOperators } from '../holders/pending-passwords.ts';
import { recipientsOfKeys } from '../holders/recipients.ts';
import { findUnreadAddedKeys } from '../holders/unread-keys.ts';
import { isSettled, isSuccess } from '../verdict/verdict.ts';

type Progress = Pick<DeliveryState, 'readers' | 'databaseUsers' | 'consumers' | 'loginChecks' | 'others'>;

/**
 * Returns the keys, among those that a delivery was planned for, whose holders are all verified. `unknown` names more
 * unverified workloads. A holder that can't be traced to a key counts for all of them.
 */
export async function findDeliveredKeys(
  context: PlanContext,
  progress: Progress,
  { path, keys }: { readonly path: VaultPath; readonly keys: readonly KeyName[] },
  unknown: readonly string[] = [],
): Promise<readonly KeyName[]> {
  const unverifiedOthers = (progress.others ?? []).filter((each) => !isSuccess([otherHolder(each)]));
  const holders = await Promise.all(
    keys.map(async (key) => {
      const recipients = await recipientsOfKeys(context, { path, keys: [key] });
      const others = unverifiedOthers.length === 0 ? [] : await findOthers(context, recipients);
      return { key, recipients, others: others.map((each) => otherHolder(each).name) };
    }),
  );
  const keysOf = (other: OtherHolder): readonly KeyName[] => {
    const traced = holders.filter(({ others }) => others.includes(otherHolder(other).name));
    const named = keys.filter((key) => other.reason && 'key' in other.reason && other.reason.key === key);
    return traced.length + named.length === 0 ? keys : [...traced.map(({ key }) => key), ...named];
  };
  const blocked = new Set(unverifiedOthers.flatMap(keysOf));
  return holders.flatMap(({ key, recipients }) => {
    const readers = recipients.readers.map(formatObjectName);
    const workloads = workloadsOf(recipients).map(({ workload }) => formatWorkload(workload));
    const own: Progress = {
      readers: progress.readers.filter((each) => readers.includes(formatObjectName(each))),
      databaseUsers: progress.databaseUsers.filter(({ reader }) => readers.includes(reader)),
      consumers: progress.consumers.filter((each) => workloads.includes(formatWorkload(each))),
      loginChecks: progress.loginChecks?.filter((each) => each.path === path && each.key === key),
    };
    const isCovered = readers.length > 0 && own.readers.length === readers.length;
    const isUnverified = blocked.has(key) || unknown.some((name) => workloads.includes(name));
    return isCovered && !isUnverified && isSuccess(deliveryInventory(own)) ? key : [];
  });
}

/**
 * Whether a verified delivery that was planned for other keys has also taken this key to all its holders. An undefined
 * key stands for every key of the path.
 */
export async function wasDeliveredToo(
  context: PlanContext,
  progress: Progress,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: Dated },
  key: KeyName | undefined,
): Promise<boolean> {
  const keys = key && [key];
  const recipients = await recipientsOfKeys(context, { path, keys });
  const synced = new Set(progress.readers.map(formatObjectName));
  const restarted = new Set(progress.consumers.filter(({ state }) => state === 'ready').map(formatWorkload));
  const isReached =
    recipients.readers.every((each) => synced.has(formatObjectName(each))) &&
    workloadsOf(recipients).every(
      ({ workload }) => !keepsPreviousValue(workload) || restarted.has(formatWorkload(workload)),
    );
  if (!isReached) return false;
  const written = { path, metadata, keys: keys ?? [] };
  const generated = written.keys.filter((each) => readRecipe(metadata, each) !== undefined);
  const unverifiable = [
    ...findAmbiguousPaths(context, written),
    ...(await findUnreadAddedKeys(context, written)).filter(({ name }) => name === key),
    ...findUnconfirmedHashes(context, { ...written, keys: generated }),
  ];
  if (unverifiable.length > 0) return false;
  const [others, operators] = await Promise.all([
    findOthers(context, recipients),
    observeOperators(
      { ...context, call: deciding(context.call) },
      { path, metadata, keys, readers: recipients.readers },
      progress.databaseUsers.filter(({ state }) => state === 'set'),
    ),
  ]);
  return others.map(otherHolder).every(isSettled) && operators === 'applied';
}

function workloadsOf({ consumers, possibleConsumers = [] }: Recipients): Recipients['consumers'] {
  return [...consumers, ...possibleConsumers].filter(({ workload }) => workload.isUnaffected !== true);
}

async function findOthers(
  context: PlanContext,
  { others = [], locations }: Recipients,
): Promise<OtherHolder[]> {
  return [...others, ...(await findOtherHolders(context, locations))];
}
