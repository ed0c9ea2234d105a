/** Decides whether NetworkPolicies admit a connection to a Vault pod. */

import { z } from 'zod';
import { ResourceName } from '../../core/names/names.ts';
import type { Labels, VaultClient } from '../../core/ports/survey.ts';

const Selector = z.object({
  matchLabels: z.record(z.string(), z.string()).default({}),
  matchExpressions: z
    .array(z.object({ key: z.string(), operator: z.string(), values: z.array(z.string()).default([]) }))
    .default([]),
});
type Selector = z.infer<typeof Selector>;

const Peer = z.object({
  namespaceSelector: Selector.optional(),
  podSelector: Selector.optional(),
  ipBlock: z.object({}).optional(),
});

const Port = z.object({
  protocol: z.string().default('TCP'),
  port: z.union([z.int(), z.string()]).optional(),
  endPort: z.int().optional(),
});

export const NetworkPolicy = z.object({
  metadata: z.object({ name: ResourceName }),
  spec: z.object({
    podSelector: Selector.prefault({}),
    policyTypes: z.array(z.string()).default(['Ingress']),
    ingress: z
      .array(z.object({ from: z.array(Peer).default([]), ports: z.array(Port).default([]) }))
      .default([]),
  }),
});
export type NetworkPolicy = z.infer<typeof NetworkPolicy>;

export interface Destination {
  readonly namespace: string;
  readonly port: number;
  /** Absent if no Vault pod was found. */
  readonly pod?: { readonly labels: Labels; readonly portName: string | undefined };
}

/** Undefined means that it can't be told. */
type Match = boolean | undefined;

function some(matches: readonly Match[]): Match {
  return matches.includes(true) || (matches.includes(undefined) ? undefined : false);
}

function every(matches: readonly Match[]): Match {
  return !matches.includes(false) && (matches.includes(undefined) ? undefined : true);
}

/** Whether a policy restricts the connections to the destination. */
export function isolates({ spec }: NetworkPolicy, { pod }: Destination): Match {
  return spec.policyTypes.includes('Ingress') && selects(spec.podSelector, pod?.labels);
}

/** Policies add up, so one rule in any of those that select the pod is enough. */
export function admits(policies: readonly NetworkPolicy[], client: VaultClient, to: Destination): Match {
  const isAllowed = some(policies.map((each) => every([isolates(each, to), allows(each, client, to)])));
  const isBarred = some(
    policies.filter((each) => allows(each, client, to) !== true).map((each) => isolates(each, to)),
  );
  return some([isAllowed, isBarred === undefined ? undefined : !isBarred]);
}

function allows({ spec }: NetworkPolicy, client: VaultClient, to: Destination): Match {
  return some(
    spec.ingress.map(({ from, ports }) =>
      every([
        from.length === 0 || some(from.map((peer) => isPeer(peer, client, to))),
        ports.length === 0 || some(ports.map((port) => isPort(port, to))),
      ]),
    ),
  );
}

function isPeer(peer: z.infer<typeof Peer>, client: VaultClient, to: Destination): Match {
  const { namespaceSelector, podSelector, ipBlock } = peer;
  // A pod's address isn't known yet, and network plugins differ in whether an ipBlock covers pods.
  if (ipBlock !== undefined) return undefined;
  const labels = { ...client.namespaceLabels, 'kubernetes.io/metadata.name': client.namespace };
  return every([
    namespaceSelector === undefined ? client.namespace === to.namespace : selects(namespaceSelector, labels),
    podSelector === undefined || selects(podSelector, client.podLabels),
  ]);
}

function isPort({ protocol, port, endPort }: z.infer<typeof Port>, to: Destination): Match {
  if (protocol !== 'TCP') return false;
  if (typeof port === 'string') return to.pod && to.pod.portName === port;
  return port === undefined || (port <= to.port && to.port <= (endPort ?? port));
}

function selects({ matchLabels, matchExpressions }: Selector, labels: Labels | undefined): Match {
  const requirements = [
    ...Object.entries(matchLabels).map(([key, value]) => ({ key, operator: 'In', values: [value] })),
    ...matchExpressions,
  ];
  return every(
    requirements.map(({ key, operator, values }) => {
      if (labels === undefined) return undefined;
      const exists = Object.hasOwn(labels, key);
      const isIn = exists && values.includes(labels[key] ?? '');
      return { In: isIn, NotIn: !isIn, Exists: exists, DoesNotExist: !exists }[operator];
    }),
  );
}
