/** Shows the planned files, and writes them after confirmation. */

import { diff } from 'node:util';
import { count } from '../../core/text.ts';
import { type Checkout, writeFiles } from './checkout.ts';
import type { Prompt } from './interview/prompt.ts';
import { refuseOverwrites } from './overwrites.ts';
import type { PlannedChange } from './site/site.ts';

/**
 * Shows the planned changes, and writes them if the user confirms. Returns whether the repository is now up to date.
 * Throws config-invalid if a change would overwrite something. `newSecret` names a Secret that the answer also confirms.
 */
export async function confirmAndWrite(
  prompt: Prompt,
  checkout: Checkout,
  planned: readonly PlannedChange[],
  newSecret?: string,
): Promise<boolean> {
  const changes = planned.filter(({ path, text }) => checkout.files.get(path) !== text);
  refuseOverwrites(checkout, changes);
  if (changes.length === 0) {
    prompt.say('', '✓ All files are up to date.');
    return true;
  }
  prompt.say('', `Files to write in ${checkout.folder}:`);
  for (const { path, text, why } of changes) {
    const before = checkout.files.get(path);
    prompt.say(`  ${before === undefined ? 'new' : 'changed'}  ${path}: ${why}`);
    if (before !== undefined) prompt.say(...describeDifference(before, text).map((line) => `      ${line}`));
  }
  const isWanted = await prompt.confirm({
    key: 'write',
    ask:
      newSecret === undefined
        ? 'Write these files?'
        : `Write these files, and create the Secret ${newSecret} in the cluster?`,
    hint: 'Nothing is committed or pushed, so you can review the changes with Git first.',
    default: true,
  });
  if (!isWanted) {
    prompt.say('', 'Nothing was written.');
    return false;
  }
  // The user may have edited a file while the question was open.
  refuseOverwrites(checkout, changes);
  writeFiles(checkout, changes);
  prompt.say('', `✓ Wrote ${count(changes.length, 'file')}.`);
  return true;
}

/** Returns the removed and the added lines, with - and + markers. */
function describeDifference(before: string, after: string): readonly string[] {
  return diff(before.split('\n'), after.split('\n')).flatMap(([side, line]) =>
    side === 0 ? [] : `${side === 1 ? '-' : '+'} ${line}`,
  );
}
