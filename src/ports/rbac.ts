/** The terms in which each integration declares its Kubernetes permissions. */

/** The names of the bot's namespaces. `snapshots` is absent if no snapshot CronJob is configured. */
export type BotNamespaces = { readonly own: string; readonly snapshots?: string };

/** The namespaces in which the bot has additional permissions. */
export type BotNamespace = 'own' | 'snapshots';

export const anything = ['*'];

export const writeVerbs = ['create', 'update', 'patch'];

export interface Danger {
  readonly group: string;
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
}

export const readVerbs = ['get', 'list', 'watch'];

/** A permission in RBAC terms. */
export interface NeededRight {
  readonly group: string;
  /** Includes the subresource: `certificates/status`. */
  readonly resource: string;
  readonly verbs: readonly string[];
  /**
   * Set if the permission is needed only in the bot's own namespace, or only in the snapshot CronJob's. Default:
   * everywhere.
   */
  readonly only?: BotNamespace;
  /** Set if the bot works without the permission, but gives less complete answers or skips Flux or certificates. */
  readonly optional?: true;
}
