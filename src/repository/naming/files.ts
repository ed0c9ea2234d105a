/** Learns from the files of existing ExternalSecrets which directory and file name a new one should have. */

import { basename, dirname } from 'node:path/posix';
import { type Convention, learn } from '../../core/leave-one-out.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { type Named, type NameParts, patternsOf, splitName } from './name-parts.ts';

export interface SecretFile extends Named {
  readonly path: string;
}

/** A file's neighbours are those in its directory, and then those under the two directories above it. */
export function groupsOfFile(path: string): readonly string[] {
  const folder = dirname(path);
  return [folder, dirname(folder), dirname(dirname(folder))];
}

export function partsOfFile(file: SecretFile): NameParts {
  const folders = dirname(file.path).split('/');
  return splitName(file, (prefix) => folders.includes(prefix) || prefix === file.namespace);
}

export function learnFileNames(files: readonly SecretFile[]): Convention {
  return learn(
    uniqueBy(files, ({ path }) => path).map((file) => ({
      groups: groupsOfFile(file.path),
      patterns: patternsOf(basename(file.path), partsOfFile(file), [
        'name',
        'stem',
        'purpose',
        'rest',
        'app',
      ]),
    })),
  );
}

/**
 * Generalises a file's directory: `apps/{namespace}/{app}/app`. A directory that is named after neither the secret nor
 * its namespace stays as it is.
 */
export function directoryPattern(file: SecretFile): string {
  const { app, namespace } = partsOfFile(file);
  const folders = dirname(file.path).split('/');
  const appAt = folders.lastIndexOf(app);
  return folders
    .map((folder, at) => (at === appAt ? '{app}' : folder === namespace ? '{namespace}' : folder))
    .join('/');
}

/** A directory counts once for each namespace, so that one app with many secrets doesn't outvote the others. */
export function learnDirectories(
  files: readonly SecretFile[],
  patternsOfFile: (file: SecretFile) => readonly string[],
): Convention {
  return learn(
    uniqueBy(files, ({ path, namespace }) => `${namespace}:${dirname(path)}`).map((file) => ({
      groups: [],
      patterns: patternsOfFile(file),
    })),
  );
}

/** Whether several files have this name, and it isn't that of their object. */
export function isRepeatedName(name: string, files: readonly SecretFile[]): boolean {
  return files.filter((each) => basename(each.path) === name && !name.startsWith(each.name)).length > 1;
}
