/**
 * Miniature repositories without SOPS, for the installation rehearsal. Each has two apps in the given namespace: sonarr
 * reads a secret from Vault, and radarr has none yet.
 */

import { escapeForHelm } from '../../src/repository/helm-chart.ts';
import { deploymentOf, fluxKustomization, list, toYaml } from './cluster-repositories.ts';
import { applicationManifest } from './servers/argo-cd-application.ts';
import type { Changes } from './servers/bare-repository.ts';

export interface MiniatureRepository {
  /** The namespace of its apps. It also makes the names of its units unique, so that repositories can share a cluster. */
  readonly namespace: string;
  /** The directory that the deployer starts from. */
  readonly root: string;
  /** Where `init` must put the bot. */
  readonly location: string;
  /** Where the bot must put a new secret for radarr. */
  readonly secretFolder: string;
  /** The API path of the Kustomization or Application that the bot proposes for the new app lidarr. */
  readonly newAppUnit?: string;
  files(url: string): Changes;
}

const apps = ['radarr', 'sonarr'] as const;

type App = (typeof apps)[number];

function manifestsOf(app: App, namespace: string): Readonly<Record<string, string>> {
  if (app === 'radarr') return { 'deployment.yaml': toYaml(deploymentOf(app)) };
  return {
    'deployment.yaml': toYaml(deploymentOf(app, { envFrom: [{ secretRef: { name: 'sonarr-secret' } }] })),
    'externalsecret.yaml': toYaml({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name: app },
      spec: {
        secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
        target: { name: 'sonarr-secret', template: { data: { API_KEY: '{{ .api_key }}' } } },
        dataFrom: [{ extract: { key: `${namespace}/sonarr` } }],
      },
    }),
  };
}

function inFolder(folder: string, files: Readonly<Record<string, string>>): Changes {
  return Object.fromEntries(Object.entries(files).map(([name, text]) => [`${folder}/${name}`, text]));
}

function kustomized(folder: string, files: Readonly<Record<string, string>>, more: object = {}): Changes {
  return inFolder(folder, { ...files, 'kustomization.yaml': list(Object.keys(files), more) });
}

function forEachApp(files: (app: App) => Changes): Changes {
  return Object.assign({}, ...apps.map(files));
}

function withOverlay(app: App, namespace: string): Changes {
  return {
    ...kustomized(`apps/${app}/base`, manifestsOf(app, namespace)),
    [`apps/${app}/overlays/home/kustomization.yaml`]: list(['../../base'], { namespace }),
  };
}

function asChart(folder: string, app: App, namespace: string): Changes {
  const templates = Object.entries(manifestsOf(app, namespace)).map(([name, text]) => [
    name,
    escapeForHelm(text),
  ]);
  return {
    [`${folder}/Chart.yaml`]: `apiVersion: v2\nname: ${app}\nversion: 1.0.0\n`,
    ...inFolder(`${folder}/templates`, Object.fromEntries(templates)),
  };
}

function unit(source: string, name: string, path: string): string {
  const sourceRef = { kind: 'GitRepository', name: source };
  return toYaml(fluxKustomization({ name, namespace: 'flux-system' }, { path: `./${path}`, sourceRef }));
}

export const fluxRepositories: Readonly<Record<string, MiniatureRepository>> = {
  'a base and overlays for each app': {
    namespace: 'tv',
    root: 'clusters/home',
    location: 'apps/chatelaine/overlays/home',
    secretFolder: 'apps/radarr/overlays/home',
    newAppUnit: '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/lidarr',
    files: () =>
      forEachApp((app) => ({
        ...withOverlay(app, 'tv'),
        [`clusters/home/${app}.yaml`]: unit('tv', app, `apps/${app}/overlays/home`),
      })),
  },
  'clusters, infrastructure and apps': {
    namespace: 'films',
    root: 'clusters/production',
    location: 'apps/production/keys-films',
    secretFolder: 'apps/base/radarr',
    files: () => ({
      'clusters/production/apps.yaml': unit('films', 'apps', 'apps/production'),
      'clusters/production/infrastructure.yaml': unit('films', 'infra', 'infrastructure/controllers'),
      'clusters/staging/apps.yaml': unit('films', 'apps', 'apps/staging'),
      ...kustomized(
        'infrastructure/controllers',
        { 'proxy.yaml': toYaml(deploymentOf('proxy')) },
        { namespace: 'default' },
      ),
      ...forEachApp((app) =>
        kustomized(`apps/base/${app}`, manifestsOf(app, 'films'), { namespace: 'films' }),
      ),
      'apps/production/kustomization.yaml': list(apps.map((app) => `../base/${app}`)),
      'apps/staging/kustomization.yaml': list(['../base/sonarr']),
    }),
  },
};

function application(url: string, destination: string, app: App, path: string): string {
  return toYaml(applicationManifest({ name: `${destination}-${app}`, url, path, destination }));
}

export const argoRepositories: Readonly<Record<string, MiniatureRepository>> = {
  'an app of apps with Kustomize': {
    namespace: 'tv',
    root: 'argocd',
    location: 'argocd/chatelaine.yaml',
    secretFolder: 'apps/radarr/overlays/home',
    newAppUnit: '/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/tv-lidarr',
    files: (url) => ({
      ...forEachApp((app) => withOverlay(app, 'tv')),
      ...kustomized(
        'argocd',
        Object.fromEntries(
          apps.map((app) => [`${app}.yaml`, application(url, 'tv', app, `apps/${app}/overlays/home`)]),
        ),
      ),
    }),
  },
  'one Helm chart for each app': {
    namespace: 'films',
    root: 'charts/root',
    location: 'charts/root/templates/chatelaine.yaml',
    secretFolder: 'charts/radarr/templates',
    files: (url) => ({
      'charts/root/Chart.yaml': 'apiVersion: v2\nname: root\nversion: 1.0.0\n',
      ...forEachApp((app) => ({
        ...asChart(`charts/${app}`, app, 'films'),
        [`charts/root/templates/${app}.yaml`]: application(url, 'films', app, `charts/${app}`),
      })),
    }),
  },
};

/** An ApplicationSet generates an Application for each directory in `apps`. */
export const generatedRepository: MiniatureRepository = {
  namespace: 'music',
  root: 'apps',
  location: 'apps/chatelaine',
  secretFolder: 'apps/radarr/templates',
  files: () => forEachApp((app) => asChart(`apps/${app}`, app, 'music')),
};
