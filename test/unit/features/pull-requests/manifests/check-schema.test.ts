import { describe, expect, test } from 'vitest';
import { certificateSchema, externalSecretSchema } from '../../../../../playground/kubernetes/api/openapi.ts';
import { checkAgainstCluster } from '../../../../../src/features/pull-requests/manifests/check-schema.ts';

const schemaOf = () => Promise.resolve(externalSecretSchema);
const small = {
  apiVersion: 'external-secrets.io/v1',
  kind: 'ExternalSecret',
  metadata: { name: 'jellyfin' },
  spec: {
    secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
    data: [{ secretKey: 'api-key', remoteRef: { key: 'kv/data/media/jellyfin', property: 'api-key' } }],
  },
};

describe('checking against the cluster’s schema', () => {
  test('spells out every default like the API server, after the given fields', async () => {
    const whole = await checkAgainstCluster(small, schemaOf);
    expect(whole).toEqual({
      ...small,
      spec: {
        ...small.spec,
        refreshInterval: '1h',
        target: { creationPolicy: 'Owner', deletionPolicy: 'Retain' },
        data: [
          {
            secretKey: 'api-key',
            remoteRef: {
              key: 'kv/data/media/jellyfin',
              property: 'api-key',
              conversionStrategy: 'Default',
              decodingStrategy: 'None',
              metadataPolicy: 'None',
            },
          },
        ],
      },
    });
    expect(small.spec).not.toHaveProperty('target');
  });

  const [entry] = small.spec.data;
  test.each<[string, object, string]>([
    [
      'a misspelt field',
      { ...small.spec, refreshIntervall: '1h' },
      'spec has an unknown field, refreshIntervall',
    ],
    [
      'a misspelt field in a list',
      { ...small.spec, data: [{ ...entry, remoteref: {} }] },
      'spec.data[0] has an unknown field, remoteref',
    ],
    [
      'a missing field',
      { ...small.spec, data: [{ secretKey: 'a' }] },
      "spec.data[0] must have required property 'remoteRef'",
    ],
    ['a wrong type', { ...small.spec, refreshInterval: 1 }, 'spec.refreshInterval must be string'],
    [
      'a value outside the enum',
      { ...small.spec, refreshPolicy: 'Never' },
      'spec.refreshPolicy must be equal to one of the allowed values',
    ],
    [
      'an invalid key of a Secret',
      { ...small.spec, data: [{ ...entry, secretKey: 'a/b' }] },
      'spec.data[0].secretKey must match pattern "^[-._a-zA-Z0-9]+$"',
    ],
  ])('refuses %s, and says where', async (_, spec, words) => {
    await expect(checkAgainstCluster({ ...small, spec }, schemaOf)).rejects.toMatchObject({
      code: 'manifest-refused',
      problem: `the generated ExternalSecret failed validation: ${words}`,
    });
  });

  test('allows any field if the schema lists none', async () => {
    const metadata = { name: 'jellyfin', labels: { any: 'thing' } };
    expect(await checkAgainstCluster({ ...small, metadata }, schemaOf)).toMatchObject({ metadata });
  });

  test('checks a Certificate against its own schema', async () => {
    const certificate = { apiVersion: 'cert-manager.io/v1', kind: 'Certificate', metadata: {} };
    const spec = { secretName: 'tls', issuerRef: { name: 'letsencrypt' } };
    const certificates = (kind: string) =>
      Promise.resolve(kind === 'Certificate' ? certificateSchema : externalSecretSchema);
    await expect(checkAgainstCluster({ ...certificate, spec }, certificates)).resolves.toMatchObject({
      spec,
    });
    await expect(
      checkAgainstCluster({ ...certificate, spec: { ...spec, dnsName: 'a.example.org' } }, certificates),
    ).rejects.toMatchObject({
      problem: 'the generated Certificate failed validation: spec has an unknown field, dnsName',
    });
  });

  test('refuses a kind that the cluster does not have', async () => {
    await expect(checkAgainstCluster(small, () => Promise.resolve(undefined))).rejects.toMatchObject({
      code: 'manifest-refused',
      problem:
        'the generated ExternalSecret failed validation: the cluster has no ExternalSecret CRD with this API version',
    });
  });
});
