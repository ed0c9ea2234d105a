/** Finds the view for a certificate whose name has no cluster. Certificates don't belong to any Vault mount. */

import { clusterOf } from '../core/cluster-names.ts';
import { formatObjectName } from '../core/names.ts';
import { certificatesNamed, onlyCertificateOf } from '../permissions/visible-certificates.ts';
import { viewOfMount } from '../ports/fleet.ts';
import type { CommandContext } from './command.ts';
import type { Route } from './route.ts';

/** Undefined if no cluster has such a certificate, or if there is nothing to choose. Throws ambiguous-secret. */
export async function routeCertificate(
  { fleet, actor, call }: Pick<CommandContext, 'fleet' | 'actor' | 'call'>,
  target: string | undefined,
): Promise<Route | undefined> {
  if (fleet === undefined || fleet.mounts.length < 2) return undefined;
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
