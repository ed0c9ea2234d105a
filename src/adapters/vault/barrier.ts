/** Finds the NetworkPolicies that would keep new clients from an in-cluster Vault. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { Namespace } from '../../core/names/names.ts';
import type { VaultBarrier, VaultClient } from '../../core/ports/survey.ts';
import { undefinedIfMissing } from '../clients/kubernetes/api.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import { admits, type Destination, isolates, NetworkPolicy } from './network-policy.ts';
import { listVaultPods, serviceOf } from './pods.ts';

const Policies = z.object({ items: z.array(NetworkPolicy) });

const Labelled = z.object({ metadata: z.object({ labels: z.record(z.string(), z.string()) }) });

/** Undefined if the URL is outside the cluster, or all clients are admitted. */
export async function findVaultBarrier(
  send: Send,
  address: string,
  planned: readonly VaultClient[],
  call: Call,
): Promise<VaultBarrier | undefined> {
  const service = serviceOf(address);
  if (service === undefined) return undefined;
  const { namespace } = service;
  const port = Number(new URL(address).port || 8200);
  const path = `/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies`;
  const listed = await read(send, { verb: 'list', namespace, path }, call);
  const policies = listed === undefined ? [] : Policies.safeParse(listed).data?.items;
  if (policies === undefined) return { namespace, port, clients: planned, isCertain: false };
  if (policies.length === 0) return undefined;
  const pods = (await listVaultPods(send, service, call)).map(
    ({ metadata: { labels }, spec }): Destination => {
      // Policies apply to the pod's port, which a Service may translate.
      const ports = spec.containers.flatMap((each) => each.ports);
      const own =
        ports.find(({ containerPort }) => containerPort === port) ??
        ports.find(({ name }) => name === 'http' || name === 'https');
      return { namespace, port: own?.containerPort ?? port, pod: { labels, portName: own?.name } };
    },
  );
  const destinations = pods.length > 0 ? pods : [{ namespace, port }];
  const results = (await Promise.all(planned.map((each) => withLiveLabels(send, each, call))))
    .flatMap((client) => destinations.map((to) => ({ client, to, isAdmitted: admits(policies, client, to) })))
    .filter(({ isAdmitted }) => isAdmitted !== true);
  const [first] = results;
  if (first === undefined) return undefined;
  const selecting = (match: boolean | undefined): readonly NetworkPolicy[] =>
    policies.filter((each) => results.some(({ to }) => isolates(each, to) === match));
  return {
    namespace,
    port: first.to.port,
    policies: (selecting(true).length > 0 ? selecting(true) : selecting(undefined)).map(
      ({ metadata }) => metadata.name,
    ),
    clients: [...new Set(results.map(({ client }) => client))],
    isCertain: results.some(({ isAdmitted }) => isAdmitted === false),
  };
}

async function withLiveLabels(send: Send, client: VaultClient, call: Call): Promise<VaultClient> {
  const namespace = Namespace.safeParse(client.namespace).data;
  const found =
    namespace &&
    (await read(send, { verb: 'get', namespace, path: `/api/v1/namespaces/${namespace}` }, call));
  return {
    ...client,
    namespaceLabels: Labelled.safeParse(found).data?.metadata.labels ?? client.namespaceLabels,
  };
}

interface Reading {
  readonly verb: 'get' | 'list';
  readonly namespace: Namespace;
  readonly path: string;
}

/** Returns undefined if nothing is at the path, and `unreadable` if the request fails. */
async function read(send: Send, { verb, namespace, path }: Reading, call: Call): Promise<unknown> {
  const where = { kind: 'Namespace', name: namespace } as const;
  const activity = 'checking the NetworkPolicies in front of Vault';
  return attempt(call, () =>
    undefinedIfMissing(send({ method: 'GET', verb, where, path, activity }, call)),
  ).recover(() => 'unreadable');
}
