/**
 * Maps dotted key names onto the structure of a secret, the way External Secrets resolves `remoteRef.property`: a
 * top-level key with that exact name comes first, and otherwise each dot descends into an object.
 */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { say, suggest } from '../../core/cards/message.ts';
import { errorBeforeChange } from '../../core/errors.ts';
import { formatObjectName, KeyName, type VaultPath } from '../../core/names/names.ts';
import type { SecretRead, SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { KeyPath, KeyTree, Tree, Vault } from '../../core/ports/vault.ts';
import type { Refusal, WriteAction } from '../refusals/refusal.ts';

/** The structure of the current version. Throws vault-missing, vault-deleted. */
export async function readKeyTree(
  vault: Pick<Vault, 'versionKeys'>,
  path: VaultPath,
  call: Call,
): Promise<KeyTree> {
  const paths = await vault.versionKeys(path, 'current', call);
  return toTree(paths.map((segments) => [segments, null]));
}

function toTree<Leaf>(leaves: readonly (readonly [KeyPath, Leaf])[]): Tree<Leaf> {
  type Branch = Map<string, Leaf | Branch>;
  const root: Branch = new Map();
  for (const [segments, leaf] of leaves) {
    let branch = root;
    for (const segment of segments.slice(0, -1)) {
      const child = branch.get(segment) ?? new Map();
      if (!(child instanceof Map)) throw new Error('a key is both a value and an object');
      branch.set(segment, child);
      branch = child;
    }
    branch.set(segments.at(-1) ?? '', leaf);
  }
  return root;
}

/** For a caller that only knows the keys' names, and not which of them are nested. */
export function flatTree(names: readonly KeyName[]): KeyTree {
  return new Map(names.map((name) => [name, null]));
}

export interface Leaves {
  /** Every key that isn't an object, sorted. Nested ones are named like `smtp.password`. */
  readonly names: readonly KeyName[];
  /** The keys without a usable name, because it has unsupported characters or resolves to a different key. */
  readonly unsupported: readonly string[];
}

export function findLeaves(tree: KeyTree): Leaves {
  const names: KeyName[] = [];
  const unsupported: string[] = [];
  for (const segments of leafPaths(tree)) {
    const text = segments.join('.');
    const name = KeyName.safeParse(text).data;
    const resolved = segmentsOf(tree, text);
    const isSame = resolved.length === segments.length && resolved.every((each, at) => each === segments[at]);
    if (name !== undefined && isSame) names.push(name);
    else unsupported.push(text);
  }
  return { names: names.toSorted(), unsupported };
}

function leafPaths(tree: KeyTree): readonly KeyPath[] {
  return [...tree].flatMap(([key, child]) =>
    child === null ? [[key]] : leafPaths(child).map((rest) => [key, ...rest]),
  );
}

function segmentsOf(tree: KeyTree, name: string): readonly string[] {
  return isNestedKey(tree, name) ? name.split('.') : [name];
}

/** Whether a name refers to a key inside an object. The key itself need not exist yet. */
export function isNestedKey(tree: KeyTree, name: string): boolean {
  const [first = ''] = name.split('.');
  return !tree.has(name) && (tree.get(first) ?? null) !== null;
}

export function hasKey(tree: KeyTree, name: string): boolean {
  return lookUp(tree, name) !== undefined;
}

/** Returns the subtree for an object, null for any other value, and undefined if there is no such key. */
function lookUp(tree: KeyTree, name: string): KeyTree | null | undefined {
  let found: KeyTree | null | undefined = tree;
  for (const segment of segmentsOf(tree, name)) found = found?.get(segment);
  return found;
}

/** A key that an operation writes, as its journal stores it. */
export const KeyChoice = z.strictObject({
  name: KeyName,
  /** Absent for a top-level key, whose name may have a dot too. */
  isNested: z.literal(true).optional(),
});

export type KeyChoice = z.infer<typeof KeyChoice>;

export function chooseKey(tree: KeyTree, name: KeyName): KeyChoice {
  return isNestedKey(tree, name) ? { name, isNested: true } : { name };
}

/** Arranges values as a merge patch that changes only their own keys. */
export function nestValues<Value>(
  values: ReadonlyMap<KeyName, Value>,
  keys: readonly KeyChoice[],
): Tree<Value> {
  const nested = new Set(keys.filter(({ isNested }) => isNested).map(({ name }) => name));
  return toTree([...values].map(([name, value]) => [nested.has(name) ? name.split('.') : [name], value]));
}

export interface SecretStructure {
  /** `media/jellyfin` */
  readonly target: string;
  readonly path: VaultPath;
  readonly tree: KeyTree;
  readonly readers: readonly SyncedSecret[];
}

/**
 * Finds the keys that hold an object, an array or a JSON string, which a plain string must not replace. Vault only
 * reveals which keys are objects. Arrays and JSON strings look like any other value, so the bot recognises them by an
 * ExternalSecret that selects a part of them.
 */
export function findStructuredKeys(
  structure: SecretStructure,
  names: readonly KeyName[],
  action: WriteAction,
): ReadonlyMap<KeyName, Refusal> {
  // An ExternalSecret may have an entry for each of many keys. One that reads a whole top-level key selects no part.
  const readers = structure.readers.map((reader) => ({
    ...reader,
    reads: reader.reads.filter(
      ({ how, property = '', selector }) =>
        how === 'extract' || selector !== undefined || !structure.tree.has(property),
    ),
  }));
  return new Map(
    names.flatMap((name): [KeyName, Refusal][] => {
      const refusal =
        checkNotObject(structure, name, action) ?? checkNoFields({ ...structure, readers }, name);
      return refusal === undefined ? [] : [[name, refusal]];
    }),
  );
}

function checkNotObject(
  { target, tree }: SecretStructure,
  key: KeyName,
  action: WriteAction,
): Refusal | undefined {
  if ((lookUp(tree, key) ?? null) === null) return undefined;
  const nested = findLeaves(tree).names.filter((each) => each.startsWith(`${key}.`));
  return { code: 'key-is-object', target, key, action, nested };
}

function checkNoFields({ target, path, tree, readers }: SecretStructure, key: KeyName): Refusal | undefined {
  const reader = readers.find(({ reads }) =>
    reads.some((read) => read.path === path && selectsPartOf(tree, read, key)),
  );
  return reader && { code: 'key-has-fields', target, key, reader: formatObjectName(reader) };
}

function selectsPartOf(tree: KeyTree, { how, property, selector }: SecretRead, name: KeyName): boolean {
  // A backslash escapes a dot that belongs to a key's name.
  const selected = selector?.replaceAll('\\', '') ?? property;
  if (selected === undefined) return false;
  if (selected === name) return how === 'extract';
  // A dotted name isn't always a part of another key: `identity.pub` is usually a key of its own, next to `identity`.
  const isOwnKey = tree.has(selected) || !hasKey(tree, name);
  return !isOwnKey && (selected.startsWith(`${name}.`) || selected.startsWith(`${name}|`));
}

/** Throws if a new top-level key would hide a nested one: External Secrets would read the new key instead. */
export function assertNoneHidesNested(tree: KeyTree, names: readonly KeyName[], activity: string): void {
  const name = names.find((each) => isNestedKey(tree, each));
  if (name === undefined) return;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity,
    problem: `a new key can’t be named \`${name}\`, because the secret already has a nested object named \`${name.split('.')[0]}\``,
    next: say`Choose another name for the new key. To change a nested key, use ${suggest('secret rotate')} or ${suggest('secret set')}.`,
    argument: 'properties',
  });
}
