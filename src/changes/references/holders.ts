/** Turns the keys that workloads lack into entries of an inventory. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { formatObjectName, type VaultPath } from '../../core/names/names.ts';
import type { KeysAt, SecretSync, VaultWrite } from '../../core/ports/secret-sync.ts';
import type { Vault } from '../../core/ports/vault.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { maySupply } from '../../engine/permissions/visible-secrets.ts';
import { existingKeys } from '../../keys/selection/existing.ts';
import { type OtherHolder, unverifiableHolder } from '../delivery/state.ts';
import { findMissingReferences, type MissingReference, type ReferencePorts } from './compare.ts';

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
}: Omit<MissingReference, 'workload'>): Extract<Reason, { code: 'key-not-delivered' }> {
  const target = formatObjectName(reader);
  return {
    code: 'key-not-delivered',
    secret: reader.targetSecret,
    target,
    keys: keys.slice(0, 10),
    cause,
    ...(isSubPath && { isSubPath }),
  };
}

interface Unreached {
  readonly missing: readonly MissingReference[];
  /** Set if more may be missing, because Vault didn't list the path's keys. */
  readonly problem?: string;
}

/** The workloads that may need a written value, but don't get it. It only asks Vault if the path's other keys could supply one. */
export async function findUnreached(ports: Ports, write: VaultWrite): Promise<Unreached> {
  const missing = unreachedWith(ports, { ...write, tree: write.tree ?? new Map() });
  if (write.tree !== undefined || missing.length === 0) return { missing };
  try {
    const tree = await existingKeys(ports.vault, write.path, ports.call);
    return { missing: unreachedWith(ports, { ...write, tree }) };
  } catch (error) {
    if (!isRecoverable(error, ports.call)) throw error;
    return { missing: unreachedWith(ports, write), problem: error.problem };
  }
}

function unreachedWith(
  ports: Ports,
  { path, keys: written = [], tree }: VaultWrite,
): readonly MissingReference[] {
  const after = tree && [...tree.keys(), ...written];
  const keysAt: KeysAt = (each) => (each === path ? after : undefined);
  return ports.secretSync.readersOf(path).flatMap((reader) =>
    findMissingReferences(ports, reader, keysAt).flatMap((found) => {
      const supplied = written.flatMap((key) =>
        reader.reads
          .filter((read) => read.path === path && maySupply(read, key))
          .map(({ secretKey, prefix = '' }) => secretKey ?? `${prefix}${key}`),
      );
      const { readKeys, emptied } = ports.secretSync.secretContents(reader, keysAt);
      const mayHoldValue = (key: string): boolean => {
        if (found.cause === 'emptied') return supplied.some((name) => emptied?.inputs.includes(name));
        // A key that isn't named after another value may have had this one under an earlier spec.
        const isOther = found.cause === 'not-in-vault' || [...readKeys, ...(after ?? [])].includes(key);
        return !isOther && supplied.length > 0 && found.workload.ready > 0;
      };
      const keys = found.keys.filter((key) => [...written, ...supplied].includes(key) || mayHoldValue(key));
      return keys.length === 0 ? [] : { ...found, keys };
    }),
  );
}

/** Their pods may have the old value, from an earlier spec. */
export async function findUnreachedHolders(ports: Ports, write: VaultWrite): Promise<readonly OtherHolder[]> {
  const { missing, problem } = await findUnreached(ports, write);
  const holders = missing
    .slice(0, maxWorkloads)
    .map(({ workload: { kind, namespace, name }, ...found }) =>
      unverifiableHolder({ kind, namespace, name, reason: missingKeyReason(found) }),
    );
  return problem === undefined ? holders : [...holders, unlistedKeysHolder(ports.vault, write.path, problem)];
}

/** Stands for whatever the path's keys would have shown. */
export function unlistedKeysHolder(
  { mount }: Pick<Vault, 'mount'>,
  path: VaultPath,
  error: string,
): OtherHolder {
  return unverifiableHolder({ kind: '', name: `${mount}/${path}`, reason: { code: 'keys-unlisted', error } });
}
