/** Holds back the restarts that would also deliver another key's value, which its server is known not to have. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import { readChanges } from '../../keys/metadata/changes.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import { readDeliveredVersion } from '../../keys/metadata/delivered-keys.ts';
import { hasDatabaseOnRecord } from '../../keys/metadata/seen-secrets.ts';
import { findPendingKeys } from '../../keys/metadata/unverified-writes.ts';
import { readVersionRecords } from '../../keys/metadata/versions.ts';
import { firstVersionOfValue, keyStatesOf, setupOf } from '../../keys/state/read.ts';
import { observeConsumers } from '../delivery/observe-pods.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { holdRestarts } from '../delivery/plan/holds.ts';
import { allConsumers } from '../delivery/plan/recipients.ts';
import { type DeliveryState, formatWorkload } from '../delivery/state.ts';
import { newestVersion } from '../holders/newest-value.ts';
import { observeOperators } from '../holders/pending-passwords.ts';
import { recipientsOfKeys } from '../holders/recipients.ts';
import { isBehind } from '../holders/workload-values.ts';

/** A path that a workload uses. The delivery looks after `keys` itself, or after all keys if they are absent. */
export interface UsedPath {
  readonly path: VaultPath;
  readonly metadata: Dated;
  readonly keys?: readonly KeyName[];
}

interface Hold {
  readonly workload: string;
  readonly path: VaultPath;
  readonly key: KeyName;
}

/** `paths` are all that the restarted workloads use. Changes nothing. */
export async function withRestartsHeld<State extends Pick<DeliveryState, 'readers' | 'consumers'>>(
  context: PlanContext,
  state: State,
  paths: readonly UsedPath[],
): Promise<State> {
  const found = await Promise.all(paths.map((each) => findHolds(context, each)));
  const holds = new Map(found.flat().map((each) => [each.workload, each]));
  if (holds.size === 0) return state;
  return holdRestarts(context, state, (consumer) => {
    const hold = holds.get(formatWorkload(consumer));
    if (hold === undefined) return undefined;
    const isVisible = context.permissions.allows(context.actor, 'read', {
      namespace: consumer.namespace,
      path: hold.path,
    });
    return { code: 'other-key-unapplied', key: isVisible ? hold.key : undefined };
  });
}

/** A write whose response was lost counts as a new value of every key, but most likely changed only those it names. */
function findRefusedKeys(context: PlanContext, path: VaultPath, metadata: Dated): readonly KeyName[] {
  const refused = keyStatesOf(setupOf(context, path), metadata).flatMap(({ key, isRefused }) =>
    isRefused ? key : [],
  );
  const change = readChanges(metadata).get(metadata.currentVersion);
  const hasLostResponse = readVersionRecords(metadata).some(
    ({ version, actor }) => actor === '?' && version <= metadata.currentVersion,
  );
  if (!hasLostResponse || change === undefined || change.restores !== undefined) return refused;
  const earlier = findRefusedKeys(context, path, {
    ...metadata,
    currentVersion: metadata.currentVersion - 1,
  });
  return [...refused, ...earlier.filter((key) => !change.keys.includes(key))];
}

async function findHolds(
  context: PlanContext,
  { path, metadata, keys: own }: UsedPath,
): Promise<readonly Hold[]> {
  if (own === undefined) return [];
  const refused = findRefusedKeys(context, path, metadata);
  const passwords = hasDatabaseOnRecord(metadata) ? findPendingKeys(metadata) : [];
  const keys = [...new Set([...refused, ...passwords])].filter((key) => !own.includes(key));
  const holds = keys.map(async (key): Promise<readonly Hold[]> => {
    const since = firstVersionOfValue(metadata, key);
    if (readDeliveredVersion(metadata, key) >= since) return [];
    const recipients = await recipientsOfKeys(context, { path, keys: [key] });
    const { readers } = recipients;
    const isKnown =
      refused.includes(key) ||
      (await observeOperators(context, { path, metadata, keys: [key], readers })) === 'unapplied';
    if (!isKnown) return [];
    const value = newestVersion(path, { ...metadata, currentVersion: since });
    // A restart does no further harm to pods that already have the value.
    return (await observeConsumers(context, allConsumers(recipients)))
      .filter((each) => each.workload.isUnaffected !== true)
      .filter((each) => isBehind(each, value, 'no') || isBehind(each, value, 'unknown'))
      .map(({ workload }) => ({ workload: formatWorkload(workload), path, key }));
  });
  return (await Promise.all(holds)).flat();
}
