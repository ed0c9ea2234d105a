import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { oneLine as oneLineOfRules } from '../../../src/adapters/clients/sops/rules.ts';
import { readExternalSecret } from '../../../src/adapters/external-secrets/external-secret.ts';
import { resolveSecret } from '../../../src/adapters/external-secrets/resolve-secret.ts';
import { readGenerator, readStore } from '../../../src/adapters/external-secrets/stores/stores.ts';
import { readGitSource, readKustomization } from '../../../src/adapters/flux/objects.ts';
import { readWorkload } from '../../../src/adapters/workloads/workload.ts';
import { readServiceAccount } from '../../../src/adapters/workloads/workload-index.ts';
import { isSameRepository } from '../../../src/core/names/repository-url.ts';
import { oneLine, quote } from '../../../src/core/sanitize.ts';
import { parseDuration } from '../../../src/core/time.ts';

/*
 * Whoever may write one object in the cluster, or one file in the repository, chooses these texts. A pattern that takes
 * quadratic time for a long run of one character would stop every replica at once.
 */

const length = 200_000;

const runs = ['{', '{{', '/', ' ', '0', 'a', '"', '`', '.', '\n', '@', '_', 'a,', 'index ', '{{ .a '].map(
  (part) => [part, part.repeat(length / part.length)] as const,
);

const metadata = { namespace: 'media', name: 'sonarr', uid: 'u', resourceVersion: '1' };

/** An ExternalSecret with the text in every field that accepts free text. */
function externalSecret(text: string): object {
  const remoteRef = { key: text, property: text, version: text };
  return {
    metadata,
    spec: {
      refreshInterval: text,
      secretStoreRef: { name: text },
      target: { name: 'sonarr', template: { data: { one: text, two: `${text}x` } } },
      data: [{ secretKey: text, remoteRef }],
      dataFrom: [{ extract: remoteRef }, { find: { path: text, name: { regexp: text } } }],
    },
    status: {
      refreshTime: text,
      conditions: [{ type: 'Ready', status: 'True', reason: text, message: text }],
    },
  };
}

const identity = { addresses: ['http://vault.security.svc:8200'], namespace: '', mount: 'kv' };

/** The data that each bot pod caches for an object. */
const cached: Readonly<Record<string, (text: string) => unknown>> = {
  'an ExternalSecret': (text) => {
    const summary = readExternalSecret(externalSecret(text));
    return resolveSecret(summary, () => ({ version: 'v2', path: 'kv' }), identity);
  },
  'a store': (text) =>
    readStore('ClusterSecretStore', {
      metadata: { name: 'vault' },
      spec: {
        provider: { vault: { server: `http://vault${text}x`, path: `${text}x`, namespace: `${text}x` } },
      },
    }),
  'a GitRepository': (text) =>
    readGitSource({
      metadata,
      spec: {
        url: `https://${text}x`,
        secretRef: { name: text },
        sparseCheckout: [text],
        ref: { branch: text },
      },
    }),
  'a Kustomization': (text) =>
    readKustomization({
      metadata,
      spec: {
        path: `${text}x`,
        sourceRef: { kind: 'GitRepository', name: 'a' },
        decryption: { provider: text, secretRef: { name: text } },
        postBuild: { substitute: { [text]: 'a' }, substituteFrom: [{ kind: 'Secret', name: text }] },
      },
      status: { lastAppliedRevision: text, inventory: { entries: [{ id: `a_${text}_b_c` }] } },
    }),
  'a workload': (text) => {
    const env = [{ name: 'DFLY_PASSWORD', valueFrom: { secretKeyRef: { name: text, key: text } } }];
    const volumes = [{ name: text, secret: { secretName: text } }];
    return readWorkload('Deployment', {
      metadata: { ...metadata, annotations: { 'secret.reloader.stakater.com/reload': text } },
      spec: { template: { spec: { serviceAccountName: text, containers: [{ image: text, env }], volumes } } },
      status: { conditions: [{ type: text, status: text, reason: text }] },
    });
  },
  'a ServiceAccount': (text) => readServiceAccount({ metadata, imagePullSecrets: [{ name: text }] }),
  'a generator': (text) =>
    readGenerator({ metadata, spec: { path: `${text}x`, provider: { server: `http://vault${text}x` } } }),
};

const readers: typeof cached = {
  ...cached,
  'the address of a repository': (text) => isSameRepository(`https://host/${text}x`, `host:${text}x`),
  'a duration': (text) => parseDuration(`${text}x`),
  'a message': (text) => [oneLine(`${text}x`), quote(`${text}x`), oneLineOfRules(`x${text}x`)],
};

describe.each(Object.entries(readers))('%s', (_name, read) => {
  // Otherwise a fixture that is rejected immediately would pass all the other tests.
  test('accepts ordinary text', () => {
    expect(read('a')).toBeDefined();
  });

  test.each(runs)('parses a long run of %j quickly', (_part, text) => {
    const start = process.cpuUsage();
    try {
      read(text);
    } catch {
      // Rejecting the input is also acceptable.
    }
    const { user, system } = process.cpuUsage(start);
    // Quadratic time would take minutes.
    expect((user + system) / 1_000).toBeLessThan(2_000);
  });
});

test.each(Object.entries(cached))('does not retain long text from %s', (_name, read) => {
  const kept = inspect(read('a'.repeat(length)), { depth: null, maxStringLength: null });
  expect(kept.length).toBeLessThan(length / 2);
});

test('parses a workload quickly, however many volumes it mounts', () => {
  const volumes = Array.from({ length: 20_000 }, (_, index) => ({ name: `v${index}` }));
  const spec = { template: { spec: { containers: [{ volumeMounts: volumes }], volumes } } };
  const start = process.cpuUsage();
  readWorkload('Deployment', { metadata, spec });
  expect(process.cpuUsage(start).user / 1_000).toBeLessThan(2_000);
});

test('rejects a zero duration in any notation', () => {
  const none = ['0', '0s', '0h0m0s', '0.0s', '.0s', '+0', '-5m', ' 0s '];
  expect(none.filter((each) => !(parseDuration(each) <= 0))).toEqual([]);
  const some = ['1h', '0h5m', '', 's', '10s', '0x', '0.01s'];
  expect(some.filter((each) => parseDuration(each) <= 0)).toEqual([]);
});
