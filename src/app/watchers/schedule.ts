/** Starts the nightly rotations. */

import type { Call } from '../../core/async/call.ts';
import { errorCard } from '../../core/cards/error-card.ts';
import { commandExample } from '../../core/cards/message.ts';
import { errorBeforeChange, isKnownError } from '../../core/errors.ts';
import type { Actor } from '../../core/names/names.ts';
import { listSome } from '../../core/ports/doctor.ts';
import { type ViewName, viewField } from '../../core/ports/fleet.ts';
import type { ReplyTarget } from '../../core/ports/surface.ts';
import type { Loop } from '../../engine/loops.ts';
import { openStoredView } from '../../engine/views.ts';
import type { TaskContext } from '../../features/tasks.ts';
import { requestIdOf } from '../../interfaces/dispatcher/dispatcher.ts';
import type { SlackAdapter } from '../../interfaces/slack/connect.ts';
import { type OverdueRotation, preferredReader } from '../../keys/catalog/metadata-cache.ts';
import { hasOnlyAlertmanager } from '../../setup/config/schema/alerts.ts';
import { inMonthlyThread } from '../../workflows/rotation/schedule/monthly-thread.ts';
import { withReportedProblems } from '../../workflows/rotation/schedule/reported.ts';
import {
  runScheduledRotations,
  type ScheduledOutcome,
  type ScheduledRotationOptions,
  startDueRotations,
} from '../../workflows/rotation/schedule/schedule.ts';

interface ScheduleContext extends TaskContext {
  readonly slack: Pick<SlackAdapter, 'checkMember'> | undefined;
}

export function scheduleLoops(context: ScheduleContext): readonly Loop[] {
  const { configuration, channel, signals } = context;
  const { alerts } = configuration;
  if (alerts === undefined || channel === undefined) return [];
  const [first, ...later] = context.mounts.map(
    (mount): ScheduledRotationOptions => ({
      ...context,
      ...mount,
      hours: { ...alerts.autoRotation, zone: alerts.reminders.zone },
      data: { verify: async (call) => signals.dataWatchOf?.(mount.vaultName)?.verify(call) ?? false },
      rotate: (due, by, night, call) =>
        rotateDue(context, { due, by, night, place: channel.place, ...viewField(mount) }, call),
    }),
  );
  return first === undefined ? [] : [runScheduledRotations(first, ...later)];
}

interface DueRotations {
  /** In its stored form, because it becomes part of the journal and its ID. */
  readonly view?: ViewName;
  readonly due: readonly OverdueRotation[];
  /** The ID of the user who enabled scheduled rotation for these secrets. */
  readonly by: string;
  readonly night: string;
  readonly place: ReplyTarget;
}

/** Threat: someone with a terminal key, or who can edit Vault's metadata, schedules a rotation where the CLI may not. */
async function actorOf({ slack, configuration }: ScheduleContext, by: string): Promise<Actor> {
  const isTerminal = by === 'terminal';
  if (isTerminal && hasOnlyAlertmanager(configuration.alerts))
    return { id: by, name: 'the schedule', surface: 'terminal' };
  if (!isTerminal && slack !== undefined) return slack.checkMember(by);
  throw errorBeforeChange({
    code: 'not-permitted',
    activity: 'starting a scheduled rotation',
    problem: isTerminal
      ? 'the schedule was set from the CLI, which is only allowed without an alerts channel'
      : 'the schedule was set by a Slack user, and Slack is no longer configured',
    next: `Set each secret’s policy again, with ${commandExample('secret policy', { target: 'NAME', every: 'INTERVAL', auto: true })}.`,
  });
}

/**
 * Starts the due rotations with the current permissions of the user who scheduled them (`by`), if that user is still
 * a workspace member. If the start is refused, this says so once.
 */
async function rotateDue(
  context: ScheduleContext,
  { due, by, night, place, view }: DueRotations,
  call: Call,
): Promise<ScheduledOutcome> {
  const { operations, records, freezes, guards, surface, clock, log } = context;
  const store = { records, storedView: view, call, log };
  const requestId = requestIdOf(
    [night, by, ...(view === undefined ? [] : [view.vault, view.mount])].join(' '),
  );
  try {
    const actor = await actorOf(context, by);
    const settings = context.configuration.limits;
    const ports = openStoredView(context.fleet, view);
    return await startDueRotations(
      {
        ...ports,
        ...store,
        operations: inMonthlyThread({ ...store, operations }, night),
        freezes,
        guards,
        actor,
        requestId,
        replyTo: place,
        clock,
        settings,
      },
      due,
    );
  } catch (error) {
    if (!isKnownError(error)) throw error;
    log.warn(
      { requestId, actor: by, code: error.code, reason: error.problem },
      'nothing was rotated at night',
    );
    const names = listSome([...new Set(due.map(preferredReader))]);
    const card = errorCard(error, requestId, `The scheduled rotation of ${names} didn’t run`);
    const cause = `not started: ${error.code}`;
    await withReportedProblems(store, due, async (reported) => {
      if (!reported.hasCause(cause)) await surface.show(place, card, call);
      reported.add(due, cause);
    }).catch(() => undefined);
    return 'continue';
  }
}
