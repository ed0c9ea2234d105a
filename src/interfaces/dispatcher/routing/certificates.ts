/**
 * Chooses where a command runs if its target is a certificate, named without a cluster. Commands always run in a
 * Vault mount, but certificates don't belong to one, so this picks a mount that the certificate's cluster reads.
 */

import { clusterOf } from '../../../core/names/cluster-prefix.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { viewOfMount } from '../../../core/ports/fleet.ts';
import { certificatesNamed, onlyCertificateOf } from '../../../engine/permissions/visible-certificates.ts';
import type { CommandContext } from '../command.ts';
import type { Route } from './route.ts';

/**
 * Returns undefined if no cluster has such a certificate, or if no search is needed because there is only one mount
 * or the name has a cluster. Throws ambiguous-secret if several certificates match.
 */
export async function routeCertificate(
  { fleet, actor, call }: Pick<CommandContext, 'fleet' | 'actor' | 'call'>,
  target: string | undefined,
): Promise<Route | undefined> {
  if (fleet.mounts.length < 2) return undefined;
  if (target === undefined || clusterOf(target) !== undefined) return undefined;
  const lists = await Promise.all(
    fleet.mounts.map(viewOfMount).map(async (view) => {
      const found = await certificatesNamed({ ...fleet.viewOf(view), actor, call }, target);
      return found.map((certificate) => ({ ...certificate, view }));
    }),
  );
  const distinct = [...Map.groupBy(lists.flat(), formatObjectName).values()].flatMap((same) =>
    same.slice(0, 1),
  );
  const only = onlyCertificateOf(target, distinct);
  return only && { view: only.view };
}
