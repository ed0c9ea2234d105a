/** Validates the Vault paths and keys that ExternalSecrets refer to, with a cache. */

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import { KeyName, VaultPath } from '../../core/names/names.ts';

/*
 * Every change to an object repeats the same few thousand paths and keys, so each is validated and
 * stored only once.
 */
function cachedParser<Name>(max: number, parse: (text: string) => Name | undefined): typeof parse {
  const cache = new LRUCache<string, { readonly name: Name | undefined }>({ max });
  return (text) => {
    const cached = cache.get(text);
    if (cached !== undefined) return cached.name;
    const name = parse(text);
    cache.set(text, { name });
    return name;
  };
}

const CompiledPath = z.compile(VaultPath);

/** The path, if Chatelaine accepts it. */
export const parsePath = cachedParser<VaultPath>(4_000, (text) => CompiledPath.safeParse(text).data);

/** The key, if it is a plain name. */
export const parseKey = cachedParser<KeyName>(2_000, (text) => KeyName.safeParse(text).data);
