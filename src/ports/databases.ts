/** The port for databases whose operator sets passwords from Secrets. */

import type { Call } from '../core/call.ts';
import type { Namespace, ObjectName, PropertyName, VaultPath } from '../core/names.ts';
import type { SyncedSecret, UpdateBlocker } from './secret-sync.ts';

/**
 * Databases whose operator sets a user's password from a Kubernetes Secret, whenever that changes. So a new value
 * reaches both sides, and the bot only has to watch.
 */
export interface Databases {
  /** What of a namespace declares users of PostgreSQL, and could declare more. Throws kubernetes-unreachable. */
  databasesIn(namespace: Namespace, call: Call): Promise<readonly Database[]>;
  /** Whose name or password comes from this path through these ExternalSecrets. Throws kubernetes-unreachable. */
  databaseUsers(change: ValueChange, call: Call): Promise<readonly DatabaseUser[]>;
  /** The properties of this path that a database gets when pods start, or never. */
  passwordsSetAtStart(change: ValueChange, call: Call): Promise<PasswordsSetAtStart>;
  /** Which versions of the Secret the operator reports, for `awaitPassword`; undefined if none yet. Throws kubernetes-missing. */
  seenSecret(user: DatabaseUserName, call: Call): Promise<string | undefined>;
  /**
   * Waits until the database has the password of a later version of the Secret than `before`, or until the call's
   * signal ends the wait (state 'late').
   */
  awaitPassword(user: DatabaseUserName, before: string | undefined, call: Call): Promise<PasswordOutcome>;
}

export interface PasswordsSetAtStart {
  /** An app's own init container sets them in PostgreSQL. */
  readonly ofApps: readonly PropertyName[];
  /** The server takes them. */
  readonly ofServers: readonly PropertyName[];
  /** The server takes them, but only a person can restart it. */
  readonly byHand: readonly PropertyName[];
  /** Of PostgreSQL's superuser: nothing sets them. */
  readonly ofSuperuser: readonly PropertyName[];
  /** The server took them when it made its database, and takes no others. */
  readonly takenOnce: readonly PropertyName[];
}

export interface ValueChange {
  readonly readers: readonly SyncedSecret[];
  readonly path: VaultPath;
  /** Absent: any of the path. */
  readonly properties?: readonly PropertyName[];
}

/** The objects that declare users: two of CloudNativePG's, and one each of mariadb-operator and messaging-topology-operator. */
export const databaseKinds = ['Cluster', 'DatabaseRole', 'MariaDB User', 'RabbitMQ User'] as const;

export type DatabaseKind = (typeof databaseKinds)[number];

export interface Database extends ObjectName {
  readonly kind: DatabaseKind;
  /** `CloudNativePG` */
  readonly operator: string;
  /** `PostgreSQL` */
  readonly server: string;
  /** The label without which the operator doesn't notice a change of a Secret. */
  readonly label: string;
  /** Those whose password comes from a Secret of the same namespace. */
  readonly users: readonly { readonly user: string; readonly secret: string }[];
}

export interface DatabaseUserName extends ObjectName {
  readonly kind: DatabaseKind;
  /** As it logs in. */
  readonly user: string;
}

export interface DatabaseUser extends DatabaseUserName {
  /** `CloudNativePG` */
  readonly operator: string;
  /** `PostgreSQL` */
  readonly server: string;
  /** The ExternalSecret that makes its Secret. */
  readonly reader: ObjectName;
  /** What of the user the path's properties are. */
  readonly password: readonly PropertyName[];
  readonly username: readonly PropertyName[];
  /**
   * Why the operator wouldn't set a new password, and what to change in Git; absent if it does. isAdoptable: `/secret adopt`
   * proposes it.
   */
  readonly final?: UpdateBlocker & { readonly isAdoptable: boolean };
  /** Why the operator can't set one just now. */
  readonly problem?: string | undefined;
}

export type PasswordOutcome =
  | { readonly state: 'set' }
  /** The operator doesn't say, and had the time to set it. */
  | { readonly state: 'unprovable'; readonly why: string }
  | { readonly state: 'failed'; readonly why: string }
  /** isUnchanged: the database has the password of the last Secret that the operator saw, which isn't later than `before`. */
  | { readonly state: 'late'; readonly why: string; readonly isUnchanged?: boolean }
  | { readonly state: 'gone' };
