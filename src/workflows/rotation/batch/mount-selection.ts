/** Selects a batch's secrets, paths and roles in each Vault mount. */

import type { KeyName, VaultPath } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { credentialsPath } from '../../../core/ports/vault.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import type { FreezeScope } from '../../../engine/permissions/freeze-scope.ts';
import { shortestName } from './mounts.ts';
import {
  type PlannedRole,
  type SelectedSecret,
  selectSecrets,
  targetsByPath,
  targetsByRole,
} from './selection.ts';

/** The secrets, paths and roles that the scopes select in one Vault mount. */
export interface MountSelection {
  readonly context: RequestContext;
  readonly selected: readonly SelectedSecret[];
  /** The scopes that select something here. */
  readonly matched: ReadonlySet<FreezeScope>;
  readonly paths: ReadonlyMap<VaultPath, string>;
  readonly roles: readonly PlannedRole[];
  /** The selected keys of each path. Absent if all are selected. */
  readonly keys?: ReadonlyMap<VaultPath, readonly KeyName[]>;
}

export function selectInMount(context: RequestContext, scopes: readonly FreezeScope[]): MountSelection {
  const byScope = scopes.map((scope) => ({ scope, found: selectSecrets(context, scope) }));
  const selected = byScope.flatMap(({ found }) => found);
  const matched = new Set(byScope.flatMap(({ scope, found }) => (found.length > 0 ? scope : [])));
  const nameOf = (secret: SyncedSecret): string => shortestName(context, secret);
  return {
    context,
    selected,
    matched,
    paths: targetsByPath(selected, nameOf),
    roles: targetsByRole(selected, nameOf),
  };
}

/**
 * Keeps each database role only in the first mount that selected it, so that it is rotated once. A role belongs to a
 * Vault server and not to a KV mount, so several mounts of that server can select it.
 */
export function withoutRepeatedRoles(selections: readonly MountSelection[]): readonly MountSelection[] {
  const seen = new Set<string>();
  return selections.map((selection) => {
    const keyOf = ({ role }: PlannedRole): string =>
      `${selection.context.view.vault} ${credentialsPath(role)}`;
    const roles = selection.roles.filter((each) => !seen.has(keyOf(each)));
    for (const each of roles) seen.add(keyOf(each));
    return { ...selection, roles };
  });
}
