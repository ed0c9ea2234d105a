/** Detects when a changed file is also deployed to another cluster. */

import { basename, dirname, join } from 'node:path/posix';
import { listInProse, plural, trimEndSlashes } from '../../../core/text.ts';
import { pathsBuilt } from '../../../repository/built-paths.ts';
import { kustomizationNames } from '../../../repository/kustomization.ts';
import type { RepositorySnapshot } from '../../../repository/manifests.ts';
import { readText, yamlFiles } from '../../../repository/references.ts';
import type { Survey } from '../../../repository/survey.ts';
import { isRecord, plainDocuments, textOf, valueAt } from '../../../repository/yaml.ts';

/** The maximum number of files outside this cluster's paths to search for other clusters' Kustomizations. */
const maxFilesElsewhere = 200;

/**
 * Warns if another cluster deploys the file too, for example because a Kustomization outside this cluster's
 * directories includes it. Threat: someone who approves a change for one cluster unknowingly changes another.
 */
export async function otherClusterNotes(
  snapshot: RepositorySnapshot,
  path: string,
  { builtFolders, covering }: Pick<Survey, 'builtFolders' | 'covering'>,
): Promise<readonly string[]> {
  const { repository } = snapshot;
  const isElsewhere = async (folder: string): Promise<boolean> =>
    (await snapshot.covering(folder)) === undefined;
  // A shared base also lies outside this cluster's directories. If this cluster builds it, don't mistake its
  // kustomization file for that of another cluster.
  const own = new Set(builtFolders.map((each) => each.path));
  const { files: outside } = await yamlFiles(repository, isElsewhere);
  const files = outside.filter(
    (file) => !own.has(dirname(file)) || !kustomizationNames.includes(basename(file)),
  );
  const candidates = await Promise.all(
    files.slice(0, maxFilesElsewhere).map(async (file) => {
      const manifests = readKustomizations((await readText(repository, file)) ?? '');
      return manifests.map((manifest) => ({ file, manifest }));
    }),
  );
  const found = await findForeignFiles(snapshot, candidates.flat(), [path]);
  const remote = covering?.id.kind === undefined ? [] : await snapshot.deployedElsewhere(covering.path);
  const others = [...new Set(found), ...remote];
  if (others.length === 0) return [];
  const names = listInProse(others.slice(0, 5));
  return [
    `This change also affects ${plural(others.length, 'another cluster that deploys', 'other clusters that deploy')} ${path} (see ${names}).`,
  ];
}

/**
 * Parses a file only if it could contain a Kustomization. That needs either the word `Kustomization`, or a backslash,
 * because a YAML escape sequence could spell part of that word.
 */
function readKustomizations(text: string): readonly unknown[] {
  return /Kustomization|\\/.test(text) ? (plainDocuments(text) ?? []) : [];
}

/** Whether a Flux Kustomization or a kustomization file references the path, or a directory that contains it. */
function buildsPath(file: string, manifest: unknown, path: string): boolean {
  const isAbove = (folder: string): boolean => `${path}/`.startsWith(`${trimEndSlashes(folder)}/`);
  if (!isRecord(manifest) || manifest['kind'] !== 'Kustomization') return false;
  const { spec, resources, components, bases } = manifest;
  if (isRecord(spec)) return typeof spec['path'] === 'string' && isAbove(join(spec['path']));
  return [resources, components, bases].flat().some((entry) => {
    return typeof entry === 'string' && isAbove(join(dirname(file), entry));
  });
}

interface Candidate {
  readonly file: string;
  readonly manifest: unknown;
}

/** Lists the files through which another cluster builds one of these paths. */
async function findForeignFiles(
  snapshot: RepositorySnapshot,
  candidates: readonly Candidate[],
  paths: readonly string[],
): Promise<readonly string[]> {
  const builders = candidates.filter(({ file, manifest }) =>
    paths.some((path) => buildsPath(file, manifest, path)),
  );
  const found = await Promise.all(
    builders.map(async (builder) => {
      const own = await routeInThisCluster(snapshot, builder);
      if (own === undefined) return [builder.file];
      // Another cluster may get this cluster's Kustomization from the same base.
      const rest = candidates.filter((each) => !builders.includes(each) && !own.includes(each.file));
      return findForeignFiles(snapshot, rest, own);
    }),
  );
  return found.flat();
}

/**
 * For one of this cluster's own Flux Kustomizations, lists its file and the kustomization files that lead to it. The
 * list is empty if it was applied manually. Returns undefined for any other manifest.
 */
async function routeInThisCluster(
  snapshot: RepositorySnapshot,
  { file, manifest }: Candidate,
): Promise<readonly string[] | undefined> {
  if (!isRecord(valueAt(manifest, 'spec'))) return undefined;
  const name = textOf(valueAt(manifest, 'metadata', 'name'));
  const namespace = textOf(valueAt(manifest, 'metadata', 'namespace'));
  const builders = await snapshot.buildersOf(join(textOf(valueAt(manifest, 'spec', 'path'))));
  // A kustomization file may set the namespace.
  const own = builders.find((each) => each === `${namespace || each.split('/')[0]}/${name}`);
  if (own === undefined) return undefined;
  const object = {
    namespace: dirname(own),
    name,
    group: 'kustomize.toolkit.fluxcd.io',
    kind: 'Kustomization',
  };
  const applier = await snapshot.appliedBy(object);
  if (applier === undefined) return namespace === '' ? undefined : [];
  const built = applier.covering && (await pathsBuilt(snapshot.repository, applier.covering));
  const via = built?.files.find(({ path }) => path === file)?.via;
  return via && [file, ...via.flatMap((folder) => kustomizationNames.map((each) => join(folder, each)))];
}
