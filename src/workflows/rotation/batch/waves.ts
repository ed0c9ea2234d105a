/** Chooses the rotations that a batch runs at the same time (a wave). */

import { isDeepStrictEqual } from 'node:util';
import { budgetQueues } from '../../../changes/delivery/pods/budgets.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { IndexedItem, PlannedRotation } from './running.ts';
import { type BatchState, clusterOfItem } from './state.ts';

/** Limits the load on Vault and the API server, and the number of apps that one wave can break. */
const maxWaveSize = 16;

/** The journal has to hold the progress of every object in a wave. */
const maxObjectsInWave = 300;

/** How many items are planned for each place in a wave before it starts without being full. */
const itemsPerPlace = 3;

/**
 * Returns the size of the wave after one that delivered this many values. Only a leak is urgent enough to risk several
 * apps at once.
 */
export function nextWaveSize({ isLeak }: Pick<BatchState, 'isLeak'>, delivered: number): number {
  return isLeak ? Math.min(Math.max(1, 2 * delivered), maxWaveSize) : 1;
}

/**
 * Returns the next waiting items from which a wave may be chosen. They are in one mount and one cluster, so that a
 * cluster never starts before an earlier one has finished.
 */
export function candidatesForWave({ rotations }: BatchState, size: number): readonly IndexedItem[] {
  const candidates: IndexedItem[] = [];
  for (const [index, item] of rotations.entries()) {
    if (item.state !== 'waiting') continue;
    const first = candidates[0]?.item ?? item;
    const isSamePlace =
      isDeepStrictEqual(first.view, item.view) && clusterOfItem(first) === clusterOfItem(item);
    if (!isSamePlace || candidates.length === size * itemsPerPlace) break;
    candidates.push({ index, item });
  }
  return candidates;
}

/** Whether a rotation is independent of those in a wave, and fits into the journal with them. */
export function canJoinWave(wave: readonly PlannedRotation[], rotation: PlannedRotation): boolean {
  if (wave.length === 0) return true;
  const all = [...wave, rotation];
  if (all.some(reconcilesManifests)) return false;
  const queuesOf = budgetQueues(all.flatMap(({ budgets = [] }) => budgets));
  const claimsOf = (each: PlannedRotation): readonly string[] => [
    ...objectsOf(each),
    ...(each.budgets ?? []).flatMap(queuesOf).map((queue) => `PodDisruptionBudget ${queue}`),
  ];
  const used = new Set(wave.flatMap(claimsOf));
  const wanted = claimsOf(rotation);
  return used.size + wanted.length <= maxObjectsInWave && !wanted.some((each) => used.has(each));
}

/** Whether Flux applies the value to manifests. The plan doesn't show which workloads that restarts. */
function reconcilesManifests({ state }: PlannedRotation): boolean {
  return state.consumers.some(({ uses }) =>
    uses.some((use) => use === 'valuesFrom' || use === 'substituteFrom'),
  );
}

/** Names the Vault paths, ExternalSecrets, workloads and databases that a rotation affects. */
function objectsOf({ kind, state }: PlannedRotation): readonly string[] {
  const { readers, consumers, databaseUsers } = state;
  return [
    ...kind.locks(state).map((path) => `Path ${path}`),
    ...(kind.sharedInBatch?.(state) ?? []),
    ...readers.map((each) => `ExternalSecret ${formatObjectName(each)}`),
    ...consumers.map(formatWorkload),
    // Some operators have an object for each user, whose name doesn't identify the database. So an operator's
    // databases in one namespace count as one.
    ...databaseUsers.map(({ operator, namespace }) => `Database ${operator} ${namespace}`),
  ];
}
