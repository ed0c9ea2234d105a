/** Finds the leaked values that an app may still use, whether or not they were revoked. */

import type { KeyName } from '../../core/names/names.ts';
import { type Dated, isRotatedSince } from '../metadata/dates.ts';
import { findDismissal } from '../metadata/dismissals.ts';
import { reportedKeys } from '../metadata/values/leak-reports.ts';
import { isOutOfUse, isReplacedValue } from './facts.ts';
import { type KeyStep, type KeyWork, stepToReplace } from './open-work.ts';
import { keyStatesOf, readKeyFacts } from './read.ts';
import type { PathSetup } from './read-evidence.ts';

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
    const changes = keys?.some((each) => key === each || key.startsWith(`${each}.`)) ?? true;
    return facts.values.some(
      (each) => each.leaked !== undefined && !isOutOfUse(facts, each) && (changes || isReplacedValue(each)),
    );
  });
}

/** The open leaks whose value is still the newest one in Vault. */
export function findUnreplacedLeaks(setup: PathSetup, metadata: Dated): readonly KeyWork[] {
  return keyStatesOf(setup, metadata)
    .flatMap(({ leaks }) => leaks)
    .filter((leak) => !leak.isReplaced && findDismissal(metadata, 'leaked', leak) === undefined);
}

/**
 * Returns the next step for a key to which someone may have copied a leaked value. The bot can't compare values, so only
 * its own write since the report shows that the key has a new one. After such a write, this returns undefined.
 */
export function stepAfterCopy(
  setup: PathSetup,
  metadata: Dated,
  key: KeyName,
  reportedAt: string,
): KeyStep | undefined {
  return isRotatedSince(metadata, key, reportedAt)
    ? undefined
    : stepToReplace(readKeyFacts(setup, metadata, key), false);
}
