/** Records the leak of a version whose keys Vault doesn't list, because it is deleted or destroyed. */

import type { MetadataPatch } from '../../../core/ports/vault.ts';
import type { StoredEntries } from '../lists.ts';
import type { Versioned } from './records.ts';

/** Holds the version and the time of the report, as in `v7:2027-03-01T10:00:00.000Z`. */
const unlistedKey = 'chatelaine-leaked-unlisted';

export interface UnlistedLeak {
  readonly version: number;
  readonly at: string;
}

export function readUnlistedLeak({ custom }: StoredEntries): UnlistedLeak | undefined {
  const [, version, at = ''] = /^v(\d{1,9}):(.+)$/.exec(custom[unlistedKey] ?? '') ?? [];
  return Number.isNaN(Date.parse(at)) ? undefined : { version: Number(version), at };
}

/** Keeps an earlier report of the same version, so that withdrawing this one can't erase it. */
export function unlistedLeakPatch(metadata: Versioned, at: string): MetadataPatch {
  const { currentVersion } = metadata;
  return readUnlistedLeak(metadata)?.version === currentVersion
    ? {}
    : { [unlistedKey]: `v${currentVersion}:${at}` };
}

export function withdrawnUnlistedLeakPatch(metadata: StoredEntries, at: string): MetadataPatch {
  return readUnlistedLeak(metadata)?.at === at ? { [unlistedKey]: null } : {};
}
