/** Finds the keys that an app reads, and that Vault lacks. */

import type { Call } from '../../../core/async/call.ts';
import { isKnownError } from '../../../core/errors.ts';
import { KeyName, type VaultPath } from '../../../core/names/names.ts';
import type { SecretRead, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { KeyTree, Vault } from '../../../core/ports/vault.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { includesKey } from '../../../keys/selection/missing.ts';
import { findLeaves, readKeyTree } from '../../../keys/selection/nested.ts';
import type { AppPorts, AppSecrets } from '../apps.ts';

export interface PathNeeds {
  readonly path: VaultPath;
  /** Empty if the path doesn't exist, and nothing names its keys. */
  readonly keys: readonly KeyName[];
  readonly tree: KeyTree;
  /** Set if the app takes whatever keys the new path gets, so that it may need more than the bot has found. */
  readonly isOpenEnded: boolean;
}

type Ports = AppPorts & { readonly vault: Pick<Vault, 'versionKeys'>; readonly call: Call };

/** Undefined for a path that doesn't exist. */
type Trees = ReadonlyMap<VaultPath, KeyTree | undefined>;

/**
 * `named` are the keys that a person adds. Returns nothing if new keys wouldn't help, because a missing path is pinned
 * to a version or read through an expression. Throws Vault's errors, also for a deleted version.
 */
export async function findNeeds(
  ports: Ports,
  app: AppSecrets,
  named: readonly KeyName[],
): Promise<readonly PathNeeds[]> {
  const paths = [...new Set(app.flatMap(pathsOf))];
  const trees: Trees = new Map(
    await Promise.all(paths.map(async (path) => [path, await readTree(ports, path)] as const)),
  );
  const isGone = ({ path, how }: SecretRead): boolean => how !== 'find' && trees.get(path) === undefined;
  const unmet = app.flatMap(({ reads }) => reads.filter(isGone));
  if (unmet.some(({ version, selector }) => (version ?? selector) !== undefined)) return [];
  const wanted = app.flatMap((secret) => wantedBy(ports, secret, trees));
  const needs = paths.map((path) => ({
    path,
    keys: wanted.flatMap((each) => (each.path === path ? each.key : [])),
    tree: trees.get(path) ?? new Map(),
    isOpenEnded: app.some((secret) => takesAnyKey(secret, path) && trees.get(path) === undefined),
  }));
  const isEmpty = ({ path, keys }: PathNeeds): boolean => keys.length === 0 && trees.get(path) === undefined;
  const home = needs.find(isEmpty) ?? needs.find(({ isOpenEnded }) => isOpenEnded);
  return needs
    .map((each) => ({ ...each, keys: [...new Set([...each.keys, ...(each === home ? named : [])])] }))
    .filter((each) => each.keys.length > 0 || isEmpty(each));
}

/** Whether Vault has every path that the app names. Throws like `findNeeds`. */
export async function hasEveryPath(ports: Ports, app: AppSecrets): Promise<boolean> {
  const paths = [...new Set(app.flatMap(pathsOf))];
  return !(await Promise.all(paths.map((path) => readTree(ports, path)))).includes(undefined);
}

function readTree({ vault, call }: Ports, path: VaultPath): Promise<KeyTree | undefined> {
  return readKeyTree(vault, path, call).catch((error: unknown) => {
    if (!isKnownError(error, 'vault-missing')) throw error;
    return undefined;
  });
}

function takesAnyKey({ reads, templateKeys }: SyncedSecret, path: VaultPath): boolean {
  return (
    templateKeys === undefined &&
    reads.some((read) => read.path === path && read.how !== 'find' && read.property === undefined)
  );
}

function wantedBy(
  ports: Ports,
  secret: SyncedSecret,
  trees: Trees,
): readonly { readonly path: VaultPath; readonly key: KeyName }[] {
  const has = (path: VaultPath, key: KeyName): boolean =>
    includesKey(findLeaves(trees.get(path) ?? new Map()).names, key);
  const named = secret.reads.flatMap(({ path, property: key, version }) =>
    key === undefined || version !== undefined || has(path, key) ? [] : { path, key },
  );
  const extracted = secret.reads.flatMap(({ how, path }) => (how === 'extract' ? path : []));
  const path = extracted.find((each) => trees.get(each) === undefined);
  if (path === undefined) return [...named, ...addedToTemplate(ports, secret, extracted, has)];
  const inputs = [...(secret.templateInputs ?? []), ...keysInWorkloads(ports, secret)];
  const missing = inputs.filter((key) => !extracted.some((each) => has(each, key)));
  return [...named, ...missing.map((key) => ({ path, key }))];
}

/** If a template extracts several paths, its new keys belong in the one that no other namespace reads. */
function addedToTemplate(
  { secretSync }: Ports,
  { namespace, templateInputs = [] }: SyncedSecret,
  extracted: readonly VaultPath[],
  has: (path: VaultPath, key: KeyName) => boolean,
): ReturnType<typeof wantedBy> {
  const isOwn = (each: VaultPath): boolean =>
    secretSync.readersOf(each).every((reader) => reader.namespace === namespace);
  const path = extracted.find(isOwn) ?? extracted[0];
  const missing = templateInputs.filter((key) => !extracted.some((each) => has(each, key)));
  return path === undefined ? [] : missing.map((key) => ({ path, key }));
}

/** A Secret's keys are only Vault's if nothing renames them. */
function keysInWorkloads({ workloads }: Ports, secret: SyncedSecret): readonly KeyName[] {
  if (secret.isPlain !== true) return [];
  return workloads
    .workloadsUsing(secret.namespace, secret.targetSecret)
    .flatMap(({ references = [] }) => references.flatMap(({ keys = [] }) => keys))
    .filter((key) => !secret.reads.some(({ secretKey }) => secretKey === key))
    .flatMap((key) => KeyName.safeParse(key).data ?? [])
    .toSorted();
}
