/** Finds the failures that an outage of Vault doesn't explain, because they have a cause or an alert of their own. */

import { formatObjectName } from '../../../core/names/names.ts';
import type { Store, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { Chain } from '../decide.ts';
import { unresolvedLinks } from '../link/incidents.ts';
import { affectsSecret, affectsStore } from '../link/scope.ts';

export interface OwnCauses {
  readonly explainsSecret: (secret: SyncedSecret) => boolean;
  readonly explainsStore: (store: Store) => boolean;
}

export function findOwnCauses({ mounts, sync }: Pick<Chain, 'mounts' | 'sync'>): OwnCauses {
  const names = new Set(
    [...mounts.values()].flatMap(({ state, seen }) => [
      ...state.incidents
        .flatMap(({ calmSince, members }) => (calmSince ? [] : members))
        .map(({ name }) => name),
      ...(seen?.missing.keys() ?? []),
      ...(seen?.expected ?? []).map(formatObjectName),
      ...(seen?.failures ?? []).filter(({ bySeal }) => !bySeal).map(formatObjectName),
    ]),
  );
  // A webhook, an overdue refresh or a broken watch keeps no ExternalSecret failing.
  // Only the named SecretStore is certain. The resync identifies other stores from their earlier failure.
  const links = unresolvedLinks(sync)
    .filter(({ unprovenSince }) => unprovenSince === undefined)
    .map(({ link: { problem } }) => ({ problem }))
    .filter(({ problem }) => problem.code === 'controller-down' || problem.code === 'store-not-ready');
  return {
    explainsSecret: (secret) =>
      names.has(formatObjectName(secret)) || links.some((link) => affectsSecret(link, secret)),
    explainsStore: (store) => links.some((link) => affectsStore(link, store)),
  };
}
