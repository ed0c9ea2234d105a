/** Writes an earlier version of a secret as its new version. The value goes back into the same path, and nowhere else. */

import type { VaultMount } from '../core/names/names.ts';
import type { RestoreRequest } from '../core/ports/worker.ts';
import type { ReportedFailure } from '../core/ports/worker-job.ts';
import { type VaultAccess, withVaultSession } from './vault-session.ts';
import { readVersion, writeVersion } from './versions.ts';

export type Restore = Omit<RestoreRequest, 'id'> & { readonly mount: VaultMount };

/** After `restored`, version `current + 1` has the old data. Every failure but `write-unanswered` wrote nothing. */
export type RestoreResult = 'restored' | ReportedFailure;

/** Never throws. A repeated call can't write again: it returns `conflict`, because `current` has changed. */
export function restoreVersion(
  access: VaultAccess,
  restore: Restore,
  signal: AbortSignal,
): Promise<RestoreResult> {
  // Vault reads version 0 as "the newest", and a check-and-set value of 0 as "a new path".
  if (!(restore.version >= 1 && restore.version <= restore.current))
    return Promise.resolve('invalid-request');
  return withVaultSession(access, signal, async (vault) => {
    const old = await readVersion(vault, restore, restore.version);
    if (old === undefined) return 'version-unavailable';
    const result = await writeVersion(vault, restore, old.data);
    return result === 'written' ? 'restored' : result;
  });
}
