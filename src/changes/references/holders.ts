/** Turns the keys that workloads lack into entries of an inventory. */

import { formatObjectName } from '../../core/names/names.ts';
import type { SecretSync, VaultWrite } from '../../core/ports/secret-sync.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { maySupply } from '../../engine/permissions/visible-secrets.ts';
import { type OtherHolder, unverifiableHolder } from '../delivery/state.ts';
import { findMissingReferences, type MissingReference, type ReferencePorts } from './compare.ts';

type Ports = ReferencePorts & { readonly secretSync: Pick<SecretSync, 'readersOf'> };

/** Limits the list, because it is saved in the operation's journal. */
const maxWorkloads = 10;

export function missingKeyReason({
  reader,
  keys,
  cause,
}: Omit<MissingReference, 'workload'>): Extract<Reason, { code: 'key-not-delivered' }> {
  const target = formatObjectName(reader);
  return { code: 'key-not-delivered', secret: reader.targetSecret, target, keys: keys.slice(0, 10), cause };
}

/** The workloads that name a written key, but don't get it. It makes no request, so only the spec counts. */
export function findUnreached(
  ports: Ports,
  { path, keys: written = [] }: VaultWrite,
): readonly MissingReference[] {
  return ports.secretSync.readersOf(path).flatMap((reader) =>
    findMissingReferences(ports, reader, () => undefined).flatMap((found) => {
      const names = written.flatMap((key) => [
        key,
        ...reader.reads
          .filter((read) => read.path === path && maySupply(read, key))
          .map(({ secretKey, prefix = '' }) => secretKey ?? `${prefix}${key}`),
      ]);
      const keys = found.keys.filter((key) => names.includes(key));
      return keys.length === 0 ? [] : { ...found, keys };
    }),
  );
}

/** Their pods may have the old value, from an earlier spec. */
export function findUnreachedHolders(ports: Ports, write: VaultWrite): readonly OtherHolder[] {
  return findUnreached(ports, write)
    .slice(0, maxWorkloads)
    .map(({ workload: { kind, namespace, name }, ...found }) =>
      unverifiableHolder({ kind, namespace, name, reason: missingKeyReason(found) }),
    );
}
