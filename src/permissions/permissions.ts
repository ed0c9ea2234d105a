import { Message } from '../core/message.ts';
import type { Actor, Namespace, ObjectName, VaultPath } from '../core/names.ts';
import type { StaticRole } from '../ports/vault.ts';
import type { FreezeScope } from './freeze-scope.ts';

/** One entry of `grants` in the configuration, with groups resolved to user ids. */
export interface Grant {
  /** Its place in the configuration: `grants[2]`. */
  readonly key: string;
  /** `to` as configured, to tell people whom to ask. */
  readonly to: readonly string[];
  /** User ids; `*` is every full member of the workspace, `terminal` the command line, `agent` a coding agent. */
  readonly actors: ReadonlySet<string>;
  readonly may: ReadonlySet<Permission>;
  readonly namespaces: readonly string[];
  /** Absent: all if its namespaces are `*`, otherwise the paths that belong to its namespaces alone. */
  readonly paths?: readonly string[] | undefined;
}

export type Permission = (typeof permissionNames)[number];

/** Who may do what, from the configuration. Without a grant the answer is no. */
export interface Permissions {
  /** Whether a grant gives the right in this scope. A missing namespace or path is not checked. */
  allows(actor: Actor, permission: Permission, scope: Scope): boolean;
  /** Throws not-permitted, with whom to ask. */
  require(actor: Actor, permission: Permission, scope: Scope): void;
  /** Throws not-permitted unless one grant gives the right over everything that this freeze would stop. */
  requireForFreeze(actor: Actor, permission: Permission, scope: FreezeScope): void;
  /** Who has the right over all of it. The text is empty if nobody has. */
  whoMay(permission: Permission, scope: FreezeScope): Message;
}

/** What a command works on: the path of a secret, and the namespace of the ExternalSecret that names it. */
export interface Scope {
  readonly namespace?: Namespace;
  readonly path?: VaultPath;
  /** Instead of a path: a password that Vault itself sets in a database. */
  readonly role?: StaticRole;
}

/** What the cluster knows about a path. Both throw cache-not-ready. */
export interface PathReaders {
  /** Every ExternalSecret that could read it, through any store. */
  possibleReadersOf(path: VaultPath): readonly ObjectName[];
  /** Every ExternalSecret that reads the role's password. */
  readersOfRole(role: StaticRole): readonly ObjectName[];
  /** Namespaces of the Flux sources an ExternalSecret comes from; empty unless it is as approved in Git. */
  sourceNamespaces(secret: ObjectName): readonly Namespace[];
}

/** Every right, as named in the configuration. */
export const permissionNames = [
  'read',
  'rotate',
  'set',
  'sync',
  'policy',
  'inspect',
  'freeze',
  'thaw',
  'snapshot',
  'confirm',
  'propose',
  'remove',
  'lease',
] as const;

/** Names from earlier releases that a configuration may still use. */
export const renamedPermissions = { attest: 'confirm' } as const satisfies Readonly<
  Record<string, Permission>
>;
