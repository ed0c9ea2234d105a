/** Detects directories that a script writes, where the next run would undo a change. */

import { dirname, join } from 'node:path/posix';
import { cleanPath, isManifestName } from '../../../repository/built-paths.ts';
import type { ManifestChange, RepositoryReader } from '../../../repository/manifests.ts';
import { readText } from '../../../repository/references.ts';

const outputDirectory = /(?:^|\/)_?(?:rendered|generated|hydrated|compiled)(?:-manifests)?(?:\/|$)/;

/** The file names that `kustomize build --output` chooses: `apps_v1_deployment_shelf.yaml`. */
const kustomizeOutput = /(?:^|_)v\d(?:(?:alpha|beta)\d)?_[a-z]+_.+\.yaml$/;

const outputHeader =
  /^#.*\b(?:do not (?:edit|modify)|(?:auto-?|code )generated)\b|^# Source: \S+\/templates\//im;

const maxFilesRead = 3;

export async function looksGenerated(repository: RepositoryReader, folder: string): Promise<boolean> {
  if (outputDirectory.test(folder)) return true;
  const names = ((await repository.listFolder(cleanPath(folder))) ?? [])
    .filter(({ kind, name }) => kind === 'file' && isManifestName(name))
    .map(({ name }) => name);
  if (names.length === 0) return false;
  if (names.filter((name) => kustomizeOutput.test(name)).length > names.length / 2) return true;
  // Flux marks its own two files, in a directory to which people add others.
  for (const name of names.slice(0, maxFilesRead)) {
    const start = (await readText(repository, join(folder, name)))?.slice(0, 300) ?? '';
    if (name.startsWith('gotk-') || !outputHeader.test(start)) return false;
  }
  return true;
}

/** Adds a warning to a plan whose object is in such a directory. */
export async function warnIfGenerated(
  repository: RepositoryReader,
  planned: Promise<ManifestChange>,
): Promise<ManifestChange> {
  const plan = await planned;
  const folder = dirname(plan.object.path);
  if (plan.files.length === 0 || !(await looksGenerated(repository, folder))) return plan;
  const beforeMerge = `${folder} looks generated. Make the same change in its source, or the next render will undo it.`;
  return { ...plan, notes: [{ beforeMerge }, ...plan.notes] };
}
