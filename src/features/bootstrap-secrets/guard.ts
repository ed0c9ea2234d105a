/** The guard against overwriting Flux's age key where an ExternalSecret syncs it from Vault. */

import { locate } from '../../core/names/locate.ts';
import { formatObjectName, type KeyName, type VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { fetchesKey } from '../../keys/catalog/catalog.ts';
import { assertNotAgeKey, isAgeKeyName } from '../../workflows/bootstrap/age-key.ts';
import type { Guard } from '../../workflows/gate/guard.ts';

/** A first value and an undo are allowed, because they are how a lost or wrong key is put right. */
export const ageKey: Guard = async ({ writes, creations }, { secretSync, deployer, view, call }) => {
  const overwritten = writes
    .filter(({ isDone, how }) => !isDone && how !== 'restore')
    .flatMap(({ path, generated, entered }) => [...generated, ...entered].map((key) => ({ path, key })))
    .filter(({ path, key }) => !creations.some((each) => each.path === path && each.keys.includes(key)));
  const readers = overwritten.flatMap((value) =>
    secretSync.readersOf(value.path).filter((each) => mayDeliver(each, value)),
  );
  for (const reader of new Set(readers)) {
    const secret = { namespace: locate(view, reader).namespace, name: reader.targetSecret };
    assertNotAgeKey(await deployer.deployments(call, reader), formatObjectName(reader), {
      secrets: [secret],
      keys: [],
    });
  }
  return [];
};

/** Goes by the names first, so that no other write costs a request. */
function mayDeliver(
  reader: SyncedSecret,
  value: { readonly path: VaultPath; readonly key: KeyName },
): boolean {
  const names = [
    value.key,
    ...reader.reads.flatMap(({ secretKey }) => secretKey ?? []),
    ...(reader.templateKeys ?? []),
  ];
  return names.some(isAgeKeyName) && fetchesKey(reader, value);
}
