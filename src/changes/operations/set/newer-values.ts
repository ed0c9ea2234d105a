/** Keeps a value that a person took time to enter from replacing one that was written meanwhile. */

import { say, suggest } from '../../../core/cards/message.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import { listKeys } from '../../../core/text.ts';
import { findKeysChangedBetween } from '../../../keys/metadata/restores.ts';
import { includesKey } from '../../../keys/selection/missing.ts';
import type { VersionPlan } from '../version/plan.ts';

/** Vault doesn't say which keys a version changed, so one that isn't on record may have changed any that it has. */
export function assertNotReplaced(
  target: string,
  { metadata, keys, existing }: Pick<VersionPlan, 'metadata' | 'keys' | 'existing'>,
  shownVersion: number | undefined,
): void {
  const { currentVersion } = metadata;
  if (shownVersion === undefined || shownVersion === currentVersion) return;
  const changed = findKeysChangedBetween(metadata, shownVersion, currentVersion);
  const replaced = keys.filter((key) => includesKey(existing, key) && includesKey(changed ?? keys, key));
  if (replaced.length === 0) return;
  throw new ChatelaineError({
    code: 'vault-conflict',
    activity: `setting ${target}`,
    problem:
      changed === undefined
        ? `v${currentVersion} was written after your request, and may have a new value for ${listKeys(replaced)}`
        : `${listKeys(replaced)} got a new value after your request`,
    state: 'Nothing was written.',
    next: say`To replace the current value, run ${suggest('secret set', { target, properties: keys })}`,
  });
}
