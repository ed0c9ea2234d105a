/** Fills in what a request for a policy leaves out, where only one answer makes sense. */

import { locate, locateName, noFocus } from '../../../src/core/names/locate.ts';
import type { SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import type { RawArguments } from '../../../src/interfaces/dispatcher/arguments/raw.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { secretsEverywhere } from '../../../src/interfaces/dispatcher/routing/fleet-secrets.ts';

/** Whether the target is a namespace in which the actor can see secrets, in any mount. */
export function isNamespace(context: CommandContext, target: string): boolean {
  const { name } = locateName(noFocus, target);
  return secretsEverywhere(context, context.actor).some((each) => locate(noFocus, each).namespace === name);
}

/** An expiry date or a renewal page needs no key if the ExternalSecret reads only one. */
export function impliedKey(
  { expires, renewUrl, location, independent, every, properties }: RawArguments,
  findTarget: () => SyncedSecret | undefined,
): RawArguments {
  // Without a key, an interval is for the whole secret. The other settings allow a rotation, so they need the key's name.
  const hasOthers = [properties, location, independent, every].some((each) => each !== undefined);
  if ((expires ?? renewUrl) === undefined || hasOthers) return {};
  const secret = findTarget();
  const key = secret && onlyKeyOf(secret);
  return key === undefined ? {} : { properties: [key] };
}

function onlyKeyOf({ reads, staticRoles = [], dynamicRoles = [] }: SyncedSecret): string | undefined {
  const [{ path, property } = {}] = reads;
  const isOnlyKey =
    reads.every((each) => each.path === path && each.property === property) &&
    staticRoles.length + dynamicRoles.length === 0;
  return isOnlyKey ? property : undefined;
}
