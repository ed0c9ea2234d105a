/** Tells a command which workloads may have the only copy of a value that Vault has lost. */

import { findLastCopies } from '../../../changes/delivery/pods/last-copies.ts';
import { attempt } from '../../../core/async/interruption.ts';
import type { Consumer } from '../../../engine/permissions/visible-secrets.ts';
import { syncTimesIn } from '../../../workflows/lost-data/synced.ts';
import type { CommandContext } from '../command.ts';

/** `listWorkloads` returns names like those of `nameUsersOf`. If the check fails, this adds a note, and returns undefined. */
export async function checkLastCopies(
  context: CommandContext,
  listWorkloads: () => readonly string[] | Promise<readonly string[]>,
): Promise<readonly Consumer[] | undefined> {
  const reading = context.losses().then(syncTimesIn);
  if (await reading.then(({ size }) => size === 0).catch(() => false)) return [];
  const workloads = await listWorkloads();
  if (workloads.length === 0) return [];
  return attempt(context.call, async () => await findLastCopies(context, await reading, workloads)).recover(
    (error) => {
      context.addNote?.('last-copies-unchecked', error.problem);
      return undefined;
    },
  );
}
