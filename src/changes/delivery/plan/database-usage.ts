/** Finds the databases that use a changed value as a password. */

import type { Call } from '../../../core/async/call.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { ValueChange } from '../../../core/ports/databases.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import { passwordKeys, type TrustedUsage } from '../../../keys/answer/password-usage.ts';
import { DatabaseUserProgress, type OtherHolder, unverifiableHolder } from '../state.ts';
import { type DatabaseContext, readersForDatabases } from './database-trust.ts';

/** How databases use the changed keys. */
export interface DatabaseUsage extends TrustedUsage {
  /** The databases that may use the keys, but that the bot couldn't examine. */
  readonly unchecked: readonly OtherHolder[];
}

/** Finds the databases that use the changed keys as a login. */
export async function findDatabaseUsage(
  context: DatabaseContext,
  change: ValueChange,
  call: Call,
): Promise<DatabaseUsage> {
  const find = (readers: ValueChange['readers']) =>
    findAnyDatabaseUsage(context, { ...change, readers }, call);
  const all = await find(change.readers);
  const trusted =
    passwordKeys(all).length === 0 ? change.readers : await readersForDatabases(context, change);
  return { ...all, trusted: trusted.length === change.readers.length ? all : await find(trusted) };
}

/** Like `findDatabaseUsage`, without asking whom the requester can rely on. */
export async function findAnyDatabaseUsage(
  { databases }: Pick<DatabaseContext, 'databases'>,
  change: ValueChange,
  call: Call,
): Promise<Omit<DatabaseUsage, 'trusted'>> {
  const [{ users, unchecked }, atStart] = await Promise.all([
    databases.databaseUsers(change, call),
    databases.passwordsSetAtStart(change, call),
  ]);
  return { users, atStart, unchecked: unchecked.map(unverifiableHolder) };
}

/**
 * Lists the database users whose new password the delivery must wait for. If an operator wouldn't notice the change
 * or is already failing, its database user is listed as skipped, which blocks the workload restarts. With
 * `--restart`, the workloads restart anyway, and the database user counts as unverified.
 */
export function planDatabaseUsers(
  { users }: Pick<DatabaseUsage, 'users'>,
  isRestartForced: boolean,
): DatabaseUserProgress[] {
  return users.map((each): DatabaseUserProgress => {
    const { kind, namespace, name, user, operator, server, reader, updateBlocker, problem } = each;
    const reason: Reason | undefined = updateBlocker
      ? { code: 'update-blocked', blocker: updateBlocker }
      : problem;
    const base = { kind, namespace, name, user, operator, server, reader: formatObjectName(reader) };
    if (reason === undefined) return { ...base, state: 'waiting' };
    return { ...base, state: isRestartForced ? 'unverifiable' : 'skipped', reason };
  });
}
