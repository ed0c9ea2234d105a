/** Asks Vault whether a write outside the bot explains a failing sync or a missing key, and what last worked. */

import type { Call } from '../../core/async/call.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Vault } from '../../core/ports/vault.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { type FormerKey, isExtractedAs } from '../../keys/selection/removed.ts';
import { type WayBack, wayBackOfSync } from '../../keys/state/way-back.ts';
import { hasLostValue } from '../lost/find.ts';

interface Access {
  readonly vault: Pick<Vault, 'metadata' | 'versionKeys'>;
  readonly call: Call;
}

/** If the store isn't Ready, only a lost value points to a write. Vault errors propagate. */
export async function readWayBackOfSync(
  access: Access,
  reader: SyncedSecret,
  { hasReadyStore, now }: { readonly hasReadyStore: boolean; readonly now: number },
): Promise<WayBack | undefined> {
  if (!hasReadyStore && !(await hasLostValue(access, reader))) return undefined;
  const paths = pathsOf(reader).map(async (path) => ({
    path,
    metadata: await access.vault.metadata(path, access.call),
  }));
  return wayBackOfSync(reader, await Promise.all(paths), now);
}

/** The newest version that has every removed key among `lacked`, or 0. Undefined if none of them was removed. */
export function findLastWithKeys(
  readers: readonly SyncedSecret[],
  former: readonly FormerKey[],
  lacked: readonly string[],
): number | undefined {
  const removed = former.filter(({ key }) => readers.some((each) => isExtractedAs(each, key, lacked)));
  return removed.length === 0 ? undefined : Math.min(...removed.map(({ version = 0 }) => version));
}
