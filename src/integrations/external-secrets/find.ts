/** Decides whether a `dataFrom.find` may read a Vault path. */

import { LRUCache } from 'lru-cache';
import { RE2JS } from 're2js';
import type { Reference } from './external-secret.ts';

/** A `dataFrom.find` that searches the bot's mount. */
export interface FindSearch {
  /** Where it searches, below the mount; `''` for all of it. */
  readonly folder: string;
  /** What External Secrets prepends to each name that it finds: the folder as written and a slash, or nothing. */
  readonly prefix: string;
  /** An RE2 over the whole relative name. Absent for a search by tags or for everything. */
  readonly regexp?: string;
}

export function toFindSearch(reference: Reference & { readonly how: 'find' }, folder: string): FindSearch {
  return {
    folder,
    prefix: reference.path === undefined ? '' : `${reference.path}/`,
    regexp: reference.regexp,
  };
}

/**
 * Whether a `find` may read a path. Tags live in Vault's metadata and change, so a search by tags counts as one that
 * may read everything in its folder. A pattern that does not compile reads nothing: External Secrets fails on it.
 */
export function mayFind(find: FindSearch, path: string): boolean {
  const root = find.folder === '' ? '' : `${find.folder}/`;
  if (!path.startsWith(root)) return false;
  if (find.regexp === undefined) return true;
  const pattern = cachedPattern(find.regexp);
  return pattern !== 'invalid' && pattern.matcher(find.prefix + path.slice(root.length)).find();
}

/*
 * RE2, which External Secrets uses as well: the same syntax, and linear in time. Threat: with JavaScript's own engine,
 * anybody who may write an ExternalSecret could hang the bot with a pattern.
 */
const patterns = new LRUCache<string, RE2JS | 'invalid'>({ max: 500 });

function cachedPattern(source: string): RE2JS | 'invalid' {
  const cached = patterns.get(source);
  if (cached !== undefined) return cached;
  const pattern = compilePattern(source);
  patterns.set(source, pattern);
  return pattern;
}

function compilePattern(source: string): RE2JS | 'invalid' {
  try {
    return source.length > 1000 ? 'invalid' : RE2JS.compile(source);
  } catch {
    return 'invalid';
  }
}
