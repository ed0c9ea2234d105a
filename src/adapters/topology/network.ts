/** Parses Services, Ingresses and HTTPRoutes. */

import { z } from 'zod';
import type { AppService, PublicRoute } from '../../core/ports/topology.ts';
import { boundedText, listOf } from '../clients/kubernetes/fields.ts';
import { Labels, ObjectMeta } from './apps.ts';
import { clusterLabel } from './operators.ts';

const Service = z.object({
  metadata: ObjectMeta.extend({ labels: Labels }),
  spec: z.object({
    selector: Labels,
    type: z.string().nullish(),
    externalName: boundedText().default(''),
    clusterIP: z.string().nullish(),
    ports: listOf(
      z.object({
        name: z.string().optional(),
        port: z.int(),
        targetPort: z.union([z.int(), z.string()]).nullish(),
      }),
    ),
  }),
});

export function readService(object: unknown): AppService | undefined {
  const { metadata, spec } = Service.safeParse(object).data ?? {};
  if (metadata === undefined || spec === undefined) return undefined;
  // CloudNativePG's Services also select a role or a pooler, which the Cluster object doesn't show.
  const cluster = spec.selector[clusterLabel] ?? metadata.labels[clusterLabel];
  return {
    namespace: metadata.namespace,
    name: metadata.name,
    selector: cluster === undefined ? spec.selector : { [clusterLabel]: cluster },
    externalName: spec.type === 'ExternalName' ? spec.externalName.replace(/\.$/, '') : undefined,
    isHeadless: spec.clusterIP === 'None',
    ports: spec.ports.map(({ name, port, targetPort }) => ({ name, port, targetPort: targetPort ?? port })),
  };
}

const Backend = z.object({ service: z.object({ name: boundedText() }).nullish() });

const Ingress = z.object({
  metadata: ObjectMeta,
  spec: z.object({
    rules: listOf(
      z.object({
        host: boundedText().default(''),
        http: z.object({ paths: listOf(z.object({ backend: Backend })) }).nullish(),
      }),
    ),
  }),
});

export function readIngress(object: unknown): readonly PublicRoute[] | undefined {
  const parsed = Ingress.safeParse(object).data;
  return parsed?.spec.rules.flatMap(({ host, http }) =>
    (http?.paths ?? []).flatMap(({ backend: { service } }) =>
      service ? { host, namespace: parsed.metadata.namespace, service: service.name } : [],
    ),
  );
}

const HttpRoute = z.object({
  metadata: ObjectMeta,
  spec: z.object({
    hostnames: listOf(boundedText()),
    rules: listOf(
      z.object({ backendRefs: listOf(z.object({ name: boundedText(), namespace: z.string().optional() })) }),
    ),
  }),
});

export function readHttpRoute(object: unknown): readonly PublicRoute[] | undefined {
  const parsed = HttpRoute.safeParse(object).data;
  if (parsed === undefined) return undefined;
  const { namespace } = parsed.metadata;
  // Threat: a team routes its own host name to another team's Service, and so passes for that server.
  const backends = parsed.spec.rules
    .flatMap(({ backendRefs }) => backendRefs)
    .filter((each) => (each.namespace ?? namespace) === namespace);
  return parsed.spec.hostnames.flatMap((host) =>
    backends.map(({ name }) => ({ host, namespace, service: name })),
  );
}
