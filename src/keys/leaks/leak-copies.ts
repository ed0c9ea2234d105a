/** Follows a leaked value that nobody has replaced to the path to which it may have been copied back or moved. */

import type { Call } from '../../core/async/call.ts';
import type { WorkSurvey } from '../../core/evidence.ts';
import { isNameOf } from '../../core/names/locate.ts';
import { formatObjectName, type KeyName, type VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { SecretMetadata, Vault } from '../../core/ports/vault.ts';
import { maySupply, pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { type Dismissal, findDismissal } from '../metadata/dismissals.ts';
import { existingKeys } from '../selection/existing.ts';
import { findLeaves } from '../selection/nested.ts';
import { findUnreplacedLeaks, stepAfterCopy } from '../state/leaks-in-use.ts';
import type { KeyWork } from '../state/open-work.ts';
import type { PathSetup } from '../state/read-evidence.ts';
import type { LeakedPathRecord } from './leaked-objects.ts';

export interface CopiedLeak extends Pick<KeyWork, 'key' | 'occurrence'> {
  /** `confirm` asks whether an entered value is new. */
  readonly next: KeyWork['next'] | 'confirm';
  readonly path: VaultPath;
  readonly readers: readonly SyncedSecret[];
  readonly dismissal?: Dismissal | undefined;
  /** Set if another item already asks for a value there, because Vault has none or the path has its own report. */
  readonly isCovered: boolean;
}

/** `checked` are the keys that were looked for, and `gaps` those of them that were found nowhere. */
export type CopySurvey = WorkSurvey<CopiedLeak, KeyName, KeyName>;

type Replacement = Pick<CopiedLeak, 'key'> & { readonly next: undefined };

interface CopySource {
  readonly vault: Pick<Vault, 'versionKeys'>;
  readonly secrets: readonly SyncedSecret[];
  readonly call: Call;
  setupOf(path: VaultPath): PathSetup;
  /** Undefined if the path doesn't exist. */
  readMetadata(path: VaultPath): Promise<SecretMetadata | undefined>;
}

/** Searches the record's path if anything reads it, and otherwise the paths that its ExternalSecret reads now. */
export async function findCopiedLeaks(
  source: CopySource,
  record: Pick<LeakedPathRecord, 'path' | 'target' | 'reportedAt' | 'unused'>,
  keys: readonly KeyName[],
): Promise<CopySurvey> {
  const isRead = source.secrets.some((each) => pathsOf(each).includes(record.path));
  const isTarget = (name: string): boolean => isNameOf(record.target, name) || isNameOf(name, record.target);
  const paths = isRead
    ? [record.path]
    : source.secrets.filter((each) => isTarget(formatObjectName(each))).flatMap(pathsOf);
  const searches = [...new Set(paths)].map((path) => findInPath(source, path, keys, record.reportedAt));
  const all = (await Promise.all(searches)).flat();
  const found = all.filter((each) => each.next !== undefined);
  // A record without `unused` may be left over from a leak that was closed without either question.
  if (record.unused === undefined)
    return { found: found.filter(({ next }) => next !== 'confirm'), checked: keys, gaps: [] };
  return { found, checked: keys, gaps: keys.filter((key) => !all.some((each) => each.key === key)) };
}

async function findInPath(
  source: CopySource,
  path: VaultPath,
  keys: readonly KeyName[],
  reportedAt: string,
): Promise<readonly (CopiedLeak | Replacement)[]> {
  const readers = source.secrets.filter((each) => pathsOf(each).includes(path));
  const reads = readers.flatMap((each) => each.reads).filter((each) => each.path === path);
  const metadata = await source.readMetadata(path);
  const { names } = findLeaves(await existingKeys(source.vault, path, source.call));
  const setup = source.setupOf(path);
  return keys
    .filter((key) => reads.some((each) => maySupply(each, key)))
    .flatMap((key): CopiedLeak | Replacement | readonly [] => {
      const copy = { path, key, readers, occurrence: reportedAt };
      // Someone may yet copy the value there.
      if (metadata === undefined || names.length === 0) return { ...copy, next: 'set', isCovered: true };
      if (!names.includes(key)) return [];
      const next = stepAfterCopy(setup, metadata, key, reportedAt);
      if (next === undefined) return { key, next };
      const isCovered = findUnreplacedLeaks(setup, metadata).some((each) => each.key === key);
      return { ...copy, next, isCovered, dismissal: findDismissal(metadata, 'leaked', copy) };
    });
}
