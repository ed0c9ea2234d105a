/** Finds the holders of a value that the bot can detect, but can neither update nor verify. */

import type { ValueLocations } from '../ports/other-holders.ts';
import { clusterKind } from '../ports/other-holders.ts';
import type { PlanContext } from './plan-context.ts';
import type { OtherHolder } from './state.ts';

/** Limits the size of a journal. */
const maxHolders = 30;

/** Changes nothing. A source that can't be read is returned as a holder, so an empty list means that there are none. */
export async function findOtherHolders(
  { cluster, workloads, call }: Pick<PlanContext, 'cluster' | 'workloads' | 'call'>,
  locations: ValueLocations,
): Promise<readonly OtherHolder[]> {
  const {
    problems: [problem],
    unseen,
  } = cluster.health();
  // In a view of several clusters, the search itself reports each cluster that it can't see.
  if (problem !== undefined && unseen === undefined) {
    const why = `Chatelaine can’t watch the cluster right now, so it may have missed something that uses this value (${problem}).`;
    return [{ kind: '', name: 'the cluster', state: 'unverifiable', why }];
  }
  const found = await workloads.otherHolders(locations, call);
  // Clusters come first, so that the limit never hides one.
  const sorted = found.toSorted((a, b) => Number(b.kind === clusterKind) - Number(a.kind === clusterKind));
  const holders = uniqueHolders(sorted.map((each) => ({ ...each, state: 'unverifiable' })));
  if (holders.length <= maxHolders) return holders;
  const name = `${holders.length - maxHolders + 1} more objects`;
  const why = 'They may also have this value, and Chatelaine can’t check them.';
  return [...holders.slice(0, maxHolders - 1), { kind: '', name, state: 'unverifiable', why }];
}

/** Keeps one entry for each object. */
export function uniqueHolders(holders: readonly OtherHolder[]): readonly OtherHolder[] {
  return [...new Map(holders.map((each) => [`${each.kind}/${each.namespace}/${each.name}`, each])).values()];
}
