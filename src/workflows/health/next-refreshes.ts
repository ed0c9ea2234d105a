/** Predicts which ExternalSecrets will fail next while Vault is unavailable. */

import { formatObjectName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { parseDuration } from '../../core/time.ts';
import type { SecretsDue } from './seal-state.ts';

const hourMs = 3_600_000;

/** Finds the ExternalSecrets that will need Vault next, from their last refresh times and intervals. */
export function nextRefreshes(secrets: readonly SyncedSecret[], now: number): SecretsDue {
  const all = secrets
    .flatMap((secret) => {
      const at = nextRefreshAt(secret);
      return at === undefined ? [] : [{ name: formatObjectName(secret), at }];
    })
    .toSorted((a, b) => a.at - b.at || (a.name < b.name ? -1 : 1));
  const coming = all.filter(({ at }) => at > now);
  const within = coming.filter(({ at }) => at <= now + hourMs).length;
  const next = coming.slice(0, 3).map(({ name, at }) => ({ name, at: new Date(at).toISOString() }));
  return { next, more: Math.max(0, within - next.length), past: all.length - coming.length };
}

/** The latest time that `Date` supports. */
const maxDateMs = 8.64e15;

function nextRefreshAt({ refreshPolicy, refreshInterval, refreshTime }: SyncedSecret): number | undefined {
  const interval = parseDuration(refreshInterval);
  const at = Date.parse(refreshTime ?? '') + interval;
  return refreshPolicy === 'Periodic' && interval > 0 && at <= maxDateMs ? at : undefined;
}
