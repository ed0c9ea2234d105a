/**
 * Serves the OpenAPI schemas of ExternalSecret and Certificate. They cover only the fields that our manifests use,
 * with the defaults of External Secrets 0.20 and cert-manager 1.11. test/real/gitops.test.ts checks our manifests
 * against the real schemas.
 */

import type { Reply } from '../../http-stand-in.ts';

const text = { type: 'string' };

const texts = { type: 'array', items: text };

const choice = (...choices: readonly string[]): object => ({ type: 'string', enum: choices });

const enumWithDefault = (value: string, ...others: readonly string[]): object => ({
  ...choice(value, ...others),
  default: value,
});

const object = (properties: object, ...required: readonly string[]): object => ({
  type: 'object',
  properties,
  ...(required.length > 0 && { required }),
});

const listOf = (items: object): object => ({ type: 'array', items });

const secretKey = { type: 'string', minLength: 1, maxLength: 253, pattern: '^[-._a-zA-Z0-9]+$' };

const remoteRef = object(
  {
    key: text,
    property: text,
    version: text,
    conversionStrategy: enumWithDefault('Default', 'Unicode'),
    decodingStrategy: enumWithDefault('None', 'Auto', 'Base64', 'Base64URL'),
    metadataPolicy: enumWithDefault('None', 'Fetch'),
  },
  'key',
);

const target = {
  ...object({
    name: text,
    creationPolicy: enumWithDefault('Owner', 'Orphan', 'Merge', 'None'),
    deletionPolicy: enumWithDefault('Retain', 'Delete', 'Merge'),
    immutable: { type: 'boolean' },
    template: object({
      type: text,
      engineVersion: enumWithDefault('v2'),
      mergePolicy: enumWithDefault('Replace', 'Merge'),
      data: { type: 'object', additionalProperties: text },
      metadata: object({ labels: { type: 'object', additionalProperties: text } }),
    }),
  }),
  default: { creationPolicy: 'Owner', deletionPolicy: 'Retain' },
};

const whole = (spec: object): Readonly<Record<string, unknown>> => ({
  ...object({ apiVersion: text, kind: text, metadata: { type: 'object' }, spec, status: { type: 'object' } }),
});

export const externalSecretSchema = whole(
  object({
    refreshInterval: { type: 'string', default: '1h' },
    refreshPolicy: choice('CreatedOnce', 'Periodic', 'OnChange'),
    secretStoreRef: object({ name: text, kind: choice('SecretStore', 'ClusterSecretStore') }),
    target,
    data: listOf(object({ secretKey, remoteRef }, 'secretKey', 'remoteRef')),
    dataFrom: listOf(object({ extract: remoteRef })),
  }),
);

export const certificateSchema = whole(
  object(
    {
      secretName: text,
      duration: text,
      renewBefore: text,
      revisionHistoryLimit: { type: 'integer', format: 'int32' },
      isCA: { type: 'boolean' },
      dnsNames: texts,
      usages: listOf(choice('digital signature', 'key encipherment', 'server auth', 'client auth')),
      privateKey: object({
        algorithm: choice('RSA', 'ECDSA', 'Ed25519'),
        encoding: choice('PKCS1', 'PKCS8'),
        rotationPolicy: choice('Never', 'Always'),
        size: { type: 'integer' },
      }),
      issuerRef: object({ name: text, kind: text, group: text }, 'name'),
    },
    'issuerRef',
    'secretName',
  ),
);

const published = [
  {
    group: 'external-secrets.io',
    kind: 'ExternalSecret',
    name: 'io.external-secrets.v1',
    schema: externalSecretSchema,
  },
  { group: 'cert-manager.io', kind: 'Certificate', name: 'io.cert-manager.v1', schema: certificateSchema },
] as const;

const objectMetaSchemaName = 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta';

/**
 * Returns the schema document for an API group, or undefined for any other path. Any authenticated caller can read
 * it.
 */
export function openapi(path: string): Reply | undefined {
  const found = published.find(({ group }) => path === `/openapi/v3/apis/${group}/v1`);
  if (found === undefined) return undefined;
  const { group, kind, name, schema } = found;
  const whole = {
    ...schema,
    properties: {
      ...(schema['properties'] as object),
      metadata: { allOf: [{ $ref: `#/components/schemas/${objectMetaSchemaName}` }] },
    },
    'x-kubernetes-group-version-kind': [{ group, version: 'v1', kind }],
  };
  const schemas = { [`${name}.${kind}`]: whole, [objectMetaSchemaName]: { type: 'object' } };
  return {
    status: 200,
    body: { openapi: '3.0.0', info: { title: 'Kubernetes' }, paths: {}, components: { schemas } },
  };
}
