/** Turns the keys that workloads lack into entries of an inventory. */

import type { Call } from '../../core/async/call.ts';
import { lettersOf } from '../../core/closest-match.ts';
import { formatObjectName, type KeyName, type ObjectName, type VaultPath } from '../../core/names/names.ts';
import type { KeysAt, SecretSync, VaultWrite } from '../../core/ports/secret-sync.ts';
import type { Vault } from '../../core/ports/vault.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { keepSomeKeys } from '../../core/text.ts';
import { maySupply } from '../../engine/permissions/visible-secrets.ts';
import { type OtherHolder, unverifiableHolder, unverifiableWorkload } from '../delivery/state.ts';
import { findMissingReferences, type MissingReference, type ReferencePorts } from './compare.ts';
import { type KeysAfterWrites, readKeysAfter } from './key-names.ts';

type Ports = ReferencePorts & {
  readonly secretSync: Pick<SecretSync, 'readersOf'>;
  readonly vault: Pick<Vault, 'versionKeys' | 'mount'>;
  readonly call: Call;
};

/** Limits the list, because it is saved in the operation's journal. */
const maxWorkloads = 10;

export function missingKeyReason({
  reader,
  keys,
  cause,
  isSubPath,
  unused,
}: Omit<MissingReference, 'workload'>): Extract<Reason, { code: 'key-not-delivered' }> {
  const target = formatObjectName(reader);
  return {
    code: 'key-not-delivered',
    secret: reader.targetSecret,
    target,
    keys: keepSomeKeys(keys),
    cause,
    ...(isSubPath && { isSubPath }),
    ...(unused && { unused: keepSomeKeys(unused) }),
  };
}

interface Unreached extends Pick<KeysAfterWrites, 'error'> {
  readonly missing: readonly MissingReference[];
}

/**
 * Finds the workloads that lack any key of a Secret that the write changes (`changed`), because a template may have
 * renamed the written one. For the other Secrets, only a key that may have had the written value counts. So does a gap
 * in a template, which keeps no pod from starting, unless the written keys are unknown.
 */
export async function findUnreached(
  ports: Ports,
  write: VaultWrite,
  changed: readonly ObjectName[],
): Promise<Unreached> {
  const { keys: written = [] } = write;
  const readers = ports.secretSync.readersOf(write.path);
  const find = (keysAt: KeysAt): readonly MissingReference[] =>
    readers.flatMap((reader) => findMissingReferences(ports, reader, keysAt));
  const { keysAt, error } = await readKeysAfter(ports, [{ ...write, keys: written }], readers, (each) =>
    find(each).map(({ reader }) => reader),
  );
  const names = new Set(changed.map(formatObjectName));
  const missing = find(keysAt).flatMap((found) => {
    // A new app may get its other keys from the same request.
    const isAwaited = found.cause === 'not-in-vault' && found.reader.ready.status !== 'True';
    const dependsOnKey = isAwaited || (found.cause === 'emptied' && write.keys !== undefined);
    if (names.has(formatObjectName(found.reader)) && !dependsOnKey) return found;
    const keys = keysWithOldValue(ports, found, { path: write.path, written }, keysAt);
    return keys.length === 0 ? [] : { ...found, keys };
  });
  return { missing, error };
}

function keysWithOldValue(
  { secretSync }: Ports,
  { reader, workload, keys, cause, unused }: MissingReference,
  { path, written }: { readonly path: VaultPath; readonly written: readonly KeyName[] },
  keysAt: KeysAt,
): readonly string[] {
  const supplied = written.flatMap((key) =>
    reader.reads
      .filter((read) => read.path === path && maySupply(read, key))
      .map(({ secretKey, prefix = '' }) => secretKey ?? `${prefix}${key}`),
  );
  const { readKeys, emptied = [] } = secretSync.secretContents(reader, keysAt);
  const hidesValue = (key: string): boolean =>
    emptied.some((each) => each.key === key && each.inputs.some((name) => supplied.includes(name)));
  // An unused value is read by name, so no rewrite or other spelling can lead to it.
  if (unused !== undefined) return keys.filter(hidesValue);
  const mayHoldValue = (key: string): boolean => {
    if (cause === 'emptied') return hidesValue(key) || (reader.rewritesKeys === true && supplied.length > 0);
    // A key that isn't named after another value may have had this one under an earlier spec.
    const isOther = cause === 'not-in-vault' || [...readKeys, ...(keysAt(path) ?? [])].includes(key);
    return !isOther && supplied.length > 0 && workload.ready > 0;
  };
  const spellings = new Set([...written, ...supplied].map(lettersOf));
  return keys.filter((key) => spellings.has(lettersOf(key)) || mayHoldValue(key));
}

/** Their pods may have the old value, from an earlier spec. */
export async function findUnreachedHolders(
  ports: Ports,
  write: VaultWrite,
  changed: readonly ObjectName[],
): Promise<readonly OtherHolder[]> {
  const { missing, error } = await findUnreached(ports, write, changed);
  const holders = missingKeyHolders(missing);
  return error ? [...holders, unlistedKeysHolder(ports.vault, write.path, error.problem)] : holders;
}

export function missingKeyHolders(missing: readonly MissingReference[]): readonly OtherHolder[] {
  return missing
    .slice(0, maxWorkloads)
    .map((each) => unverifiableWorkload(each.workload, missingKeyReason(each)));
}

/** Stands for whatever the path's keys would have shown. */
export function unlistedKeysHolder(
  { mount }: Pick<Vault, 'mount'>,
  path: VaultPath,
  error: string,
): OtherHolder {
  return unverifiableHolder({ kind: '', name: `${mount}/${path}`, reason: { code: 'keys-unlisted', error } });
}
