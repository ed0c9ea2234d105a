/** Tells whether restarting some workloads could give a value to the server at an address. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import type { SecretUser, ServerAddress, WorkloadName } from '../../core/ports/workloads.ts';
import { isNamedLikeDatabase } from '../../core/products/products.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { listOf } from '../clients/kubernetes/fields.ts';
import { listInNamespace } from '../clients/kubernetes/list.ts';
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

/** Implements `Workloads.isServerAt`. */
export async function isServerAt(
  api: KubernetesApi,
  { host, port, databasePort }: ServerAddress,
  workload: WorkloadName,
  call: Call,
): Promise<boolean> {
  try {
    const { services, ports } = await readExposure(api, workload, call);
    const named = services.filter((each) => isAddressOf(host, each, workload));
    const wanted = port ?? databasePort;
    if (named.length > 0) return wanted === undefined || named.some((each) => hasPort(each, wanted));
    // Any other name or address may lead to it through a load balancer, but another Service's name doesn't.
    return databasePort !== undefined && !/\.svc(?:\.|$)/.test(host) && ports.includes(databasePort);
  } catch (error) {
    if (!(error instanceof z.ZodError) && !isRecoverable(error, call)) throw error;
    return false;
  }
}

async function mayBeOrConfigure(
  api: KubernetesApi,
  { host, port, databasePort }: ServerAddress,
  user: SecretUser,
  call: Call,
): Promise<boolean> {
  const { pod, services, ports } = await readExposure(api, user, call);
  // An init container, such as postgres-init, may set the value at the server.
  const atStart = secretReferencesOf({ ...pod, containers: [], imagePullSecrets: [] });
  if (atStart.some(({ secret, isUnmounted }) => !isUnmounted && user.secrets.includes(secret))) return true;
  if (services.some((each) => each.spec.clusterIP === host)) return true;
  if (databasePort === undefined) return false;
  return (
    services.some((each) => isAddressOf(host, each, user)) ||
    ports.some((each) => each === (port ?? databasePort) || each === databasePort) ||
    pod.containers.some(({ image }) => isNamedLikeDatabase(image))
  );
}

/** Returns a workload's pod spec, the Services that select it, and every port that these or its containers name. */
async function readExposure(
  api: KubernetesApi,
  { kind, namespace, name }: WorkloadName,
  call: Call,
): Promise<{
  readonly pod: PodSpec;
  readonly services: readonly Service[];
  readonly ports: readonly z.infer<typeof Port>[];
}> {
  const [workload, all] = await Promise.all([
    api.get({ kind, namespace, name }, `reading ${kind} ${namespace}/${name}`, call),
    listServices(api, namespace, call),
  ]);
  const { metadata, spec } = WithTemplate.parse(workload).spec.template;
  const services = all.filter(({ spec: { selector } }) => selects(selector, metadata.labels));
  const ports = [
    ...services.flatMap((each) => each.spec.ports),
    ...Exposure.parse(spec).containers.flatMap((each) => each.ports),
  ];
  return { pod: PodSpec.parse(spec), services, ports: ports.flatMap((each) => Object.values(each)) };
}

function isAddressOf(host: string, { metadata, spec }: Service, { namespace }: WorkloadName): boolean {
  return spec.clusterIP === host || `.${host}.`.includes(`.${metadata.name}.${namespace}.`);
}

/** The address of a headless Service leads straight to a pod, so the target port counts too. */
function hasPort({ spec }: Service, wanted: number): boolean {
  return spec.ports.some(({ port, targetPort }) => port === wanted || targetPort === wanted);
}

function selects(selector: Service['spec']['selector'], labels: z.infer<typeof Labels>): boolean {
  const wanted = Object.entries(selector ?? {});
  return wanted.length > 0 && wanted.every(([name, value]) => labels?.[name] === value);
}

async function listServices(api: KubernetesApi, namespace: string, call: Call): Promise<readonly Service[]> {
  return Service.array().parse(await listInNamespace(api, { kind: 'Service', namespace }, call));
}
