/** The guard against a restart of pods that may have the only copy of a Secret whose values Vault still lacks. */

import type { Call } from '../../../core/async/call.ts';
import { inNamespaces } from '../../../core/names/by-namespace.ts';
import { formatFullName, locateName, nameInView } from '../../../core/names/locate.ts';
import { formatObjectName, type ObjectName } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { WorkloadName } from '../../../core/ports/workloads.ts';
import type { View } from '../../../engine/operation.ts';
import { mountViews } from '../../../engine/views.ts';
import { isFailingSecret } from '../../../keys/selection/missing.ts';
import {
  type Guard,
  type GuardContext,
  type GuardFinding,
  unchecked,
} from '../../../workflows/gate/guard.ts';
import { findSign, secretOf } from '../move-in/signs.ts';
import { copyValuesAction } from '../offer/cards.ts';
import { findNeeds } from '../offer/needs.ts';

/** A restart affects all of a workload's Secrets, from any mount. */
export const movingSecret: Guard = async ({ restarts, syncs }, context) => {
  if (restarts.length === 0) return [];
  const restarted = new Set(restarts.map((each) => nameIn(context, each)));
  // A Secret that the change syncs either gets its values, or holds up the restart.
  const synced = new Set(syncs.map((each) => formatFullName(context.view, each)));
  const namespaces = restarts.map(({ namespace }) => locateName(context.view, namespace));
  try {
    const found = mountViews(context.fleet).flatMap((mount) =>
      inNamespaces(
        mount.secretSync.externalSecrets(),
        namespaces.map((each) => nameInView(mount.view, each)),
      )
        .filter((each) => isFailingSecret(each) && !synced.has(formatFullName(mount.view, each)))
        .filter(({ namespace, targetSecret }) =>
          mount.workloads
            .workloadsUsing(namespace, targetSecret)
            .some((each) => restarted.has(nameIn(mount, each))),
        )
        .map(async (reader) => {
          const sources = await findUncopied({ ...mount, call: context.call }, reader);
          return sources.map((secret) => findingOf(context, mount, reader, secret));
        }),
    );
    return (await Promise.all(found)).flat();
  } catch (error) {
    return unchecked(error, context);
  }
};

function nameIn({ view }: Pick<View, 'view'>, workload: WorkloadName): string {
  return `${workload.kind} ${formatFullName(view, workload)}`;
}

async function findUncopied(
  context: View & { readonly call: Call },
  reader: SyncedSecret,
): Promise<readonly ObjectName[]> {
  const { sources = [] } = (await findSign(context, secretOf(reader), reader)) ?? {};
  return sources.length > 0 && (await findNeeds(context, [reader])).length > 0 ? sources : [];
}

function findingOf(
  { actor }: GuardContext,
  { view, permissions }: View,
  reader: SyncedSecret,
  secret: ObjectName,
): GuardFinding {
  const finding = { code: 'restarts-moving-app', subject: formatFullName(view, secret) } as const;
  if (!permissions.allows(actor, 'read', { namespace: secret.namespace }))
    return { ...finding, names: ['a Secret in another namespace'] };
  const instead = copyValuesAction({ target: formatFullName(view, reader) });
  return { ...finding, names: [`the Secret ${formatObjectName(secret)}`], instead };
}
