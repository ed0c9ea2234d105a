/** Finds out where a Kubernetes distribution differs from what the chart assumes. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { Namespace } from '../../core/names/names.ts';
import type { ClusterSurvey } from '../../core/ports/survey.ts';
import { type KubernetesApi, undefinedIfMissing } from '../clients/kubernetes/api.ts';
import type { Send } from '../clients/kubernetes/request.ts';

const EndpointSlice = z.object({ ports: z.array(z.object({ port: z.int().min(1).max(65_535) })) });

/** The kubeconfig's URL doesn't give the port, because it may lead to a load balancer or a tunnel. */
export async function findApiServerPort(send: Send, call: Call): Promise<ClusterSurvey['apiServerPort']> {
  const where = { kind: 'Namespace', name: Namespace.parse('default') } as const;
  const path = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes';
  const activity = 'looking up the API server’s port';
  return attempt(call, async () => {
    const found = await undefinedIfMissing(send({ method: 'GET', verb: 'get', where, path, activity }, call));
    return EndpointSlice.safeParse(found).data?.ports[0]?.port;
  }).recover(() => 'unreadable');
}

export async function isOpenShift(api: KubernetesApi, call: Call): Promise<boolean> {
  return (await undefinedIfMissing(api.discover('security.openshift.io/v1', call))) !== undefined;
}
