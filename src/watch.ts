import type { VaultAdapter } from './clients/vault/connect.ts';
import type { LoadedConfiguration } from './config/load.ts';
import { maxSnapshotAge, mentionedUsers } from './config/load.ts';
import type { StartOptions } from './connect.ts';
import type { Call } from './core/call.ts';
import type { Card } from './core/card.ts';
import { errorCard } from './core/card.ts';
import { isKnownError } from './core/errors.ts';
import type { Actor } from './core/names.ts';
import { PropertyName, VaultPath } from './core/names.ts';
import type { DailyHours } from './core/time.ts';
import { isWithin } from './core/time.ts';
import { requestIdOf } from './dispatcher/dispatcher.ts';
import type { LeadershipOptions, Role } from './engine/leader-election.ts';
import { Leadership } from './engine/leader-election.ts';
import type { Loop } from './engine/loops.ts';
import { everyWhileLeading, supervise } from './engine/loops.ts';
import type { Operations } from './engine/operation.ts';
import type { RecordStore } from './engine/records.ts';
import type { AnnounceOptions, FreezeStatus, Freezes } from './freeze/freeze.ts';
import { announceFreezes } from './freeze/freeze.ts';
import type { WatchFailuresOptions } from './incidents/failure-watch.ts';
import { FailureWatch } from './incidents/failure-watch.ts';
import type { WatchSealsOptions } from './incidents/seal-watch.ts';
import { SealWatch } from './incidents/seal-watch.ts';
import type { WatchSnapshotsOptions } from './incidents/snapshot-watch.ts';
import { SnapshotWatch } from './incidents/snapshot-watch.ts';
import type { KubernetesAdapter } from './integrations/connect.ts';
import type { GitHost } from './ports/git-host.ts';
import type { ReplyTarget, ThreadedSurface } from './ports/surface.ts';
import type { Vault } from './ports/vault.ts';
import { remindDeletedPaths } from './proposals/destroy-reminder.ts';
import { defaultApplyTimeoutMs } from './proposals/proposal.ts';
import type { ProposalServices } from './proposals/services.ts';
import { secretsAwaitingValues } from './proposals/stored-proposals.ts';
import { ProposalWatch } from './proposals/watch.ts';
import type { ProposalWatchOptions } from './proposals/watch-options.ts';
import { stateOfDue } from './rotation/batch.ts';
import type { OverdueRotation } from './rotation/inventory.ts';
import { MetadataInventory, readerOf } from './rotation/inventory.ts';
import { OverdueCount } from './rotation/overdue-count.ts';
import type { ReminderOptions } from './rotation/reminder.ts';
import { remindOfOverdueRotations } from './rotation/reminder.ts';
import type { AutoRotationOptions } from './rotation/schedule.ts';
import { rotateWhatIsDue } from './rotation/schedule.ts';
import { findMissingProperties } from './secrets/plan-write.ts';

interface WatchParts {
  readonly operations: Operations;
  readonly gitops?: ProposalServices;
  readonly gitHost?: GitHost;
  readonly kubernetes: KubernetesAdapter;
  readonly vault: VaultAdapter;
  readonly records: RecordStore;
  readonly freezes: Freezes;
  readonly holder: string;
}

interface Surfaces {
  /** Resolves with the person if the bot serves them now. */
  readonly checkMember: (user: string) => Promise<Actor>;
  /** For alerts. */
  readonly threads: ThreadedSurface;
  /** For the cards of operations. */
  readonly cards: ThreadedSurface;
  /** Brings the pages up to date that people have open. */
  readonly refreshHomes: (call: Call) => Promise<void>;
}

export interface Watch {
  /** In words; empty if all is well. */
  problems(): readonly string[];
  role(): Role;
  /** From memory, for metrics. */
  readings(): Readings;
  /** Stops the loops and releases the leadership. Never throws. */
  close(): Promise<void>;
}

/** What only the replica that watches knows. The others have none of it. */
export type Readings = ReturnType<SealWatch['readings']> &
  ReturnType<FailureWatch['readings']> &
  ReturnType<SnapshotWatch['readings']> &
  ReturnType<OverdueCount['readings']> &
  ReturnType<ProposalWatch['readings']> & {
    /** How many are in force; one of everything while they can't be told apart. */
    readonly freezes?: number;
  };

/** After so long without the API server, followers watch too: the leader may be gone as well. */
const leaderlessGraceMs = 60_000;

export function startConfiguredWatch(options: StartOptions, parts: WatchParts, surfaces: Surfaces): Watch {
  const { loaded, clock, log } = options;
  const { operations } = loaded.configuration;
  const alerts = alertOptions(options, parts, surfaces);
  const proposals = proposalOptions(options, parts, surfaces.cards);
  return startWatch({
    leases: parts.records.leases,
    records: parts.records,
    holder: parts.holder,
    durationSeconds: operations.leaseSeconds,
    graceMs: leaderlessGraceMs,
    clock,
    log,
    alerts,
    proposals,
    quietHours: loaded.configuration.slack?.quietHours,
    refreshHomes: surfaces.refreshHomes,
  });
}

export interface WatchOptions extends LeadershipOptions {
  readonly records: RecordStore;
  /** Absent if there is no channel for alerts. */
  readonly alerts?: Omit<AlertOptions, 'role' | 'isQuiet' | 'records'>;
  /** Absent if there is no Git host. */
  readonly proposals?: Omit<ProposalWatchOptions, 'role' | 'isQuiet' | 'surface' | 'vault'> & {
    readonly surface: ThreadedSurface;
    readonly vault: Pick<Vault, 'mount' | 'metadata' | 'properties'>;
  };
  /** In which people are told only what can't wait. */
  readonly quietHours?: DailyHours;
  readonly refreshHomes?: (call: Call) => Promise<void>;
}

export interface AlertOptions
  extends WatchSealsOptions,
    Pick<ReminderOptions, 'survey' | 'weekly'>,
    Pick<WatchFailuresOptions, 'awaitingValues' | 'missingProperties'>,
    Pick<AnnounceOptions, 'freezes'> {
  readonly secretSync: WatchSealsOptions['secretSync'] & WatchFailuresOptions['secretSync'];
  readonly records: RecordStore;
  readonly role: () => Role;
  readonly isQuiet: () => boolean;
  /** How long an ExternalSecret must fail before it is reported. */
  readonly failingMs: number;
  /** What is due and may be rotated by itself; absent if the configuration has no hours for it. */
  readonly nightly?: Pick<AutoRotationOptions, 'hours' | 'rotate'>;
  /** Whether somebody wants to know how many rotations are overdue all the time, and not once a week. */
  readonly countsOverdue?: boolean;
  /** Absent if the configuration names no CronJob for snapshots. */
  readonly snapshots?: Pick<WatchSnapshotsOptions, 'snapshots' | 'rules' | 'pollMs'>;
}

function alertOptions(
  options: StartOptions,
  parts: WatchParts,
  { threads: surface, checkMember }: Surfaces,
): WatchOptions['alerts'] {
  const { loaded, clock, log } = options;
  const { alerts, web } = loaded.configuration;
  if (alerts === undefined) return undefined;
  const mention = mentionedUsers(loaded.configuration);
  const [first] = mention;
  // If the bot may not post in the channel, it tells the first of these people.
  const place = {
    surface: 'slack',
    channel: alerts.channel,
    ...(first === undefined ? {} : { user: first }),
  };
  return {
    vault: parts.vault.vault,
    cluster: parts.kubernetes.cluster,
    secretSync: parts.kubernetes.secretSync,
    surface,
    place,
    mention: mention.map((id) => ({ id, name: id, surface: 'slack' })),
    freezes: parts.freezes,
    awaitingValues: (call) => secretsAwaitingValues(parts.gitops, call),
    missingProperties: async (name, call) => {
      const secret = parts.kubernetes.secretSync.externalSecret(name);
      return secret === undefined ? [] : findMissingProperties(secret, parts.vault.vault, call);
    },
    weekly: alerts.reminders,
    nightly: {
      hours: { ...alerts.autoRotation, zone: alerts.reminders.zone },
      rotate: async (due, by, night, call) => {
        const refusal = await rotateDue(options, { ...parts, checkMember }, { due, by, night, place });
        if (refusal !== undefined) await surface.show(place, refusal, call).catch(() => undefined);
      },
    },
    survey: new MetadataInventory({ vault: parts.vault.vault, clock, records: parts.records }),
    pollMs: alerts.pollSeconds * 1000,
    calmMs: alerts.calmSeconds * 1000,
    failingMs: alerts.failingSeconds * 1000,
    countsOverdue: web?.metrics !== undefined,
    ...snapshotOptions(loaded.configuration, parts),
    clock,
    log,
  };
}

interface DueRotations {
  readonly due: readonly OverdueRotation[];
  /** The person who said that they are rotated by themselves. */
  readonly by: string;
  readonly night: string;
  readonly place: ReplyTarget;
}

/** With the rights that this person has today, if they still are somebody whom the bot serves. */
async function rotateDue(
  { loaded, clock, log }: StartOptions,
  { operations, checkMember }: Pick<WatchParts, 'operations'> & Pick<Surfaces, 'checkMember'>,
  { due, by, night, place }: DueRotations,
): Promise<Card | undefined> {
  const requestId = requestIdOf(`${night} ${by}`);
  const all = due.map(({ role, ...each }) =>
    role === undefined
      ? {
          path: VaultPath.parse(each.path),
          target: readerOf(each),
          property: PropertyName.parse(each.property),
        }
      : { role, target: readerOf(each) },
  );
  const since = new Date(clock.now()).toISOString();
  const state = stateOfDue(all, { since, settings: loaded.configuration.limits });
  try {
    const actor = await checkMember(by);
    const start = { id: requestId, kind: 'rotate-many', state, actor, requestId, replyTo: place, locks: [] };
    await operations.start(start);
    return undefined;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    log.warn({ requestId, actor: by, code: error.code, reason: error.wrong }, 'nothing was rotated at night');
    return errorCard(error, requestId, 'What was due last night was not rotated');
  }
}

const snapshotPollMs = 60_000;

/** Applying manifests takes a moment, and a run of the CronJob some minutes. */
const snapshotGraceMs = 5 * 60_000;

function snapshotOptions(
  configuration: LoadedConfiguration['configuration'],
  { kubernetes }: WatchParts,
): Pick<NonNullable<WatchOptions['alerts']>, 'snapshots'> {
  const { snapshots } = kubernetes;
  if (snapshots === undefined) return {};
  return {
    snapshots: {
      snapshots,
      pollMs: snapshotPollMs,
      rules: { maxAgeMs: maxSnapshotAge(configuration), graceMs: snapshotGraceMs },
    },
  };
}

/** Gitea takes some seconds after a push. */
const conflictMs = 10_000;

/** How soon a webhook is followed up. This polls Kubernetes, not the Git host. */
const requestPollMs = 1_000;

function proposalOptions(
  { loaded, clock, log }: StartOptions,
  { gitops, gitHost, operations, vault, kubernetes, freezes }: WatchParts,
  surface: ThreadedSurface,
): WatchOptions['proposals'] {
  const { git, limits } = loaded.configuration;
  if (gitops === undefined || gitHost === undefined || git === undefined) return undefined;
  return {
    gitops,
    gitHost,
    operations,
    surface,
    vault: vault.vault,
    cluster: kubernetes.cluster,
    secretSync: kubernetes.secretSync,
    deployer: kubernetes.deployer,
    freezes,
    conflictMs,
    pollMs: git.pollSeconds * 1000,
    ...(git.webhook === undefined ? {} : { requestPollMs }),
    applyMs: defaultApplyTimeoutMs,
    syncMs: limits.syncSeconds * 1000,
    clock,
    log,
  };
}

const closeTimeoutMs = 2_000;

/** Watches while this replica is the leader, or while nobody can be elected. Never throws: see `problems`. */
export function startWatch(options: WatchOptions): Watch {
  const { records, alerts, proposals, quietHours, refreshHomes, clock } = options;
  const leadership = new Leadership(options);
  const role = () => leadership.role();
  const isQuiet = () => quietHours !== undefined && isWithin(clock.now(), quietHours);
  const watching = [
    ...(alerts === undefined ? [] : [watchAlerts({ ...alerts, records, role, isQuiet })]),
    ...(proposals === undefined
      ? []
      : [
          new ProposalWatch({ ...proposals, role, isQuiet }),
          deletedPathReminders(proposals, reminding(role, isQuiet)),
        ]),
    ...(refreshHomes === undefined ? [] : [watchingBy(homeRefresh(options, refreshHomes, role))]),
  ];
  const election = { name: 'the election of a leader', run: (signal: AbortSignal) => leadership.run(signal) };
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
      // Only now, because the replica that posted a message has to save it.
      await electionLoops.close();
      await leadership.stepDown(AbortSignal.timeout(closeTimeoutMs));
    },
  };
}

export interface Watching {
  loops(): readonly Loop[];
  /** In words; empty if all is well. */
  problems(): readonly string[];
  readings(): Readings;
  /** Saves unsaved changes. Never throws. */
  flush(signal: AbortSignal): Promise<void>;
}

/** Everything for the alerts channel. */
export function watchAlerts(options: AlertOptions): Watching {
  const seals = new SealWatch(options);
  const failures = new FailureWatch({
    ...options,
    graceMs: options.failingMs,
    hasSealIncident: () => seals.explainsFailures(),
  });
  const snapshots =
    options.snapshots === undefined ? [] : [new SnapshotWatch({ ...options, ...options.snapshots })];
  const overdue = options.countsOverdue === true ? [new OverdueCount(options)] : [];
  return {
    loops: () => [
      ...seals.loops(),
      ...failures.loops(),
      remindOfOverdueRotations({ ...options, role: reminding(options.role, options.isQuiet) }),
      ...(options.nightly === undefined ? [] : [rotateWhatIsDue({ ...options, ...options.nightly })]),
      announceFreezes(options),
      ...snapshots.flatMap((each) => each.loops()),
      ...overdue.map((each) => each.loop()),
    ],
    problems: () => [seals, failures, ...snapshots].flatMap((each) => each.problems()),
    readings: () => ({
      ...mergeReadings([seals, failures, ...snapshots, ...overdue]),
      freezes: options.role() === 'leader' ? countFreezes(options.freezes.known) : undefined,
    }),
    async flush(signal) {
      await Promise.all([seals, failures, ...snapshots].map((each) => each.flush(signal)));
    },
  };
}

/** In quiet hours nobody reminds, so that what is due waits for their end. */
function reminding(role: () => Role, isQuiet: () => boolean): () => Role {
  return () => (isQuiet() ? 'follower' : role());
}

function countFreezes(status: FreezeStatus | undefined): number | undefined {
  return status?.unreadable === true ? 1 : status?.freezes.length;
}

function mergeReadings(watching: readonly { readings(): Readings }[]): Readings {
  return Object.assign({}, ...watching.map((each) => each.readings())) as Readings;
}

const signaturePollMs = 5 * 60_000;

/** So that an old key can be thrown away some minutes after a new one was put before it. Every replica may do it. */
function signatureRenewal(options: WatchOptions): Loop {
  return everyWhileLeading(options, {
    name: 'the renewal of signatures',
    everyMs: signaturePollMs,
    timeoutMs: 60_000,
    isLeader: () => true,
    work: (call) => options.records.renewSignatures(call),
  });
}

/** Grace periods last for days. */
const reminderPollMs = 60 * 60_000;

function deletedPathReminders(
  { gitops, vault, surface, clock, log }: NonNullable<WatchOptions['proposals']>,
  role: () => Role,
): Watching {
  const { deletedPaths } = gitops;
  return watchingBy(
    remindDeletedPaths({
      deletedPaths,
      vault,
      surface,
      role,
      clock,
      log,
      intervalMs: reminderPollMs,
    }),
  );
}

/** Soon enough for who looks at it, and within Slack's limits for as many pages as are kept up to date. */
const homePollMs = 10_000;

function homeRefresh(options: WatchOptions, work: (call: Call) => Promise<void>, role: () => Role): Loop {
  return everyWhileLeading(options, {
    name: 'the refresh of home pages',
    everyMs: homePollMs,
    timeoutMs: 60_000,
    isLeader: () => role() === 'leader',
    work,
  });
}

function watchingBy(loop: Loop): Watching {
  return {
    loops: () => [loop],
    flush: async () => undefined,
    problems: () => [],
    readings: () => ({}),
  };
}
