/** Finds the Vault pods behind an in-cluster URL. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { Clock } from '../../core/clock.ts';
import { Namespace, ResourceName } from '../../core/names/names.ts';
import type { VaultPod } from '../../core/ports/survey.ts';
import { sendOnce } from '../clients/http.ts';
import type { Connection } from '../clients/kubernetes/connection.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import { fetchReplicas } from '../clients/vault/replicas.ts';

const Pod = z.object({
  metadata: z.object({ name: ResourceName, labels: z.record(z.string(), z.string()).default({}) }),
  spec: z.object({
    subdomain: ResourceName,
    nodeName: z.string().max(253).optional(),
    containers: z.array(
      z.object({
        image: z.string(),
        ports: z.array(z.object({ name: z.string().optional(), containerPort: z.int() })).catch([]),
      }),
    ),
  }),
});

interface Service {
  readonly name: string;
  readonly namespace: Namespace;
}

interface ProxyOptions {
  readonly send: Send;
  readonly connection: Connection;
  readonly clock: Clock;
}

export async function findVaultPods(
  { send, connection, clock }: ProxyOptions,
  address: string,
  call: Call,
): Promise<readonly VaultPod[]> {
  const { protocol, port } = new URL(address);
  const service = serviceOf(address);
  if (service === undefined) return [];
  const { namespace } = service;
  const pods = await listVaultPods(send, service, call);
  const replicas = await fetchReplicas(
    pods.map(({ metadata: { name }, spec: { subdomain } }) => ({
      name,
      address: `${protocol}//${name}.${subdomain}.${namespace}.svc:${port || (protocol === 'https:' ? 443 : 80)}`,
    })),
    { transport: throughApiServer(connection, namespace), clock },
    call.signal,
  );
  return replicas.map((replica, index) => ({ ...replica, node: pods[index]?.spec.nodeName }));
}

/** Undefined for a URL that can't be a Service's. */
export function serviceOf(address: string): Service | undefined {
  const [, name = '', place] =
    /^([^.]+)\.([^.]+)(?:\.svc(?:\..+)?)?$/.exec(URL.parse(address)?.hostname ?? '') ?? [];
  const namespace = Namespace.safeParse(place).data;
  return namespace && { name, namespace };
}

/** Empty if pods can't be listed. */
export async function listVaultPods(
  send: Send,
  { name, namespace }: Service,
  call: Call,
): Promise<readonly z.infer<typeof Pod>[]> {
  const where = { kind: 'Pod', namespace } as const;
  const asked = { method: 'GET', verb: 'list', where, activity: `listing the pods in ${namespace}` } as const;
  return attempt(call, async () => {
    const answer = await send({ ...asked, path: `/api/v1/namespaces/${namespace}/pods` }, call);
    const { items } = z.object({ items: z.array(z.unknown()).catch([]) }).parse(answer);
    return items.flatMap((item) => Pod.safeParse(item).data ?? []).filter((pod) => isVault(pod, name));
  }).recover(() => []);
}

/**
 * Whether a pod is a Vault or OpenBao server. The chart labels servers `component: server`, and labels the agent
 * injector differently.
 */
function isVault({ metadata: { labels }, spec }: z.infer<typeof Pod>, service: string): boolean {
  const component = labels['component'];
  const isNamed = [labels['app.kubernetes.io/name'], labels['app.kubernetes.io/instance']].some(
    (name) => name !== undefined && service.startsWith(name),
  );
  const isImage = spec.containers.some(({ image }) =>
    /(?:^|\/)(?:vault|openbao)(?:-[a-z]+)*(?:[:@]|$)/.test(image),
  );
  return component === undefined ? isNamed || isImage : component === 'server';
}

/**
 * Reaches a pod through the API server's proxy, as `kubectl get --raw` does, because a laptop can't reach the pod
 * directly.
 */
function throughApiServer(
  connection: Connection,
  namespace: Namespace,
): Parameters<typeof fetchReplicas>[1]['transport'] {
  return {
    async send({ url, ...request }) {
      const { protocol, hostname, port, pathname } = new URL(url);
      const [pod] = hostname.split('.');
      const [scheme, usualPort] = protocol === 'https:' ? ['https:', 443] : ['', 80];
      const { headers, dispatcher } = await connection.authorise();
      return sendOnce(dispatcher, {
        ...request,
        headers: { ...headers, ...request.headers },
        url: `${connection.server}/api/v1/namespaces/${namespace}/pods/${scheme}${pod}:${port || usualPort}/proxy${pathname}`,
      });
    },
  };
}
