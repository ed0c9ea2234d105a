/** Posts the weekly reminder of overdue rotations. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log.ts';
import type { Role } from '../../engine/leader-election.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { RecordKind, RecordStore, StoredRecord } from '../../engine/records/records.ts';
import type { Cluster } from '../../ports/cluster.ts';
import type { SecretSync } from '../../ports/secret-sync.ts';
import type { ReplyTarget, Surface } from '../../ports/surface.ts';
import { MetadataCache } from './metadata-cache.ts';
import { reminderCard } from './reminder-cards.ts';
import { type WeeklySchedule, weeklySlot } from './reminder-slot.ts';

export interface ReminderOptions {
  readonly metadataCache: MetadataCache;
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'externalSecrets'>;
  readonly records: RecordStore;
  readonly surface: Surface;
  readonly place: ReplyTarget;
  readonly weekly: WeeklySchedule;
  readonly role: () => Role;
  readonly clock: Clock;
  readonly log: Log;
  readonly checkIntervalMs?: number;
  /**
   * Distinguishes this Vault mount's record of the last reminder from those of other mounts. Undefined for the main
   * mount.
   */
  readonly instance?: string | undefined;
}

export const defaultCheckIntervalMs = 60_000;

/**
 * Posts one message a week that lists the overdue rotations, if there are any. Only the leader posts. It first claims
 * the week in a Lease, so that two bot pods never post the same list. If it dies between claiming and posting, that
 * week's list is lost, and the next list includes everything again. A new installation waits for its first weekly
 * slot.
 */
export function remindOfOverdueRotations(options: ReminderOptions): Loop {
  return everyWhileLeading(options, {
    name: 'rotation reminders',
    everyMs: options.checkIntervalMs ?? defaultCheckIntervalMs,
    timeoutMs: reminderTimeoutMs,
    isLeader: () => options.role() === 'leader',
    work: (call) => remindOncePerWeek(options, call),
  });
}

/** Allows enough time to read ten thousand paths and post the list. */
export const reminderTimeoutMs = 5 * 60_000;

/** The weekly slot of the last reminder, or an empty string. */
export const lastReminder: RecordKind<string> = {
  role: 'reminders',
  schema: z.string().max(10),
  replacesUnsigned: true,
};

async function remindOncePerWeek(options: ReminderOptions, call: Call): Promise<void> {
  const slot = weeklySlot(options.clock.now(), options.weekly);
  const reminders = options.records.of({ ...lastReminder, instance: options.instance });
  const last = await reminders.get(call);
  if (last?.record === slot || last?.rejected?.problem === 'unreadable') return;
  // Without a record, or with an unsigned one, treat this as a new installation: save the current week and post
  // nothing.
  if (last?.record === undefined) await reminders.save(last, slot, call);
  else if (options.cluster.health().ready) await postWeeklyList(options, last, slot, call);
}

const releaseTimeoutMs = 2_000;

async function postWeeklyList(
  options: ReminderOptions,
  last: StoredRecord<string | undefined>,
  slot: string,
  call: Call,
): Promise<void> {
  const report = await options.metadataCache.overdue(options.secretSync.externalSecrets(), call, {
    maxAgeMs: 0,
  });
  // Vault is sealed or unreachable: try again later.
  if ((report.checked === 0 && report.unreadable > 0) || options.role() !== 'leader') return;
  const reminders = options.records.of({ ...lastReminder, instance: options.instance });
  // The result is undefined if another bot pod claimed the week first.
  const claimed = await reminders.change(last, slot, call);
  if (claimed === undefined || report.overdue.length === 0) return;
  try {
    const card = reminderCard(report, options.clock.now());
    const unseen = (options.cluster.health().unseen ?? []).map(
      (name) => `Cluster ${name} is unavailable, so its secrets may be missing from this list.`,
    );
    await options.surface.show(options.place, { ...card, lines: [...(card.lines ?? []), ...unseen] }, call);
    options.log.info({ count: report.overdue.length }, 'rotation reminders posted');
  } catch (error) {
    // Release the claim so that the reminder is retried, either by this process or by the next leader.
    const releaseCall = { ...call, signal: AbortSignal.timeout(releaseTimeoutMs) };
    await reminders.change(claimed, last.record ?? '', releaseCall);
    throw error;
  }
}
