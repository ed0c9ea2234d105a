/** Runs the background watchers, such as alerts, scheduled rotation and pull request polling. */

import { type DailyTestOptions, dailyLoginTestLoops } from '../../changes/login-checks/daily.ts';
import {
  credentialDeletionLoops,
  type DeletionOptions,
} from '../../changes/operations/revocation/delete-disabled.ts';
import type { Call } from '../../core/async/call.ts';
import type { ReplyTarget, ThreadedSurface } from '../../core/ports/surface.ts';
import type { Vault } from '../../core/ports/vault.ts';
import { type DailyHours, isWithin } from '../../core/time.ts';
import { Leadership, type LeadershipOptions, type Role } from '../../engine/leader-election.ts';
import { everyWhileLeading, type Loop, supervise } from '../../engine/loops.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { remindDeletedPaths } from '../../features/proposals/watch/destroy-reminder.ts';
import type { ProposalWatchOptions } from '../../features/proposals/watch/options.ts';
import { ProposalWatch } from '../../features/proposals/watch/watch.ts';
import { type ErasureOptions, watchErasedRecords } from '../../features/todo/erased-records.ts';
import { warnOfGitTokenExpiry } from '../../features/todo/reminder/git-token.ts';
import { type AlertOptions, watchAlerts } from './alerts.ts';
import { type LostDataOptions, watchForLostData } from './lost-data.ts';
import type { NewEntryWatch } from './new-entries/watch.ts';
import { type Readings, unlessQuiet, type Watcher } from './watcher.ts';
import { type WelcomeOptions, welcomeAdmins } from './welcome.ts';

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
  /** Absent if there is no channel for alerts. */
  readonly alerts?: Omit<AlertOptions, 'role' | 'isQuiet' | 'records'>;
  /** Only used without `alerts`, which include it. */
  readonly lostData?: Pick<LostDataOptions, 'fleet' | 'surface' | 'place'>;
  /** Absent if there is no Git host. */
  readonly proposals?: Omit<ProposalWatchOptions, 'role' | 'isQuiet' | 'surface' | 'vault'> & {
    readonly surface: ThreadedSurface;
    readonly vault: Pick<Vault, 'mount' | 'metadata' | 'keys'>;
    readonly place?: ReplyTarget | undefined;
  };
  /** The hours in which users get only urgent notifications. */
  readonly quietHours?: DailyHours;
  /** One for each mount. */
  readonly erasures?: readonly ErasureOptions[];
  readonly deletions?: DeletionOptions | undefined;
  readonly loginTests?: DailyTestOptions | undefined;
  readonly newEntries?: NewEntryWatch | undefined;
  readonly welcome?: WelcomeOptions | undefined;
  readonly refreshHomes?: (call: Call) => Promise<void>;
}

const closeTimeoutMs = 2_000;

/**
 * Runs the watchers while this bot pod is the leader, or while no leader can be elected. Never throws: see
 * `problems`.
 */
export function startWatch(options: WatchOptions): Watch {
  const { proposals, quietHours, refreshHomes, welcome, clock } = options;
  const leadership = new Leadership(options);
  const role = () => leadership.role();
  const isQuiet = () => quietHours !== undefined && isWithin(clock.now(), quietHours);
  // Two tests of a new check at once would count two refused logins as one.
  const mayTestDaily = () => role() === 'leader' && options.newEntries?.hasTested() !== false;
  const watching = [
    ...incidentWatchers(options, role, isQuiet),
    ...(proposals === undefined
      ? []
      : [
          new ProposalWatch({ ...proposals, role, isQuiet }),
          deletedPathReminders(proposals, unlessQuiet(role, isQuiet)),
          watcherOf(warnOfGitTokenExpiry({ ...proposals, role: unlessQuiet(role, isQuiet) })),
        ]),
    ...(options.deletions === undefined
      ? []
      : credentialDeletionLoops(options.deletions, () => role() === 'leader').map(watcherOf)),
    ...(options.loginTests === undefined
      ? []
      : dailyLoginTestLoops(options.loginTests, mayTestDaily).map(watcherOf)),
    ...(options.newEntries?.loops(() => role() === 'leader') ?? []).map(watcherOf),
    ...(welcome === undefined ? [] : [watcherOf(welcomeAdmins(welcome, () => role() === 'leader'))]),
    ...(refreshHomes === undefined ? [] : [watcherOf(homeRefresh(options, refreshHomes, role))]),
  ];
  const election = { name: 'leader election', run: (signal: AbortSignal) => leadership.run(signal) };
  // Without anything to watch, no leader is needed.
  const electionLoops = supervise(watching.length === 0 ? [] : [election], options);
  const loops = supervise([signatureRenewal(options), ...watching.flatMap((each) => each.loops())], options);
  return {
    problems() {
      const electionProblem = watching.length === 0 ? undefined : leadership.problem();
      const all = [
        ...electionLoops.problems(),
        ...loops.problems(),
        ...watching.flatMap((each) => each.problems()),
      ];
      return [...new Set(electionProblem === undefined ? all : [...all, electionProblem])];
    },
    role,
    readings: () => mergeReadings(watching),
    async close() {
      await loops.close();
      await Promise.all(watching.map((each) => each.flush(AbortSignal.timeout(closeTimeoutMs))));
      // Give up the leadership only after flushing. Only this pod knows which messages it has posted, so it must save
      // them before the next leader takes over.
      await electionLoops.close();
      await leadership.stepDown(AbortSignal.timeout(closeTimeoutMs));
    },
  };
}

function incidentWatchers(
  { alerts, lostData, erasures = [], records, clock, log }: WatchOptions,
  role: () => Role,
  isQuiet: () => boolean,
): readonly Watcher[] {
  const shared = { records, role, isQuiet };
  const erased = erasures.map((each) =>
    watcherOf(watchErasedRecords(each, () => role() === 'leader', isQuiet)),
  );
  if (alerts !== undefined) return [watchAlerts({ ...alerts, ...shared }), ...erased];
  return lostData === undefined ? [] : [watchForLostData({ ...lostData, ...shared, clock, log }), ...erased];
}

function mergeReadings(watching: readonly { readings(): Readings }[]): Readings {
  return Object.assign({}, ...watching.map((each) => each.readings())) as Readings;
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

/**
 * How often to look for deleted Vault paths whose grace period has ended. Hourly is enough, because grace periods
 * last for days.
 */
const reminderPollMs = 60 * 60_000;

function deletedPathReminders(
  { gitops, vault, inView, operations, surface, clock, log }: NonNullable<WatchOptions['proposals']>,
  role: () => Role,
): Watcher {
  const { deletedPaths } = gitops;
  return watcherOf(
    remindDeletedPaths({
      deletedPaths,
      operations,
      vault,
      vaultOf: (view) => inView?.(view)?.vault,
      surface,
      role,
      clock,
      log,
      intervalMs: reminderPollMs,
    }),
  );
}

/**
 * How often to refresh the Slack Home tabs that users have open. This is often enough for a user who is looking at
 * the tab, and keeps the refreshes of all tabs within Slack's rate limits.
 */
const homePollMs = 10_000;

function homeRefresh(options: WatchOptions, work: (call: Call) => Promise<void>, role: () => Role): Loop {
  return everyWhileLeading(options, {
    name: 'Home tab refresh',
    everyMs: homePollMs,
    timeoutMs: 60_000,
    isLeader: () => role() === 'leader',
    work,
  });
}

function watcherOf(loop: Loop): Watcher {
  return {
    loops: () => [loop],
    flush: async () => undefined,
    problems: () => [],
    readings: () => ({}),
  };
}
