/** Runs a search that no ExternalSecret can route to one mount. */

import { viewOfMount } from '../../src/core/ports/fleet.ts';
import type { CommandContext } from '../../src/interfaces/dispatcher/command.ts';

/** Leaves out the mounts in which the user may read nothing. */
export async function inEachMount<T>(
  routed: CommandContext,
  search: (context: CommandContext) => Promise<readonly T[]>,
): Promise<readonly T[]> {
  const contexts = routed.fleet.mounts
    .map((mount) => routed.inView(viewOfMount(mount)))
    .filter(({ permissions, actor }) => permissions.allows(actor, 'read', {}));
  return (await Promise.all(contexts.map((each) => search(each)))).flat();
}
