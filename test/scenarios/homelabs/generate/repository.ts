/** Lays out the apps of many histories in one Git repository, for Flux or Argo CD. */

import { stringify } from 'yaml';
import { contentsOf } from './contents.ts';
import type { History } from './history.ts';
import { type Contents, combine, type Manifest } from './objects.ts';
import { type App, simplest } from './variants.ts';
import { workloadsOf } from './workloads.ts';

export const repositoryName = 'homelab/cluster';

type Files = Readonly<Record<string, string>>;

/** `objects` are what an admin applies by hand, so that the deployer applies the rest. */
export interface Repository extends Contents {
  readonly deployer: History['deployer'];
  readonly files: Files;
  /** `gitops.paths` of the bot's configuration. */
  readonly paths: object | undefined;
}

interface Folder extends Contents {
  readonly namespace: string;
  readonly name: string;
}

const url = `https://github.com/${repositoryName}`;

const yamlOf = (object: object): string => stringify(object, { aliasDuplicateObjects: false });

const listing = (resources: readonly string[], more: object = {}): string =>
  yamlOf({ apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', ...more, resources });

const namespaceObject = (name: string): Manifest => ({
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: { name },
});

function kustomization(name: string, path: string, more: object = {}): Manifest {
  const sourceRef = { kind: 'GitRepository', name: 'flux-system', namespace: 'flux-system' };
  return {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name },
    spec: { interval: '1h', path: `./${path}`, prune: true, sourceRef, ...more },
  };
}

function application(name: string, path: string, namespace: string): Manifest {
  return {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { name, namespace: 'argocd', finalizers: ['resources-finalizer.argocd.argoproj.io'] },
    spec: {
      project: 'default',
      source: { repoURL: url, targetRevision: 'main', path },
      destination: { server: 'https://kubernetes.default.svc', namespace },
      syncPolicy: { automated: { prune: true, selfHeal: true } },
    },
  } as Manifest;
}

function manifestsIn(directory: string, { objects }: Contents): [string, string][] {
  const files = objects.map((each) => [
    `${each.kind.toLowerCase()}.yaml`,
    yamlOf({ ...each, metadata: { ...each.metadata, namespace: undefined } }),
  ]);
  return [...files, ['kustomization.yaml', listing(files.map(([name]) => `./${name}`).toSorted())]].map(
    ([name, text]) => [`${directory}/${name}`, text],
  );
}

type Layout = (
  namespaces: readonly string[],
  folders: readonly Folder[],
) => Omit<Repository, 'deployer' | 'vault'>;

const layouts: Record<History['deployer'], Layout> = {
  flux: (namespaces, folders) => ({
    paths: undefined,
    objects: [
      {
        apiVersion: 'source.toolkit.fluxcd.io/v1',
        kind: 'GitRepository',
        metadata: { name: 'flux-system', namespace: 'flux-system' },
        spec: { interval: '1h', url, ref: { branch: 'main' } },
      },
      { ...kustomization('apps', 'kubernetes/apps'), metadata: { name: 'apps', namespace: 'flux-system' } },
    ],
    files: Object.fromEntries([
      ...namespaces.flatMap((namespace) => {
        const apps = folders
          .filter((each) => each.namespace === namespace)
          .map(({ name }) => `./${name}/ks.yaml`);
        return [
          [`kubernetes/apps/${namespace}/namespace.yaml`, yamlOf(namespaceObject(namespace))],
          [
            `kubernetes/apps/${namespace}/kustomization.yaml`,
            listing(['./namespace.yaml', ...apps], { namespace }),
          ],
        ];
      }),
      ...folders.flatMap((each) => {
        const directory = `kubernetes/apps/${each.namespace}/${each.name}`;
        const own = kustomization(each.name, `${directory}/app`, { targetNamespace: each.namespace });
        return [[`${directory}/ks.yaml`, yamlOf(own)], ...manifestsIn(`${directory}/app`, each)];
      }),
    ]),
  }),
  argocd: (namespaces, folders) => ({
    paths: { application: 'apps/{namespace}/{app}/externalsecret.yaml' },
    objects: [...namespaces.map(namespaceObject), application('root', 'argocd', 'argocd')],
    files: Object.fromEntries(
      folders.flatMap((each) => {
        const [name, directory] = [`${each.namespace}-${each.name}`, `apps/${each.namespace}/${each.name}`];
        const own = application(name, directory, each.namespace);
        return [[`argocd/${name}.yaml`, yamlOf(own)], ...manifestsIn(directory, each)];
      }),
    ),
  }),
};

function folderOf(namespace: string, app: App): Folder {
  return { namespace, name: app.name, ...contentsOf({ namespace, apps: [app] }, 'before') };
}

/** The bot lays out a new app like those that are there, unless they all belong to one namespace. */
const examples = Object.entries({ komga: 'media', mealie: 'home', radarr: 'media' }).map(
  ([name, namespace]) => folderOf(namespace, { ...simplest, name, workload: 'no replicas' }),
);

function foldersOf({ namespace, apps: [app], start }: History): readonly Folder[] {
  if (start !== 'without a secret') return start === 'not in Git' ? [] : [folderOf(namespace, app)];
  return [{ namespace, name: app.name, objects: workloadsOf(namespace, app, [], {}), vault: {} }];
}

/** The histories must have the same deployer. */
export function repositoryOf(histories: readonly History[]): Repository {
  const [{ deployer }] = histories;
  const folders = [...examples, ...histories.flatMap(foldersOf)];
  const namespaces = [...new Set([...examples, ...histories].map(({ namespace }) => namespace))];
  return { deployer, vault: combine(folders).vault, ...layouts[deployer](namespaces, folders) };
}
