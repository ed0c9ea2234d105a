/** The part of the request context that is needed to plan a delivery. */

import type { Context, RequestContext } from '../../../engine/operation.ts';
import { secretsVisibleTo } from '../../../engine/permissions/visible-secrets.ts';
import type { DeliveryState } from '../state.ts';

export type PlanContext = Pick<
  RequestContext,
  | 'actor'
  | 'addNote'
  | 'askedAt'
  | 'call'
  | 'clock'
  | 'cluster'
  | 'secretSync'
  | 'deployer'
  | 'workloads'
  | 'databases'
  | 'permissions'
  | 'secrets'
  | 'settings'
  | 'vault'
  | 'worker'
  | 'view'
  | 'fleet'
  | 'records'
> & {
  /** Set for a scheduled rotation, for which no script waits, whoever set the schedule. */
  readonly isScheduled?: boolean;
};

type RunningContext = Context & Pick<PlanContext, 'records'>;

/** Lets a running operation plan. */
export function planContextOf(context: RunningContext, settings: PlanContext['settings']): PlanContext {
  const { actor, secretSync, workloads, permissions, vault } = context;
  const secrets = secretsVisibleTo({ actor, secretSync, workloads, permissions, mount: vault.mount });
  return { ...context, settings, secrets };
}

/** For the searches that plan a delivery only to inspect it, so that its limits don't matter. */
export function inspectionContextOf(
  context: RunningContext,
  { syncMs, rolloutMs }: DeliveryState,
): PlanContext {
  const limits = { syncSeconds: syncMs / 1000, rolloutSeconds: rolloutMs / 1000 };
  return planContextOf(context, {
    ...limits,
    settleSeconds: 0,
    watchSeconds: 0,
    pauseSeconds: 0,
    rotationsPerDay: 0,
  });
}
