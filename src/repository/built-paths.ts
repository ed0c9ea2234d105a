/** Works out which files a deploy unit (a Flux Kustomization or an Argo CD Application) builds. */

import { dirname, join, normalize, relative } from 'node:path/posix';
import { isSelectedFile } from '../core/directory-filter.ts';
import type { Namespace } from '../core/names/names.ts';
import type { DeployUnit } from '../core/ports/deployer.ts';
import { trimSlashes } from '../core/text.ts';
import { uniqueBy } from '../core/unique-by.ts';
import { toolOf } from './build-tool.ts';
import { kustomizationNames, localEntries, type TextFile } from './kustomization.ts';
import type { RepositoryReader } from './manifests.ts';
import { plainDocuments, valueAt } from './yaml.ts';

/** Normalises a path: `./kubernetes/apps/` becomes `kubernetes/apps`, and the root becomes ''. */
export function cleanPath(path: string): string {
  const clean = trimSlashes(normalize(path));
  return clean === '.' ? '' : clean;
}

/** Finds the nearest kustomization file in a directory or its parents, up to `root`. */
export async function nearestKustomization(
  repository: RepositoryReader,
  folder: string,
  root: string,
): Promise<TextFile | undefined> {
  for (let at = folder; ; at = dirname(at)) {
    const found = await kustomizationIn(repository, at);
    if (found !== undefined) return found;
    const isBelow = root === '' ? at !== '.' : at.startsWith(`${root}/`);
    if (!isBelow) return undefined;
  }
}

export async function kustomizationIn(
  repository: RepositoryReader,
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

/** A path that a unit builds, with the namespace that the unit or a parent kustomization sets for it. */
export interface BuiltPath {
  readonly path: string;
  readonly namespace: Namespace | undefined;
  /** The directory of the component that the path belongs to, if any. */
  readonly component?: string | undefined;
  /** The directories through which the unit reaches the path, outermost first. */
  readonly via?: readonly string[];
}

export interface Built {
  readonly files: readonly BuiltPath[];
  readonly folders: readonly BuiltPath[];
}

export const nothingBuilt: Built = { files: [], folders: [] };

/** The maximum number of paths to collect for one unit. */
const maxPathsBuilt = 2_000;

/** Directories are read in batches of this size, so one batch may go past `maxPathsBuilt`. */
const maxConcurrentFolders = 8;

/**
 * Collects the paths that a unit builds, including its components. If several levels set a namespace, the outermost
 * wins.
 */
export async function pathsBuilt(repository: RepositoryReader, unit: DeployUnit): Promise<Built> {
  const { components = [], targetNamespace: namespace } = unit;
  const tool = await toolOf(repository, unit);
  const path = tool === 'helm' ? join(unit.path, 'templates') : unit.path;
  const contentsOf = {
    flux: kustomizeContents,
    kustomize: kustomizeContents,
    helm: folderContents,
    // The bot can't know which files an Argo CD plugin reads, so it assumes Kustomize. That guess is good enough for
    // finding an object by name.
    plugin: kustomizeContents,
    directory: (view: RepositoryReader, folder: BuiltPath) => selectedContents(view, folder, unit),
  }[tool];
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
    const contents = await Promise.all(batch.map((folder) => contentsOf(repository, folder)));
    for (const each of contents) {
      if (files.length > maxPathsBuilt) break;
      files.push(...each.files);
      for (const folder of each.folders) folders.set(keyOf(folder), folders.get(keyOf(folder)) ?? folder);
    }
  }
  return {
    files: uniqueBy(files, keyOf),
    folders: [...folders.values()],
  };
}

/**
 * Returns the key for removing duplicates. It includes the namespace, because a shared file is built once for each
 * namespace that uses it.
 */
function keyOf({ path, namespace = '' as Namespace }: BuiltPath): string {
  return `${namespace}:${path}`;
}

/** Returns the entries of a directory's kustomization file, or everything in the directory if it has none. */
async function kustomizeContents(repository: RepositoryReader, parent: BuiltPath): Promise<Built> {
  const { path: folder, component } = parent;
  const kustomization = await kustomizationIn(repository, folder);
  if (kustomization === undefined) return folderContents(repository, parent);
  const namespace = parent.namespace ?? namespaceSetBy(kustomization);
  const via = [...(parent.via ?? []), folder];
  const built = (path: string): BuiltPath => ({ path, namespace, component, via });
  const entriesOf = (key: Parameters<typeof localEntries>[1]): readonly string[] =>
    localEntries(kustomization, key)
      .map((each) => cleanPath(join(folder, each)))
      .filter((each) => !each.startsWith('..'));
  const resources = [...entriesOf('resources'), ...entriesOf('bases')];
  return {
    files: resources.filter(isYaml).map(built),
    folders: [
      ...resources.filter((each) => !isYaml(each)).map(built),
      ...entriesOf('components').map((path) => ({ path, namespace, component: path })),
    ],
  };
}

async function folderContents(repository: RepositoryReader, parent: BuiltPath): Promise<Built> {
  const entries = (await repository.listFolder(parent.path)) ?? [];
  const via = [...(parent.via ?? []), parent.path];
  const built = ({ name }: { readonly name: string }): BuiltPath => ({
    ...parent,
    path: join(parent.path, name),
    via,
  });
  return {
    files: entries.filter(({ kind, name }) => kind === 'file' && isManifestName(name)).map(built),
    folders: entries.filter(({ kind }) => kind === 'folder').map(built),
  };
}

/**
 * Returns the files and subdirectories that Argo CD reads in a plain directory, according to the Application's
 * `recurse`, `include` and `exclude` settings.
 */
async function selectedContents(
  repository: RepositoryReader,
  parent: BuiltPath,
  { path: root, directory }: DeployUnit,
): Promise<Built> {
  const { files, folders } = await folderContents(repository, parent);
  return {
    files: files.filter(({ path }) => isSelectedFile(relative(root, path), directory)),
    folders: directory?.recurse === true ? folders : [],
  };
}

export function isYaml(path: string): boolean {
  return /\.ya?ml$/.test(path);
}

export function namespaceSetBy(kustomization: TextFile | undefined): Namespace | undefined {
  if (kustomization === undefined) return undefined;
  const namespace = valueAt(plainDocuments(kustomization.text)?.[0], 'namespace');
  return typeof namespace === 'string' ? (namespace as Namespace) : undefined;
}
