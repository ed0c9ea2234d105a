/** Looks up secrets and permissions across all Vault mounts, for use before a command has been routed to one mount. */

import { isKnownError } from '../core/errors.ts';
import type { Actor } from '../core/names.ts';
import type { View } from '../engine/operation.ts';
import type { DefaultView } from '../engine/views.ts';
import type { Permission } from '../permissions/permissions.ts';
import { secretsIn } from '../permissions/visible-secrets.ts';
import { viewOfMount } from '../ports/fleet.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
import { routeTarget } from './route.ts';

/**
 * Returns the ports and permissions (the view) of each configured Vault mount. Their namespaces have a cluster
 * prefix. With one cluster and one mount, returns only `home`.
 */
export function mountViews(home: DefaultView): readonly View[] {
  const { fleet } = home;
  return fleet === undefined ? [home] : fleet.mounts.map((mount) => fleet.viewOf(viewOfMount(mount)));
}

/** Throws not-permitted unless the actor has the permission for something, in any cluster. */
export function requireSomewhere(home: DefaultView, actor: Actor, permission: Permission): void {
  if (mountViews(home).some(({ permissions }) => permissions.allows(actor, permission, {}))) return;
  home.permissions.require(actor, permission, {});
}

/** The secrets that the actor may read, in every mount whose clusters are loaded. Throws cache-not-ready if none is. */
export function secretsEverywhere(home: DefaultView, actor: Actor): readonly SyncedSecret[] {
  const views = mountViews(home);
  const loaded = views.filter(({ cluster }) => cluster.health().ready);
  const lists = (loaded.length > 0 ? loaded : views).map((view) => secretsIn(view, actor).all());
  return lists.length === 1 ? (lists[0] ?? []) : lists.flat();
}

/**
 * Returns the ports and permissions of the Vault mount that has this secret, so that a form can suggest its keys.
 * Returns `home` if the name is ambiguous or invalid.
 */
export function viewOfTarget(home: DefaultView, actor: Actor, target: string): View {
  const { fleet } = home;
  try {
    return fleet?.viewOf(routeTarget(fleet, { actor, target, permission: 'read' }).view) ?? home;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return home;
  }
}
