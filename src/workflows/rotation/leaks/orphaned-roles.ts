/** Finds the leaked passwords of static roles that no ExternalSecret reads any more. */

import type { Call } from '../../../core/async/call.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { RoleName, VaultMount } from '../../../core/names/names.ts';
import { otherVaultName } from '../../../core/ports/fleet.ts';
import type { StaticRole } from '../../../core/ports/vault.ts';
import type { Fleet } from '../../../engine/operation.ts';
import { mountViews } from '../../../engine/views.ts';
import { hasLeakedPassword, type LeakedObject } from '../../../keys/leaks/leaked-objects.ts';

/** Deleting a role leaves its user in the database, so only a rotation in Vault or `mark-revoked` closes the leak. */
export async function findOrphanedRoles(
  fleet: Fleet,
  leaks: readonly LeakedObject[],
  call: Call,
): Promise<readonly LeakedObject[]> {
  const found: LeakedObject[] = [];
  for (const leak of leaks) {
    const role = roleOf(leak);
    const views = mountViews(fleet).filter(({ view }) => otherVaultName(fleet, view) === leak.vault);
    if (role === undefined || views.some(({ cluster }) => !cluster.health().ready)) continue;
    if (views.some(({ secretSync }) => secretSync.readersOfRole(role).length > 0)) continue;
    const status = await views[0]?.vault.staticRole(role, call).catch(fallBackTo(undefined, call));
    if (status === undefined || hasLeakedPassword(leak, status)) found.push(leak);
  }
  return found;
}

function roleOf({ kind, role = '' }: LeakedObject): StaticRole | undefined {
  const [first, last] = role.split('/static-creds/');
  const [mount, name] = [VaultMount.safeParse(first).data, RoleName.safeParse(last).data];
  return kind === 'static-role' && mount !== undefined && name !== undefined ? { mount, name } : undefined;
}
