/** Decides what a name without a cluster means if several clusters have an ExternalSecret with that name. */

import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { locate, locateName, noFocus } from '../../core/names/locate.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';

/**
 * Returns the ExternalSecrets that have this one's namespace and name, from all clusters that read the same Vault
 * mount, in rollout order.
 */
export function namesakesOf(secretSync: SecretSync, secret: SyncedSecret): readonly SyncedSecret[] {
  const { cluster, namespace } = locate(noFocus, secret);
  if (cluster === undefined) return [secret];
  return secretSync
    .secretOwners(namespace, secret.name)
    .flatMap((owner) => (owner.name === secret.name ? (secretSync.externalSecret(owner) ?? []) : []));
}

/**
 * If these ExternalSecrets all read the same paths and roles, they are treated as one secret, and the first is
 * returned. Otherwise throws ambiguous-secret, which offers one ExternalSecret from each group with the same sources.
 */
export function oneSecretOf(namesakes: readonly SyncedSecret[]): SyncedSecret | undefined {
  const groups = [...Map.groupBy(namesakes, sourcesOf).values()];
  if (groups.length < 2) return namesakes[0];
  throw differentPerCluster(groups.flatMap((group) => group.slice(0, 1).map(formatObjectName)));
}

/**
 * Returns a string that is equal for ExternalSecrets that get the same values. With a dynamic role, each
 * ExternalSecret gets its own credentials, so the string then includes the namespace with its cluster.
 */
function sourcesOf({ namespace, reads, staticRoles = [], dynamicRoles }: SyncedSecret): string {
  const paths = [...new Set(reads.map(({ path }) => path))].toSorted();
  return JSON.stringify([paths, staticRoles, dynamicRoles && namespace]);
}

export function differentPerCluster(candidates: readonly string[]): ChatelaineError {
  const { name } = locateName(noFocus, candidates[0] ?? '');
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${name}`,
    problem: `each cluster has its own value for ${name} (${candidates.join(', ')})`,
    next: 'Choose a cluster.',
    candidates,
    argument: 'target',
  });
}
