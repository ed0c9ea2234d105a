/**
 * Generates the Helm chart's values.schema.json, with which Helm rejects invalid values before installing anything.
 * The values are documented in values.yaml.
 */

import { z } from 'zod';
import { maxChecks } from '../src/core/ports/login-job.ts';
import { checkSchema } from '../src/core/presets/settings.ts';
import { issuerSchema } from '../src/setup/config/schema/issuers.ts';
import { Configuration } from '../src/setup/config/schema/schema.ts';
import { addNamePattern, checkRules, issuerRules } from './chart-rules.ts';

const text = z.string();
/** A fragment of a Kubernetes object. Any fields are accepted here, because the API server validates them. */
const object = z.looseObject({});
const objects = z.array(object);
const texts = z.record(text, text);

const Ingress = z.strictObject({
  enabled: z.boolean(),
  className: text,
  annotations: texts,
  tlsSecret: text,
});
const Route = z.strictObject({ enabled: z.boolean(), annotations: texts, parentRefs: objects });
const endpoint = { ingress: Ingress, route: Route };

const Snapshots = z.strictObject({
  enabled: z.boolean(),
  address: text,
  image: text.min(1),
  program: z.enum(['bao', 'vault']),
  role: text.min(1),
  authMount: text.optional(),
  schedule: text.min(1),
  keepCount: z.int().min(1).max(10_000),
  keepDays: z.int().min(1).max(10_000),
  resources: object.optional(),
  volume: z.strictObject({
    existingClaim: text,
    storageClassName: text,
    accessModes: z.array(text).min(1),
    size: text.min(1),
  }),
});

const Metrics = z.strictObject({
  prometheusNamespace: text.min(1),
  labels: texts,
  serviceMonitor: z.strictObject({ enabled: z.boolean() }),
  rules: z.strictObject({ enabled: z.boolean(), runbooks: text }),
  dashboard: z.strictObject({ enabled: z.boolean(), labels: texts }),
});

export const ChartValues = z.strictObject({
  config: Configuration,
  existingSecret: text,
  // Newer values are optional although values.yaml has defaults for them. `helm upgrade --reuse-values` doesn't
  // add the defaults of a newer chart, so they can be missing in an upgrade from an older release.
  clusterSecrets: texts.optional(),
  remoteCluster: z.strictObject({ enabled: z.boolean(), tokenSecret: z.boolean() }).optional(),
  worker: z
    .strictObject({
      enabled: z.boolean(),
      caCertificates: text.optional(),
      proxySecret: text.optional(),
      resources: object.optional(),
      issuers: z.array(issuerSchema().meta(issuerRules)).max(20).optional(),
      checks: z.array(checkSchema().meta(checkRules)).max(maxChecks).optional(),
    })
    .optional(),
  commonLabels: texts.optional(),
  podLabels: texts.optional(),
  priorityClassName: text.optional(),
  vaultCa: text.optional(),
  fixedUserIds: z.boolean().optional(),
  podSecurityContext: object.optional(),
  securityContext: object.optional(),
  image: z.strictObject({
    repository: text.min(1),
    tag: text,
    pullPolicy: z.enum(['Always', 'IfNotPresent', 'Never']),
  }),
  imagePullSecrets: objects,
  replicas: z.int().min(0).max(20),
  fullnameOverride: text,
  vaultAudience: text.min(1),
  page: z.strictObject(endpoint),
  webhook: z.strictObject({ host: text, ...endpoint }),
  slack: z.strictObject({ enabled: z.boolean().optional(), host: text, ...endpoint }),
  networkPolicy: z.strictObject({
    enabled: z.boolean(),
    from: objects,
    egress: objects,
    jobEgress: objects.optional(),
    apiServerPort: z.int().min(0).max(65_535).optional(),
  }),
  metrics: Metrics,
  snapshots: Snapshots,
  resources: object,
  podAnnotations: texts,
  nodeSelector: texts,
  tolerations: objects,
  affinity: object,
  env: objects,
  volumes: objects,
  volumeMounts: objects,
  // When this chart is a subchart, Helm passes it the values that all charts share.
  global: object.optional(),
});

/** Returns the schema in JSON Schema draft 7, which every Helm version supports. */
export function chartSchema(): object {
  return {
    ...z.toJSONSchema(ChartValues, { io: 'input', target: 'draft-7', override: addNamePattern }),
    title: 'The values of the chart',
  };
}
