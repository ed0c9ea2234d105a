/**
 * Helps a batch span all configured Vault mounts: chooses the mounts to search, and gives secrets unambiguous names.
 */

import { uniqueHolders } from '../../../changes/delivery/other-holders.ts';
import { type OtherHolder, unverifiableHolder } from '../../../changes/delivery/state.ts';
import { errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import { isInFocus, locate } from '../../../core/names/locate.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { clustersOfMount, mountOf, viewOfMount } from '../../../core/ports/fleet.ts';
import { unreachableCluster } from '../../../core/ports/other-holders.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { RequestContext, View } from '../../../engine/operation.ts';
import { appliesInCluster, type FreezeScope, scopeParts } from '../../../engine/permissions/freeze-scope.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';

/**
 * Returns a request context for each Vault mount that the scopes cover and whose caches are loaded, in rollout order.
 * `unreachable` lists the clusters in the scopes for which the bot has no current data.
 */
export function mountsToSearch(
  context: RequestContext,
  scopes: readonly FreezeScope[],
): { readonly contexts: readonly RequestContext[]; readonly unreachable: readonly OtherHolder[] } {
  const { fleet, actor } = context;
  for (const scope of scopes) assertKnownCluster(fleet.clusters, scope);
  const isInScope = (cluster: string): boolean => scopes.some((scope) => appliesInCluster(scope, cluster));
  const views = fleet.mounts
    .filter((mount) => clustersOfMount(fleet, mount).some(isInScope))
    .map((mount) => fleet.viewOf(viewOfMount(mount)));
  const loaded = views.filter(({ cluster }) => cluster.health().ready);
  const unreachable = views.flatMap(({ cluster }) => {
    const { unreachable: names = [], problemByCluster } = cluster.health();
    return names.filter(isInScope).map((name) => unreachableCluster(name, problemByCluster?.get(name) ?? ''));
  });
  return {
    // If no mount is loaded, return them all, so that planning fails with an error that says why.
    contexts: (loaded.length > 0 ? loaded : views).map((view) => ({
      ...context,
      ...view,
      secrets: secretsIn(view, actor),
    })),
    unreachable: uniqueHolders(unreachable.map(unverifiableHolder)),
  };
}

function assertKnownCluster(clusters: readonly string[], scope: FreezeScope): void {
  const named = scopeParts(scope).cluster;
  if (named === undefined || clusters.some((cluster) => appliesInCluster(scope, cluster))) return;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: `selecting the secrets in ${scope}`,
    problem: `no cluster matches ${named}`,
    next:
      clusters.length === 0
        ? 'The configuration lists no clusters.'
        : `The clusters are ${clusters.join(', ')}.`,
  });
}

/** Whether this ExternalSecret reads from the given Vault mount. False while its cluster's cache isn't loaded. */
function hasSecret({ secretSync }: View, secret: Pick<SyncedSecret, 'namespace' | 'name'>): boolean {
  try {
    return secretSync.externalSecret(secret) !== undefined;
  } catch (error) {
    if (!isKnownError(error, 'cache-not-ready')) throw error;
    return false;
  }
}

/** Whether all the values of an ExternalSecret come from the given Vault mount. */
export function suppliesAllValues(view: View, secret: Pick<SyncedSecret, 'namespace' | 'name'>): boolean {
  if (!hasSecret(view, secret)) return false;
  const owners = view.secretSync.secretOwners(secret.namespace, secret.name);
  return !owners.some(({ name, hasOtherSources }) => name === secret.name && hasOtherSources === true);
}

/**
 * Returns a secret's name without its cluster, unless secrets of that name have different values in different
 * clusters or mounts. The short form is preferred because the name appears in suggested commands, and a cluster
 * prefix would limit them to that cluster.
 */
export function shortestName(context: RequestContext, secret: SyncedSecret): string {
  const { fleet, view, secrets } = context;
  const name = formatObjectName(secret);
  if (isInFocus(view, secret)) return name;
  const plain = { namespace: locate(view, secret).namespace, name: secret.name };
  const others = fleet.mounts.filter((mount) => mount !== mountOf(fleet, view));
  if (others.some((mount) => hasSecret(fleet.viewOf(viewOfMount(mount)), plain))) return name;
  try {
    return secrets.identify(formatObjectName(plain), 'read').name;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return name;
  }
}
