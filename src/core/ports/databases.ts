/** The port for databases whose operator sets passwords from Secrets. */

import type { Call } from '../async/call.ts';
import type { KeyName, ObjectName, QualifiedNamespace, VaultPath } from '../names/names.ts';
import type { Reason } from '../reasons/reason.ts';
import type { UpdateBlocker } from '../reasons/update-blockers.ts';
import type { UnverifiableHolder } from './other-holders.ts';
import type { SyncedSecret } from './secret-sync.ts';

/**
 * Databases whose operator sets a user's password whenever a Kubernetes Secret changes. A new value therefore reaches
 * both the app and the database, and the bot only has to watch.
 */
export interface Databases {
  /** The objects in a namespace that declare PostgreSQL users, or that could. Throws kubernetes-unreachable. */
  databasesIn(namespace: QualifiedNamespace, call: Call): Promise<readonly Database[]>;
  /**
   * The database users whose name or password comes from this path through these ExternalSecrets. Throws
   * kubernetes-unreachable.
   */
  databaseUsers(change: ValueChange, call: Call): Promise<DatabaseUserSearch>;
  /** The keys of this path that are database passwords which no operator sets, grouped by when they take effect. */
  passwordsSetAtStart(change: ValueChange, call: Call): Promise<PasswordsSetAtStart>;
  /**
   * Returns the Secret versions that the database operator currently reports, or undefined if it reports none yet.
   * Pass the result to `awaitPassword` as `before`. Throws kubernetes-missing.
   */
  seenSecret(user: DatabaseUserName, call: Call): Promise<string | undefined>;
  /**
   * Waits until the database has the password from a Secret version newer than `before`. Returns the state 'late' if
   * the call times out first.
   */
  awaitPassword(user: DatabaseUserName, before: string | undefined, call: Call): Promise<PasswordOutcome>;
}

export interface DatabaseUserSearch {
  readonly users: readonly DatabaseUser[];
  /** The objects and kinds that may declare further users, but that the bot can't examine. */
  readonly unchecked: readonly UnverifiableHolder[];
}

export interface PasswordsSetAtStart {
  /** Passwords that an app's init container sets in PostgreSQL. */
  readonly setByApps: readonly KeyName[];
  /** Passwords that a database server reads each time it starts. */
  readonly readByServers: readonly KeyName[];
  /** Passwords that a database server reads each time it starts, if only a person can restart that server. */
  readonly needManualRestart: readonly KeyName[];
  /** PostgreSQL superuser passwords, which nothing sets in the database. */
  readonly superuser: readonly KeyName[];
  /**
   * Passwords that a database server reads only once, when it initializes its database. The server ignores a later
   * change to them.
   */
  readonly readOnce: readonly KeyName[];
  /** The keys in `readOnce` that a CloudNativePG Cluster gave its owner, and could manage instead. */
  readonly adoptable?: readonly KeyName[];
  /** The keys from which a server that mariadb-operator runs reads its passwords. */
  readonly ofMariadbOperator?: readonly KeyName[];
  /** The keys that may belong in `readOnce`, because the bot lacks permission to list CloudNativePG Clusters. */
  readonly mayBeReadOnce?: readonly KeyName[];
  /** Passwords in a CloudNativePG Cluster's `superuserSecret`, if that lacks the label for noticing a change. */
  readonly unwatched?: readonly KeyName[];
  /** The keys that may belong in `unwatched`, because their ExternalSecret neither labels the Secret nor owns it. */
  readonly mayBeUnwatched?: readonly KeyName[];
  /** The keys that belong in `readOnce` if a HelmRelease has the chart that its URL or its status names. */
  readonly inLikelyChart?: readonly KeyName[];
}

export interface ValueChange {
  readonly readers: readonly SyncedSecret[];
  readonly path: VaultPath;
  /** The keys that change. Absent if any key of the path may change. */
  readonly keys?: readonly KeyName[];
}

/**
 * The kinds that declare database users: two from CloudNativePG, one from mariadb-operator and one from
 * messaging-topology-operator.
 */
export const databaseKinds = ['Cluster', 'DatabaseRole', 'MariaDB User', 'RabbitMQ User'] as const;

export type DatabaseKind = (typeof databaseKinds)[number];

export interface Database extends ObjectName {
  readonly kind: DatabaseKind;
  /** For example `CloudNativePG`. */
  readonly operator: string;
  /** For example `PostgreSQL`. */
  readonly server: string;
  /** The operator only notices changes to Secrets that have this label. */
  readonly label: string;
  /** The users whose password comes from a Secret in the same namespace. */
  readonly users: readonly { readonly user: string; readonly secret: string }[];
}

export interface DatabaseUserName extends ObjectName {
  readonly kind: DatabaseKind;
  /** The login name. */
  readonly user: string;
}

export interface DatabaseUser extends DatabaseUserName {
  /** For example `CloudNativePG`. */
  readonly operator: string;
  /** For example `PostgreSQL`. */
  readonly server: string;
  /** The ExternalSecret that creates the user's Secret. */
  readonly reader: ObjectName;
  /**
   * The keys of the Vault path that supply the user's password. `username` lists the keys that supply the user's
   * name.
   */
  readonly password: readonly KeyName[];
  readonly username: readonly KeyName[];
  /**
   * Why the operator wouldn't set a new password, and what to change in Git. Absent if nothing blocks it.
   * `isAdoptable` means that `/secret adopt` can propose that change.
   */
  readonly updateBlocker?: UpdateBlocker;
  /** Whether `secret adopt` can remove the blocker. */
  readonly isAdoptable?: boolean;
  /** Why the operator can't set a password right now. */
  readonly problem?: Reason | undefined;
}

export type PasswordOutcome =
  | { readonly state: 'set' }
  /** The operator has had time to set the password, but never reports whether it did. */
  | { readonly state: 'unverifiable'; readonly reason: Reason }
  | { readonly state: 'failed'; readonly reason: Reason }
  /**
   * The wait timed out. `isUnchanged` means that the newest Secret version that the operator has seen is still
   * `before`, and that the database has the password from that version.
   */
  | { readonly state: 'late'; readonly reason: Reason; readonly isUnchanged?: boolean }
  | { readonly state: 'gone' };
