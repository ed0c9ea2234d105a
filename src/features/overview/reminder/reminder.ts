/** Posts the weekly reminder of open work, and the warnings about expiring values. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { timeoutSignal } from '../../../core/async/timer.ts';
import type { Card } from '../../../core/cards/card.ts';
import { utcDate } from '../../../core/expiry-date.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { weeklySlot } from '../../../core/weekly-slot.ts';
import { everyWhileLeading, type Loop } from '../../../engine/loops.ts';
import type { RecordKind, StoredRecord } from '../../../engine/records/records.ts';
import { forgetDeliveredWrites } from '../../../keys/catalog/unrecorded-writes.ts';
import { findBlockingFreeze } from '../../../workflows/freeze/state.ts';
import type { WorkItem } from '../../../workflows/todo/items.ts';
import { updateLeakedPaths } from '../../../workflows/todo/orphaned-leaks.ts';
import { readAllWork } from '../../../workflows/todo/read.ts';
import {
  defaultCheckIntervalMs,
  type MountTaskOptions,
  mountTaskTimeoutMs,
} from '../../../workflows/todo/task-options.ts';
import { markWithheld, type WithheldContext } from '../../../workflows/todo/withheld.ts';
import { expiryWarningCard, type ReminderFacts, reminderCard, withGaps } from './cards.ts';

type ReminderOptions = MountTaskOptions & Pick<WithheldContext, 'gitops'>;

/**
 * Posts one message a week that lists the open work, if there is any. Only the leader posts. It first claims
 * the week in a Lease, so that two bot pods never post the same list. If it dies between claiming and posting, that
 * week's list is lost, and the next list includes everything again. A new installation waits for its first weekly
 * slot.
 */
export function remindOfOpenWork(options: ReminderOptions): Loop {
  return everyWhileLeading(options, {
    name: 'rotation reminders',
    everyMs: options.checkIntervalMs ?? defaultCheckIntervalMs,
    timeoutMs: mountTaskTimeoutMs,
    isLeader: () => options.role() === 'leader',
    async work(call) {
      const { clock, weekly, instance } = options;
      await remindOnce(
        options,
        { instance, slot: weeklySlot(clock.now(), weekly), cardOf: reminderCard },
        call,
      );
      const daily = {
        instance: `${instance ?? 'main'}-expiry`,
        slot: utcDate(clock.now()),
        cardOf: expiryWarningCard,
      };
      await remindOnce(options, daily, call);
    },
  });
}

/** The slot (a date) of the last reminder, or an empty string. */
export const lastReminder: RecordKind<string> = {
  name: 'reminders',
  schema: z.string().max(10),
  replacesUnsigned: true,
};

interface Reminder {
  readonly instance: string | undefined;
  readonly slot: string;
  /** Returns undefined if there is nothing to say. */
  readonly cardOf: (items: readonly WorkItem[], facts: ReminderFacts) => Card | undefined;
}

async function remindOnce(options: ReminderOptions, reminder: Reminder, call: Call): Promise<void> {
  const { slot, instance } = reminder;
  const reminders = options.records.of({ ...lastReminder, instance });
  const last = await reminders.get(call);
  if (last?.record === slot || last?.rejected?.problem === 'unreadable') return;
  // Without a record, or with an unsigned one, treat this as a new installation: save the current slot and post
  // nothing.
  if (last?.record === undefined) await reminders.save(last, slot, call);
  else if (options.cluster.health().ready) await post(options, last, reminder, call);
}

const releaseTimeoutMs = 2_000;

async function post(
  options: ReminderOptions,
  last: StoredRecord<string | undefined>,
  { slot, instance, cardOf }: Reminder,
  call: Call,
): Promise<void> {
  const { open, catalog, gaps } = await readAllWork(options, call, {
    maxAgeMs: 0,
  });
  // Vault is sealed or unreachable: try again later.
  if ((catalog.checked === 0 && catalog.unreadable > 0) || options.role() !== 'leader') return;
  const { records, metadataCache, clock } = options;
  await updateLeakedPaths({ records, leakedPaths: metadataCache.leakedPaths }, open, { ...options, call });
  await forgetDeliveredWrites(records, catalog, call);
  const items = await markWithheld({ gitops: options.gitops, call }, open);
  const frozen = await options.freezes.readRecent();
  const freezeOf: ReminderFacts['freezeOf'] = (item) =>
    findBlockingFreeze(frozen, () => touchedBy(item), options.fleet.clusters);
  const reminders = records.of({ ...lastReminder, instance });
  // The result is undefined if another bot pod claimed the slot first.
  const claimed = await reminders.change(last, slot, call);
  const { record: lastSlot = '' } = last;
  const card = cardOf(items, { now: clock.now(), slot, lastSlot, hasGaps: gaps.length > 0, freezeOf });
  if (claimed === undefined || card === undefined) return;
  try {
    await options.surface.show(
      options.place,
      withGaps(card, gaps, options.cluster.health().unreachable),
      call,
    );
    options.log.info({ count: open.length }, 'rotation reminders posted');
  } catch (error) {
    // Release the claim so that the reminder is retried, either by this process or by the next leader.
    const releaseCall = { ...call, signal: timeoutSignal(releaseTimeoutMs) };
    await reminders.change(claimed, lastSlot, releaseCall);
    throw error;
  }
}

function touchedBy({ path, target, readers }: WorkItem): readonly string[] {
  return [target, path ?? [], readers.flatMap((each) => [each.namespace, formatObjectName(each)])].flat();
}
