/** Finds the restarts that the cluster would reject, before anything is written. */

import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { type RestartDenial, runsPods } from '../../../core/ports/workloads.ts';
import { formatWorkload } from '../state.ts';
import { choicesOf } from './choices.ts';
import type { PlanContext } from './context.ts';
import type { Recipients } from './recipients.ts';
import { mayRestart, planConsumers, type RestartRules } from './restart-decision.ts';

/** By the result of `formatWorkload`. */
export type DeniedRestarts = ReadonlyMap<string, RestartDenial>;

const maxConcurrentDryRuns = 16;

/**
 * Tests every restart that the plan may include. It doesn't need the finished plan, so it can run at the same time as
 * the planner's other requests. With `--restart` or `--no-restart` nothing is tested, because the write goes ahead anyway.
 */
export async function findDeniedRestarts(
  { workloads, permissions, actor, call }: PlanContext,
  { consumers, possibleConsumers = [] }: Recipients,
  rules: RestartRules,
): Promise<DeniedRestarts> {
  if (rules.mode !== 'needed') return new Map();
  const restarted = planConsumers([...consumers, ...possibleConsumers], {
    ...choicesOf(rules),
    isOtherLogin: rules.isOtherLogin,
    waiting: rules.waiting,
    allowed: (namespace) => mayRestart(permissions, actor, namespace),
    policyStatusOf: () => ({ state: 'enforced' }),
  }).filter(({ by, kind }) => by === 'bot' && runsPods(kind));
  const found = await mapConcurrently(restarted, maxConcurrentDryRuns, async (workload) => {
    const denial = await workloads.tryRestart(workload, call);
    return denial === undefined ? [] : [[formatWorkload(workload), denial] as const];
  });
  return new Map(found.flat());
}
