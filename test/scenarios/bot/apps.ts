import { grants } from '../../../playground/configuration.ts';
import type { JsonObject, Manifest } from '../../../playground/kubernetes/api/kube-object.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { homelab, type SeedSecret } from '../../../playground/vault/seed.ts';
import type { WorldOptions } from '../../../playground/world.ts';

/** An extra app for one test: a path `media/NAME`, an ExternalSecret that reads it, and a Deployment. */
export interface App {
  readonly name: string;
  readonly namespace?: string;
  /** Maps keys to their locations, with `?` for undeclared. Default: a vault-only `api-key`. */
  readonly keys?: Readonly<Record<string, string>>;
  /** Overrides the default spec of the app's ExternalSecret. */
  readonly spec?: JsonObject;
  /** With `volume`, it runs a program that is known to reread the file. */
  readonly uses?: 'env' | 'volume' | 'nothing';
  readonly reloader?: boolean;
  /** Whether the container has a readiness probe. Default: true. */
  readonly hasProbe?: boolean;
  /** Adds the container `logs`, which reads no Secret. */
  readonly hasSidecar?: boolean;
  /** Adds a second ExternalSecret in this namespace that reads the same path. No workload uses it. */
  readonly alsoReadIn?: string;
}

/** The homelab plus these apps. */
export function withApps(apps: readonly App[]): Pick<WorldOptions, 'seed' | 'vaultSeed' | 'configuration'> {
  return {
    // These apps aren't in Git, so a grant must name their paths.
    configuration: { grants: grants.map((each) => ({ ...each, paths: ['**'] })) },
    seed: { objects: [...seedHomelab().objects, ...apps.flatMap(objectsOf)] },
    vaultSeed: [...homelab, ...apps.map(secretOf)],
  };
}

const usual = { 'api-key': 'vault-only' };

function pathOf({ name, namespace = 'media' }: App): string {
  return `${namespace}/${name}`;
}

function secretOf(app: App): SeedSecret {
  const { keys = usual } = app;
  const known = Object.entries(keys).filter(([, location]) => location !== '?');
  return {
    path: pathOf(app),
    keys: Object.fromEntries(Object.keys(keys).map((name) => [name, 'password'])),
    version: 1,
    custom:
      known.length === 0
        ? {}
        : { 'chatelaine-locations': known.map(([name, location]) => `${name}=${location}`).join(',') },
  };
}

export function objectsOf(app: App): readonly Manifest[] {
  const { namespace = 'media', alsoReadIn, uses = 'env' } = app;
  return [
    externalSecretOf(app, namespace),
    ...(alsoReadIn === undefined ? [] : [externalSecretOf({ ...app, spec: {} }, alsoReadIn)]),
    ...(uses === 'nothing' ? [] : [deploymentOf(app, namespace, uses)]),
  ];
}

/** Builds an ExternalSecret for this app, as an admin would apply it. */
export function externalSecretOf(app: App, namespace: string): Manifest {
  const { name, keys = usual } = app;
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      target: { name: `${name}-secret` },
      data: Object.keys(keys).map((property) => ({
        secretKey: property,
        remoteRef: { key: `kv/data/${pathOf(app)}`, property },
      })),
      ...app.spec,
    },
  };
}

function deploymentOf(
  { name, reloader = false, hasProbe = true, hasSidecar = false }: App,
  namespace: string,
  uses: 'env' | 'volume',
): Manifest {
  const labels = { 'app.kubernetes.io/name': name };
  const secretName = `${name}-secret`;
  const container = {
    name: 'app',
    image: uses === 'volume' ? 'ghcr.io/gethomepage/homepage:v1' : `registry.example/${name}:1`,
    ...(hasProbe && { readinessProbe: { tcpSocket: { port: 8080 } } }),
  };
  const sidecars = hasSidecar ? [{ name: 'logs', image: 'registry.example/logs:1' }] : [];
  const pod =
    uses === 'env'
      ? { containers: [{ ...container, envFrom: [{ secretRef: { name: secretName } }] }, ...sidecars] }
      : {
          containers: [
            { ...container, volumeMounts: [{ name: 'secret', mountPath: '/secret' }] },
            ...sidecars,
          ],
          volumes: [{ name: 'secret', secret: { secretName } }],
        };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: {
      name,
      namespace,
      annotations: reloader ? { 'reloader.stakater.com/auto': 'true' } : {},
    },
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: pod },
    },
  };
}
