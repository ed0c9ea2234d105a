/** Posts, finalizes or removes the message that shows an operation's card. */

import { isDeepStrictEqual } from 'node:util';
import { type Backoff, backoff } from '../core/async/backoff.ts';
import { type Call, within } from '../core/async/call.ts';
import { waitUntil } from '../core/async/poll.ts';
import type { Card } from '../core/cards/card.ts';
import type { Clock } from '../core/clock.ts';
import { describeUnknown, isKnownError } from '../core/errors.ts';
import type { Log, LogFields } from '../core/log.ts';
import type { Actor } from '../core/names/names.ts';
import type { CardChange, OperationSurface } from '../core/ports/surface.ts';
import type { JournalEntry } from './journal/entry.ts';
import type { Journal } from './journal/journal.ts';

export type EditFence = Pick<CardChange, 'isStillWanted' | 'onOutdated'>;

export interface CardOptions {
  /** The operation's id, which is used to find its message again. */
  readonly id: string;
  readonly surface: OperationSurface;
  readonly clock: Clock;
  readonly log: Log;
  /** Added to log lines. */
  readonly fields: LogFields;
}

const removeTimeoutMs = 60_000;

const removePauseMs = 1_000;

/**
 * Removes a duplicate card. If this pod posted a card but lost the journal before saving the card's reference, the
 * pod that took over posts another one, and ours would show work in progress forever.
 *
 * Our card is kept if the journal refers to it or no longer exists, because it may then be the operation's final
 * card. Retries for a minute while the other pod has posted no card, and while the API server or the surface is
 * unreachable. Never throws.
 */
export async function removeUnsavedCard(options: CardOptions, journal: Journal, call: Call): Promise<void> {
  if (journal.entry.messageRef === undefined || call.signal.aborted) return;
  await within(call, removeTimeoutMs, 'removing a card', async (limited) => {
    const context = { clock: options.clock, call: limited };
    await waitUntil(context, { intervalMs: removePauseMs }, () => tryToRemove(options, journal, limited));
    // The wait rejects at shutdown or on timeout. Each failure was already logged.
  }).catch(() => undefined);
}

/** Returns false if the attempt should be repeated. */
async function tryToRemove(
  { surface, log, fields }: CardOptions,
  journal: Journal,
  call: Call,
): Promise<boolean> {
  const { messageRef } = journal.entry;
  try {
    const saved = await journal.readStored(call);
    if (saved?.phase === 'working' && saved.messageRef === undefined) return false;
    const isOther = saved?.messageRef !== undefined && !isDeepStrictEqual(saved.messageRef, messageRef);
    if (isOther && messageRef !== undefined) await surface.remove(messageRef, call);
    return true;
  } catch (error) {
    log.warn({ ...fields, reason: describeUnknown(error) }, 'card not removed');
    // Retrying won't help with these.
    return isKnownError(error, 'slack-refused', 'record-rejected');
  }
}

const lastCardBackoff: Backoff = { initialMs: 1_000, maxMs: 60_000 };

/**
 * Shows the final card of an operation, by editing its message if it has one. While Slack is down, it retries until
 * the call is aborted. If Slack refuses the edit, this posts a new message. If Slack refuses that too, this gives up,
 * because an operation must end even if its message was deleted. Returns whether the card was shown. Throws the
 * call's abort reason.
 */
export async function showLastCard(
  { surface, clock, log, fields, id, fence }: CardOptions & { readonly fence: EditFence },
  { replyTo, continues = id, ...entry }: Pick<JournalEntry, 'replyTo' | 'messageRef' | 'continues'>,
  card: Card,
  call: Call,
): Promise<boolean> {
  let { messageRef } = entry;
  // A post with the name of an earlier one edits that message instead of creating a new one. If the message is
  // already known, a post only happens after Slack has refused to edit it, so the post must not have that name.
  const name = messageRef === undefined ? continues : undefined;
  for (let retry = 0; ; retry += 1) {
    try {
      if (messageRef === undefined) await surface.show(replyTo, card, call, name);
      else await surface.update(messageRef, card, { ...fence, final: true }, call);
      return true;
    } catch (error) {
      if (call.signal.aborted) throw call.signal.reason as Error;
      log.warn({ ...fields, reason: describeUnknown(error) }, 'last card not shown');
      const down = isKnownError(error, 'slack-unreachable');
      if (!down && messageRef === undefined) return false;
      if (down) await clock.sleep(backoff(lastCardBackoff, retry), call.signal);
      else messageRef = undefined;
    }
  }
}

/** The operation runs without a card if posting it takes longer than this. */
const firstCardTimeoutMs = 10_000;

/**
 * Posts an operation's first card, and saves the message reference. If Slack is down, the operation runs without a
 * card, and only the final card is retried until Slack is back. Never throws.
 */
export async function showFirstCard(
  { surface, log, fields, id }: CardOptions,
  journal: Journal,
  card: Card,
  call: Call,
): Promise<void> {
  const { replyTo, continues = id } = journal.entry;
  try {
    const messageRef = await within(call, firstCardTimeoutMs, 'showing the card', (limited) =>
      surface.show(replyTo, card, limited, continues),
    );
    // Kept in memory first, so that this pod can reuse or remove the card if it loses the journal before the save.
    journal.updateUnsaved({ messageRef });
    journal.updateForReclaim({ messageRef });
    await journal.save({}, call);
  } catch (error) {
    if (!call.signal.aborted) log.warn({ ...fields, reason: describeUnknown(error) }, 'card not shown');
  }
}

/** Returns a reply for the thread under a card. The mention follows the title, or it would read as its subject. */
export function notificationOf({ state, title }: Card, ...people: readonly Actor[]): Card {
  return { state, title: [...[title].flat(), ' (cc', ...people.flatMap((person) => [' ', { person }]), ')'] };
}
