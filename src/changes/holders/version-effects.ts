/**
 * Predicts which Secrets and workloads the newest version of a path affects. It uses the same logic as a rotation, so
 * that `sync` and `status` agree with the rotation's result.
 */

import { attempt } from '../../core/async/interruption.ts';
import { formatObjectName, type KeyName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { isRereadingUnknown } from '../../core/ports/workloads.ts';
import type { SyncDoubt } from '../../core/reasons/external-secrets.ts';
import type { Consumer } from '../../engine/permissions/visible-secrets.ts';
import { uniqueHolders } from '../delivery/other-holders.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import type { Recipients } from '../delivery/plan/recipients.ts';
import { formatWorkload, type OtherHolder } from '../delivery/state.ts';
import { mayUseOtherStore } from '../overrides/other-stores.ts';
import { followsAnswer } from '../reading/reading.ts';
import { unlistedKeysHolder } from '../references/holders.ts';
import type { NewestValue, NewestVersion, PartialChange } from './newest-value.ts';
import { recipientsOfKeys } from './recipients.ts';

export interface VersionEffects {
  /** The same versions, with `partial` set if they are known to have changed only some keys. */
  readonly versions: readonly NewestVersion[];
  /** The ExternalSecrets that may read the paths through an unknown store, and the paths that couldn't be checked. */
  readonly others: readonly OtherHolder[];
  /** Returns why a successful sync doesn't show that the Secret has the newest value, or undefined if it does. */
  readonly doubtAbout: (reader: SyncedSecret) => SyncDoubt | undefined;
}

/** Reads key names from Vault. Changes nothing. */
export async function predictVersionEffects(
  context: PlanContext,
  versions: readonly NewestVersion[],
): Promise<VersionEffects> {
  const all = await Promise.all(versions.map((version) => predictOne(context, version)));
  return {
    versions: all.map(({ version }) => version),
    others: all
      .flatMap(({ others = [] }) => others)
      .filter(
        (each) => each.state !== 'unaffected' || each.reason?.code === 'own-value' || mayUseOtherStore(each),
      ),
    doubtAbout: (reader) => all.map((each) => each.doubtAbout?.(reader)).find((doubt) => doubt !== undefined),
  };
}

async function predictOne(
  context: PlanContext,
  version: NewestVersion,
): Promise<{ readonly version: NewestVersion } & Pick<Recipients, 'others' | 'doubtAbout'>> {
  const { path, unverified, pendingKeys = [] } = version;
  return attempt(context.call, async () => {
    const keys = await changedKeys(context, version);
    const recipients = await recipientsOfKeys(context, { path, keys, isWritten: true });
    const partial = keys && unverified && partialChange(unverified.base, recipients);
    // An override is only reported for a key that is known to have changed.
    const earlier = pendingKeys.filter((key) => !keys?.includes(key));
    const pending: Pick<Recipients, 'others'> =
      earlier.length > 0 ? await recipientsOfKeys(context, { path, keys: earlier, isWritten: true }) : {};
    const others = uniqueHolders([...(recipients.others ?? []), ...(pending.others ?? [])]);
    const isInUnreadFile = await findUnreadFiles(context, version, recipients);
    return { version: { ...version, partial, isInUnreadFile }, others, doubtAbout: recipients.doubtAbout };
  }).recover((error) => ({ version, others: [unlistedKeysHolder(context.vault, path, error.problem)] }));
}

/** A version can be verified without a restart, by `--rereads` for one run. Nothing stores that answer. */
async function findUnreadFiles(
  context: PlanContext,
  { path, isProven, change }: NewestVersion,
  all: Recipients,
): Promise<NewestValue['isInUnreadFile']> {
  const mounters = ({ consumers }: Recipients): readonly Consumer[] =>
    consumers.filter(({ workload }) => followsAnswer(workload) && isRereadingUnknown(workload));
  // An undo leaves the pods running that never got the value that it takes back.
  if (!isProven || change?.restores !== undefined || mounters(all).length === 0) return undefined;
  const keys = change?.keys.length === change?.keyCount ? change?.keys : undefined;
  const reached = keys ? await recipientsOfKeys(context, { path, keys, isWritten: true }) : all;
  const names = new Set(mounters(reached).map(keyOf));
  return (consumer) => names.has(keyOf(consumer));
}

function keyOf({ workload, reader }: Consumer): string {
  return `${formatWorkload(workload)} ${formatObjectName(reader)}`;
}

/**
 * The keys that changed since the base version, or undefined if any may have. An undo can add or remove keys without
 * recording them, so the recorded keys are trusted only if they explain every difference between the two versions.
 */
async function changedKeys(
  { vault, call }: PlanContext,
  { path, version, unverified }: NewestVersion,
): Promise<readonly KeyName[] | undefined> {
  if (unverified === undefined) return undefined;
  const { base, keys } = unverified;
  const otherKeysOf = async (number: number): Promise<ReadonlySet<string>> => {
    const names = (await vault.versionKeys(path, number, call)).map((key) => key.join('.'));
    return new Set(names.filter((name) => !keys.some((key) => name === key || name.startsWith(`${key}.`))));
  };
  return attempt(call, async () => {
    const [before, after] = await Promise.all([otherKeysOf(base.version), otherKeysOf(version)]);
    return before.size === after.size && [...before].every((name) => after.has(name)) ? keys : undefined;
  }).recover(() => undefined);
}

function partialChange(
  base: NewestValue,
  { readers, consumers, possibleConsumers = [] }: Recipients,
): PartialChange {
  const changedReaders = new Set(readers.map(formatObjectName));
  const affected = new Map(
    [...consumers, ...possibleConsumers]
      .filter(({ workload }) => workload.isUnaffected !== true)
      .map((each) => [keyOf(each), each]),
  );
  return {
    base,
    changes: (reader) => changedReaders.has(formatObjectName(reader)),
    affectedUses: (consumer) => affected.get(keyOf(consumer)),
  };
}
