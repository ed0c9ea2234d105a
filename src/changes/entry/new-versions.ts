/** Tells whose the versions are that have appeared at a path since a command was shown. */

import { decisionCall } from '../../core/async/decision.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { StepContext } from '../../engine/operation.ts';
import { readReceipt, receiptCovers } from '../../keys/metadata/receipts.ts';
import { readVersionRecords } from '../../keys/metadata/versions.ts';
import { existingKeys } from '../../keys/selection/existing.ts';
import { findLeaves } from '../../keys/selection/nested.ts';
import { readMetadataIfAny } from '../holders/read-path.ts';

type Context = Pick<StepContext<never>, 'vault' | 'within' | 'id'>;

export interface AwaitedWrite {
  readonly path: VaultPath;
  readonly before: number;
  /** The keys that the version must have. */
  readonly keys: readonly KeyName[];
  /** The request ID that the receipt must have. Default: the operation's ID. */
  readonly request?: string;
}

export interface NewVersion {
  readonly path: VaultPath;
  readonly version: number;
  readonly newest: number;
  readonly createdTime?: string | undefined;
  /** `other` also covers a version that lacks a key, and `none` a path without a new version. */
  readonly owner: 'request' | 'other' | 'unknown' | 'none';
}

/** The bot's own operations record their versions before they release the path's lock. */
export async function findNewVersion(
  context: Context,
  { path, before, keys, request = context.id }: AwaitedWrite,
): Promise<NewVersion> {
  const metadata = await readMetadataIfAny(context.vault, path, decisionCall(context));
  if (metadata === undefined || metadata.currentVersion <= before)
    return { path, version: before, newest: before, owner: 'none' };
  const version = metadata.currentVersion;
  const other = { path, version, newest: version, owner: 'other' } as const;
  if ((await keysInVault(context, path, keys)).length < keys.length) return other;
  const added = Array.from({ length: version - before }, (_, index) => before + 1 + index);
  const own = added.findLast((each) => {
    const receipt = readReceipt(metadata, each);
    return receipt?.request === request && receiptCovers(receipt, keys);
  });
  // After a takeover, this request may have recorded a version without having saved that.
  const recorded = new Set(
    readVersionRecords(metadata).flatMap((each) => (each.operation === context.id ? [] : each.version)),
  );
  const unknown = added.findLast(
    (each) => !recorded.has(each) && (readReceipt(metadata, each)?.request ?? request) === request,
  );
  // A receipt only speaks for its own version, and a sync would deliver the newer one.
  if (own !== undefined && own >= (unknown ?? own)) return { ...other, version: own, owner: 'request' };
  if (unknown === undefined) return other;
  const createdTime = metadata.versions.find((each) => each.version === unknown)?.createdTime;
  return { ...other, version: unknown, createdTime, owner: 'unknown' };
}

/** Returns those of the keys that the path's newest version has. */
export async function keysInVault(
  context: Context,
  path: VaultPath,
  keys: readonly KeyName[],
): Promise<readonly KeyName[]> {
  if (keys.length === 0) return [];
  const { names } = findLeaves(await existingKeys(context.vault, path, decisionCall(context)));
  return keys.filter((key) => names.includes(key));
}
