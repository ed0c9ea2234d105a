/** Decides whether a `dataFrom.find` may read a Vault path. */

import { LRUCache } from 'lru-cache';
import { RE2JS } from 're2js';
import type { Reference } from './external-secret.ts';
import { normaliseKey, rawPath, type VaultLayout } from './key-paths.ts';

/** A `dataFrom.find` that searches the bot's mount. */
export interface FindSearch {
  /** The folder that is searched, relative to the mount; `''` for the whole mount. */
  readonly folder: string;
  /**
   * The prefix that External Secrets adds to each name that it finds: the folder as written plus a slash, or nothing.
   */
  readonly prefix: string;
  /** An RE2 pattern that is matched against the whole relative name. Absent for a search by tags or for everything. */
  readonly regexp?: string;
  /** Set if subfolders aren't searched. */
  readonly isFlat?: true;
}

/**
 * Returns the folders of the mount that a `find` may search. There are two candidates if its path starts with the
 * mount's name: External Secrets 2.14 and later remove that prefix, while earlier versions treat it as a folder name.
 */
export function searchesOf(
  reference: Reference & { readonly how: 'find' },
  layout: VaultLayout,
  mount: string,
): readonly FindSearch[] {
  const folders = new Set([rawPath(reference, layout, mount)]);
  const written = `${reference.path}/`;
  if (layout.isOpenBao !== true && layout.path !== undefined && written.startsWith(`${layout.path}/`))
    folders.add(normaliseKey(layout, written, mount));
  return [...folders].flatMap((folder) =>
    folder === undefined ? [] : toFindSearch(reference, folder, layout),
  );
}

/** The key under which a search delivers a path, before it is converted or rewritten. */
export function foundName({ folder, prefix }: FindSearch, path: string): string {
  return prefix + path.slice(folder === '' ? 0 : folder.length + 1);
}

function toFindSearch(
  reference: Reference & { readonly how: 'find' },
  folder: string,
  layout: VaultLayout,
): FindSearch {
  if (layout.isOpenBao) return { folder, prefix: '', regexp: reference.regexp, isFlat: true };
  return {
    folder,
    prefix: reference.path === undefined ? '' : `${reference.path}/`,
    regexp: reference.regexp,
  };
}

/**
 * Whether a `find` may read a path. Tags are stored in Vault's metadata and can change, so a search by tags is
 * assumed to match everything in its folder. A pattern that doesn't compile matches nothing, because External Secrets
 * fails on it.
 */
export function findMayMatch(find: FindSearch, path: string): boolean {
  const root = find.folder === '' ? '' : `${find.folder}/`;
  if (!path.startsWith(root)) return false;
  if (find.isFlat && path.includes('/', root.length)) return false;
  if (find.regexp === undefined) return true;
  if (!isExact(find)) return true;
  const pattern = cachedPattern(find.regexp);
  return pattern !== 'invalid' && pattern.matcher(foundName(find, path)).find();
}

/*
 * Patterns are compiled with RE2, like in External Secrets, which gives the same syntax and linear time. Threat: with
 * JavaScript's own engine, anyone who can write an ExternalSecret could hang the bot with a pattern.
 */
const patterns = new LRUCache<string, RE2JS | 'invalid'>({ max: 500 });

/** A pattern longer than this is too expensive to compile, so the bot assumes that it matches anything. */
const maxPatternLength = 1_000;

export function isExact({ regexp = '' }: FindSearch): boolean {
  return regexp.length <= maxPatternLength;
}

export function cachedPattern(source: string): RE2JS | 'invalid' {
  const cached = patterns.get(source);
  if (cached !== undefined) return cached;
  const pattern = compilePattern(source);
  patterns.set(source, pattern);
  return pattern;
}

function compilePattern(source: string): RE2JS | 'invalid' {
  try {
    return RE2JS.compile(source);
  } catch {
    return 'invalid';
  }
}
