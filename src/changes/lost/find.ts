/** Tells a value that Vault has lost from one that it never had. A Secret keeps a lost value until its next sync. */

import type { Call } from '../../core/async/call.ts';
import { fallBackOn } from '../../core/errors.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { SecretMetadata, Vault } from '../../core/ports/vault.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { includesKey, inputsAt } from '../../keys/selection/missing.ts';
import { findLeaves, readKeyTree } from '../../keys/selection/nested.ts';
import { dottedNames } from '../../keys/selection/versions.ts';

/** What one ExternalSecret has synced from a path, and Vault no longer has. */
export interface Loss {
  readonly reader: SyncedSecret;
  readonly path: VaultPath;
  /** The keys that the ExternalSecret names. */
  readonly keys: readonly KeyName[];
  /** Whether it reads the whole path, and that is gone. Any write then replaces all of its values. */
  readonly isWholePath: boolean;
  /** False if the keys may be new, for example because the spec has changed since the last sync. */
  readonly isCertain: boolean;
  /** Set if the only doubt is that the last sync may have skipped the path. */
  readonly mayBeSkipped?: true;
  /** Set if the path has no values, and the spec has changed since the last sync. It lifts no guard. */
  readonly mayBeMistyped?: boolean;
}

/** The keys of the reader's other paths. Undefined if they are unknown or gone. */
type OtherKeys = (path: VaultPath) => readonly KeyName[] | undefined;

/** Judges by the ExternalSecret alone. `existing` is undefined if the path or its newest version is gone. */
export function lossOf(
  reader: SyncedSecret,
  path: VaultPath,
  existing: readonly KeyName[] | undefined,
  others?: OtherKeys,
): Loss | undefined {
  const { syncedResourceVersion, secretHolds, ready } = reader;
  if (!syncedResourceVersion || secretHolds === 'nothing') return undefined;
  const { named, inputs, isWholePath } = findLacking(reader, path, existing, others);
  // While the sync works, a name that the template doesn't find may be optional.
  const needed = isWholePath || ready.status !== 'True' ? [...named, ...inputs] : named;
  const isNeeded = needed.length > 0 || isWholePath;
  const keys = [...new Set(isNeeded ? needed : inputs)];
  if (!isNeeded && keys.length === 0) return undefined;
  const loss = { reader, path, keys, isWholePath, isCertain: isNeeded && secretHolds === undefined };
  return allowForSkipping({ ...loss, mayBeMistyped: isNewlyNamed(reader, existing) }, inputs);
}

/** Whether the path is missing, and the Secret was built before the spec that names it. */
function isNewlyNamed({ secretHolds }: SyncedSecret, existing: readonly KeyName[] | undefined): boolean {
  return existing === undefined && secretHolds === 'earlier-spec';
}

/** A template would have failed without its inputs, so those weren't skipped. */
function allowForSkipping(loss: Loss, inputs: readonly KeyName[]): Loss {
  const mayBeSkipped = loss.isCertain && loss.reader.skipsMissing && inputs.length === 0;
  return mayBeSkipped ? { ...loss, isCertain: false, mayBeSkipped } : loss;
}

function mayBeAdded({ isCertain, mayBeSkipped }: Loss): boolean {
  return !isCertain && !mayBeSkipped;
}

/** Like `lossOf`, but leaves out an uncertain loss in a readable path, because the key has most likely just been added. */
export function likelyLossOf(
  reader: SyncedSecret,
  path: VaultPath,
  existing: readonly KeyName[] | undefined,
  others?: OtherKeys,
): Loss | undefined {
  const loss = lossOf(reader, path, existing, others);
  return existing && loss && mayBeAdded(loss) ? undefined : loss;
}

/** `named` are read by `data` entries, and `inputs` by the template. */
function findLacking(
  reader: SyncedSecret,
  path: VaultPath,
  existing: readonly KeyName[] | undefined,
  others: OtherKeys | undefined,
): Readonly<Record<'named' | 'inputs', readonly KeyName[]>> & Pick<Loss, 'isWholePath'> {
  const reads = reader.reads.filter(
    (read) => read.path === path && read.version === undefined && read.how !== 'find',
  );
  const hasElsewhere = (other: VaultPath, key: KeyName): boolean =>
    reader.reads.some((read) => read.path === other && read.version) ||
    includesKey(others?.(other) ?? [key], key);
  const isPinned = reader.reads.some((read) => read.path === path && read.how === 'extract' && read.version);
  const lacking = (keys: readonly KeyName[]): KeyName[] =>
    keys.filter((key) => !includesKey(existing ?? [], key));
  return {
    named: lacking(reads.flatMap(({ property }) => property ?? [])),
    inputs: isPinned ? [] : lacking(inputsAt(reader, path, hasElsewhere)),
    isWholePath: existing === undefined && reads.some(({ property }) => property === undefined),
  };
}

/** Whether the path exists, and its newest version is neither deleted nor destroyed. */
export function isReadable(
  metadata: Pick<SecretMetadata, 'currentVersion' | 'versions'> | undefined,
): boolean {
  const newest = metadata?.versions.find(({ version }) => version === metadata.currentVersion);
  return newest?.state === 'live';
}

interface PathLosses {
  /** The likely ones come first. */
  readonly losses: readonly Loss[];
  /** Undefined if the path doesn't exist, or nothing is lost. */
  readonly metadata: SecretMetadata | undefined;
}

interface VaultAccess {
  readonly vault: Pick<Vault, 'metadata' | 'versionKeys'>;
  readonly call: Call;
}

/** Like `lossOf`, but an uncertain loss in a readable path only counts if an earlier version has the key. Vault errors propagate. */
export async function findLosses(
  access: VaultAccess,
  readers: readonly SyncedSecret[],
  path: VaultPath,
  existing: readonly KeyName[],
): Promise<PathLosses> {
  const failing = readers.filter((each) => each.syncedResourceVersion && each.ready.status === 'False');
  const shared = failing.filter((each) => inputsAt(each, path).some((key) => !includesKey(existing, key)));
  const others = await readKeys(
    access,
    shared.flatMap(pathsOf).filter((each) => each !== path),
  ).catch(fallBackOn(['vault-denied'], undefined));
  const lossesIf = (keys: readonly KeyName[] | undefined): Loss[] =>
    readers.flatMap((reader) => lossOf(reader, path, keys, others) ?? []);
  // A path may also have no keys because their names aren't supported, which only its metadata can show.
  if (lossesIf(existing.length === 0 ? undefined : existing).length === 0)
    return { losses: [], metadata: undefined };
  const metadata = await unlessGone(access.vault.metadata(path, access.call));
  const isGone = existing.length === 0 && !isReadable(metadata);
  const all = lossesIf(isGone ? undefined : existing).map((each) =>
    metadata === undefined ? each : { ...each, mayBeMistyped: false },
  );
  const likely = all.filter((each) => !mayBeAdded(each));
  const uncertain = all.filter(mayBeAdded);
  if (isGone || uncertain.length === 0) return { losses: [...likely, ...uncertain], metadata };
  const earlier = await readEarlierKeys(access, path, metadata);
  const possible = uncertain
    .map((loss) => ({ ...loss, keys: loss.keys.filter((key) => includesKey(earlier, key)) }))
    .filter(({ keys }) => keys.length > 0);
  return { losses: [...likely, ...possible], metadata };
}

/** Whether the Secret likely has the last copy of a value, from any path. Vault errors propagate. */
export async function hasLostValue(access: KeyAccess, reader: SyncedSecret): Promise<boolean> {
  const keysAt = await readKeys(access, pathsOf(reader));
  return pathsOf(reader).some((path) => likelyLossOf(reader, path, keysAt(path), keysAt));
}

type KeyAccess = { readonly vault: Pick<Vault, 'versionKeys'>; readonly call: Call };

async function readKeys(access: KeyAccess, paths: readonly VaultPath[]): Promise<OtherKeys> {
  const keys = new Map<VaultPath, readonly KeyName[] | undefined>();
  for (const path of new Set(paths)) keys.set(path, await readKeysIfAny(access, path));
  return (path) => keys.get(path);
}

/** Returns undefined if the path or its newest version is gone. */
export async function readKeysIfAny(
  { vault, call }: KeyAccess,
  path: VaultPath,
): Promise<readonly KeyName[] | undefined> {
  const tree = await unlessGone(readKeyTree(vault, path, call));
  return tree && findLeaves(tree).names;
}

/** Vault keeps ten versions by default. */
const maxVersionsRead = 10;

async function readEarlierKeys(
  { vault, call }: VaultAccess,
  path: VaultPath,
  metadata: SecretMetadata | undefined,
): Promise<readonly KeyName[]> {
  const versions = (metadata?.versions ?? [])
    .filter(({ version, state }) => state === 'live' && version !== metadata?.currentVersion)
    .slice(-maxVersionsRead);
  const found = await Promise.all(
    versions.map(({ version }) => unlessGone(vault.versionKeys(path, version, call))),
  );
  return found.flatMap((keys) => dottedNames(keys));
}

function unlessGone<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch(fallBackOn(['vault-missing', 'vault-deleted'], undefined));
}
