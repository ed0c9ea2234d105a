/** Lists the pods of an Argo Rollout. */

import { z } from 'zod';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { unexpectedResponse } from '../../clients/kubernetes/errors.ts';
import { listOf, StringMap } from '../../clients/kubernetes/fields.ts';
import { listPages } from '../../clients/kubernetes/list.ts';
import type { Call } from '../../core/call.ts';
import type { ObjectName } from '../../core/names.ts';
import { formatObjectName } from '../../core/names.ts';

const hashLabel = 'rollouts-pod-template-hash';

export interface RolloutPod {
  readonly createdAt: number;
  readonly isReady: boolean;
}

const Pod = z.object({
  metadata: z.object({
    creationTimestamp: z.iso.datetime(),
    deletionTimestamp: z.string().nullish(),
    labels: StringMap,
    ownerReferences: listOf(z.object({ kind: z.string(), name: z.string() })),
  }),
  status: z.object({ conditions: listOf(z.object({ type: z.string(), status: z.string() })) }).prefault({}),
});

export function isRolloutPod(labels: Readonly<Record<string, string>> | undefined): boolean {
  return labels?.[hashLabel] !== undefined;
}

/** The name of the Rollout that owns a ReplicaSet, which is named after the Rollout and the hash of its template. */
export function rolloutOfReplicaSet(name: string): string {
  return name.replace(/-[^-]+$/, '');
}

/** Lists a Rollout's pods, except those that have ended or are terminating. */
export async function listRolloutPods(
  api: KubernetesApi,
  rollout: ObjectName,
  call: Call,
): Promise<readonly RolloutPod[]> {
  const where = { kind: 'Pod', namespace: rollout.namespace } as const;
  const doing = `listing the pods of Rollout ${formatObjectName(rollout)}`;
  const request = { verb: 'list', where, doing } as const;
  const filter = { labelSelector: hashLabel, fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' };
  const pods: RolloutPod[] = [];
  for await (const page of listPages(request, (query) =>
    api.get(where, doing, call, { ...query, ...filter }),
  )) {
    const items = listOf(Pod).safeParse(page.items);
    if (!items.success) throw unexpectedResponse(request);
    pods.push(...items.data.flatMap((pod) => (belongsTo(rollout, pod) ? summarize(pod) : [])));
  }
  return pods;
}

function belongsTo(rollout: ObjectName, { metadata }: z.infer<typeof Pod>): boolean {
  return (
    metadata.deletionTimestamp == null &&
    metadata.ownerReferences.some(
      ({ kind, name }) => kind === 'ReplicaSet' && rolloutOfReplicaSet(name) === rollout.name,
    )
  );
}

function summarize({ metadata, status }: z.infer<typeof Pod>): RolloutPod {
  return {
    createdAt: Date.parse(metadata.creationTimestamp),
    isReady: status.conditions.some((each) => each.type === 'Ready' && each.status === 'True'),
  };
}
