/** Warns that removing a secret doesn't close its leaks, and keeps them on the to-do list. */

import { isRecoverable } from '../../../src/core/async/interruption.ts';
import { commandExample } from '../../../src/core/cards/message.ts';
import { formatFullName } from '../../../src/core/names/locate.ts';
import type { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import { count, listKeys } from '../../../src/core/text.ts';
import { pathsOf } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { LeakedObjects } from '../../../src/keys/leaks/leaked-objects.ts';
import { leakedPathsOf } from '../../../src/keys/leaks/leaked-paths.ts';
import { isLeakOfFile } from '../../../src/workflows/bootstrap/past-leaks.ts';
import { parseTarget } from '../../../src/workflows/proposals/parse-target.ts';
import type { ProposeState } from '../../../src/workflows/proposals/proposal.ts';

interface RemovedLeaks {
  /** Only for the card, because a pull request may be public. */
  readonly notes: readonly string[];
  /** Saves a record for each report that is only in Vault's metadata. */
  keepListed(): Promise<void>;
}

/** A note has room for this many characters of key names. */
const maxKeysLength = 200;

/** `keys` is empty if the whole secret is removed. */
export async function findRemovedLeaks(
  context: CommandContext,
  { target, keys }: { readonly target: string; readonly keys: readonly KeyName[] },
  isInVault: boolean,
): Promise<RemovedLeaks> {
  const { cluster, secretSync, permissions, records, actor, view, call } = context;
  const secret =
    isInVault && cluster.health().ready ? secretSync.externalSecret(parseTarget(target, view)) : undefined;
  const none = { notes: [], keepListed: async () => {} };
  if (secret === undefined) return none;
  const leakedPaths = leakedPathsOf(context, records);
  const leaks: { readonly path: VaultPath; readonly key: KeyName }[] = [];
  try {
    for (const path of pathsOf(secret))
      leaks.push(...(await leakedPaths.openLeaks(path, call)).map(({ key }) => ({ path, key })));
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return {
      ...none,
      notes: ['Couldn’t check Vault for open leaks. Removing a leaked value doesn’t revoke it.'],
    };
  }
  const shown = leaks
    .filter(({ key }) => keys.length === 0 || keys.includes(key))
    .filter(({ path }) => permissions.allows(actor, 'read', { namespace: secret.namespace, path }));
  return {
    notes: shown.length === 0 ? [] : [describeLeaks([...new Set(shown.map(({ key }) => key))])],
    async keepListed() {
      const name = formatFullName(view, secret);
      const paths = [...new Set(leaks.map(({ path }) => path))];
      await leakedPaths.tidy(
        paths.map((path) => ({ path, target: name, by: actor })),
        context,
      );
    },
  };
}

/** Removing a SOPS file doesn't close its leak. */
export async function removedFileNotes(
  { records, call }: CommandContext,
  { progress, object }: ProposeState,
): Promise<readonly string[]> {
  if (progress.category !== 'bootstrap') return [];
  const { target } = progress;
  const { leaks } = await new LeakedObjects(records).list(call);
  const leak = leaks.find((each) => isLeakOfFile(each, { target, path: object.path }));
  if (leak === undefined) return [];
  const close = commandExample('secret leaked', { scopes: [leak.target], replaced: true });
  return [
    `Removing a leaked value doesn’t revoke it. Its leak stays on the to-do list until someone revokes it and runs ${close}.`,
  ];
}

function describeLeaks(keys: readonly KeyName[]): string {
  const names = listKeys(keys).length > maxKeysLength ? count(keys.length, 'key') : listKeys(keys);
  return `Removing a leaked value doesn’t revoke it. The leak of ${names} stays on the to-do list until someone revokes it and runs ${commandExample('secret revoked')}.`;
}
