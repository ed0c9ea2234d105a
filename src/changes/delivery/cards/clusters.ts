/** Sums up a finished delivery to several clusters, in one line for each. */

import { type StepState, stepMark } from '../../../core/cards/card.ts';
import { clusterOf } from '../../../core/names/cluster-prefix.ts';
import { count, listInProse } from '../../../core/text.ts';
import type { Inventory } from '../../verdict/inventory.ts';
import { isSuccess, verdictOf } from '../../verdict/verdict.ts';
import type { DeliveryState } from '../state.ts';

/** `state` is the part that the requester may see. Returns no lines if its ExternalSecrets are all in one cluster. */
export function clusterLines(state: DeliveryState, inventory: Inventory): readonly string[] {
  const used = new Set(state.readers.map(({ namespace }) => clusterOf(namespace)));
  if (used.size < 2 || used.has(undefined)) return [];
  return [...new Set([...(state.clusters ?? []), ...used])]
    .filter((cluster) => used.has(cluster))
    .map((cluster) => {
      const holders = inventory.filter(({ namespace = '' }) => clusterOf(namespace) === cluster);
      return `${stepMark(stateOf(holders))} ${cluster}: ${describeCounts(holders)}`;
    });
}

function stateOf(holders: Inventory): StepState {
  const { outcome, open } = verdictOf(holders);
  if (outcome === 'success') return 'done';
  if (outcome === 'failing' || open.some(({ cause }) => cause === 'failed' || cause === 'timed-out'))
    return 'failed';
  return 'unverifiable';
}

const nouns = {
  'external-secret': 'ExternalSecret',
  'database-user': 'database user',
  workload: 'workload',
  login: 'login',
  'unread-value': 'value',
  other: 'other object',
} as const;

/** Objects that needed no work aren't counted. */
function describeCounts(holders: Inventory): string {
  const counted = holders.filter((each) => each.state === 'verified' || !isSuccess([each]));
  const parts = [...Map.groupBy(counted, ({ type }) => type)].map(([type, all]) => {
    const verified = all.filter(({ state }) => state === 'verified').length;
    return `${verified === all.length ? '' : `${verified} of `}${count(all.length, nouns[type])}`;
  });
  return parts.length === 0 ? 'not affected' : `${listInProse(parts)} verified`;
}
