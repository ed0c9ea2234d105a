/** Looks up secrets and permissions across all Vault mounts, for use before a command has been routed to one mount. */

import type { Actor } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { View } from '../../../engine/operation.ts';
import type { Permission } from '../../../engine/permissions/permissions.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import { loadedMountViews } from '../../../engine/views.ts';
import type { FoundTarget } from '../command.ts';
import { unlessRefused } from '../unless-refused.ts';
import { routeTarget } from './route.ts';

/** The secrets that the actor may read, in every mount whose clusters are loaded. Throws cache-not-ready if none is. */
export function secretsEverywhere(home: View, actor: Actor): readonly SyncedSecret[] {
  const lists = loadedMountViews(home.fleet).map((view) => secretsIn(view, actor).all());
  return lists.length === 1 ? (lists[0] ?? []) : lists.flat();
}

/**
 * Returns the ports and permissions of the Vault mount that has this secret, so that a form can suggest its keys.
 * Returns `home` if the name is ambiguous or invalid.
 */
export function viewOfTarget(home: View, actor: Actor, target: string): View {
  const { fleet } = home;
  const request = { actor, target, permission: 'read' } as const;
  return unlessRefused(() => fleet.viewOf(routeTarget(fleet, request).view)) ?? home;
}

/** Returns the secret with this name in whichever mount has it. Undefined if the name is unknown or ambiguous. */
export function findEverywhere(
  home: View,
  actor: Actor,
  target: string,
  permission: Permission = 'read',
): FoundTarget | undefined {
  return unlessRefused(() => {
    const view = viewOfTarget(home, actor, target);
    const found = secretsIn(view, actor).identify(target, permission).target;
    const mayHoldUpPod = view.workloads
      .unreadyWorkloads()
      .filter(({ namespace }) => namespace === found.namespace)
      .some(({ requires }) =>
        requires.some(({ secret, keys }) => secret === found.targetSecret && keys.length > 0),
      );
    return { ...found, mayHoldUpPod };
  });
}
