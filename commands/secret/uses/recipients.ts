/** Finds what a path's keys reach, even if the path has no values, or the user's own token can't read Vault. */

import { possibleRecipients, type Recipients } from '../../../src/changes/delivery/plan/recipients.ts';
import { recipientsOfKeys } from '../../../src/changes/holders/recipients.ts';
import { isRecoverable } from '../../../src/core/async/interruption.ts';
import { isKnownError } from '../../../src/core/errors.ts';
import type { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { mayRead } from '../../../src/keys/selection/select.ts';

interface Found {
  readonly keys: readonly KeyName[];
  readonly recipients: Recipients;
  /** Why Vault wasn't read. The result then rests on the ExternalSecrets alone. */
  readonly vaultProblem?: string;
}

/** Without `named` keys, it is about all of them. */
export async function findRecipients(
  context: CommandContext,
  path: VaultPath,
  named: readonly KeyName[],
): Promise<Found> {
  const { vault, secretSync, call } = context;
  try {
    const keys = named.length > 0 ? named : await vault.keys(path, call);
    return { keys, recipients: await recipientsOfKeys(context, { path, keys }) };
  } catch (error) {
    const isEmpty = isKnownError(error, 'vault-missing', 'vault-deleted');
    if (!isRecoverable(error, call) || (!isEmpty && vault.session().method !== 'own-token')) throw error;
    const all = secretSync.readersOf(path);
    const readers = named.length === 0 ? all : all.filter((each) => named.some((key) => mayRead(each, key)));
    const read = readers.flatMap(({ reads }) =>
      reads.flatMap((each) => (each.path === path ? (each.property ?? []) : [])),
    );
    return {
      keys: named.length > 0 ? named : [...new Set(read)],
      recipients: possibleRecipients(context, readers, path),
      vaultProblem: error.problem,
    };
  }
}
