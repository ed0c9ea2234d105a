/** Finds the leaked values that an app may still use, whether or not they were revoked. */

import type { KeyName } from '../../core/names/names.ts';
import { readChanges, type VersionChange } from '../metadata/changes.ts';
import { type Dated, isRotatedSince } from '../metadata/dates.ts';
import { findDismissal } from '../metadata/dismissals.ts';
import { findKeyPair, readRecipe } from '../metadata/recipes.ts';
import { reportedKeys } from '../metadata/values/leak-reports.ts';
import { versionsThatWrote } from '../metadata/values/records.ts';
import { isOutOfUse, isReplacedValue, type KeyFacts, type KnownValue } from './facts.ts';
import { type KeyWork, stepToReplace } from './open-work.ts';
import { keyStatesOf, readKeyFacts } from './read.ts';
import type { PathSetup } from './read-evidence.ts';
import { isWithinKeys } from './read-replacements.ts';

/**
 * Whether a delivery takes a leaked value out of the pods: one of a key that changes, or one that was replaced before.
 * `keys` is undefined if any key may have changed.
 */
export function replacesLeakInPods(
  setup: PathSetup,
  metadata: Dated,
  keys: readonly KeyName[] | undefined,
): boolean {
  return reportedKeys(metadata).some((key) => {
    const facts = readKeyFacts(setup, metadata, key);
    const changes = isWithinKeys(keys, key);
    return facts.values.some(
      (each) => each.leaked !== undefined && !isOutOfUse(facts, each) && (changes || isReplacedValue(each)),
    );
  });
}

export interface LeakInUse {
  readonly key: KeyName;
  /** The version that replaced the key's last leaked value. Undefined if that value is still the current one. */
  readonly replacedIn: number | undefined;
}

/** Lists the keys with a leaked value whose replacement isn't recorded as delivered, unless its leak was dismissed. */
export function findLeaksInUse(setup: PathSetup, metadata: Dated): readonly LeakInUse[] {
  return reportedKeys(metadata).flatMap((key) => {
    const facts = readKeyFacts(setup, metadata, key);
    const values = leakedValuesInUse(facts);
    if (values.length === 0) return [];
    const replacedIn = Math.max(...values.map((each) => each.replacedIn ?? Number.NaN));
    return { key, replacedIn: Number.isNaN(replacedIn) ? undefined : replacedIn };
  });
}

/** Whether one of those leaks was reported by this time, in milliseconds. */
export function hasLeakInUseFrom(metadata: Dated, time: number): boolean {
  return reportedKeys(metadata)
    .flatMap((key) => leakedValuesInUse(readKeyFacts({}, metadata, key)))
    .some(({ leaked = '' }) => Date.parse(leaked) <= time);
}

function leakedValuesInUse(facts: KeyFacts): readonly KnownValue[] {
  return facts.values.filter(
    (each) => each.leaked !== undefined && !each.isDismissed && !isOutOfUse(facts, each),
  );
}

export interface LeakInPods extends LeakInUse {
  readonly replacedIn: number;
}

/** Lists the keys whose leak would close if the current version were recorded as delivered. */
export function findLeaksInPods(setup: PathSetup, metadata: Dated): readonly LeakInPods[] {
  return findLeaksInUse(setup, metadata).flatMap(({ key, replacedIn }) =>
    replacedIn === undefined ? [] : { key, replacedIn },
  );
}

export function findUndismissedLeaks(setup: PathSetup, metadata: Dated): readonly KeyWork[] {
  return keyStatesOf(setup, metadata)
    .flatMap(({ leaks }) => leaks)
    .filter((leak) => findDismissal(metadata, 'leaked', leak) === undefined);
}

/** The open leaks whose value is still the newest one in Vault. */
export function findUnreplacedLeaks(setup: PathSetup, metadata: Dated): readonly KeyWork[] {
  return findUndismissedLeaks(setup, metadata).filter(({ isReplaced }) => !isReplaced);
}

export function isReported(metadata: Dated, key: KeyName): boolean {
  return reportedKeys(metadata).includes(key);
}

/** Classifies the bot's last write of a key since a report. `reentered` means that Vault had no value for it. */
export function findWriteSince(
  metadata: Dated,
  key: KeyName,
  reportedAt: string,
): 'generated' | 'entered' | 'reentered' | undefined {
  const changes = readChanges(metadata);
  const hasKey = ({ keys, keyCount }: VersionChange): boolean => keys.includes(key) || keys.length < keyCount;
  // A pasted command has no confirmed author, so only its change shows it.
  const last = Math.max(...[...changes].flatMap(([version, each]) => (hasKey(each) ? version : [])));
  if (changes.get(last)?.isEnteredAgain) return 'reentered';
  if (!isRotatedSince(metadata, key, reportedAt)) return undefined;
  const { action } =
    versionsThatWrote(metadata, key)
      .flatMap((version) => changes.get(version) ?? [])
      .find(hasKey) ?? {};
  if (action !== 'create') return action === 'rotate' ? 'generated' : 'entered';
  return (readRecipe(metadata, key) ?? findKeyPair(metadata, key)) ? 'generated' : 'reentered';
}

/**
 * Returns the next step for a key to which someone may have copied a leaked value, or undefined if the bot has generated
 * one since. It can't compare values, so a person has to confirm that an entered one is new.
 */
export function stepAfterCopy(
  setup: PathSetup,
  metadata: Dated,
  key: KeyName,
  reportedAt: string,
): KeyWork['next'] | 'confirm' | undefined {
  const write = findWriteSince(metadata, key, reportedAt);
  if (write === undefined) return stepToReplace(readKeyFacts(setup, metadata, key), false).next;
  return write === 'generated' ? undefined : 'confirm';
}
