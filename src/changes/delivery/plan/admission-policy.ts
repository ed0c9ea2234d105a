/** Looks up whether the admission policy lets the bot sync or restart. */

import { locate } from '../../../core/names/locate.ts';
import type { ObjectName, QualifiedNamespace } from '../../../core/names/names.ts';
import type { PolicyStatus } from '../../../core/ports/admission.ts';
import type { AnnotatedKind } from '../../../core/ports/cluster.ts';
import { reconcilerOf, type WorkloadKind } from '../../../core/ports/workloads.ts';
import type { Consumer } from '../../../engine/permissions/visible-secrets.ts';
import type { PlanContext } from './context.ts';

/** Returns the status of the admission policy for a kind, in the cluster that the namespace is in. */
export type PolicyLookup = (kind: AnnotatedKind, namespace: QualifiedNamespace) => PolicyStatus;

/** Fetches the admission policy's status for these ExternalSecrets and workloads, once per kind and cluster. */
export async function fetchPolicyStatuses(
  { cluster, view, call }: Pick<PlanContext, 'cluster' | 'view' | 'call'>,
  readers: readonly ObjectName[],
  consumers: readonly Pick<Consumer, 'workload'>[],
): Promise<PolicyLookup> {
  const keyOf = (kind: AnnotatedKind, namespace: QualifiedNamespace): string =>
    `${kind} ${locate(view, { namespace }).cluster}`;
  const objects = [
    ...readers.map(({ namespace }) => ({ kind: 'ExternalSecret' as const, namespace })),
    ...consumers.flatMap(({ workload: { kind, namespace } }) =>
      isAnnotated(kind) ? { kind, namespace } : [],
    ),
  ];
  const samples = new Map(objects.map((each) => [keyOf(each.kind, each.namespace), each]));
  const statuses = new Map(
    await Promise.all(
      [...samples].map(
        async ([key, { kind, namespace }]) =>
          [key, await cluster.policyStatus(kind, call, namespace)] as const,
      ),
    ),
  );
  return (kind, namespace) =>
    statuses.get(keyOf(kind, namespace)) ?? { state: 'unknown', why: 'the admission policy was not checked' };
}

export function isAnnotated(kind: WorkloadKind): kind is WorkloadKind & AnnotatedKind {
  return kind !== 'CronJob' && reconcilerOf(kind)?.updates !== 'on-change';
}

/**
 * Returns why the admission policy's status keeps the bot from syncing or restarting, or undefined if it doesn't. A
 * transient problem also returns undefined, because the bot checks the policy again before each change.
 */
export function policyProblem(status: PolicyStatus): string | undefined {
  return status.state === 'enforced' || ('isTransient' in status && status.isTransient)
    ? undefined
    : status.why;
}
