/** Builds the machine-readable result fields that several read-only commands share. */

import { formatObjectName } from '../../../core/names/names.ts';
import type { Cluster } from '../../../core/ports/cluster.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { ResultEntry } from '../../../core/result/schema.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';

export function externalSecretFacts(secret: SyncedSecret): ResultEntry<'externalSecrets'> {
  return {
    name: formatObjectName(secret),
    ready: secret.ready.status === 'True',
    reason: secret.ready.reason,
    lastSyncAt: secret.refreshTime,
    paths: pathsOf(secret),
  };
}

type Source = ResultEntry<'unchecked'>;

/**
 * Lists the data sources that couldn't be checked: those set to true in `others`, and the cluster if its cache may be
 * out of date.
 */
export function uncheckedSources(
  cluster: Pick<Cluster, 'health'>,
  others: Partial<Record<Source, boolean>> = {},
): readonly Source[] {
  const { ready, problems } = cluster.health();
  const all = { cluster: !ready || problems.length > 0, ...others };
  return (Object.keys(all) as Source[]).filter((source) => all[source] === true);
}
