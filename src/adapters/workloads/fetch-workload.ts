/** Reads a workload from the API server instead of the cache. */

import type { Call } from '../../core/async/call.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { WorkloadName } from '../../core/ports/workloads.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { unexpectedResponse } from '../clients/kubernetes/errors.ts';
import { readWorkload, type WorkloadSummary } from './workload.ts';

export async function fetchWorkload(
  api: KubernetesApi,
  { kind, namespace, name }: WorkloadName,
  call: Call,
): Promise<WorkloadSummary> {
  const where = { kind, namespace, name };
  const activity = `reading ${kind} ${formatObjectName(where)}`;
  return parseWorkload(where, await api.get(where, activity, call), activity);
}

/** Throws kubernetes-unexpected if the response isn't a workload. */
export function parseWorkload(where: WorkloadName, response: unknown, activity: string): WorkloadSummary {
  try {
    return readWorkload(where.kind, response);
  } catch {
    throw unexpectedResponse({ verb: 'get', where, activity });
  }
}
