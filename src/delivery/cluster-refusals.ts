/** Refuses a new value that the state of one cluster would keep from the others. */

import { clusterOf } from '../core/cluster-names.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { ClusterName, ObjectName } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import type { PlanContext } from './plan-context.ts';
import { clustersInTurn } from './stages.ts';
import type { DeliveryState } from './state.ts';
import { isUnfinished } from './state.ts';

type RefusalContext = Pick<PlanContext, 'view' | 'cluster' | 'permissions' | 'actor'>;

function clusterOfReader({ view }: RefusalContext, { namespace }: ObjectName): ClusterName | undefined {
  return clusterOf(namespace) ?? view?.focus;
}

/**
 * Throws not-rotatable if the bot can't sync anything in a cluster that a later one waits for. The value would be in
 * Vault, and the later cluster would get it untested at its next refresh.
 */
export function assertNoBlockedStage(context: RefusalContext, doing: string, plan: DeliveryState): void {
  if (context.view?.only !== undefined) return;
  const stages = clustersInTurn(plan, context.view?.focus, plan.clusters).map((cluster) => ({
    cluster,
    readers: plan.readers.filter((each) => clusterOfReader(context, each) === cluster),
  }));
  const index = stages.findIndex(({ readers }) => readers.every(({ state }) => state === 'skipped'));
  const blocked = stages[index]?.readers[0];
  const waiting = stages
    .slice(index + 1)
    .flatMap(({ readers }) => readers)
    .find(isUnfinished);
  if (blocked === undefined || waiting === undefined) return;
  const first = clusterOfReader(context, blocked);
  const later = clusterOfReader(context, waiting);
  const isVisible = context.permissions.allows(context.actor, 'read', { namespace: blocked.namespace });
  const reason = isVisible ? ` (${formatObjectName(blocked)}: ${blocked.why})` : '';
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing,
    wrong: `Chatelaine can’t sync the secret in cluster ${first}, which must be updated before ${later}${reason}`,
    state: 'Nothing changed.',
    next: `Fix that, then try again. To skip ${first}, put \`${later}:\` in front of the secret’s name.`,
  });
}

/**
 * Throws not-rotatable if one of these ExternalSecrets is in a cluster that can't be seen. A database there may use the
 * value as a password, so the user's word that only Vault has it can't be checked.
 */
export function assertDatabasesVisible(
  context: RefusalContext,
  doing: string,
  readers: readonly ObjectName[],
): void {
  const { unseen = [] } = context.cluster.health();
  const cluster = unseen.find((name) => readers.some((each) => clusterOfReader(context, each) === name));
  if (cluster === undefined) return;
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing,
    wrong: `Chatelaine can’t see cluster ${cluster}, so it can’t tell whether a database there uses this value as a password`,
    state: 'Nothing changed.',
    next: `Try again when cluster ${cluster} is reachable.`,
  });
}
