/** Traces the values that each entry of an ExternalSecret's `data` and `dataFrom` reads. */

import type { VaultPath } from '../../../core/names/names.ts';
import { readCredential } from '../engine-credentials.ts';
import type { GeneratorSource, Reference } from '../external-secret.ts';
import { type FindSearch, findMayMatch, foundName, isExact, searchesOf } from '../find.ts';
import { possiblePaths, rawPath, type VaultLayout } from '../key-paths.ts';
import { parsePath } from '../names.ts';
import { applyRenaming, hasMerge } from './rewrite.ts';
import {
  derivedFrom,
  objectOf,
  selectKey,
  type TracedValue,
  traceSecret,
  unchanged,
} from './traced-value.ts';
import type { VaultOutline } from './vault-outline.ts';

/** The write whose effect is traced. */
export interface TracedWrite {
  readonly mount: string;
  readonly path: VaultPath;
  /** The secret after the write. */
  readonly secret: TracedValue;
  readonly outline: VaultOutline;
  /** Set to find out what would change if no version were pinned. */
  readonly ignoresPins?: boolean;
}

type KeyReference = Reference & { readonly how: 'data' | 'extract' };

type FindReference = Reference & { readonly how: 'find' };

/** Whether a reference may read the path. `layout` is undefined for a store of another Vault or provider. */
export function refersTo(
  reference: Reference,
  layout: VaultLayout | undefined,
  { mount, path }: Pick<TracedWrite, 'mount' | 'path'>,
): boolean {
  if (layout === undefined) return false;
  if (reference.how === 'find')
    return searchesOf(reference, layout, mount).some((search) => findMayMatch(search, path));
  return !readsMetadata(reference, layout) && rawPath(reference, layout, mount) === path;
}

function readsMetadata({ isMetadata }: KeyReference, { isOpenBao }: VaultLayout): boolean {
  return isMetadata === true && isOpenBao !== true;
}

/**
 * Returns the Vault version that a reference pins, or undefined if it pins none. Version 0 is not a pin, because
 * Vault takes it to mean the current version.
 */
export function pinOf(reference: Reference): string | undefined {
  return reference.how === 'find' || reference.version === '0' ? undefined : reference.version;
}

function seesWrite(reference: KeyReference, layout: VaultLayout | undefined, write: TracedWrite): boolean {
  return refersTo(reference, layout, write) && (write.ignoresPins === true || pinOf(reference) === undefined);
}

/** Returns an object with the entry's one key. */
export function traceData(
  reference: KeyReference,
  layout: VaultLayout | undefined,
  write: TracedWrite,
): TracedValue {
  const value = seesWrite(reference, layout, write) ? selectKey(write.secret, reference.property) : unchanged;
  return objectOf(new Map([[reference.secretKey ?? '', value]]));
}

/** Returns an object with the entry's keys. It has no `fields` if they are unknown. */
export async function traceDataFrom(
  reference: Reference,
  layout: VaultLayout | undefined,
  write: TracedWrite,
): Promise<TracedValue> {
  if (layout === undefined) return unchanged;
  const found =
    reference.how === 'find'
      ? await traceFind(reference, layout, write)
      : selectKey(await traceExtracted(reference, layout, write), reference.property);
  // If the selected property is a string of JSON, the bot can't see the keys inside it, so the entry's keys are
  // unknown.
  return found.fields === undefined ? derivedFrom([found]) : applyRenaming(found, reference);
}

const credentialKeys = ['username', 'password', 'ttl', 'rotation_period', 'last_vault_rotation'];

/** The keys that each kind of generator produces by default. */
const generatedKeys = new Map([
  ['Password', ['password']],
  ['UUID', ['uuid']],
  ['SSHKey', ['privateKey', 'publicKey']],
]);

export function traceGenerator(source: GeneratorSource, isLogin: boolean): TracedValue {
  return applyRenaming(objectWith(isLogin ? credentialKeys : generatedKeys.get(source.kind)), source);
}

export function objectWith(names: readonly string[] | undefined): TracedValue {
  // A value may be an object, whose own keys a `merge` rewrite would take.
  return names === undefined ? unchanged : objectOf(new Map(names.map((name) => [name, unchanged])));
}

async function traceExtracted(
  reference: KeyReference,
  layout: VaultLayout,
  write: TracedWrite,
): Promise<TracedValue> {
  if (seesWrite(reference, layout, write)) return write.secret;
  if (readCredential(reference, layout) !== undefined) return objectWith(credentialKeys);
  const path = parsePath(rawPath(reference, layout, write.mount) ?? '');
  if (path === undefined) return unchanged;
  if (readsMetadata(reference, layout))
    return possiblePaths(reference, layout, write.mount).length > 1 ? unchanged : traceMetadata(path, write);
  const pin = pinOf(reference);
  if (pin !== undefined && !/^\d{1,9}$/.test(pin)) return unchanged;
  return traceOtherSecret(path, pin === undefined ? 'current' : Number(pin), write);
}

async function traceMetadata(path: VaultPath, { outline }: TracedWrite): Promise<TracedValue> {
  const tags = await outline.tags(path);
  return objectWith(tags && Object.keys(tags));
}

async function traceOtherSecret(
  path: VaultPath,
  version: number | 'current',
  write: TracedWrite,
): Promise<TracedValue> {
  const tree = await write.outline.keys(path, version);
  return tree === undefined ? unchanged : traceSecret(tree, []);
}

/** Each secret that is found becomes one key, which holds the whole secret as JSON. */
async function traceFind(
  reference: FindReference,
  layout: VaultLayout,
  write: TracedWrite,
): Promise<TracedValue> {
  const [search, ...alternatives] = searchesOf(reference, layout, write.mount);
  const unknown = derivedFrom(refersTo(reference, layout, write) ? [write.secret] : []);
  if (search === undefined || alternatives.length > 0) return unknown;
  if (reference.isPlaceholder === true || !isExact(search)) return unknown;
  const paths = await findPaths(reference, search, write);
  if (paths === undefined) {
    // The bot couldn't list the other secrets that the search finds. Without a rewrite, they can't override the
    // written one, because a name collision makes the sync fail.
    const isAlone =
      reference.rewrite === undefined && reference.tags === undefined && unknown.change !== 'no';
    return isAlone ? objectOf(new Map([[foundName(search, write.path), write.secret]]), 'no') : unknown;
  }
  const entries = await Promise.all(
    paths.map(async (path) => {
      const name = foundName(search, path);
      if (path === write.path) return [name, write.secret] as const;
      return [
        name,
        hasMerge(reference) ? await traceOtherSecret(path, 'current', write) : unchanged,
      ] as const;
    }),
  );
  return objectOf(new Map(entries));
}

async function findPaths(
  { tags = {}, regexp }: FindReference,
  search: FindSearch,
  { outline, path: written }: TracedWrite,
): Promise<readonly VaultPath[] | undefined> {
  const listed = await outline.paths(search.folder);
  if (listed === undefined) return undefined;
  // Add the written path, which isn't listed yet if the write creates it.
  const paths = [...new Set([...listed, written])].filter((path) => findMayMatch(search, path));
  const wanted = Object.entries(tags);
  // External Secrets ignores the tags if the `find` also has a name pattern.
  if (regexp !== undefined || wanted.length === 0) return paths;
  const found = await Promise.all(paths.map((path) => outline.tags(path)));
  if (found.includes(undefined)) return undefined;
  return paths.filter((_, index) => wanted.every(([key, value]) => found[index]?.[key] === value));
}
