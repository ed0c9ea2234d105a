/** Finds out which secrets of `secret list` don't sync, and which only wait for a first value. */

import { formatObjectName } from '../../../src/core/names/names.ts';
import type { SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { secretsAwaitingValues } from '../../../src/workflows/proposals/stored-proposals.ts';

export interface Syncs {
  /** The names of the secrets that don't sync, although they aren't waiting for a first value. */
  readonly notSyncing: ReadonlySet<string>;
  readonly waiting: ReadonlySet<string>;
}

export async function readSyncs(
  { gitops, call }: CommandContext,
  all: readonly SyncedSecret[],
): Promise<Syncs> {
  const notReady = all.filter(({ ready }) => ready.status !== 'True').map(formatObjectName);
  const awaiting = notReady.length === 0 ? new Set() : await secretsAwaitingValues(gitops, call);
  return {
    notSyncing: new Set(notReady.filter((name) => !awaiting.has(name))),
    waiting: new Set(notReady.filter((name) => awaiting.has(name))),
  };
}
