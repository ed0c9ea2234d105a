/** Builds the options of the background watchers from the configuration. */

import type { VaultAdapter } from '../../adapters/clients/vault/connect.ts';
import type { KubernetesAdapter } from '../../adapters/cluster/connect.ts';
import { hasLostValue } from '../../changes/lost/find.ts';
import type { DeletionOptions } from '../../changes/operations/revocation/delete-disabled.ts';
import type { Call } from '../../core/async/call.ts';
import { errorCard } from '../../core/cards/error-card.ts';
import { isKnownError } from '../../core/errors.ts';
import { locate, noFocus } from '../../core/names/locate.ts';
import type { Actor } from '../../core/names/names.ts';
import { listSome } from '../../core/ports/doctor.ts';
import { type FleetMount, type ViewName, viewField, viewOfMount } from '../../core/ports/fleet.ts';
import type { GitHost } from '../../core/ports/git-host.ts';
import type { SyncFailure } from '../../core/ports/secret-sync.ts';
import type { ReplyTarget, ThreadedSurface } from '../../core/ports/surface.ts';
import type { Fleet, Operations, View } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { mountViews, openStoredView } from '../../engine/views.ts';
import { createFreezeChecks } from '../../features/freeze/check.ts';
import type { Freezes } from '../../features/freeze/store.ts';
import { createDataChecks } from '../../features/incidents/data/hold.ts';
import { defaultApplyTimeoutMs } from '../../features/proposals/proposal.ts';
import { type ProposalServices, servicesInView } from '../../features/proposals/services.ts';
import { secretsAwaitingValues } from '../../features/proposals/stored-proposals.ts';
import { viewOfRecord } from '../../features/proposals/views.ts';
import type { ViewOptions } from '../../features/proposals/watch/options.ts';
import { inMonthlyThread } from '../../features/rotation/schedule/monthly-thread.ts';
import { withReportedProblems } from '../../features/rotation/schedule/reported.ts';
import { type ScheduledOutcome, startDueRotations } from '../../features/rotation/schedule/schedule.ts';
import { requestIdOf } from '../../interfaces/dispatcher/dispatcher.ts';
import type { Dispatcher } from '../../interfaces/dispatcher/dispatcher-interface.ts';
import { metadataCacheOf, type OverdueRotation, preferredReader } from '../../keys/catalog/metadata-cache.ts';
import { findMissingKeys } from '../../keys/selection/missing.ts';
import {
  type LoadedConfiguration,
  maxSnapshotAge,
  mentionedUsers,
  usersWith,
} from '../../setup/config/load.ts';
import type { StartOptions } from '../connect/adapters.ts';
import type { MountOptions } from './alerts.ts';
import { NewEntryWatch } from './new-entries/watch.ts';
import { startWatch, type Watch, type WatchOptions } from './run.ts';

interface WatchParts {
  readonly dispatcher: Dispatcher;
  readonly operations: Operations;
  readonly gitops?: ProposalServices;
  readonly gitHost?: GitHost;
  readonly kubernetes: KubernetesAdapter;
  readonly vault: VaultAdapter;
  readonly records: RecordStore;
  readonly freezes: Freezes;
  readonly holder: string;
  readonly home: View;
}

interface Surfaces {
  readonly isConnected: () => boolean;
  /** Returns the actor if the user is currently a full member of the workspace. */
  readonly checkMember: (user: string) => Promise<Actor>;
  /** Posts alerts to Slack. */
  readonly threads: ThreadedSurface;
  /** Posts and updates the messages (cards) that show the progress of operations. */
  readonly cards: ThreadedSurface;
  /** Refreshes the Home tabs that users have open. */
  readonly refreshHomes: (call: Call) => Promise<void>;
}

/** After this long without the API server, followers start watching too, because the leader may be gone. */
const leaderlessGraceMs = 60_000;

export function startConfiguredWatch(options: StartOptions, parts: WatchParts, surfaces: Surfaces): Watch {
  const { loaded, clock, log } = options;
  const { operations } = loaded.configuration;
  const alerts = alertOptions(options, parts, surfaces);
  const proposals = proposalOptions(options, parts, surfaces.cards);
  const createDataCheck = createDataChecks({ records: parts.records, clock });
  const tasks: DeletionOptions = {
    fleet: parts.home.fleet,
    createFreezeCheck: (view) => (touches, assertHeld) =>
      createFreezeChecks({ freezes: parts.freezes, permissions: view.permissions, clock })(
        touches,
        assertHeld,
        view,
        createDataCheck(view),
      ),
    clock,
    log,
  };
  const isReady = (): boolean => surfaces.isConnected() && parts.kubernetes.cluster.health().ready;
  // Without a channel, only an installation that greets its admins sends them a direct message.
  const [admin] = loaded.configuration.welcome ? usersWith('inspect', loaded.configuration) : [];
  const place = alerts?.place ?? (admin === undefined ? undefined : { surface: 'slack', user: admin });
  const newEntries = new NewEntryWatch({
    ...tasks,
    records: parts.records,
    surface: surfaces.cards,
    place,
    isFromInit: loaded.configuration.welcome,
    isReady,
  });
  return startWatch({
    leases: parts.records.leases,
    records: parts.records,
    holder: parts.holder,
    durationSeconds: operations.leaseSeconds,
    graceMs: leaderlessGraceMs,
    clock,
    log,
    alerts,
    lostData: { fleet: parts.home.fleet, surface: surfaces.threads, place },
    erasures: mountViews(parts.home.fleet).map((view) => {
      const own = { ...view, records: parts.records, settings: loaded.configuration.limits, clock, log };
      return {
        ...own,
        metadataCache: metadataCacheOf(own),
        alert: place && ((card, call) => surfaces.threads.show(place, card, call)),
      };
    }),
    proposals: proposals && { ...proposals, place },
    deletions: tasks,
    loginTests: {
      ...tasks,
      alert: alerts && ((card, call) => alerts.surface.show(alerts.place, card, call)),
    },
    newEntries,
    welcome: welcomeOptions(options, parts, surfaces, () => isReady() && newEntries.hasTested()),
    quietHours: loaded.configuration.slack?.quietHours,
    refreshHomes: surfaces.refreshHomes,
  });
}

function welcomeOptions(
  { loaded: { configuration }, clock, log }: StartOptions,
  { dispatcher, records }: WatchParts,
  { cards: surface, checkMember }: Surfaces,
  isReady: () => boolean,
): WatchOptions['welcome'] {
  if (!configuration.welcome) return undefined;
  return {
    users: usersWith('inspect', configuration),
    checkMember,
    isReady,
    dispatcher,
    surface,
    records,
    clock,
    log,
  };
}

/** A new app only waits until the other ExternalSecrets of its commit have failed too. */
const defaultFailingSeconds = { alert: 60, newApp: 3 };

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
  // If the bot can't post in the channel, it sends a direct message to the first of these users.
  const place = {
    surface: 'slack',
    channel: alerts.channel,
    ...(first === undefined ? {} : { user: first }),
  };
  const { fleet } = parts.home;
  const mountOptions = ({
    vault,
    cluster,
    secretSync,
    workloads,
    view,
    worker,
  }: MountPorts): MountOptions => ({
    vault,
    cluster,
    secretSync,
    workloads,
    metadataCache: metadataCacheOf({
      vault,
      clock,
      records: parts.records,
      fleet,
      view,
      worker,
      settings: loaded.configuration.limits,
    }),
    missingKeys: async (name, call) => {
      const secret = secretSync.externalSecret(name);
      if (secret === undefined) return undefined;
      return (await hasLostValue({ vault, call }, secret)) ? 'lost' : findMissingKeys(secret, vault, call);
    },
    nightly: {
      hours: { ...alerts.autoRotation, zone: alerts.reminders.zone },
      rotate: (due, by, night, call) =>
        rotateDue(
          options,
          { ...parts, checkMember, threads: surface },
          { due, by, night, place, ...viewField({ fleet, view }) },
          call,
        ),
    },
  });
  return {
    fleet,
    optionsOf: (mount) => ({
      ...mountOptions(fleet.viewOf(viewOfMount(mount))),
      ports: fleet.viewOf(viewOfMount(mount)),
      reportsFailure: (failure) => reportingMount(fleet, failure) === mount,
    }),
    surface,
    place,
    mention: mention.map((id) => ({ id, name: id, surface: 'slack' })),
    freezes: parts.freezes,
    awaitingValues: (call) => secretsAwaitingValues(parts.gitops, call),
    weekly: alerts.reminders,
    pollMs: alerts.pollSeconds * 1000,
    stableMs: alerts.calmSeconds * 1000,
    failingMs: (alerts.failingSeconds ?? defaultFailingSeconds.alert) * 1000,
    offerMs: (alerts.failingSeconds ?? defaultFailingSeconds.newApp) * 1000,
    countsWork: web?.metrics !== undefined,
    ...snapshotOptions(loaded.configuration, parts),
    clock,
    log,
  };
}

type MountPorts = Pick<View, 'vault' | 'cluster' | 'secretSync' | 'workloads' | 'view' | 'worker'>;

/**
 * Chooses which mount's watcher reports a failing ExternalSecret, so that it is reported exactly once. The watchers
 * of several mounts can see the same failure: an ExternalSecret may read several mounts, and one whose store is
 * missing can't be assigned to any mount.
 */
function reportingMount(fleet: Fleet, failure: SyncFailure): FleetMount | undefined {
  const { cluster } = locate(noFocus, failure);
  const used = fleet.mounts.filter(({ clusters }) => cluster === undefined || clusters.includes(cluster));
  if (used.length < 2) return used[0];
  return (
    used.find((mount) => fleet.viewOf(viewOfMount(mount)).secretSync.externalSecret(failure)) ??
    used.find((mount) => mount === fleet.main) ??
    used[0]
  );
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

/**
 * Starts the due rotations with the current permissions of the user who scheduled them (`by`), if that user is still
 * a workspace member. If the start is refused, this says so once.
 */
async function rotateDue(
  { loaded, clock, log }: StartOptions,
  {
    operations,
    home,
    records,
    freezes,
    checkMember,
    threads,
  }: WatchParts & Pick<Surfaces, 'checkMember' | 'threads'>,
  { due, by, night, place, view }: DueRotations,
  call: Call,
): Promise<ScheduledOutcome> {
  const store = { records, storedView: view, call, log };
  const requestId = requestIdOf(
    [night, by, ...(view === undefined ? [] : [view.vault, view.mount])].join(' '),
  );
  try {
    const actor = await checkMember(by);
    const settings = loaded.configuration.limits;
    const ports = openStoredView(home.fleet, view);
    return await startDueRotations(
      {
        ...ports,
        ...store,
        operations: inMonthlyThread({ ...store, operations }, night),
        freezes,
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
      if (!reported.hasCause(cause)) await threads.show(place, card, call);
      reported.add(due, cause);
    }).catch(() => undefined);
    return 'continue';
  }
}

const snapshotPollMs = 60_000;

/**
 * How long a snapshot problem, such as a missing CronJob, must last before the bot alerts. This allows time for the
 * manifests to be applied, and a few minutes for the CronJob to run.
 */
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

/**
 * How long the Git host must keep reporting a merge conflict before the bot believes it. This is the minimum: see
 * proposals/watch/merge-conflicts.ts.
 */
const conflictMs = 10_000;

/** How often the leader looks for proposals that a webhook has asked it to check. This doesn't contact the Git host. */
const requestPollMs = 1_000;

function proposalOptions(
  { loaded, clock, log }: StartOptions,
  { gitops, gitHost, operations, freezes, home, records }: WatchParts,
  surface: ThreadedSurface,
): WatchOptions['proposals'] {
  const { git, limits } = loaded.configuration;
  if (gitops === undefined || gitHost === undefined || git === undefined) return undefined;
  const optionsIn = (view: View, name?: ViewName): ViewOptions => ({
    gitops: servicesInView(gitops, name) ?? gitops,
    operations,
    storedView: name,
    vault: view.vault,
    cluster: view.cluster,
    secretSync: view.secretSync,
    deployer: view.deployer,
    changeView: view,
    ports: view,
  });
  return {
    ...optionsIn(home),
    inView(name) {
      const view = viewOfRecord(home, { view: name });
      return view && optionsIn(view, name);
    },
    fleet: home.fleet,
    gitHost,
    surface,
    freezes,
    records,
    createDataCheck: createDataChecks({ records, clock }),
    conflictMs,
    pollMs: git.pollSeconds * 1000,
    ...(git.webhook === undefined ? {} : { requestPollMs }),
    applyMs: defaultApplyTimeoutMs,
    syncMs: limits.syncSeconds * 1000,
    settleMs: limits.settleSeconds * 1000,
    clock,
    log,
  };
}
