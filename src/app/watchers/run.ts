/** Runs the background tasks, and the election of the bot pod that leads them. */

import { timeoutSignal } from '../../core/async/timer.ts';
import { type DailyHours, isWithin } from '../../core/time.ts';
import { Leadership, type LeadershipOptions, type Role } from '../../engine/leader-election.ts';
import { everyWhileLeading, type Loop, supervise } from '../../engine/loops.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { BackgroundTask, Leading, Readings, Watcher } from '../../features/tasks.ts';

export interface Watch {
  /** Descriptions of the current problems. Empty if healthy. */
  problems(): readonly string[];
  role(): Role;
  /** The latest readings for metrics, from memory. */
  readings(): Readings;
  /** Stops the loops and releases the leadership. Never throws. */
  close(): Promise<void>;
}

export interface WatchOptions extends LeadershipOptions {
  readonly records: RecordStore;
  /** The hours in which users get only urgent notifications. */
  readonly quietHours?: DailyHours | undefined;
  tasks(leading: Leading): readonly BackgroundTask[];
}

const closeTimeoutMs = 2_000;

/**
 * Runs the watchers while this bot pod is the leader, or while no leader can be elected. Never throws: see
 * `problems`.
 */
export function startWatch(options: WatchOptions): Watch {
  const { quietHours, clock } = options;
  const leadership = new Leadership(options);
  const role = (): Role => leadership.role();
  const isQuiet = (): boolean => quietHours !== undefined && isWithin(clock.now(), quietHours);
  const watching = options
    .tasks({
      owner: options.owner,
      predecessor: () => leadership.predecessor(),
      role,
      isQuiet,
      isLeader: () => role() === 'leader',
      installation: () => leadership.installation(),
      apiServerOutage: () => leadership.outage(),
    })
    .map((task): Watcher => ('loops' in task ? task : { loops: () => [task] }));
  const election = { name: 'leader election', run: (signal: AbortSignal) => leadership.run(signal) };
  const electionLoops = supervise([election], options);
  const loops = supervise([signatureRenewal(options), ...watching.flatMap((each) => each.loops())], options);
  return {
    problems() {
      const electionProblem = leadership.problem();
      const all = [
        ...electionLoops.problems(),
        ...loops.problems(),
        ...watching.flatMap((each) => each.problems?.() ?? []),
      ];
      return [...new Set(electionProblem === undefined ? all : [...all, electionProblem])];
    },
    role,
    readings: () => Object.assign({}, ...watching.map((each) => each.readings?.())) as Readings,
    async close() {
      await loops.close();
      await Promise.all(watching.map(async (each) => each.flush?.(timeoutSignal(closeTimeoutMs))));
      // Give up the leadership only after flushing. Only this pod knows which messages it has posted, so it must save
      // them before the next leader takes over.
      await electionLoops.close();
      await leadership.stepDown(timeoutSignal(closeTimeoutMs));
    },
  };
}

const signaturePollMs = 5 * 60_000;

/**
 * Re-signs stored records with the current signing key, which is the first one listed. An old key can therefore be
 * removed a few minutes after a new one is added above it. Every bot pod runs this.
 */
function signatureRenewal(options: WatchOptions): Loop {
  return everyWhileLeading(options, {
    name: 'signature renewal',
    everyMs: signaturePollMs,
    timeoutMs: 60_000,
    isLeader: () => true,
    work: (call) => options.records.renewSignatures(call),
  });
}
