/** Selects the freezes that a user may see. A freeze's scope names secrets, and its reason may describe a leak. */

import { isKnownError } from '../../core/errors.ts';
import type { QualifiedNamespace, VaultPath } from '../../core/names/names.ts';
import { count, plural } from '../../core/text.ts';
import type { RequestContext } from '../../engine/operation.ts';
import {
  blocksAnyOf,
  enforcedScope,
  everything,
  type FreezeScope,
  scopeParts,
} from '../../engine/permissions/freeze-scope.ts';
import { secretsIn } from '../../engine/permissions/visible-secrets.ts';
import { mountViews } from '../../engine/views.ts';
import type { Freeze } from './state.ts';
import { freezableNames } from './touched-clusters.ts';

export type FreezeViewer = Pick<RequestContext, 'actor' | 'fleet'>;

/** The viewer's permissions and secrets in one Vault mount. */
type MountViewer = Pick<RequestContext, 'actor' | 'permissions' | 'secrets'>;

/**
 * Returns a test for whether the viewer may see a freeze. They may if it freezes everything, if one of their grants
 * includes its scope, or if it covers a secret that they can read.
 */
export function maySeeFreeze(viewer: FreezeViewer): (freeze: Freeze) => boolean {
  const { actor, fleet } = viewer;
  const viewers = mountViews(fleet).map((view) => ({
    actor,
    permissions: view.permissions,
    secrets: secretsIn(view, actor),
  }));
  let names: readonly string[] | undefined;
  return (freeze) => {
    const scope = enforcedScope(freeze.scope, fleet.clusters);
    if (scope === everything || viewers.some((each) => isGranted(each, scope))) return true;
    names ??= viewers.flatMap(readableNames);
    return blocksAnyOf(scope, names);
  };
}

/**
 * Returns the freezes that the viewer may see, and a line that says how many others there are. The viewer is told
 * that number because a hidden freeze can still block their write to a shared path.
 */
export function visibleFreezes(
  freezes: readonly Freeze[],
  viewer: FreezeViewer,
): { readonly visible: readonly Freeze[]; readonly hiddenLines: readonly string[] } {
  const visible = freezes.filter(maySeeFreeze(viewer));
  const hidden = freezes.length - visible.length;
  const line = `${count(hidden, 'freeze')} ${plural(hidden, 'applies', 'apply')} to secrets that you can’t see.`;
  return { visible, hiddenLines: hidden === 0 ? [] : [line] };
}

/**
 * Whether one of the viewer's grants to read, freeze or thaw includes the scope. A wildcard in the scope is compared
 * as plain text, so it only matches a wildcard in the grant.
 */
function isGranted({ actor, permissions }: MountViewer, scope: FreezeScope): boolean {
  const [first = '', ...rest] = scope.split('/');
  const path = rest.length === 0 ? undefined : (scopeParts(scope).pattern as VaultPath);
  return (['read', 'freeze', 'thaw'] as const).some((permission) =>
    permissions.allows(actor, permission, { namespace: first as QualifiedNamespace, path }),
  );
}

/**
 * Returns the namespaces, names and paths of the secrets that the viewer may read. Empty if the bot can't read the
 * cluster, so that nothing is revealed by mistake.
 */
function readableNames({ secrets }: MountViewer): readonly string[] {
  try {
    return secrets.all().flatMap((each) => freezableNames(each));
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return [];
  }
}
