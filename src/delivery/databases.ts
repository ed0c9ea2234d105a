/** Finds the databases that have a changed value as a password. */

import type { Call } from '../core/call.ts';
import type { PropertyName } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import type { Ports } from '../engine/operation.ts';
import type { DatabaseUser, PasswordsSetAtStart, ValueChange } from '../ports/databases.ts';
import type { SecretSync } from '../ports/secret-sync.ts';
import { DatabaseUserProgress } from './state.ts';

/** What databases have to do with these properties. */
export interface DatabaseSide extends Carriers {
  /** Those that are trusted to bring new values to their databases. */
  readonly carriers: Carriers;
}

interface Carriers {
  /** Whose passwords or names the properties are, where an operator sets them. */
  readonly users: readonly DatabaseUser[];
  readonly atStart: PasswordsSetAtStart;
}

/**
 * Threat: somebody who may write to one namespace declares a database there for a path that others read, and the next rotation
 * locks those out. So with readers in several namespaces, only those that Flux applied from Git are trusted.
 */
export function readersForDatabases(
  secretSync: Pick<SecretSync, 'readersOf' | 'sourceNamespaces'>,
  { path, readers }: Pick<ValueChange, 'path' | 'readers'>,
): ValueChange['readers'] {
  const namespaces = new Set(secretSync.readersOf(path).map(({ namespace }) => namespace));
  return readers.filter((reader) => namespaces.size === 1 || secretSync.sourceNamespaces(reader).length > 0);
}

/** Any reader can be a reason to refuse; only the trusted ones carry a value. */
export async function findDatabaseSide(
  { secretSync, databases }: Pick<Ports, 'secretSync' | 'databases'>,
  change: ValueChange,
  call: Call,
): Promise<DatabaseSide> {
  const find = async (readers: ValueChange['readers']): Promise<Carriers> => {
    const [users, atStart] = await Promise.all([
      databases.databaseUsers({ ...change, readers }, call),
      databases.passwordsSetAtStart({ ...change, readers }, call),
    ]);
    return { users, atStart };
  };
  const trusted = readersForDatabases(secretSync, change);
  const all = await find(change.readers);
  return { ...all, carriers: trusted.length === change.readers.length ? all : await find(trusted) };
}

/** Whether something sets a new value of the property in its database. */
export function isSetInDatabase(
  name: PropertyName,
  { carriers: { users, atStart } }: Pick<DatabaseSide, 'carriers'>,
): boolean {
  const { ofApps, ofServers, byHand } = atStart;
  return (
    [...ofApps, ...ofServers, ...byHand].includes(name) ||
    users.some(({ password, updateBlocker }) => updateBlocker === undefined && password.includes(name))
  );
}

/** Whether a new value of our own making would lock apps out, wherever else the property is. */
export function locksOut(name: PropertyName, { users, atStart }: DatabaseSide): boolean {
  return (
    [...atStart.byHand, ...atStart.ofSuperuser, ...atStart.takenOnce].includes(name) ||
    users.some(
      ({ username, password, updateBlocker }) =>
        username.includes(name) || (updateBlocker !== undefined && password.includes(name)),
    )
  );
}

/**
 * Those whose operator wouldn't notice, or fails already, are listed, too, as skipped, and hold up the restarts; but not if
 * somebody asks for these: then the database has the password.
 */
export function planDatabaseUsers(
  { carriers }: Pick<DatabaseSide, 'carriers'>,
  isRestartForced: boolean,
): DatabaseUserProgress[] {
  return carriers.users.flatMap((each) => {
    const { kind, namespace, name, user, operator, server, reader, updateBlocker, problem } = each;
    const why =
      updateBlocker === undefined
        ? problem
        : `${updateBlocker.why}; to change that, ${updateBlocker.fix} in Git`;
    if (why !== undefined && isRestartForced) return [];
    const progress = why === undefined ? { state: 'waiting' as const } : { state: 'skipped' as const, why };
    return { kind, namespace, name, user, operator, server, reader: formatObjectName(reader), ...progress };
  });
}
