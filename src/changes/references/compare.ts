/** Compares the keys that workloads need with those that their Secret will have. It does no I/O. */

import { KeyName } from '../../core/names/names.ts';
import type {
  EmptiedKey,
  KeysAt,
  SecretContents,
  SecretSync,
  SyncedSecret,
} from '../../core/ports/secret-sync.ts';
import { isDormant, type Workload, type Workloads } from '../../core/ports/workloads.ts';
import type { MissingKeyCause } from '../../core/reasons/references.ts';
import { findMissingInputs, includesKey } from '../../keys/selection/missing.ts';

export type ReferenceStatus = 'delivered' | 'missing' | 'unknown';

/** `missing` needs certainty, because the bot can't read the Secret. */
export function compareReference(key: string, { keys, isComplete }: SecretContents): ReferenceStatus {
  if (keys.includes(key)) return 'delivered';
  return isComplete ? 'missing' : 'unknown';
}

export interface ReferencePorts {
  readonly secretSync: Pick<SecretSync, 'secretContents'>;
  readonly workloads: Pick<Workloads, 'workloadsUsing'>;
}

/** The keys that one workload lacks for the same reason. */
export interface MissingReference {
  readonly reader: SyncedSecret;
  readonly workload: Workload;
  readonly keys: readonly string[];
  readonly cause: MissingKeyCause;
  /** Set if its pods still start, with an empty directory in place of each key. */
  readonly isSubPath?: true;
  /** Set if `keys` may be empty on purpose: the Vault keys that are read, but that the template doesn't use. */
  readonly unused?: readonly string[];
}

export function findMissingReferences(
  { secretSync, workloads }: ReferencePorts,
  reader: SyncedSecret,
  keysAt: KeysAt,
): readonly MissingReference[] {
  return workloads
    .workloadsUsing(reader.namespace, reader.targetSecret)
    .flatMap((workload) => findMissingIn(secretSync, { reader, workload }, keysAt));
}

/** Finds nothing for a workload that is scaled to zero or suspended, which nobody expects to start. */
export function findMissingIn(
  secretSync: ReferencePorts['secretSync'],
  { reader, workload }: Pick<MissingReference, 'reader' | 'workload'>,
  keysAt: KeysAt,
): readonly MissingReference[] {
  const { requiredKeys = [], subPaths = [] } = workload;
  if (isDormant(workload) || (subPaths.length === 0 && isReadByName(reader, requiredKeys))) return [];
  const contents = secretSync.secretContents(reader, keysAt);
  const emptied = contents.emptied ?? [];
  if (subPaths.length + emptied.length === 0 && requiredKeys.every((key) => contents.keys.includes(key)))
    return [];
  const causeOf = (key: string): MissingKeyCause | undefined =>
    compareReference(key, contents) === 'missing' ? explainKey(secretSync, reader, key, keysAt) : undefined;
  const group = (all: readonly string[], by: typeof causeOf): readonly MissingReference[] =>
    [...Map.groupBy(new Set(all), by)].flatMap(([cause, keys]) =>
      cause ? { reader, workload, keys, cause } : [],
    );
  const unlisted = new Set(subPaths.flatMap(({ key, isNotInItems }) => (isNotInItems ? key : [])));
  const mounted = subPaths
    .map(({ key }) => key)
    .filter((key) => unlisted.has(key) || !requiredKeys.includes(key));
  return [
    ...group(requiredKeys, causeOf),
    ...group(mounted, (key) => (unlisted.has(key) ? 'not-in-items' : causeOf(key))).map((each) => ({
      ...each,
      isSubPath: true as const,
    })),
    ...groupEmptied(
      { reader, workload },
      emptied.filter(({ key }) => takesKey(workload, key)),
    ),
  ];
}

function groupEmptied(
  { reader, workload }: Pick<MissingReference, 'reader' | 'workload'>,
  emptied: readonly EmptiedKey[],
): readonly MissingReference[] {
  return [false, true].flatMap((isGuess) => {
    const same = emptied.filter((each) => each.isGuess === isGuess);
    if (same.length === 0) return [];
    const unused = [...new Set(same.flatMap(({ inputs }) => inputs))].map(
      (name) => reader.reads.find(({ secretKey }) => secretKey === name)?.property ?? name,
    );
    return {
      reader,
      workload,
      keys: same.map(({ key }) => key),
      cause: 'emptied',
      ...(isGuess && { unused }),
    };
  });
}

/** Only Vault's key names show whether an empty line of such a template stands for a value. */
export function mayHideEmptiedLine({ template, reads }: SyncedSecret): boolean {
  return template !== undefined && reads.some(({ how }) => how === 'extract');
}

function takesKey({ uses, references }: Workload, key: string): boolean {
  return references?.some(({ keys }) => keys?.includes(key) ?? true) ?? uses.length > 0;
}

/** Saves a list of thousands of secrets from working out each one's contents. */
function isReadByName({ isPlain, skipsMissing, reads }: SyncedSecret, keys: readonly string[]): boolean {
  return (
    isPlain === true && keys.every((key) => !skipsMissing && reads.some((read) => read.secretKey === key))
  );
}

/** Whether a `data` entry would fill the key, but Vault lacks what it reads. */
function isAbsentEntry({ reads, templateKeys }: SyncedSecret, key: string, keysAt: KeysAt): boolean {
  if (templateKeys?.includes(key) === false) return false;
  return reads.some(({ secretKey, path, property, version }) => {
    const names = secretKey === key && version === undefined ? keysAt(path) : undefined;
    return names && (property === undefined ? names.length === 0 : !includesKey(names, property));
  });
}

/** Says why the Secret lacks a key. The spec or the kubelet must have shown that it does. */
export function explainKey(
  secretSync: ReferencePorts['secretSync'],
  reader: SyncedSecret,
  key: string,
  keysAt: KeysAt,
): MissingKeyCause {
  const contents = secretSync.secretContents(reader, keysAt);
  if (reader.updateBlocker !== undefined) return 'not-updated';
  if (isAbsentEntry(reader, key, keysAt)) return 'not-in-vault';
  if (contents.keys.includes(key)) return 'not-synced';
  const names = [KeyName.safeParse(key).data ?? []].flat();
  const wouldHelp = findMissingInputs(reader, (path, name) => keysAt(path)?.includes(name) === true, names)
    .flat()
    .some((place) => {
      const withKey: KeysAt = (path) => (path === place.path ? [place.key] : keysAt(path));
      return secretSync.secretContents(reader, withKey).keys.includes(key);
    });
  if (wouldHelp) return 'not-in-vault';
  if (!contents.isComplete) return 'unknown';
  if (contents.readKeys.includes(key) || reader.templateKeys !== undefined) return 'not-in-template';
  return reader.reads.some(({ how }) => how === 'extract') ? 'renamed' : 'not-read';
}
