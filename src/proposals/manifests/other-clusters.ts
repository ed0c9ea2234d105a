/** Detects when a changed file is also deployed to another cluster. */

import { basename, dirname, join } from 'node:path/posix';
import { listInProse, plural, trimEndSlashes } from '../../core/text.ts';
import { kustomizationNames } from './kustomization.ts';
import type { RepositorySnapshot } from './manifests.ts';
import { readText, yamlFiles } from './references.ts';
import type { Survey } from './survey.ts';
import { isRecord, plainDocuments, textOf } from './yaml.ts';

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
  const found = await Promise.all(
    files.slice(0, maxFilesElsewhere).map(async (file) => {
      const text = await readText(repository, file);
      const builders = readKustomizations(text ?? '').filter((each) => buildsPath(file, each, path));
      const manual = await Promise.all(builders.map((each) => isAppliedManually(snapshot, each)));
      return manual.includes(false) ? [file] : [];
    }),
  );
  const remote = covering?.id.kind === undefined ? [] : await snapshot.deployedElsewhere(covering.path);
  const others = [...found.flat(), ...remote];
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

/** Whether a Flux Kustomization or a kustomization file references a directory that contains the path. */
function buildsPath(file: string, manifest: unknown, path: string): boolean {
  const isAbove = (folder: string): boolean => path.startsWith(`${trimEndSlashes(folder)}/`);
  if (!isRecord(manifest) || manifest['kind'] !== 'Kustomization') return false;
  const { spec, resources, components, bases } = manifest;
  if (isRecord(spec)) return typeof spec['path'] === 'string' && isAbove(join(spec['path']));
  return [resources, components, bases].flat().some((entry) => {
    return typeof entry === 'string' && isAbove(join(dirname(file), entry));
  });
}

/**
 * Whether a manifest is one of this cluster's own Flux Kustomizations that was applied manually. Its file lies
 * outside the directories that this cluster builds, but it doesn't belong to another cluster.
 */
async function isAppliedManually(snapshot: RepositorySnapshot, manifest: unknown): Promise<boolean> {
  if (!isRecord(manifest) || !isRecord(manifest['metadata']) || !isRecord(manifest['spec'])) return false;
  const [name, namespace] = [textOf(manifest['metadata']['name']), textOf(manifest['metadata']['namespace'])];
  const builders = await snapshot.buildersOf(join(textOf(manifest['spec']['path'])));
  if (!builders.includes(`${namespace}/${name}`)) return false;
  const object = { namespace, name, group: 'kustomize.toolkit.fluxcd.io', kind: 'Kustomization' };
  return (await snapshot.appliedBy(object)) === undefined;
}
