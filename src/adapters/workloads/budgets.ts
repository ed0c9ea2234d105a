/** Finds the PodDisruptionBudgets that cover a workload's pods. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { isKnownError } from '../../core/errors.ts';
import { ResourceName } from '../../core/names/names.ts';
import type { WorkloadName } from '../../core/ports/workloads.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { listOf, StringMap } from '../clients/kubernetes/fields.ts';
import { listInNamespace } from '../clients/kubernetes/list.ts';

const Selector = z.object({
  matchLabels: StringMap,
  matchExpressions: listOf(
    z.object({
      key: z.string(),
      operator: z.enum(['In', 'NotIn', 'Exists', 'DoesNotExist']),
      values: listOf(z.string()),
    }),
  ),
});

/** A budget without a selector covers no pod, and one with an empty selector covers all. */
const Budget = z.object({ metadata: z.object({ name: z.string() }), spec: z.object({ selector: Selector }) });

const WithLabels = z.object({
  spec: z.object({
    template: z.object({ metadata: z.object({ labels: z.record(z.string(), z.string()) }) }),
  }),
});

/** An Argo Rollout that takes its pod template from a Deployment. */
const WithReference = z.object({
  spec: z.object({ workloadRef: z.object({ kind: z.literal('Deployment'), name: ResourceName }) }),
});

/** Implements `Workloads.budgetsOf`. */
export async function budgetsOf(
  api: KubernetesApi,
  workload: WorkloadName,
  call: Call,
): Promise<readonly string[] | undefined> {
  const { namespace } = workload;
  try {
    const listed = await listInNamespace(api, { kind: 'PodDisruptionBudget', namespace }, call);
    const budgets = listed.flatMap((each) => Budget.safeParse(each).data ?? []);
    if (budgets.length === 0) return [];
    const labels = await readPodLabels(api, workload, call);
    if (labels === undefined) return undefined;
    return budgets.filter(({ spec }) => selects(spec.selector, labels)).map(({ metadata }) => metadata.name);
  } catch (error) {
    if (!isKnownError(error, 'kubernetes-denied', 'kubernetes-missing')) throw error;
    return [];
  }
}

async function readPodLabels(
  api: KubernetesApi,
  { kind, namespace, name }: WorkloadName,
  call: Call,
): Promise<ReadonlyMap<string, string> | undefined> {
  const object = await api.get({ kind, namespace, name }, `reading ${kind} ${namespace}/${name}`, call);
  const source = kind === 'Rollout' ? WithReference.safeParse(object).data?.spec.workloadRef : undefined;
  if (source !== undefined) return readPodLabels(api, { ...source, namespace }, call);
  const labels = WithLabels.safeParse(object).data?.spec.template.metadata.labels;
  return labels && new Map(Object.entries(labels));
}

function selects(
  { matchLabels = {}, matchExpressions }: z.infer<typeof Selector>,
  labels: ReadonlyMap<string, string>,
): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels.get(key) === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const isIn = values.some((each) => each === labels.get(key));
      return { In: isIn, NotIn: !isIn, Exists: labels.has(key), DoesNotExist: !labels.has(key) }[operator];
    })
  );
}
