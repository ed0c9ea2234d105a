/** Says what a new value for a key would do to the databases that use it. */

import type { KeyName } from '../../core/names/names.ts';
import type { DatabaseUser, PasswordsSetAtStart } from '../../core/ports/databases.ts';

interface PasswordUsage {
  /** The operator-managed database users whose password or username is one of the keys. */
  readonly users: readonly DatabaseUser[];
  readonly atStart: PasswordsSetAtStart;
}

export interface TrustedUsage extends PasswordUsage {
  /** The same information, limited to the ExternalSecrets that `readersForDatabases` trusts. */
  readonly trusted: PasswordUsage;
}

/** Whether the bot can rely on a new value for this key being set in the apps' database. */
export function isSetInDatabase(name: KeyName, { trusted }: Pick<TrustedUsage, 'trusted'>): boolean {
  return isSetInAnyDatabase(name, trusted);
}

/** Whether a new value for this key gets set in some database, trusted or not, which then rejects the old one. */
export function isSetInAnyDatabase(name: KeyName, { users, atStart }: PasswordUsage): boolean {
  const { setByApps, readByServers, needManualRestart } = atStart;
  return (
    [...setByApps, ...readByServers, ...needManualRestart].includes(name) ||
    users.some(({ password, updateBlocker }) => updateBlocker === undefined && password.includes(name))
  );
}

/**
 * Whether a generated value for this key would lock apps out of their database. The answer ignores the key's location
 * setting, in which a user declares whether the value also exists outside Vault.
 */
export function locksOut(name: KeyName, { users, atStart }: PasswordUsage): boolean {
  return (
    [
      ...atStart.needManualRestart,
      ...atStart.superuser,
      ...atStart.readOnce,
      ...(atStart.unwatched ?? []),
      ...(atStart.mayBeReadOnce ?? []),
    ].includes(name) ||
    users.some(
      ({ username, password, updateBlocker }) =>
        username.includes(name) || (updateBlocker !== undefined && password.includes(name)),
    )
  );
}

/**
 * Returns the keys that are database passwords. As soon as one cluster has a new value for such a key, the database
 * may start to require that value.
 */
export function passwordKeys({ users, atStart }: PasswordUsage): readonly KeyName[] {
  return [
    ...users.flatMap(({ password }) => password),
    ...Object.values<readonly KeyName[]>({
      ...atStart,
      unwatched: [],
      mayBeUnwatched: [],
      inLikelyChart: [],
    }).flat(),
  ];
}
