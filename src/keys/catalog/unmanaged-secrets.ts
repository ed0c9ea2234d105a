/** Finds the ExternalSecrets that read none of the configured mounts, and says why. */

import { formatObjectName } from '../../core/names/names.ts';
import { listSome } from '../../core/ports/doctor.ts';
import type { OtherExternalSecret, SecretSync } from '../../core/ports/secret-sync.ts';
import { count } from '../../core/text.ts';

/** The mounts of different Vaults give different reasons for one ExternalSecret. The first of these is the most exact. */
const reasons: Readonly<Record<OtherExternalSecret['reason'], string>> = {
  'other-mount': 'the Vault mount isn’t in Chatelaine’s configuration',
  'kv-v1': 'the store uses version 1 of the KV secrets engine',
  'other-vault': 'the store’s URL or Vault namespace isn’t in Chatelaine’s configuration',
  'other-provider': 'the store’s provider isn’t Vault or OpenBao',
  'store-missing': 'the store doesn’t exist',
  'no-store': 'no value comes from a secret store',
};

/** `views` must have every mount whose clusters are loaded. Uses only caches. Throws cache-not-ready. */
export function findUnmanagedSecrets(
  views: readonly { readonly secretSync: Pick<SecretSync, 'externalSecrets' | 'otherExternalSecrets'> }[],
): readonly OtherExternalSecret[] {
  const others = views.flatMap(({ secretSync }) => secretSync.otherExternalSecrets());
  if (others.length === 0) return [];
  const seen = new Set(views.flatMap(({ secretSync }) => secretSync.externalSecrets().map(formatObjectName)));
  return Object.keys(reasons)
    .flatMap((reason) => others.filter((each) => each.reason === reason))
    .filter((each) => !seen.has(formatObjectName(each)) && seen.add(formatObjectName(each)));
}

/** Returns one sentence for each reason. */
export function describeUnmanaged(secrets: readonly OtherExternalSecret[]): readonly string[] {
  return [...Map.groupBy(secrets, ({ reason }) => reason)].map(([reason, group]) => {
    const names = listSome(group.map(formatObjectName).toSorted());
    return `Chatelaine doesn’t manage ${count(group.length, 'ExternalSecret')} (${names}), because ${reasons[reason]}.`;
  });
}
