/** Deletes the leaked versions of a rotated secret that are no longer needed. */

import pLimit from 'p-limit';
import { isTransient } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import { commandExample } from '../core/message.ts';
import type { VaultPath } from '../core/names.ts';
import { oneLine } from '../core/sanitize.ts';
import { plural } from '../core/text.ts';
import type { RequestContext } from '../engine/operation.ts';
import type { KeyPath } from '../ports/vault.ts';
import type { KeepReason, Retention, RetentionFacts } from './version-retention.ts';
import { decideRetention } from './version-retention.ts';

type Context = Pick<RequestContext, 'vault' | 'cluster' | 'secretSync' | 'call'>;

/**
 * Soft-deletes the versions, so a Vault admin can restore them. Returns why a leaked value is still readable,
 * or undefined if no old version is left. Safe to repeat.
 */
export async function deleteLeakedVersions(
  context: Context,
  rotation: Pick<RetentionFacts, 'path' | 'written' | 'rotated' | 'verified'>,
): Promise<string | undefined> {
  const { vault, cluster, secretSync, call } = context;
  const { path } = rotation;
  const keys = await listKeysByVersion(context, path);
  // Listing the keys is slow, at one request per version. Read the metadata and the ExternalSecrets afterwards, so
  // that they are current when deciding what to delete.
  const metadata = await vault.metadata(path, call);
  const readers = secretSync.readersOf(path);
  const otherReaders = secretSync.possibleReadersOf(path, 'other-stores');
  const isClusterVisible = cluster.health().ready;
  const facts = { ...rotation, keys, metadata, readers, otherReaders, isClusterVisible };
  const { deletable, kept } = decideRetention(facts);
  if (deletable.length > 0) await vault.deleteVersions(path, deletable, call);
  return kept.length === 0 ? undefined : describeKept(`${vault.mount}/${path}`, kept);
}

const maxConcurrentRequests = 8;

async function listKeysByVersion(
  { vault, call }: Context,
  path: VaultPath,
): Promise<ReadonlyMap<number, readonly KeyPath[]>> {
  const { versions } = await vault.metadata(path, call);
  const keys = new Map<number, readonly KeyPath[]>();
  const live = versions.filter(({ state }) => state === 'live');
  await pLimit(maxConcurrentRequests).map(live, async ({ version }) => {
    try {
      keys.set(version, await vault.versionKeys(path, version, call));
    } catch (error) {
      if (isTransient(error) || !isRecoverable(error, call)) throw error;
    }
  });
  return keys;
}

/** The explanation is kept short because it is stored in the journal, which must hold hundreds of paths. */
const maxReasons = 3;

const maxVersionsNamed = 5;

function describeKept(where: string, kept: Retention['kept']): string {
  const groups = [...Map.groupBy(kept, ({ reason }) => describeReason(reason))];
  const named = groups.slice(0, maxReasons).map(([reason, group]) => {
    const names = group.slice(-maxVersionsNamed).map(({ version }) => `v${version}`);
    const more = group.length - names.length;
    const versions = `${names.join(', ')}${more > 0 ? ` and ${more} older` : ''}`;
    return `Kept ${versions} of ${where}, which ${plural(group.length, 'is', 'are')} still readable: ${reason}`;
  });
  const others = groups.slice(maxReasons).flatMap(([, group]) => group).length;
  return [...named, ...(others > 0 ? [`Kept ${others} more for other reasons.`] : [])].join(' ');
}

const reasonsWithoutReader = {
  'cluster-not-visible': 'Chatelaine can’t see the cluster, so it can’t tell what reads the secret.',
  'no-readers': 'nothing in this cluster reads the secret, so something outside it may.',
  superseded: 'someone changed or deleted the secret after the rotation. Check its history.',
  'keys-unknown': 'Vault didn’t list the keys, so Chatelaine can’t tell whether they are in use.',
} as const;

function describeReason(reason: KeepReason): string {
  if (!('reader' in reason)) return reasonsWithoutReader[reason.code];
  switch (reason.code) {
    case 'other-store':
      return `${reason.reader} may read it through another store.`;
    case 'pinned':
      return `${reason.reader} pins that version. Remove \`remoteRef.version\` in Git.`;
    case 'pin-unknown':
      return `${reason.reader} has a \`remoteRef.version\` that is not a version number.`;
    case 'not-synced':
      return `${reason.reader} may still have values from it. Run ${commandExample(`/secret sync ${reason.reader}`)}.`;
    case 'key-in-use':
      return `${reason.reader} reads \`${reason.key}\`, which the newest version lacks. Restore or replace that key.`;
    case 'key-maybe-in-use':
      return `${reason.reader} may use data from \`${oneLine(reason.key, 64).replaceAll('`', '')}\` that the newest version lacks. If nothing needs it, delete the old version in Vault.`;
  }
}
