/** Checks what else a restart would change. A container that starts reads all its Secrets, so this covers every path of its workload. */

import { fallBackOn } from '../../core/errors.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import type { DeliveryState } from '../delivery/state.ts';
import { readMetadataOnce } from '../holders/read-path.ts';
import { readersUsedBy } from '../holders/used-secrets.ts';
import { type UsedPath, withRestartsHeld } from './held-restarts.ts';

/** Returns the delivery without the restarts that have to wait, unless they are forced. Changes nothing. */
export async function checkRestarts<State extends Pick<DeliveryState, 'readers' | 'consumers'>>(
  context: PlanContext,
  state: State,
  own: readonly UsedPath[],
  isForced = false,
): Promise<State> {
  if (isForced) return state;
  const restarted = state.consumers.filter(({ by }) => by === 'bot' || by === 'reloader');
  return withRestartsHeld(context, state, await readPaths(context, readersUsedBy(context, restarted), own));
}

export async function readPaths(
  { vault, call }: Pick<PlanContext, 'vault' | 'call'>,
  readers: readonly SyncedSecret[],
  own: readonly UsedPath[],
): Promise<readonly UsedPath[]> {
  const paths = [...new Set(readers.flatMap(pathsOf))].map(async (path) => {
    const known = own.find((each) => each.path === path);
    if (known !== undefined) return known;
    // The bot has no unfinished write in a path that is gone, or to which it has no access.
    const orNone = fallBackOn(['vault-missing', 'vault-deleted', 'vault-denied'], undefined);
    const metadata = await readMetadataOnce(vault, path, call).catch(orNone);
    return metadata === undefined ? [] : { path, metadata, keys: [] };
  });
  return (await Promise.all(paths)).flat();
}
