/**
 * The types with which each integration declares its Kubernetes permissions. The doctor's RBAC audit compares these
 * declarations with the permissions that the bot really has.
 */

export interface DeclaredPermissions {
  /** The permissions that the bot needs. A test checks that the Helm chart grants the same ones. */
  readonly needed: readonly NeededPermission[];
  /**
   * Permissions that give access to a Secret or to more permissions. If the bot has one of them that isn't also in
   * `needed`, the audit reports an error.
   */
  readonly dangerous: readonly DangerousPermission[];
}

/** A permission in RBAC terms. */
export interface NeededPermission {
  readonly group: string;
  /** Includes the subresource: `certificates/status`. */
  readonly resource: string;
  readonly verbs: readonly string[];
  /** Set if the permission is needed in only one of the bot's namespaces. Default: everywhere. */
  readonly only?: BotNamespace;
  /** Set if the bot works without the permission, but gives less complete answers or skips an integration. */
  readonly optional?: true;
  /** What happens without it, if no result depends on it. The doctor then only notes that it is missing. */
  readonly without?: string;
}

export interface DangerousPermission {
  readonly group: string;
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
}

/** The namespaces in which the bot has additional permissions. */
export type BotNamespace = 'own' | 'snapshots' | 'worker';

/** The names of the bot's namespaces. `snapshots` and `worker` are absent if they aren't configured. */
export type BotNamespaces = { readonly own: string; readonly snapshots?: string; readonly worker?: string };

export const anything: readonly string[] = ['*'];

export const readVerbs: readonly string[] = ['get', 'list', 'watch'];

export const writeVerbs: readonly string[] = ['create', 'update', 'patch'];

export const deleteVerbs: readonly string[] = ['delete', 'deletecollection'];
