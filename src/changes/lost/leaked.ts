/** Finds out whether a value that Vault has lost was reported as leaked, before anything advises bringing it back. */

import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { SecretMetadata, Vault } from '../../core/ports/vault.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { LeakedObjects } from '../../keys/leaks/leaked-objects.ts';
import { keysInUse } from '../../keys/leaks/path-record.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import { findUnreplacedLeaks } from '../../keys/state/leaks-in-use.ts';
import { findOpenUnlistedLeak } from '../../keys/state/unlisted-leak.ts';
import { isReadable, type Loss } from './find.ts';

export interface LostLeak {
  /** Empty if every value has leaked. */
  readonly keys: readonly KeyName[];
}

interface Source {
  readonly vault: Pick<Vault, 'mount'>;
  readonly records: RecordStore;
  readonly call: Call;
}

export async function findLeakAmongLost(
  source: Source,
  loss: Loss,
  metadata: SecretMetadata | undefined,
): Promise<LostLeak | undefined> {
  if (metadata === undefined) return findLeakOfMissingPath(source, loss);
  return isReadable(metadata) ? findLeakAmongKeys(metadata, loss.keys) : findLeakOfDeletedVersion(metadata);
}

/** An undelete brings back every key. */
export function findLeakOfDeletedVersion(metadata: SecretMetadata): LostLeak | undefined {
  return findOpenUnlistedLeak(metadata, []) ? { keys: [] } : findLeakAmongKeys(metadata, undefined);
}

/** Without `keys`, any key counts. */
export function findLeakAmongKeys(
  metadata: Dated,
  keys: readonly KeyName[] | undefined,
): LostLeak | undefined {
  const leaked = findUnreplacedLeaks({}, metadata).map(({ key }) => key);
  return leakOf(leaked.filter((key) => keys?.includes(key) ?? true));
}

/** If the records can't be read, the to-do list says so. */
async function findLeakOfMissingPath(
  { vault, records, call }: Source,
  { path }: Loss,
): Promise<LostLeak | undefined> {
  const found = await new LeakedObjects(records).list(call).catch(fallBackTo(undefined, call));
  if (found?.leaks.some(({ kind, role }) => kind === 'lost-values' && role === path)) return { keys: [] };
  const own = found?.paths.filter((each) => each.mount === vault.mount && each.path === path) ?? [];
  return leakOf(own.flatMap(keysInUse));
}

function leakOf(keys: readonly KeyName[]): LostLeak | undefined {
  return keys.length === 0 ? undefined : { keys: [...new Set(keys)] };
}
