/** Deletes the leaked versions of a rotated secret that are no longer needed. */

import { fallBackTo, isRecoverableOrFrozen } from '../../core/async/interruption.ts';
import { capitalise, sentence } from '../../core/cards/card.ts';
import { commandExample } from '../../core/cards/message.ts';
import { namespaceOf, type VaultPath } from '../../core/names/names.ts';
import { permitted } from '../../core/permit.ts';
import { isFullyVisible } from '../../core/ports/cluster.ts';
import type { KeyPath } from '../../core/ports/vault.ts';
import { describeReason } from '../../core/reasons/reason.ts';
import { oneLine } from '../../core/sanitize.ts';
import { count, plural } from '../../core/text.ts';
import { deletionOf } from '../../engine/gate.ts';
import type { StepContext } from '../../engine/operation.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import { finishedDeletionPatch } from '../../keys/metadata/leaked-versions.ts';
import { updateHistory } from '../../keys/metadata/update.ts';
import { readKeysOfVersions } from '../../keys/selection/versions.ts';
import type { KeepCause } from '../../keys/state/assess.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { keyStatesOf, setupOf } from '../../keys/state/read.ts';
import { consumersOfReaders, observeConsumers } from '../delivery/observe-pods.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { formatWorkload } from '../delivery/state.ts';
import { isVisible, type Visibility } from '../verdict/inventory.ts';
import { findOtherHoldersOfPath } from './holders.ts';
import { findMissingProofsOfPath } from './missing-proofs.ts';
import {
  decideRetention,
  type KeepReason,
  type Retention,
  type RetentionFacts,
} from './version-retention.ts';

/** Decides which of the old versions nothing needs any more. Changes nothing. */
export async function findRetention(
  context: PlanContext,
  rotation: Pick<RetentionFacts, 'path' | 'written' | 'rotated' | 'verified' | 'restarted'>,
  unusedKeys: readonly string[] = [],
): Promise<Retention> {
  const { vault, cluster, secretSync, workloads, call } = context;
  const { path } = rotation;
  const keys = await listKeysByVersion(context, path);
  const overriding = await findOverriding(context, rotation);
  // Listing the keys is slow, at one request per version. Read everything else afterwards, so
  // that it is current when deciding what to delete.
  const others = await findOtherHoldersOfPath(context, path);
  const metadata = await vault.metadata(path, call);
  const readers = secretSync.readersOf(path);
  const isClusterVisible = isFullyVisible(cluster);
  // Skip this lookup if the bot has no current data for a cluster. It would throw and stop the whole batch, and in
  // that case no version is deleted anyway.
  const otherReaders = isClusterVisible ? secretSync.possibleReadersOf(path, 'other-stores') : [];
  const consumers = await observeConsumers(
    context,
    consumersOfReaders(workloads, readers).filter(
      ({ workload }) => !rotation.restarted.includes(formatWorkload(workload)),
    ),
  );
  const facts = { ...rotation, consumers, others, keys, metadata, readers, otherReaders, isClusterVisible };
  const { deletable, kept } = decideRetention({ ...facts, overriding });
  const states = keyStatesOf(setupOf(context, path), metadata);
  const needed = deletable.flatMap((version) =>
    states
      .flatMap(({ key, reasonToKeep }) => {
        const code = reasonToKeep(version);
        return code === undefined ? [] : { version, reason: { code, key } };
      })
      .slice(0, 1),
  );
  const unneeded = deletable.filter((version) => !needed.some((each) => each.version === version));
  const proofs = unneeded.length === 0 ? [] : await findMissingProofsOfPath(context, path, metadata, keys);
  // The caller has just seen the values that it generated in use, even if it couldn't record that.
  const proven = rotation.rotated.filter((key) => !unusedKeys.includes(key));
  const missingProofs = proofs.filter(
    ({ key, version }) => unneeded.includes(version) && !proven.includes(key),
  );
  return {
    deletable: unneeded.filter((version) => !missingProofs.some((each) => each.version === version)),
    missingProofs,
    kept: [...kept, ...needed],
    open: states
      .filter(({ key, leaks }) => rotation.rotated.includes(key) && leaks.some(({ doubt }) => doubt))
      .map(({ key }) => key),
  };
}

async function findOverriding(
  { secretSync, vault, call }: PlanContext,
  { path, rotated }: Pick<RetentionFacts, 'path' | 'rotated'>,
): Promise<NonNullable<RetentionFacts['overriding']>> {
  if (rotated.length === 0) return [];
  const found = [];
  for (const effect of await secretSync.predictEffects({ path, keys: rotated }, vault, call)) {
    // Another store may have a copy of the old value.
    if (effect.state !== 'overridden' || effect.by === undefined) continue;
    const metadata = await vault.metadata(effect.by, call).catch(fallBackTo(undefined, call));
    found.push({ ...effect.reader, by: metadata?.versions.at(-1) });
  }
  return found;
}

export type DeletionContext = Pick<StepContext<never>, 'vault' | 'call' | 'gateFor'>;

/**
 * Deletes the versions, and returns those that are still readable. It reads the metadata again to find out, because
 * Vault also reports success for a request that deletes nothing.
 */
export async function deleteAndConfirm(
  context: DeletionContext,
  path: VaultPath,
  deletable: readonly number[],
): Promise<Retention['kept']> {
  if (deletable.length === 0) return [];
  const { vault, call } = context;
  const permit = await context.gateFor(() => deletionOf(path))();
  await vault.deleteVersions(path, deletable, permitted(permit, call));
  const metadata = await vault.metadata(path, call);
  // If this is lost, a later write outside the bot is needlessly reported as a possible restore of the leaked value.
  if (isNoneLeft(metadata))
    await updateHistory({ vault, call }, path, (each) =>
      isNoneLeft(each) ? finishedDeletionPatch(each) : {},
    ).catch((error: unknown) => {
      if (!isRecoverableOrFrozen(error, call)) throw error;
    });
  return metadata.versions
    .filter(({ version, state }) => state === 'live' && deletable.includes(version))
    .map(({ version }) => ({ version, reason: { code: 'not-deleted' } }));
}

function isNoneLeft(metadata: Dated): boolean {
  return pathStateOf(metadata).leakedVersions(metadata.currentVersion + 1).length === 0;
}

export async function listKeysByVersion(
  context: PlanContext,
  path: VaultPath,
): Promise<ReadonlyMap<number, readonly KeyPath[]>> {
  return readKeysOfVersions(context, path, (await context.vault.metadata(path, context.call)).versions);
}

/** The explanation is kept short because it is stored in the journal, which must hold hundreds of paths. */
const maxReasons = 3;

const maxVersionsNamed = 5;

export function describeKept(where: string, kept: Retention['kept'], canSee: Visibility): string {
  const groups = [...Map.groupBy(kept, ({ reason }) => describeKeepReason(reason, canSee))];
  const named = groups.slice(0, maxReasons).map(([reason, group]) => {
    const names = group.slice(-maxVersionsNamed).map(({ version }) => `v${version}`);
    const more = group.length - names.length;
    const versions = `${names.join(', ')}${more > 0 ? ` and ${count(more, 'older version')}` : ''}`;
    return `Didn’t delete ${versions} of ${where}, so ${plural(group.length, 'it is', 'they are')} still readable. ${capitalise(reason)}`;
  });
  const others = groups.slice(maxReasons).flatMap(([, group]) => group).length;
  return [
    ...named,
    ...(others > 0
      ? [`Didn’t delete ${others} more ${plural(others, 'version', 'versions')} for other reasons.`]
      : []),
  ].join(' ');
}

const reasonsWithoutReader = {
  'cluster-not-visible':
    'Chatelaine has no current data from the cluster, so it can’t tell whether the secret’s old values are still in use.',
  'no-readers': 'nothing in this cluster reads the secret, so it may be in use somewhere else.',
  superseded: 'someone changed or deleted the secret after the rotation. Check its history.',
  'keys-unknown':
    'Vault didn’t report which keys the old versions contain, so Chatelaine can’t tell whether they are still needed.',
  'not-deleted': 'Vault accepted the request, but didn’t delete the version. Delete it in Vault yourself.',
} as const;

const reasonsOfKey: Readonly<Record<KeepCause, (key: string) => string>> = {
  'not-revoked': () => 'the worker needs that version until the credential in it is revoked.',
  'last-working': (key) => `it has the last value of ${key} that is known to work.`,
  'may-be-working': (key) => `no newer value of ${key} is known to work.`,
  'leak-open': (key) => `its value of ${key} may still work, and the to-do list has the next step.`,
};

function describeKeepReason(reason: KeepReason, canSee: Visibility): string {
  if ('key' in reason && !('reader' in reason)) return reasonsOfKey[reason.code](reason.key);
  if (reason.code === 'other-holder') {
    const { name, reason: cause } = reason.holder;
    const why = cause === undefined ? '' : sentence(describeReason(cause));
    return isVisible(reason.holder, canSee)
      ? `${name} may still use values from that version. ${why}`.trim()
      : hiddenReason;
  }
  if (!('reader' in reason)) return reasonsWithoutReader[reason.code];
  return canSee(namespaceOf(reason.reader)) ? describeReaderReason(reason) : hiddenReason;
}

const hiddenReason =
  'the old value may still be in use in a namespace that you can’t access. Ask an admin to check.';

function describeReaderReason(reason: Extract<KeepReason, { readonly reader: string }>): string {
  switch (reason.code) {
    case 'not-restarted':
      return `${reason.workload} may still be running with values from that version. Run ${commandExample('secret sync', { target: reason.reader, restart: true })}.`;
    case 'other-store':
      return `${reason.reader} may read it through another store.`;
    case 'pinned':
      return `${reason.reader} is pinned to that version. Remove \`remoteRef.version\` in Git.`;
    case 'pin-unknown':
      return `${reason.reader} has a \`remoteRef.version\` that is not a version number.`;
    case 'not-synced':
      return `${reason.reader} may still have values from that version. Run ${commandExample('secret sync', { target: reason.reader })}.`;
    case 'key-in-use':
      return `${reason.reader} reads \`${reason.key}\`, which is missing from the newest version. Restore or replace that key.`;
    case 'key-maybe-in-use':
      return `${reason.reader} may use data from \`${oneLine(reason.key, 64).replaceAll('`', '')}\` that is missing from the newest version. If nothing needs it, delete the old version in Vault.`;
  }
}
