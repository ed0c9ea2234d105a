/** The guard against restoring a value that was reported as leaked after the undo was planned. */

import { say, suggest } from '../../../core/cards/message.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import { findHazards } from '../../../keys/state/restore.ts';
import type { Guard } from '../guard.ts';

/** It refuses instead of asking, because a new plan has the warning. Vault errors propagate. */
export const restoredLeak: Guard = async ({ writes, target }, { vault, clock, call }) => {
  for (const { path, cleanRestore } of writes) {
    if (cleanRestore === undefined) continue;
    const { version, changed } = cleanRestore;
    if (findHazards(await vault.metadata(path, call), version, clock.now(), changed).isLeaked)
      throw new ChatelaineError({
        code: 'not-rotatable',
        activity: `undoing the change to ${target}`,
        problem: `a value in v${version} was reported as leaked after this undo was planned`,
        state: 'Nothing was undone.',
        next: say`Replace the value instead. For its next step, run ${suggest('secret todo', {})}.`,
      });
  }
  return [];
};
