/** Describes the user's repository, which has a directory and a Flux Kustomization for each app. */

import { join } from 'node:path';
import { stringify } from 'yaml';
import { type AppOptions, externalSecretManifest, workloadManifest } from '../../pods/app-manifests.ts';
import { type Manifest, readManifests } from '../../servers/manifests.ts';

export type Files = Readonly<Record<string, string>>;

export const appsFolder = 'kubernetes/apps';

/** With this interval, only a push, the bot or the test makes Flux reconcile. */
const interval = '1h';
const sourceRef = { kind: 'GitRepository', name: 'flux-system', namespace: 'flux-system' };
const decryption = { provider: 'sops', secretRef: { name: 'sops-age' } };
const driftDetection = { mode: 'enabled' };

const yaml = (...objects: readonly object[]): string =>
  objects.map((each) => `---\n${stringify(each, { aliasDuplicateObjects: false })}`).join('');

const listing = (resources: readonly string[]): string =>
  yaml({
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    resources: resources.map((name) => `./${name}`),
  });

function fluxKustomization(name: string, path: string, spec: object = {}): Manifest {
  return {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name, namespace: 'flux-system' },
    spec: { interval, path: `./${path}`, prune: true, sourceRef, decryption, ...spec },
  };
}

/** The objects that `flux bootstrap` would create. */
export function bootstrapObjects(url: string): readonly Manifest[] {
  const { kind, ...metadata } = sourceRef;
  const spec = { interval, url, ref: { branch: 'main' }, secretRef: { name: 'flux-system' } };
  return [
    { apiVersion: 'source.toolkit.fluxcd.io/v1', kind, metadata, spec },
    fluxKustomization('cluster', appsFolder),
  ];
}

/** An app's directory. `objects` is keyed by file name. */
function appFolder(namespace: string, name: string, objects: Readonly<Record<string, object>>): Files {
  const folder = `${appsFolder}/${namespace}/${name}`;
  return {
    [`${folder}/ks.yaml`]: yaml(fluxKustomization(name, `${folder}/app`, { targetNamespace: namespace })),
    [`${folder}/app/kustomization.yaml`]: listing(Object.keys(objects)),
    ...Object.fromEntries(
      Object.entries(objects).map(([file, each]) => [`${folder}/app/${file}`, yaml(each)]),
    ),
  };
}

export function namespaceFiles(name: string, apps: readonly string[]): Files {
  const folder = `${appsFolder}/${name}`;
  return {
    [`${folder}/namespace.yaml`]: yaml({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }),
    [`${folder}/kustomization.yaml`]: listing(['namespace.yaml', ...apps.map((app) => `${app}/ks.yaml`)]),
  };
}

function chartFiles(name: string, objects: readonly object[]): Files {
  return {
    [`charts/${name}/Chart.yaml`]: stringify({ apiVersion: 'v2', name, version: '1.0.0' }),
    [`charts/${name}/templates/all.yaml`]: yaml(...objects),
  };
}

function helmRelease(name: string, spec: object): object {
  return {
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name },
    spec: { interval, chart: { spec: { chart: `./charts/${name}`, sourceRef } }, driftDetection, ...spec },
  };
}

export interface GitApp extends AppOptions {
  /** More fields for the HelmRelease's spec. With `false`, the Kustomization applies the Deployment itself. */
  readonly release?: object | false;
  /** More fields for the ExternalSecret's spec. With `false`, the app has none yet. */
  readonly externalSecret?: object | false;
  readonly otherKeys?: readonly string[];
  /** The Deployment's annotations. */
  readonly annotations?: object;
}

/** An app in the namespace `apps`. By default, it is a HelmRelease with drift correction. */
export function appFiles(name: string, app: GitApp = {}): Files {
  const { release = {}, externalSecret = {}, otherKeys, annotations, ...options } = app;
  const workload = {
    ...workloadManifest('apps', { name, probe: true, ...options }),
    metadata: { name, annotations },
  };
  const { spec, ...secret } = externalSecretManifest('apps', name, undefined, otherKeys);
  return {
    ...(release && chartFiles(name, [workload])),
    ...appFolder('apps', name, {
      ...(externalSecret && {
        'externalsecret.yaml': {
          ...secret,
          metadata: { name },
          spec: { ...(spec as object), ...externalSecret },
        },
      }),
      ...(release ? { 'helmrelease.yaml': helmRelease(name, release) } : { 'deployment.yaml': workload }),
    }),
  };
}

/** The reference setup's External Secrets as a HelmRelease with drift correction, and a store that trusts Vault's CA. */
export async function externalSecretsFiles(ca: string): Promise<Files> {
  const name = 'external-secrets';
  const all = await readManifests(join(import.meta.dirname, '..', `${name}.yaml`));
  const inChart = all
    .filter(({ kind }) => kind !== 'Namespace' && kind !== 'ClusterSecretStore')
    // Flux only corrects the number of replicas if the chart sets it, as the upstream one does.
    .map((each) =>
      each.kind === 'Deployment' ? { ...each, spec: { ...(each['spec'] as object), replicas: 1 } } : each,
    );
  const vault = {
    server: 'https://vault-active.security.svc:8200',
    caBundle: btoa(ca),
    path: 'kv',
    auth: { kubernetes: { role: name } },
  };
  const store = { ...all.find(({ kind }) => kind === 'ClusterSecretStore'), spec: { provider: { vault } } };
  return {
    ...namespaceFiles(name, [name]),
    ...chartFiles(name, inChart),
    ...appFolder(name, name, { 'helmrelease.yaml': helmRelease(name, {}), 'store.yaml': store }),
  };
}
