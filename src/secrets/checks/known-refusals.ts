/** Runs the checks of `rotate` and `set` that need no request, for lists that cover thousands of keys. */

import { formatObjectName, type KeyName } from '../../core/names/names.ts';
import type { UpdateBlocker } from '../../core/reasons/update-blockers.ts';
import { maySupply } from '../../permissions/visible-secrets.ts';
import type { IssuerEntry } from '../../ports/issuers.ts';
import type { SecretRead } from '../../ports/secret-sync.ts';
import type { Refusal, WriteAction } from '../../refusals/refusal.ts';
import { keysOfEntry } from '../keys/issuer-entries.ts';
import { findStructuredKeys } from '../keys/nested.ts';
import { checkNotMarked } from '../keys/protected.ts';
import { checkNotParsed } from '../keys/template-uses.ts';
import { readLocations, type StoredLocation } from '../metadata/locations.ts';
import { hasUnreadableRecipe, readRecipe } from '../metadata/recipes.ts';
import { hasDatabaseOnRecord } from '../metadata/seen-secrets.ts';
import { checkNotInKeyPair } from './key-checks.ts';
import { checkManager, checkPinsOf, type ReadPath } from './path-checks.ts';

/** A refusal may name any of the `readers`, so pass only those that the user may see. */
export interface KnownKey extends ReadPath {
  readonly target: string;
  readonly key: KeyName;
  readonly existing: readonly KeyName[];
  /** The issuers of the path. */
  readonly issuers: readonly IssuerEntry[];
}

/** Leaves out temporary refusals, and those that the command turns into a question. */
export function findKnownRefusal(known: KnownKey, action: WriteAction): Refusal | undefined {
  return (
    checkKey(known, action) ??
    checkManager(`${known.mount}/${known.path}`, known.metadata) ??
    checkSomeReaderFetches(known) ??
    checkPinsOf(known, () => true)
  );
}

function checkKey(known: KnownKey, action: WriteAction): Refusal | undefined {
  const { target, key, metadata, existing, issuers } = known;
  const location = readLocations(metadata, [key]).get(key);
  const structure = { ...known, tree: new Map(existing.map((name) => [name, null])) };
  const entry = issuers.find((each) => keysOfEntry(each).includes(key));
  const isGenerated = action === 'rotate' && entry === undefined;
  const refusal =
    (location === 'not-secret' && !isGenerated ? undefined : checkNotMarked(target, key, location)) ??
    findStructuredKeys(structure, [key], action).get(key);
  if (refusal !== undefined) return refusal;
  if (isGenerated) return checkNotParsed(structure, key) ?? checkGeneratable(known, location);
  return action === 'set' ? checkNotApplied(known, entry) : undefined;
}

function checkNotApplied(
  { target, key, existing }: KnownKey,
  entry: IssuerEntry | undefined,
): Refusal | undefined {
  return entry?.method === 'apply' && existing.includes(entry.secretKey)
    ? { code: 'managed-by-issuer', target, key, issuer: entry.issuer }
    : undefined;
}

function checkGeneratable(
  { target, key, metadata }: KnownKey,
  location: StoredLocation | undefined,
): Refusal | undefined {
  if (location === 'external') return { code: 'issued-elsewhere', target, key };
  // Finding a database's operator takes requests, so only an earlier rotation shows that there is one.
  if (location === 'shared' && !(hasDatabaseOnRecord(metadata) && readRecipe(metadata, key) !== undefined))
    return { code: 'stored-elsewhere', target, key };
  if (hasUnreadableRecipe(metadata, key)) return { code: 'recipe-unreadable', target, key };
  return checkNotInKeyPair({ target, source: { keys: [key], metadata } });
}

function checkSomeReaderFetches({ path, key, readers: all }: KnownKey): Refusal | undefined {
  const readers = [];
  for (const each of all) {
    const reads = each.reads.filter((read) => read.path === path && maySupply(read, key));
    if (reads.length === 0) continue;
    const blocker = each.updateBlocker ?? findPin(reads);
    if (blocker === undefined) return undefined;
    readers.push({ reader: formatObjectName(each), blocker });
  }
  return readers.length === 0 ? undefined : { code: 'no-reader-updates', readers, hidden: 0 };
}

/** Vault takes version 0 to mean the current one. */
export function findPin(
  reads: readonly SecretRead[],
): Extract<UpdateBlocker, { code: 'pinned' }> | undefined {
  const versions = new Set(reads.map(({ version = '0' }) => version));
  return versions.has('0') ? undefined : { code: 'pinned', versions: [...versions] };
}
