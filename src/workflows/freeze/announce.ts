/** Announces freezes and thaws in the alerts channel, wherever they were requested. */

import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { waitUntil } from '../../core/async/poll.ts';
import type { Card } from '../../core/cards/card.ts';
import type { Clock } from '../../core/clock.ts';
import { fallBackOn } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import type { ReplyTarget, Surface } from '../../core/ports/surface.ts';
import type { Role } from '../../engine/leader-election.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { Announcements } from './announced-freezes.ts';
import { frozenCard, thawedCard, unreadableCard } from './cards.ts';
import { Freeze, type FreezeStatus } from './state.ts';
import { Freezes } from './store.ts';

export interface AnnounceOptions {
  readonly freezes: Freezes;
  readonly records: RecordStore;
  readonly surface: Surface;
  readonly place: ReplyTarget;
  readonly role: () => Role;
  readonly clock: Clock;
  readonly log: Log;
  readonly freezeMs?: number;
}

const defaultIntervalMs = 3_000;

/**
 * Starts the loop in which the leader announces freezes. It records an announcement only after posting it. If the
 * leader dies in between, the freeze is announced twice, which is better than not at all.
 */
export function announceFreezes(options: AnnounceOptions): Loop {
  const announcements = new Announcements(options.records);
  return everyWhileLeading(options, {
    name: 'announcing freezes',
    everyMs: options.freezeMs ?? defaultIntervalMs,
    timeoutMs: 60_000,
    isLeader: () => options.role() === 'leader',
    work: (call) => announce(options, announcements, call),
  });
}

async function announce(options: AnnounceOptions, announcements: Announcements, call: Call): Promise<void> {
  const frozen = await options.freezes.readRecent();
  const announced = await announcements.read(call);
  const now = cardsOf(frozen);
  const gone = frozen.unreadable === true ? [] : announced.filter(({ key }) => !now.has(key));
  for (const { key, shown } of gone) {
    await options.surface.update(shown, endedCard(frozen, key), { final: true }, call).catch(ignoreRefusal);
    await announcements.update((all) => all.filter((each) => each.key !== key), call);
  }
  for (const [key, card] of now) {
    if (announced.some((each) => each.key === key)) continue;
    // Posting under a name that was used before edits the earlier message. That is safe for a freeze, whose key
    // includes its start time. But every unreadable freeze record has the same key, so its announcement gets no name,
    // to keep it from replacing an earlier one.
    const name = key === unreadableKey ? undefined : `freeze ${key}`;
    const shown = await options.surface.show(options.place, card, call, name);
    await announcements.update((all) => [...all, { key, shown: { ...shown } }], call);
  }
}

/** Waits briefly for the leader to announce a freeze. Returns false if it hasn't, or if that can't be checked. */
export async function waitForAnnouncement(
  context: Pick<AnnounceOptions, 'records' | 'clock'> & { readonly call: Call },
  freeze: Freeze,
  channel: string,
): Promise<boolean> {
  const announcements = new Announcements(context.records);
  const isAnnounced = async (): Promise<boolean> =>
    (await announcements.read(context.call)).some(
      ({ key, shown }) => key === keyOf(freeze) && shown['channel'] === channel,
    );
  return await waitUntil(context, { intervalMs: 500, timeoutMs: 2 * defaultIntervalMs }, isAnnounced).catch(
    fallBackTo(false, context.call),
  );
}

const unreadableKey = 'unreadable';

function cardsOf(frozen: FreezeStatus): ReadonlyMap<string, Card> {
  if (frozen.unreadable === true) return new Map([[unreadableKey, unreadableCard(frozen.rejected)]]);
  return new Map(frozen.freezes.map((freeze) => [keyOf(freeze), frozenCard(freeze)]));
}

function keyOf({ scope, since }: Freeze): string {
  return `${since} ${scope}`;
}

function endedCard(frozen: FreezeStatus, key: string): Card {
  const thawed =
    frozen.unreadable === true ? undefined : frozen.thawed.find(({ freeze }) => keyOf(freeze) === key);
  return thawedCard(thawed);
}

/** Someone may have deleted the message to edit, which must not block the other announcements. */
const ignoreRefusal = fallBackOn(['slack-refused'], undefined);
