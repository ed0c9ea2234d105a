/** The guard against entering a leaked value again, after its key or its path was removed. */

import { isRecoverable } from '../../../core/async/interruption.ts';
import { isNameOf } from '../../../core/names/locate.ts';
import { LeakedObjects } from '../../../keys/leaks/leaked-objects.ts';
import { leakedPathsOf } from '../../../keys/leaks/leaked-paths.ts';
import { keysInUse } from '../../../keys/leaks/path-record.ts';
import type { Guard } from '../guard.ts';

export const leak: Guard = async ({ writes, creations, target }, context) => {
  const { records, secretSync, call } = context;
  const entering = writes.filter(({ entered, isDone }) => entered.length > 0 && !isDone);
  if (entering.length === 0) return [];
  try {
    const leakedPaths = leakedPathsOf(context, records);
    const related = leakedPaths
      .among((await new LeakedObjects(records).list(call)).paths)
      .filter((each) => isNameOf(target, each.target) || entering.some(({ path }) => path === each.path));
    const orphaned = (await leakedPaths.findOrphaned(related, secretSync, call)).map(({ record }) => record);
    // To set a leaked key in its own path is the usual way to replace it.
    return related.flatMap((record) =>
      (orphaned.includes(record) ? entering : creations)
        .flatMap(({ entered }) => entered.filter((key) => keysInUse(record).includes(key)))
        .map((key) => ({ code: 'leaked-before', subject: `${record.path} ${key}`, names: [key] })),
    );
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    // The leak stays open whatever is entered.
    return [];
  }
};
