/** Works out which files a Flux Kustomization builds. */

import { join, normalize } from 'node:path/posix';
import type { Namespace } from '../../core/names.ts';
import { trimSlashes } from '../../core/text.ts';
import type { DeployUnit } from '../../ports/deployer.ts';
import type { TextFile } from './kustomization.ts';
import { kustomizationNames, localEntries } from './kustomization.ts';
import type { RepositoryView } from './manifests.ts';
import { isRecord, plainDocuments } from './yaml.ts';

/** Normalises a path: `./kubernetes/apps/` becomes `kubernetes/apps`, and the root becomes ''. */
export function cleanPath(path: string): string {
  const clean = trimSlashes(normalize(path));
  return clean === '.' ? '' : clean;
}

export async function kustomizationIn(
  repository: RepositoryView,
  folder: string,
): Promise<TextFile | undefined> {
  const entries = await repository.listFolder(folder === '.' ? '' : folder);
  const name = kustomizationNames.find((each) => entries?.some((entry) => entry.name === each));
  if (name === undefined) return undefined;
  const path = join(folder, name);
  const text = await repository.readFile(path);
  return text === undefined ? undefined : { path, text };
}

export function isManifestName(name: string): boolean {
  return /\.ya?ml$/.test(name) && !kustomizationNames.includes(name) && !name.startsWith('.');
}

/** A path that Flux builds, with the namespace that Flux or a parent kustomization sets for it. */
export interface BuiltPath {
  readonly path: string;
  readonly namespace: Namespace | undefined;
  /** The directory of the component that the path belongs to, if any. */
  readonly component?: string | undefined;
}

export interface Built {
  readonly files: readonly BuiltPath[];
  readonly folders: readonly BuiltPath[];
}

export const nothingBuilt: Built = { files: [], folders: [] };

/** The maximum number of paths to collect for one Kustomization. */
const maxPathsBuilt = 2_000;

/** Directories are read in batches of this size, so one batch may go past `maxPathsBuilt`. */
const maxConcurrentFolders = 8;

/**
 * Collects the paths that a Flux Kustomization builds, including its components. For each directory, these are the
 * entries of its kustomization file, or everything in it if there is none. If several levels set a namespace, the
 * outermost wins.
 */
export async function pathsBuilt(
  repository: RepositoryView,
  { path, components = [], targetNamespace: namespace }: DeployUnit,
): Promise<Built> {
  const files: BuiltPath[] = [];
  const roots: readonly BuiltPath[] = [
    { path: cleanPath(path), namespace },
    ...components.map((component) => ({ path: component, namespace, component })),
  ];
  const folders = new Map(roots.map((each) => [keyOf(each), each]));
  let searched = 0;
  while (searched < folders.size && files.length <= maxPathsBuilt) {
    const batch = [...folders.values()].slice(searched, searched + maxConcurrentFolders);
    searched += batch.length;
    const contents = await Promise.all(batch.map((folder) => contentsBuilt(repository, folder)));
    for (const each of contents) {
      if (files.length > maxPathsBuilt) break;
      files.push(...each.files);
      for (const folder of each.folders) folders.set(keyOf(folder), folder);
    }
  }
  return {
    files: [...new Map(files.map((each) => [keyOf(each), each])).values()],
    folders: [...folders.values()],
  };
}

/** A shared file is built once for each namespace. */
function keyOf({ path, namespace = '' as Namespace }: BuiltPath): string {
  return `${namespace}:${path}`;
}

async function contentsBuilt(
  repository: RepositoryView,
  { path: folder, namespace: fromAbove, component }: BuiltPath,
): Promise<Built> {
  const kustomization = await kustomizationIn(repository, folder);
  const namespace = fromAbove ?? namespaceSetBy(kustomization);
  const built = (path: string): BuiltPath => ({ path, namespace, component });
  if (kustomization !== undefined) {
    const entriesOf = (key: 'resources' | 'components'): readonly string[] =>
      localEntries(kustomization, key)
        .map((each) => cleanPath(join(folder, each)))
        .filter((each) => !each.startsWith('..'));
    const resources = entriesOf('resources');
    return {
      files: resources.filter(isYaml).map(built),
      folders: [
        ...resources.filter((each) => !isYaml(each)).map(built),
        ...entriesOf('components').map((path) => ({ path, namespace, component: path })),
      ],
    };
  }
  const entries = (await repository.listFolder(folder)) ?? [];
  return {
    files: entries
      .filter(({ kind, name }) => kind === 'file' && isManifestName(name))
      .map(({ name }) => built(join(folder, name))),
    folders: entries.filter(({ kind }) => kind === 'folder').map(({ name }) => built(join(folder, name))),
  };
}

export function isYaml(path: string): boolean {
  return /\.ya?ml$/.test(path);
}

export function namespaceSetBy(kustomization: TextFile | undefined): Namespace | undefined {
  if (kustomization === undefined) return undefined;
  const plain = plainDocuments(kustomization.text)?.[0];
  const namespace = isRecord(plain) ? plain['namespace'] : undefined;
  return typeof namespace === 'string' ? (namespace as Namespace) : undefined;
}
