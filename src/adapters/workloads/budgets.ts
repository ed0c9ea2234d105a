/** Finds the PodDisruptionBudgets that cover a workload's pods. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { reuseRead } from '../../core/async/shared-reads.ts';
import { fallBackOn } from '../../core/errors.ts';
import type { WorkloadName } from '../../core/ports/workloads.ts';
import { listOf, StringMap } from '../clients/kubernetes/fields.ts';
import { listInNamespace } from '../clients/kubernetes/list.ts';
import type { RolloutContext } from './context.ts';

type Context = Pick<RolloutContext, 'api' | 'index'>;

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
const Budgets = z.array(
  z.object({ metadata: z.object({ name: z.string() }), spec: z.object({ selector: Selector.nullish() }) }),
);

const WithLabels = z.object({
  spec: z.object({
    template: z.object({ metadata: z.object({ labels: z.record(z.string(), z.string()) }) }),
  }),
});

/** Implements `Workloads.budgetsOf`. */
export async function budgetsOf(
  context: Context,
  workload: WorkloadName,
  call: Call,
): Promise<readonly string[] | undefined> {
  const where = { kind: 'PodDisruptionBudget', namespace: workload.namespace } as const;
  const listed = await reuseRead(call, [context.api, `budgets in ${workload.namespace}`], (own) =>
    listInNamespace(context.api, where, own),
  ).catch(fallBackOn(['kubernetes-denied', 'kubernetes-missing'], []));
  if (listed.length === 0) return [];
  const budgets = Budgets.safeParse(listed).data;
  const labels = await readPodLabels(context, workload, call);
  if (budgets === undefined || labels === undefined) return undefined;
  return budgets
    .filter(({ spec }) => spec.selector && selects(spec.selector, labels))
    .map(({ metadata }) => metadata.name);
}

async function readPodLabels(
  { api, index }: Context,
  workload: WorkloadName,
  call: Call,
): Promise<ReadonlyMap<string, string> | undefined> {
  const templateFrom = index.summary(workload)?.argo?.templateFrom;
  const { kind, namespace, name }: WorkloadName =
    templateFrom === undefined ? workload : { ...workload, kind: 'Deployment', name: templateFrom };
  const object = await api.get({ kind, namespace, name }, `reading ${kind} ${namespace}/${name}`, call);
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
