/** Searches the whole repository for references to a Vault path or a file. */

import { basename, dirname, join } from 'node:path/posix';
import { fallBackOn } from '../core/errors.ts';
import type { VaultPath } from '../core/names/names.ts';
import { trimEndSlashes } from '../core/text.ts';
import { isYaml } from './built-paths.ts';
import { parseKey } from './conventions.ts';
import { kustomizationNames, type TextFile } from './kustomization.ts';
import type { ManifestSettings, References, RepositoryReader } from './manifests.ts';
import { isRecord, plainDocuments } from './yaml.ts';

/** The maximum number of files to search. */
export const maxFilesSearched = 2_000;

/** Whether a search can cover the whole repository. It lists directories, but reads no files. */
export async function isSearchable(repository: RepositoryReader): Promise<boolean> {
  return (await yamlFiles(repository)).files.length <= maxFilesSearched;
}

/**
 * Finds the files that refer to a Vault path: with a remote key, with a `find` on a parent path, or with the full
 * path anywhere in the text, as in Vault Agent annotations. A path that is built from Flux variables isn't found, and
 * only shows up in the cluster's ExternalSecrets.
 */
export async function findReferences(
  { mount }: Pick<ManifestSettings, 'mount'>,
  repository: RepositoryReader,
  path: VaultPath,
): Promise<References> {
  const { files, unreadable } = await yamlFiles(repository);
  const matcher: PathMatcher = {
    isPath: (key) => parseKey(key, mount) === path,
    isAbove: (prefix) => path.startsWith(`${parseKey(prefix, mount)}/`),
    isNamedIn: (text) => [`${mount}/data/${path}`, `${mount}/${path}`].some((each) => mentions(text, each)),
    isHintedAtIn: (text) => mentions(text, path.slice(path.lastIndexOf('/') + 1)),
  };
  const results = await Promise.all(
    files.slice(0, maxFilesSearched).map(async (file) => ({
      file,
      result: checkText(
        (await readText(repository, file)) ?? (await readWithoutCrds(repository, file)),
        matcher,
      ),
    })),
  );
  const filesWith = (wanted: ReturnType<typeof checkText>): readonly string[] =>
    results.flatMap(({ file, result }) => (result === wanted ? [file] : []));
  return {
    files: filesWith('refers').toSorted(),
    unreadable: [...unreadable, ...filesWith('unreadable')].toSorted(),
    isComplete: files.length <= maxFilesSearched,
  };
}

const maxParsedLength = 1024 * 1024;

/**
 * Reads a large file without its CustomResourceDefinitions, which read no secrets. Undefined if the rest is still too
 * large to parse.
 */
async function readWithoutCrds(repository: RepositoryReader, path: string): Promise<string | undefined> {
  const text = await readText({ readFile: async (each) => repository.readLargeFile?.(each) }, path);
  const rest = text
    ?.split(/^(?=---(?:\s|$))/m)
    .filter((document) => !/^kind: CustomResourceDefinition\r?$/m.test(document))
    .join('');
  return rest !== undefined && rest.length <= maxParsedLength ? rest : undefined;
}

interface PathMatcher {
  readonly isPath: (key: string) => boolean;
  readonly isAbove: (prefix: string) => boolean;
  /** Whether the text contains the full path, including the mount. */
  readonly isNamedIn: (text: string) => boolean;
  /** Whether the text contains the last segment of the path. */
  readonly isHintedAtIn: (text: string) => boolean;
}

/**
 * Checks whether a file refers to the Vault path. A file that doesn't parse (a template, or invalid YAML) is reported
 * as unreadable if it contains the last segment of the path, and is otherwise assumed not to refer to it.
 */
function checkText(text: string | undefined, matcher: PathMatcher): 'refers' | 'unreadable' | 'nothing' {
  if (text === undefined) return 'unreadable';
  if (matcher.isNamedIn(text)) return 'refers';
  const documents = plainDocuments(text);
  if (documents === undefined) return matcher.isHintedAtIn(text) ? 'unreadable' : 'nothing';
  return documents.some((each) => refersToPath(each, matcher)) ? 'refers' : 'nothing';
}

/**
 * Whether a parsed document refers to the Vault path. It is searched at every depth, because a patch or a chart's
 * values can contain an ExternalSecret too.
 */
function refersToPath(value: unknown, matcher: PathMatcher): boolean {
  if (Array.isArray(value)) return value.some((each) => refersToPath(each, matcher));
  if (!isRecord(value)) return false;
  const { key, find } = value;
  if (typeof key === 'string' && matcher.isPath(key)) return true;
  if (isRecord(find) && typeof find['path'] === 'string' && matcher.isAbove(find['path'])) return true;
  return Object.values(value).some((each) => refersToPath(each, matcher));
}

/** Whether the text contains the name on its own, and not just as part of a longer name. */
export function mentions(text: string, name: string): boolean {
  for (let at = text.indexOf(name); at >= 0; at = text.indexOf(name, at + 1)) {
    const [before = '', after = ''] = [text[at - 1], text[at + name.length]];
    if (!/[\w.-]/.test(before) && !/[\w/-]/.test(after)) return true;
  }
  return false;
}

/**
 * Returns undefined if the file can't be fetched: it is too large, isn't text, or has a name that is unsafe in a URL.
 */
export async function readText(
  repository: Pick<RepositoryReader, 'readFile'>,
  path: string,
): Promise<string | undefined> {
  return repository.readFile(path).catch(fallBackOn(['forge-unexpected'], undefined));
}

/**
 * Finds the kustomization files anywhere in the repository that reference a file or directory, as a resource, a patch
 * or otherwise. Threat: a kustomization that references a deleted file fails to build, so Flux applies none of it.
 */
export async function kustomizationsReferencing(
  repository: RepositoryReader,
  path: string,
): Promise<readonly string[]> {
  const { files } = await yamlFiles(repository);
  const kustomizations = files.filter((each) => kustomizationNames.includes(basename(each)));
  const found = await Promise.all(
    kustomizations.slice(0, maxFilesSearched).map(async (file) => {
      const text = await readText(repository, file);
      return text !== undefined && referencesFile({ path: file, text }, path) ? [file] : [];
    }),
  );
  return found.flat();
}

export function referencesFile(kustomization: TextFile, path: string): boolean {
  const folder = dirname(kustomization.path);
  const isNamed = (value: unknown): boolean => {
    if (typeof value === 'string')
      return !value.includes('\n') && trimEndSlashes(join(folder, value)) === path;
    return typeof value === 'object' && value !== null && Object.values(value).some(isNamed);
  };
  return (plainDocuments(kustomization.text) ?? []).some(isNamed);
}

/**
 * Lists YAML files breadth-first, reading all directories of a level concurrently. Also returns the directories that
 * couldn't be read. Skips directories for which `isWanted` is false.
 */
export async function yamlFiles(
  repository: RepositoryReader,
  isWanted: (folder: string) => Promise<boolean> = () => Promise.resolve(true),
): Promise<{ readonly files: readonly string[]; readonly unreadable: readonly string[] }> {
  const files: string[] = [];
  const unreadable: string[] = [];
  let folders = [''];
  while (folders.length > 0 && files.length <= maxFilesSearched) {
    const listed = await Promise.all(
      folders.map(async (folder) => ({ folder, entries: await repository.listFolder(folder) })),
    );
    unreadable.push(
      ...listed.flatMap(({ folder, entries }) => (entries === undefined ? [folder || '.'] : [])),
    );
    const entries = listed.flatMap(({ folder, entries: found = [] }) =>
      found
        .filter(({ name }) => !name.startsWith('.'))
        .map(({ name, kind }) => ({ kind, name, path: join(folder, name) })),
    );
    files.push(
      ...entries
        .filter(({ kind, name }) => kind === 'file' && (isYaml(name) || kustomizationNames.includes(name)))
        .map((each) => each.path),
    );
    const below = entries.filter(({ kind }) => kind === 'folder').map((each) => each.path);
    const wanted = await Promise.all(below.map(isWanted));
    folders = below.filter((_, at) => wanted[at]);
  }
  return { files, unreadable };
}
