/** Tells whether restarting some workloads could give a value to the server at an address. */

import { z } from 'zod';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { listOf } from '../../clients/kubernetes/fields.ts';
import { listPages } from '../../clients/kubernetes/list.ts';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import type { SecretUser, ServerAddress } from '../../ports/workloads.ts';
import { isNamedLikeDatabase } from '../../products/products.ts';
import { PodSpec, secretReferencesOf } from './pod-spec.ts';

const Labels = z.record(z.string(), z.string()).nullish();
const Port = z.union([z.number(), z.string()]).optional();

const Service = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({
    selector: Labels,
    clusterIP: z.string().optional(),
    ports: listOf(z.object({ port: Port, targetPort: Port, nodePort: Port })),
  }),
});
type Service = z.infer<typeof Service>;

const Exposure = z.object({
  containers: listOf(z.object({ ports: listOf(z.object({ containerPort: Port, hostPort: Port })) })),
});

const WithTemplate = z.object({
  spec: z.object({ template: z.object({ metadata: z.object({ labels: Labels }), spec: z.unknown() }) }),
});

/** Implements `Workloads.mayReachServer`. */
export async function mayReachServer(
  api: KubernetesApi,
  server: ServerAddress,
  users: readonly SecretUser[],
  call: Call,
): Promise<boolean> {
  const namespace = /^(?:[^.]+\.){1,2}?([^.]+)\.svc(?:\.|$)/.exec(server.host)?.[1];
  // An HTTP server is often behind a proxy, which can be anywhere for a public name, and next to it for a Service.
  const isBehindProxy = namespace === undefined || users.some((each) => each.namespace === namespace);
  if (server.databasePort === undefined && isBehindProxy) return true;
  try {
    const answers = await Promise.all(users.map((each) => mayBeOrConfigure(api, server, each, call)));
    return answers.includes(true);
  } catch (error) {
    if (!(error instanceof z.ZodError) && !isRecoverable(error, call)) throw error;
    return true;
  }
}

async function mayBeOrConfigure(
  api: KubernetesApi,
  { host, port, databasePort }: ServerAddress,
  { kind, namespace, name, secrets }: SecretUser,
  call: Call,
): Promise<boolean> {
  const [workload, services] = await Promise.all([
    api.get({ kind, namespace, name }, `reading ${kind} ${namespace}/${name}`, call),
    listServices(api, namespace, call),
  ]);
  const { metadata, spec } = WithTemplate.parse(workload).spec.template;
  const pod = PodSpec.parse(spec);
  // An init container, such as postgres-init, may set the value at the server.
  const atStart = secretReferencesOf({ ...pod, containers: [], imagePullSecrets: [] });
  if (atStart.some(({ secret, isUnmounted }) => !isUnmounted && secrets.includes(secret))) return true;
  const own = services.filter(({ spec: { selector } }) => selects(selector, metadata.labels));
  if (own.some((each) => each.spec.clusterIP === host)) return true;
  if (databasePort === undefined) return false;
  const ports = [
    ...own.flatMap((each) => each.spec.ports),
    ...Exposure.parse(spec).containers.flatMap((each) => each.ports),
  ];
  return (
    own.some((each) => `.${host}.`.includes(`.${each.metadata.name}.${namespace}.`)) ||
    ports
      .flatMap((each) => Object.values(each))
      .some((each) => each === (port ?? databasePort) || each === databasePort) ||
    pod.containers.some(({ image }) => isNamedLikeDatabase(image))
  );
}

function selects(selector: Service['spec']['selector'], labels: z.infer<typeof Labels>): boolean {
  const wanted = Object.entries(selector ?? {});
  return wanted.length > 0 && wanted.every(([name, value]) => labels?.[name] === value);
}

async function listServices(api: KubernetesApi, namespace: string, call: Call): Promise<readonly Service[]> {
  const where = { kind: 'Service', namespace } as const;
  const activity = `listing the Services in ${namespace}`;
  const services: Service[] = [];
  const pages = listPages({ verb: 'list', where, activity }, (query) =>
    api.get(where, activity, call, query),
  );
  for await (const { items } of pages) services.push(...Service.array().parse(items ?? []));
  return services;
}
