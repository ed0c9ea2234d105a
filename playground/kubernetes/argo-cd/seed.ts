/**
 * The homelab as Argo CD deploys it, without Flux or SOPS. A root Application applies `argocd/`, which has an
 * ApplicationSet for the namespace `media` and one Application for each other app. Most apps use Kustomize.
 */

import { stringify } from 'yaml';
import { certificateObjects } from '../../git-host/seed.ts';
import { type JsonObject, type Manifest, objectAt } from '../api/kube-object.ts';
import { seedHomelab } from '../seed.ts';
import { argoCdNamespace, localServer, resourcesFinalizer } from './application.ts';

type Files = Readonly<Record<string, string>>;

const automated = { automated: { prune: true, selfHeal: true } };

/**
 * The apps that don't use Kustomize or don't have fully automated sync. They let a playground user try the bot with a
 * plain directory, a Helm chart, manual sync and manual pruning.
 */
const exceptions: Readonly<
  Record<string, { readonly tool?: 'directory' | 'helm'; readonly syncPolicy?: JsonObject }>
> = {
  'home/homarr': { tool: 'directory' },
  'home/home-assistant': { tool: 'helm' },
  'home/paperless': { syncPolicy: {} },
  'home/plex': { syncPolicy: { automated: { selfHeal: true } } },
};

/** An app that has no secret yet. */
const jellyseerr: Manifest = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'jellyseerr', namespace: 'media' },
  spec: {
    selector: { matchLabels: { app: 'jellyseerr' } },
    template: {
      metadata: { labels: { app: 'jellyseerr' } },
      spec: {
        containers: [{ name: 'app', image: 'ghcr.io/fallenbagel/jellyseerr:2.7.3' }],
      },
    },
  },
};

/** The homelab's objects, without the labels and annotations of Flux and its Helm releases. */
export function objectsWithoutFlux(): readonly Manifest[] {
  const without = (map: Files = {}): Files =>
    Object.fromEntries(Object.entries(map).filter(([key]) => !/fluxcd\.io|helm\.sh|managed-by/.test(key)));
  return [...seedHomelab().objects.map(withRollout), jellyseerr, ...certificateObjects].map((object) => {
    const { labels, annotations, ...identity } = object.metadata;
    const maps = Object.entries({ labels: without(labels), annotations: without(annotations) });
    const kept = maps.filter(([, map]) => Object.keys(map).length > 0);
    return { ...object, metadata: { ...identity, ...Object.fromEntries(kept) } };
  });
}

/** Runs jellyfin as an Argo Rollout. */
function withRollout(object: Manifest): Manifest {
  if (object.kind !== 'Deployment' || object.metadata.name !== 'jellyfin') return object;
  const strategy = { canary: { steps: [{ setWeight: 50 }, { pause: {} }] } };
  const spec = { ...objectAt(object, 'spec'), replicas: 2, strategy };
  return { ...object, apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout', spec };
}

/** Groups the objects that belong in Git by `namespace/app`. */
function objectsByApp(): ReadonlyMap<string, readonly Manifest[]> {
  const owners: Files = { ClusterSecretStore: 'external-secrets/stores', ClusterIssuer: 'network/issuers' };
  const inGit = objectsWithoutFlux().filter(
    ({ kind }) => !['Namespace', 'ServiceAccount', 'Secret'].includes(kind),
  );
  return Map.groupBy(
    inGit,
    ({ kind, metadata }) => owners[kind] ?? `${metadata.namespace}/${metadata.name?.replace(/-db$/, '')}`,
  );
}

/**
 * Returns the files of every app's directory under `apps/`. The homelab variant that has neither Argo CD nor Flux
 * uses the same files, as if someone applied them by hand.
 */
export function appDirectories(): Files {
  const files = [...objectsByApp()].flatMap(([app, objects]) =>
    Object.entries(filesOfApp(app, objects)).map(([file, text]) => [`apps/${app}/${file}`, text]),
  );
  return Object.fromEntries(files) as Files;
}

function filesOfApp(app: string, objects: readonly Manifest[]): Files {
  const manifests = objects.map(({ apiVersion, kind, metadata: own, spec }) => {
    const metadata = { ...own, namespace: undefined };
    return [`${kind.toLowerCase()}.yaml`, yamlOf({ apiVersion, kind, metadata, spec })] as const;
  });
  const { tool } = exceptions[app] ?? {};
  if (tool === 'helm') {
    return {
      'Chart.yaml': yamlOf({ apiVersion: 'v2', name: app.split('/')[1], version: '1.0.0' }),
      ...Object.fromEntries(manifests.map(([file, text]) => [`templates/${file}`, text])),
    };
  }
  const resources = manifests.map(([file]) => file).toSorted();
  const kustomization = yamlOf({
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    resources,
  });
  return {
    ...Object.fromEntries(manifests),
    ...(tool === 'directory' ? {} : { 'kustomization.yaml': kustomization }),
  };
}

/** Every file of the repository at `url`. */
export function argoCdFiles(url: string): Files {
  const applications = [...objectsByApp().keys()]
    .filter((app) => !app.startsWith('media/'))
    .map((app) => {
      const [namespace = '', name = ''] = app.split('/');
      const spec = specOf(url, `apps/${app}`, namespace, exceptions[app]?.syncPolicy);
      return [`argocd/${name}.yaml`, yamlOf(argoObject('Application', name, spec))] as const;
    });
  const media = argoObject('ApplicationSet', 'media', {
    goTemplate: true,
    generators: [{ git: { repoURL: url, revision: 'main', directories: [{ path: 'apps/media/*' }] } }],
    template: {
      metadata: { name: 'media-{{.path.basename}}' },
      spec: specOf(url, '{{.path.path}}', 'media'),
    },
  });
  return {
    'README.md': '# Homelab\n\nArgo CD deploys this repository, starting from `argocd/`.\n',
    'argocd/media.yaml': yamlOf(media),
    ...Object.fromEntries(applications),
    ...appDirectories(),
  };
}

/** The Application that an admin creates by hand. It creates all others. */
export function rootApplication(url: string): Manifest {
  return argoObject('Application', 'root', specOf(url, 'argocd', argoCdNamespace));
}

function argoObject(kind: string, name: string, spec: JsonObject): Manifest {
  const cascade = kind === 'Application' && { finalizers: [resourcesFinalizer] };
  const metadata = { name, namespace: argoCdNamespace, ...cascade };
  return { apiVersion: 'argoproj.io/v1alpha1', kind, metadata, spec };
}

function specOf(
  repoURL: string,
  path: string,
  namespace: string,
  syncPolicy: JsonObject = automated,
): JsonObject {
  return {
    project: 'default',
    source: { repoURL, targetRevision: 'main', path },
    destination: { server: localServer, namespace },
    syncPolicy,
  };
}

function yamlOf(object: object): string {
  return stringify(object, { version: '1.1', lineWidth: 0, aliasDuplicateObjects: false });
}
