/** Looks up whether the admission policy lets the bot sync or restart. */

import type { Consumer } from '../permissions/visible-secrets.ts';
import type { PolicyStatus } from '../ports/admission.ts';
import type { GuardedKind } from '../ports/cluster.ts';
import type { WorkloadKind } from '../ports/workloads.ts';
import { reconcilerOf } from '../ports/workloads.ts';
import type { PlanContext } from './plan-context.ts';

/** Fetches the admission policy's status for ExternalSecrets and for the kinds of these workloads. */
export async function fetchPolicyStatuses(
  { cluster, call }: Pick<PlanContext, 'cluster' | 'call'>,
  consumers: readonly Consumer[],
): Promise<(kind: GuardedKind) => PolicyStatus> {
  const kinds = new Set<GuardedKind>(['ExternalSecret']);
  for (const { workload } of consumers) if (isGuarded(workload.kind)) kinds.add(workload.kind);
  const statuses = new Map<GuardedKind, PolicyStatus>();
  await Promise.all(
    [...kinds].map(async (kind) => statuses.set(kind, await cluster.policyStatus(kind, call))),
  );
  return (kind) => statuses.get(kind) ?? { state: 'unknown', why: 'it was not asked for' };
}

export function isGuarded(kind: WorkloadKind): kind is WorkloadKind & GuardedKind {
  return kind !== 'CronJob' && reconcilerOf(kind)?.updates !== 'on-change';
}

/**
 * Returns why the policy status forbids changes, or undefined. A transient problem is ignored, because the policy is
 * checked again before each change.
 */
export function policyProblem(status: PolicyStatus): string | undefined {
  return status.state === 'enforced' || ('isTransient' in status && status.isTransient)
    ? undefined
    : status.why;
}
