/** Lists pods from the API server. The bot has no permission to watch pods, and caches none. */

import type { Call } from '../../core/async/call.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { Pod } from '../../core/ports/pods.ts';
import type { PodScope } from '../../core/ports/workloads.ts';
import { unexpectedResponse } from '../clients/kubernetes/errors.ts';
import { listPages } from '../clients/kubernetes/list.ts';
import type { RolloutContext } from './context.ts';
import { readPod } from './pod.ts';

export async function listPods(
  { api, index }: Pick<RolloutContext, 'api' | 'index'>,
  scope: PodScope,
  call: Call,
): Promise<readonly Pod[]> {
  const workload = 'kind' in scope ? scope : undefined;
  const where = { kind: 'Pod', namespace: scope.namespace } as const;
  const activity = workload
    ? `listing the pods of ${workload.kind} ${formatObjectName(workload)}`
    : `listing the pods in ${scope.namespace}`;
  const request = { verb: 'list', where, activity } as const;
  // The selector only shortens the list. The pod's owner decides, because selectors can overlap.
  const labelSelector = workload && index.summary(workload)?.selector;
  const fetch = (query: Readonly<Record<string, string>>): Promise<unknown> =>
    api.get(where, activity, call, { ...query, ...(labelSelector && { labelSelector }) });
  const pods: Pod[] = [];
  for await (const { items } of listPages(request, fetch)) {
    try {
      pods.push(...(items ?? []).map(readPod));
    } catch {
      throw unexpectedResponse(request);
    }
  }
  return workload === undefined
    ? pods
    : pods.filter(({ owner }) => owner?.kind === workload.kind && owner.name === workload.name);
}
