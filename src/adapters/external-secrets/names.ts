/** Validates the Vault paths and keys that ExternalSecrets refer to, with a cache. */

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import { KeyName, VaultPath } from '../../core/names/names.ts';

/*
 * Every change to an object repeats the same few thousand paths and keys, so each is validated and
 * stored only once.
 */
const paths = new LRUCache<string, { readonly path?: VaultPath }>({ max: 4_000 });

const CompiledPath = z.compile(VaultPath);

/** The path, if Chatelaine accepts it. */
export function parsePath(text: string): VaultPath | undefined {
  const cached = paths.get(text);
  if (cached !== undefined) return cached.path;
  const path = CompiledPath.safeParse(text).data;
  paths.set(text, path === undefined ? {} : { path });
  return path;
}

const keys = new LRUCache<string, { readonly key?: KeyName }>({ max: 2_000 });

/** The key, if it is a plain name. */
export function parseKey(text: string): KeyName | undefined {
  const cached = keys.get(text);
  if (cached !== undefined) return cached.key;
  const key = KeyName.safeParse(text).data;
  keys.set(text, key === undefined ? {} : { key });
  return key;
}
