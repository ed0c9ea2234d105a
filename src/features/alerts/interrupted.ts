/** Adds the changes that an outage may have interrupted to its all-clear. */

import { LRUCache } from 'lru-cache';
import type { Call } from '../../core/async/call.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Action, Card } from '../../core/cards/card.ts';
import type { Clock } from '../../core/clock.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { plural } from '../../core/text.ts';
import type { MetadataCache } from '../../keys/catalog/metadata-cache.ts';
import { findUnfinishedChanges } from '../../keys/catalog/unfinished-changes.ts';
import { hadEmergency, type SealIncident } from '../../workflows/health/seal-state.ts';
import { showTodoAction } from './cards.ts';
import { listNames } from './failure/incidents.ts';
import type { LinkIncident } from './link/incidents.ts';
import { affectsSecret } from './link/scope.ts';

/** An outage that is over. Its times are in milliseconds since 1970. */
interface PastOutage {
  readonly from: number;
  readonly to: number;
  readonly affects: (secret: SyncedSecret) => boolean;
}

export interface ChangeSource {
  /** Returns the secrets of one mount that need a sync. Throws only the call's abort reason. */
  readonly interruptedBy: (
    outage: PastOutage,
    call: Call,
  ) => Promise<{ readonly targets: readonly string[]; readonly isComplete: boolean }>;
}

export function pastSealOutage(incident: SealIncident): PastOutage | undefined {
  const { severity, since, calmSince, resync } = incident;
  const end = resync?.since ?? calmSince;
  if (!hadEmergency(incident) || severity === 'emergency' || end === undefined) return undefined;
  return { from: Date.parse(since), to: Date.parse(end), affects: () => true };
}

export function pastLinkOutage({
  link,
  since,
  calmSince,
  unprovenSince,
}: LinkIncident): PastOutage | undefined {
  const { problem, lastRefresh } = link;
  const end = calmSince ?? unprovenSince;
  if (end === undefined || problem.code === 'certificate-expiring') return undefined;
  const affects = (secret: SyncedSecret): boolean => affectsSecret(link, secret);
  // A stuck controller is only noticed once a refresh is due.
  const stuckSince = problem.code === 'overdue' && lastRefresh ? lastRefresh : Number.POSITIVE_INFINITY;
  return { from: Math.min(Date.parse(since), stuckSince), to: Date.parse(end), affects };
}

/** An all-clear waits this long for each pass over Vault's metadata. A later edit adds the rest. */
const waitMs = 500;

/** Implements `interruptedBy` for the secrets of one mount. */
export async function findInterruptedChanges(
  { metadataCache, clock }: { readonly metadataCache: Pick<MetadataCache, 'catalog'>; readonly clock: Clock },
  secrets: readonly SyncedSecret[],
  outage: PastOutage,
  call: Call,
): ReturnType<ChangeSource['interruptedBy']> {
  const cached = await metadataCache.catalog(secrets.filter(outage.affects), call, { waitMs });
  const names = findUnfinishedChanges(cached, outage);
  // Another pod may have verified a change since this one cached its path.
  const suspects = secrets.filter((secret) => names.includes(formatObjectName(secret)));
  const fresh = await metadataCache.catalog(suspects, call, { waitMs, maxAgeMs: clock.now() - outage.to });
  return {
    targets: findUnfinishedChanges(fresh, outage),
    isComplete: cached.unread.size + fresh.unread.size === 0,
  };
}

export class InterruptedChanges {
  readonly #mounts: readonly ChangeSource[];
  /** The outages in which a whole pass found nothing. A later pass that Vault doesn't answer doesn't take that back. */
  readonly #checked = new LRUCache<string, true>({ max: 50 });

  constructor(mounts: readonly ChangeSource[]) {
    this.#mounts = mounts;
  }

  /** Undefined if there is nothing to add. */
  async addTo(card: Card, outage: PastOutage | undefined, call: Call): Promise<Card | undefined> {
    if (outage === undefined) return undefined;
    const found = await Promise.all(this.#mounts.map((mount) => mount.interruptedBy(outage, call)));
    const targets = [...new Set(found.flatMap((each) => each.targets))].toSorted();
    const key = `${outage.from} ${outage.to}`;
    const isComplete = found.every((each) => each.isComplete);
    if (isComplete) this.#checked.set(key, targets.length === 0 || undefined);
    return withChanges(card, targets, isComplete || this.#checked.has(key));
  }
}

const maxButtons = 4;

/** Each button shows the plan of a sync first, which then runs with the grants of the user who pressed it. */
function withChanges(card: Card, targets: readonly string[], isComplete: boolean): Card | undefined {
  const { state, lines = [], actions = [] } = card;
  const unchecked = [
    'Couldn’t check every secret for interrupted changes. To find them, run ',
    botCommand('secret todo'),
  ];
  const checked = isComplete ? card : { ...card, lines: [...lines, unchecked] };
  if (targets.length === 0) return isComplete ? undefined : checked;
  const finish = (target: string): Action => ({
    label: targets.length === 1 ? 'Finish the change' : `Finish ${target}`,
    command: botCommand('secret sync', { target }).with({ plan: 'ask' }),
  });
  return {
    ...checked,
    state: state === 'success' ? 'warning' : state,
    lines: [
      // A change may have ended unverified for another reason, so the outage isn't blamed.
      `Around the time of the outage, ${plural(targets.length, 'a change', 'changes')} to ${listNames(targets, 10)} remained unverified. Some apps may have the new value while others still have the old one.`,
      ...(checked.lines ?? []),
    ],
    actions: [
      ...targets.slice(0, maxButtons).map(finish),
      ...(targets.length > maxButtons ? [showTodoAction] : []),
      ...actions,
    ],
  };
}
