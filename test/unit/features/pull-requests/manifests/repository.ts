import { certificateSchema, externalSecretSchema } from '../../../../../playground/kubernetes/api/openapi.ts';
import type {
  KeyName,
  Namespace,
  ResourceName,
  VaultMount,
  VaultPath,
} from '../../../../../src/core/names/names.ts';
import type { PathTemplate } from '../../../../../src/core/names/path-templates.ts';
import type { FetchSchema } from '../../../../../src/core/ports/cluster.ts';
import type { Applier, DeployUnit } from '../../../../../src/core/ports/deployer.ts';
import { createManifests } from '../../../../../src/features/pull-requests/manifests/plan/plan.ts';
import type {
  ManifestChange,
  ManifestSettings,
  Manifests,
  RepositoryReader,
  RepositorySnapshot,
} from '../../../../../src/repository/manifests.ts';

export type Files = Readonly<Record<string, string>>;

export function repositoryOf(files: Files): RepositoryReader {
  const paths = Object.keys(files);
  return {
    readFile: (path) => Promise.resolve(files[path]),
    listFolder: (folder) => {
      const prefix = folder === '' ? '' : `${folder}/`;
      const below = paths
        .filter((each) => each.startsWith(prefix))
        .map((each) => each.slice(prefix.length).split('/'));
      const names = [...new Set(below.map(([name = '']) => name))].sort();
      const isFolder = (name: string): boolean =>
        below.some(([first, ...rest]) => first === name && rest.length > 0);
      const entries = names.map((name) => ({
        name,
        kind: isFolder(name) ? ('folder' as const) : ('file' as const),
      }));
      return Promise.resolve(entries.length === 0 ? undefined : entries);
    },
  };
}

export const inApp = (file: string): PathTemplate =>
  `kubernetes/apps/{namespace}/{app}/app/${file}` as PathTemplate;

export const settings: ManifestSettings = {
  paths: {
    bootstrap: inApp('secret.sops.yaml'),
    infrastructure: inApp('externalsecret.yaml'),
    application: inApp('externalsecret.yaml'),
    certificate: inApp('certificate.yaml'),
  },
  mount: 'kv' as VaultMount,
  store: { kind: 'ClusterSecretStore', name: 'vault' },
  key: 'mount/data/path',
  read: 'data',
  refreshInterval: '1h',
  issuer: { kind: 'ClusterIssuer', name: 'letsencrypt' as ResourceName },
};

const schemaOf: FetchSchema = (kind) =>
  Promise.resolve(kind === 'Certificate' ? certificateSchema : externalSecretSchema);

export function manifests(changed: Partial<ManifestSettings> = {}): Manifests {
  return createManifests({ ...settings, ...changed }, schemaOf);
}

const unitName = { namespace: 'flux-system' as Namespace, name: 'apps' as ResourceName };

/** In the usual layout, one Flux Kustomization builds each app's folder. */
export function snapshotOf(
  files: Files,
  covering?: Partial<DeployUnit> | 'none',
  applied?: Applier,
): RepositorySnapshot {
  return {
    repository: repositoryOf(files),
    covering: (path) =>
      covering === 'none'
        ? undefined
        : { id: unitName, path: `./${path.slice(0, path.lastIndexOf('/'))}`, ...covering },
    appliedBy: async () => applied,
    whyUncovered: async () => undefined,
    deployedElsewhere: async () => [],
    units: async () => [],
    hasUnit: async () => false,
    contentsOf: async () => undefined,
    buildersOf: async () => [],
    neededBy: async () => [],
  };
}

export const jellyfin = { namespace: 'media' as Namespace, name: 'jellyfin' as ResourceName };
export const folder = 'kubernetes/apps/media/jellyfin/app';

export function requestFor(...keys: readonly string[]) {
  return {
    target: jellyfin,
    category: 'application' as const,
    path: 'media/jellyfin' as VaultPath,
    keys: keys.map((key) => ({ key: key as KeyName })),
  };
}

/** The files after a plan was merged. */
export function apply(files: Files, { files: changes }: ManifestChange): Files {
  const after: Record<string, string> = { ...files };
  for (const change of changes) {
    if ('remove' in change) delete after[change.path];
    else after[change.path] = change.text;
  }
  return after;
}

export function textIn({ files }: ManifestChange, path: string): string {
  const file = files.find((each) => each.path === path);
  if (file === undefined || !('text' in file)) throw new Error(`the plan has no text for ${path}`);
  return file.text;
}
