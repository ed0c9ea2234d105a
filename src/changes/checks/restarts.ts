/** Checks what else a restart would change. A container that starts reads all its Secrets, so this covers every path of its workload. */

import { isKnownError } from '../../core/errors.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { type ConsumerProgress, type DeliveryState, formatWorkload } from '../delivery/state.ts';
import { findRemovedKeys } from '../lost/removed-keys.ts';
import { nameRemovedKey } from '../lost/wording.ts';
import { type UsedPath, withRestartsHeld } from './held-restarts.ts';

/** Returns the delivery without the restarts that have to wait, unless they are forced. Changes nothing. */
export async function checkRestarts<State extends Pick<DeliveryState, 'readers' | 'consumers'>>(
  context: PlanContext,
  state: State,
  own: readonly UsedPath[],
  isForced = false,
): Promise<State> {
  const restarted = state.consumers.filter(({ by }) => by === 'bot' || by === 'reloader');
  const readers = readersUsedBy(context, restarted);
  const paths = await readPaths(context, readers, own);
  await Promise.all(paths.map((each) => noteRemovedKeys(context, each, readers)));
  return isForced ? state : withRestartsHeld(context, state, paths);
}

function readersUsedBy(
  { secretSync, workloads }: PlanContext,
  consumers: readonly ConsumerProgress[],
): readonly SyncedSecret[] {
  if (consumers.length === 0) return [];
  const namespaces = new Set(consumers.map(({ namespace }) => namespace));
  const names = new Set(consumers.map(formatWorkload));
  return secretSync
    .externalSecrets()
    .filter(
      ({ namespace, targetSecret }) =>
        namespaces.has(namespace) &&
        workloads.workloadsUsing(namespace, targetSecret).some((each) => names.has(formatWorkload(each))),
    );
}

async function readPaths(
  { vault, call }: PlanContext,
  readers: readonly SyncedSecret[],
  own: readonly UsedPath[],
): Promise<readonly UsedPath[]> {
  const paths = [...new Set(readers.flatMap(pathsOf))].map(async (path) => {
    try {
      return (
        own.find((each) => each.path === path) ?? {
          path,
          metadata: await vault.metadata(path, call),
          keys: [],
        }
      );
    } catch (error) {
      // The bot has no unfinished write in a path that is gone, or to which it has no access.
      if (!isKnownError(error, 'vault-missing', 'vault-deleted', 'vault-denied')) throw error;
      return [];
    }
  });
  return (await Promise.all(paths)).flat();
}

async function noteRemovedKeys(
  context: PlanContext,
  used: UsedPath,
  readers: readonly SyncedSecret[],
): Promise<void> {
  const { addNote, permissions, actor, vault } = context;
  if (addNote === undefined) return;
  const isVisible = readers.some(
    (each) =>
      pathsOf(each).includes(used.path) &&
      permissions.allows(actor, 'read', { namespace: each.namespace, path: used.path }),
  );
  for (const removed of await findRemovedKeys(context, used, readers))
    if (!used.keys?.includes(removed.key))
      addNote(
        'removed-key',
        isVisible ? nameRemovedKey(removed, vault.mount) : 'a key that you don’t have access to',
      );
}
