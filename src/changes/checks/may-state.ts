/** Decides who may make a statement that lifts a question about a path's key for everyone. */

import { everyNamespace, type VaultPath } from '../../core/names/names.ts';
import { isFullyVisible } from '../../core/ports/cluster.ts';
import { isFromTerminal } from '../../engine/records/signature.ts';
import type { PlanContext } from '../delivery/plan/context.ts';

type Context = Pick<PlanContext, 'permissions' | 'actor' | 'secretSync' | 'cluster'>;

/** Threat: one team's answer, or an agent's, gives up a value on which another team's app depends. */
export function mayMakeStatement(context: Context, path: VaultPath): boolean {
  const { permissions, actor, secretSync, cluster } = context;
  const known = secretSync.readersOf(path).map(({ namespace }) => namespace);
  // A cluster that can't be seen may read the path in any namespace.
  const namespaces = isFullyVisible(cluster) && known.length > 0 ? known : [everyNamespace];
  return (
    !isFromTerminal(context, 'agent') &&
    namespaces.every((namespace) => permissions.allows(actor, 'policy', { namespace, path }))
  );
}
