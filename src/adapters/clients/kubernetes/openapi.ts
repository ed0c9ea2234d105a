/** Fetches the OpenAPI schema of a kind from the API server. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import type { FetchSchema } from '../../../core/ports/cluster.ts';
import { discoveryRequest, undefinedIfMissing } from './api.ts';
import type { Send } from './request.ts';

/**
 * Returns the v1 schema that the API server publishes for a kind, which any authenticated account may read. Undefined
 * if the cluster doesn't have the kind. The schema of `metadata` is replaced with one that accepts any object.
 */
export async function readSchema(
  send: Send,
  kind: Parameters<FetchSchema>[0],
  call: Call,
): ReturnType<FetchSchema> {
  return findSchema(await undefinedIfMissing(fetchOpenApi(send, kind, call)), kind);
}

const apiGroups = { ExternalSecret: 'external-secrets.io', Certificate: 'cert-manager.io' } as const;

function fetchOpenApi(send: Send, kind: keyof typeof apiGroups, call: Call): Promise<unknown> {
  const path = `/openapi/v3/apis/${apiGroups[kind]}/v1`;
  return send(discoveryRequest(path, `reading the OpenAPI schema for ${kind}`), call);
}

const OpenApiDocument = z.object({
  components: z.object({
    schemas: z.record(
      z.string(),
      z.looseObject({
        properties: z.record(z.string(), z.unknown()).optional(),
        'x-kubernetes-group-version-kind': z
          .array(z.object({ group: z.string(), version: z.string(), kind: z.string() }))
          .optional(),
      }),
    ),
  }),
});

function findSchema(
  answer: unknown,
  kind: keyof typeof apiGroups,
): Readonly<Record<string, unknown>> | undefined {
  const { data } = OpenApiDocument.safeParse(answer);
  const schema = Object.values(data?.components.schemas ?? {}).find((each) =>
    each['x-kubernetes-group-version-kind']?.some(
      (name) => name.group === apiGroups[kind] && name.version === 'v1' && name.kind === kind,
    ),
  );
  return schema && { ...schema, properties: { ...schema.properties, metadata: { type: 'object' } } };
}
