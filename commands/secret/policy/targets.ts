/** Fills in what a request for a policy leaves out, where only one answer makes sense. */

import { ChatelaineError } from '../../../src/core/errors.ts';
import { locate, noFocus } from '../../../src/core/names/locate.ts';
import type { KeyName } from '../../../src/core/names/names.ts';
import type { CommandContext } from '../../../src/dispatcher/command.ts';

/** Whether the target is a namespace in which the actor can see secrets. */
export function isNamespace({ secrets }: CommandContext, target: string): boolean {
  return secrets.all().some((each) => locate(noFocus, each).namespace === target);
}

/** Returns the key that an expiry date or a renewal page is for. Throws bad-argument if there are several. */
export function onlyKey(target: string, existing: readonly KeyName[]): readonly KeyName[] {
  if (existing.length === 1) return existing;
  throw new ChatelaineError({
    code: 'bad-argument',
    activity: `changing the policy of ${target}`,
    problem: `you didn’t specify a key. Its keys are: ${existing.join(', ')}`,
    state: 'Nothing was changed.',
    next: 'Add the key after the secret’s name.',
    argument: 'properties',
    candidates: existing,
  });
}
