/** Works out which of an ExternalSecret's paths supplies a key, following the precedence of External Secrets. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SecretRead, SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { KeyTree } from '../../core/ports/vault.ts';
import { maySupply } from '../../engine/permissions/visible-secrets.ts';
import { hasKey, isNestedKey } from './nested.ts';

/** The keys of each path. A path whose keys can't be read has no entry. */
export type KeysByPath = ReadonlyMap<VaultPath, KeyTree>;

/**
 * Returns one path if it is certain which supplies the key, and otherwise every path that may. If the user `hasChosen`
 * one, an unclear template counts as a doubt too, because they may know which path it uses.
 */
export function sourcesOf(
  reader: SyncedSecret,
  name: KeyName,
  keys: KeysByPath,
  hasChosen = false,
): readonly VaultPath[] {
  const isOpen = hasChosen && !reader.isPlain && reader.template === undefined;
  const reads = reader.reads.filter((read) => maySupply(read, name) && mayHave(read, name, keys));
  const winner = reads.findLast(({ how }) => how === 'data') ?? reads.at(-1);
  if (!isOpen && winner !== undefined && keys.has(winner.path) && collide(reader, reads, name))
    return [winner.path];
  return [...new Set(reads.map(({ path }) => path))];
}

/** Whether one of a path's readers also takes a key of this name from another path. */
export function hasNamesake(
  readers: readonly SyncedSecret[],
  path: string | undefined,
  key: string,
): boolean {
  return readers.some(({ reads }) => reads.some((read) => read.property === key && read.path !== path));
}

/** `token in apps/web`, or `token from vendors/mail in apps/web` if a path is given. */
export function nameKeyIn(target: string, key: string, path?: string): string {
  return path === undefined ? `${key} in ${target}` : `${key} from ${path} in ${target}`;
}

function mayHave(read: SecretRead, name: KeyName, keys: KeysByPath): boolean {
  const tree = keys.get(read.path);
  // Assume that the entry has the key if the path's current keys can't tell: they couldn't be listed, the entry pins
  // a version, or it selects from inside a value.
  if (tree === undefined || read.version !== undefined || read.selector !== undefined) return true;
  return read.property !== undefined || hasKey(tree, name) || isNestedKey(tree, name);
}

/** Whether all these reads deliver the key under its own name, so that only one of their values is used. */
function collide(reader: SyncedSecret, reads: readonly SecretRead[], name: KeyName): boolean {
  const isReplaced = reader.reads.some(({ secretKey, property }) => secretKey === name && property !== name);
  if (reader.rewritesKeys || isReplaced || name.includes('.')) return false;
  return reads.every(
    ({ how, secretKey, version, selector }) =>
      version === undefined && selector === undefined && (how === 'extract' || secretKey === name),
  );
}
