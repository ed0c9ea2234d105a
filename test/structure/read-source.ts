/** Parses source files for the structure tests. */

import { globSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { type ParseResult, parseSync } from 'oxc-parser';

const root = join(import.meta.dirname, '../..');

/** A source file, parsed. */
export interface Source {
  /** Relative to the repository root: `src/core/names/names.ts`. */
  readonly path: string;
  readonly text: string;
  /** The text with its comments blanked, so that words in comments are not mistaken for code. */
  readonly code: string;
  readonly parsed: ParseResult;
  /**
   * Static imports, re-exports and dynamic imports. Project files appear as paths from the root, and packages by
   * name.
   */
  readonly imports: readonly string[];
}

/** Parses text as if it were the file at `path`. Throws on a syntax error. */
export function sourceOf(path: string, text: string): Source {
  const parsed = parseSync(path, text);
  if (parsed.errors.length > 0) throw new Error(`${path} can't be parsed`);
  return { path, text, code: withoutComments(text, parsed), parsed, imports: importsOf(path, text, parsed) };
}

const parsedFolders = new Map<string, readonly Source[]>();

/** Parses every TypeScript file under these directories, once per process. */
export function readSources(...folders: readonly string[]): readonly Source[] {
  return folders.toSorted().flatMap((folder) => {
    const sources = parsedFolders.get(folder) ?? readFolder(folder);
    parsedFolders.set(folder, sources);
    return sources;
  });
}

function readFolder(folder: string): readonly Source[] {
  return globSync(`${folder}/**/*.ts`, { cwd: root })
    .map((path) => path.replaceAll('\\', '/'))
    .toSorted()
    .map((path) => sourceOf(path, readFileSync(join(root, path), 'utf8')));
}

export function isIn(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

function withoutComments(text: string, { comments }: ParseResult): string {
  const parts: string[] = [];
  let at = 0;
  for (const { start, end } of comments) {
    parts.push(text.slice(at, start), text.slice(start, end).replace(/[^\n]/g, ' '));
    at = end;
  }
  return [...parts, text.slice(at)].join('');
}

function importsOf(path: string, text: string, { module }: ParseResult): readonly string[] {
  const requests = [
    ...module.staticImports.map(({ moduleRequest }) => moduleRequest.value),
    ...module.staticExports.flatMap(({ entries }) =>
      entries.flatMap((each) => each.moduleRequest?.value ?? []),
    ),
    ...module.dynamicImports.map(({ moduleRequest }) =>
      text.slice(moduleRequest.start, moduleRequest.end).replace(/^['"`]|['"`]$/g, ''),
    ),
  ];
  return requests.map((request) => importedPath(path, request));
}

/** Resolves an import in the file at `path`, to a path from the root or a package's name. */
export function importedPath(path: string, request: string): string {
  return request.startsWith('.')
    ? relative(root, join(root, dirname(path), request)).replaceAll('\\', '/')
    : request;
}
