/** Parses YAML with a cache. */

import { LRUCache } from 'lru-cache';
import { parseAllDocuments } from 'yaml';

/**
 * Parsed documents, keyed by their YAML text. The same text is parsed often, because the simulated Flux rebuilds all
 * files for every commit, and every test starts with the same files.
 */
const read = new LRUCache<string, readonly unknown[]>({ max: 2_000 });

/** Returns the documents in a YAML text. They are cached, so callers must not modify them. Throws on invalid YAML. */
export function readYaml(text: string): readonly unknown[] {
  const known = read.get(text);
  if (known !== undefined) return known;
  const documents = parseAllDocuments(text).map((document) => {
    const [error] = document.errors;
    if (error !== undefined) throw error;
    return document.toJS() as unknown;
  });
  read.set(text, documents);
  return documents;
}
