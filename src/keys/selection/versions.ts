/** Lists the keys in a path's versions. */

import pLimit from 'p-limit';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { type ChatelaineError, transientCodes } from '../../core/errors.ts';
import { KeyName, type VaultPath } from '../../core/names/names.ts';
import type { KeyPath, SecretVersion, Vault } from '../../core/ports/vault.ts';

const maxConcurrentRequests = 8;

/** Leaves out a version whose keys can't be listed, and tells `onRefused` unless it is deleted. Throws during an outage. */
export async function readKeysOfVersions(
  { vault, call }: { readonly vault: Pick<Vault, 'versionKeys'>; readonly call: Call },
  path: VaultPath,
  versions: readonly SecretVersion[],
  onRefused?: (error: ChatelaineError) => void,
): Promise<ReadonlyMap<number, readonly KeyPath[]>> {
  const live = versions.filter(({ state }) => state === 'live');
  const found = await pLimit(maxConcurrentRequests).map(live, async ({ version }) => {
    try {
      return [[version, await vault.versionKeys(path, version, call)] as const];
    } catch (error) {
      if (!isRecoverable(error, call) || transientCodes.some((code) => code === error.code)) throw error;
      if (error.code !== 'vault-deleted') onRefused?.(error);
      return [];
    }
  });
  return new Map(found.flat());
}

/** Leaves out the keys whose names Chatelaine doesn't accept. */
export function dottedNames(keys: readonly KeyPath[] = []): readonly KeyName[] {
  return keys.flatMap((key) => KeyName.safeParse(key.join('.')).data ?? []);
}
