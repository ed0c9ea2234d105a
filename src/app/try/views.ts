/** Sets up the runner that serves a trial's views. It lives as long as the trial, and can never write. */

import type { VaultAdapter } from '../../adapters/clients/vault/connect.ts';
import type { Actor } from '../../core/names/names.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';
import { type CliMode, openOwnAccess, type ReadOnlyOptions } from '../read-only/read-only.ts';

export interface Views extends Awaited<ReturnType<typeof openOwnAccess>> {
  readonly mode: CliMode;
  /** No Slack user has a permission until this is called. */
  readonly grant: (person: Actor) => void;
  /** Makes the views read Vault again, because they don't see the writes of a change. */
  readonly afterChange: () => void;
}

export async function openViews(options: ReadOnlyOptions): Promise<Views> {
  // `mayWrite` gives the runner records in memory, and dry runs that plan as the CLI does.
  const access = await openOwnAccess(options, { mayWrite: () => false });
  const { loaded, own } = access;
  const actors = new Set(['terminal']);
  let changes = 0;
  const countingChanges = (adapter: VaultAdapter): VaultAdapter => ({
    ...adapter,
    vault: { ...adapter.vault, writeCount: () => changes },
    withMount: (mount) => countingChanges(adapter.withMount(mount)),
  });
  return {
    ...access,
    mode: {
      loaded: { ...loaded, grants: loaded.grants.map((grant) => ({ ...grant, actors })) },
      own: { ...own, openVault: (section) => countingChanges(own.openVault(section)) },
      ownLogin: startsNothing,
    },
    grant: ({ id }) => void actors.add(id),
    afterChange() {
      changes += 1;
    },
  };
}

function startsNothing(): Promise<never> {
  return Promise.reject(new Error('The runner of a trial’s views starts no operation'));
}

export const noOperations: OperationSurface = {
  show: startsNothing,
  update: startsNothing,
  reply: startsNothing,
  remove: startsNothing,
};
