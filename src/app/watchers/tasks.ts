/** Builds the background tasks: the trunk's own, and those of the features. */

import { hostname } from 'node:os';
import { type DailyTestOptions, dailyLoginTestLoops } from '../../changes/login-checks/daily.ts';
import {
  credentialDeletionLoops,
  type DeletionOptions,
} from '../../changes/operations/revocation/delete-disabled.ts';
import type { Call } from '../../core/async/call.ts';
import { untilAborted } from '../../core/async/promises.ts';
import { viewOfMount } from '../../core/ports/fleet.ts';
import type { ThreadedSurface } from '../../core/ports/surface.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import { type AlertChannel, identifyMount, type TaskContext, type Watcher } from '../../features/tasks.ts';
import type { SlackAdapter } from '../../interfaces/slack/connect.ts';
import { metadataCacheOf } from '../../keys/catalog/metadata-cache.ts';
import { mentionedUsers, usersWith } from '../../setup/config/load.ts';
import { Configuration } from '../../setup/config/schema/schema.ts';
import { announceFreezes } from '../../workflows/freeze/announce.ts';
import { createFreezeChecks } from '../../workflows/freeze/check.ts';
import { createDataChecks } from '../../workflows/lost-data/hold.ts';
import { secretsAwaitingValues } from '../../workflows/proposals/stored-proposals.ts';
import { WorkCount, workReadings } from '../../workflows/todo/count.ts';
import { type ErasureOptions, watchErasedRecords } from '../../workflows/todo/erased-records.ts';
import { readUnexpectedFailures } from '../../workflows/todo/read.ts';
import type { Parts } from '../assemble.ts';
import type { StartOptions } from '../connect/adapters.ts';
import type { Messaging } from '../connect/messaging.ts';
import { featureParts, features } from '../features.ts';
import { sendToAlertmanagers } from './alertmanager.ts';
import { NewEntryWatch } from './new-entries/watch.ts';
import { startWatch, type Watch } from './run.ts';
import { scheduleLoops } from './schedule.ts';
import { type WelcomeOptions, welcomeAdmins } from './welcome.ts';

interface Surfaces
  extends Pick<TaskContext, 'cards' | 'refreshHomes'>,
    Pick<Messaging, 'slack' | 'alertmanagers' | 'notices'> {
  /** Posts alerts. */
  readonly threads: ThreadedSurface;
}

/** After this long without the API server, followers start watching too, because the leader may be gone. */
const leaderlessGraceMs = 60_000;

export function startConfiguredWatch(
  { loaded, clock, log }: StartOptions,
  parts: Parts,
  surfaces: Surfaces,
): Watch {
  const { configuration } = loaded;
  const { records, operations, gitops, freezes, kubernetes, dispatcher } = parts;
  const { fleet } = parts.home;
  const { slack } = surfaces;
  const channel = alertChannelOf(configuration);
  // Without a channel, only an installation that greets its admins sends them a direct message.
  const [admin] = configuration.welcome && slack ? usersWith('inspect', configuration) : [];
  const shared = {
    ...featureParts,
    ...surfaces,
    configuration,
    fleet,
    snapshots: kubernetes.snapshots,
    records,
    operations,
    gitops,
    freezes,
    clock,
    log,
    channel,
    place: channel?.place ?? (admin === undefined ? undefined : { surface: 'slack', user: admin }),
    surface: surfaces.threads,
    awaitingValues: (call: Call) => secretsAwaitingValues(gitops, call),
    mounts: fleet.mounts.map((mount) => {
      const ports = fleet.viewOf(viewOfMount(mount));
      const metadataCache = metadataCacheOf({ ...ports, records, clock, settings: configuration.limits });
      const readFailures = (call: Call) => readUnexpectedFailures(ports.secretSync, gitops, call);
      return { ...ports, ...identifyMount(fleet, mount), ports, metadataCache, readFailures };
    }),
    signals: {},
  };
  const isReady = (): boolean => slack?.health().connections !== 0 && kubernetes.cluster.health().ready;
  /** A bot that can't find its own pod may have any number of replicas. */
  async function countPods(call: Call): Promise<number> {
    const pods = await kubernetes.workloads.pods({ namespace: configuration.kubernetes.namespace }, call);
    const own = pods.find(({ name }) => name === hostname())?.owner;
    if (own === undefined) return Infinity;
    return pods.filter(({ owner, phase }) => owner?.name === own.name && phase !== 'evicted').length;
  }
  return startWatch({
    leases: records.leases,
    records,
    owner: parts.owner,
    durationSeconds: configuration.operations.leaseSeconds,
    graceMs: leaderlessGraceMs,
    clock,
    log,
    quietHours: configuration.slack?.quietHours,
    tasks(leading) {
      const context = { ...shared, ...leading };
      const ofFeatures = features.flatMap(({ tasks }) => tasks?.(context) ?? []);
      const { connections } = parts;
      return [
        ...ofFeatures,
        ...sendToAlertmanagers({ ...context, productOf: connections.productOf }, ofFeatures),
        ...scheduleLoops(context),
        ...channelTasks(context),
        ...erasureLoops(context),
        everyWhileLeading(context, {
          name: 'counting Slack connections',
          everyMs: 2 * 60_000,
          timeoutMs: undefined,
          isLeader: () => true,
          work: async (call) =>
            slack &&
            untilAborted(
              slack.checkConnections(() => countPods(call)),
              call.signal,
            ),
        }),
        ...workerLoops({ ...context, dispatcher, isReady }),
      ];
    },
  });
}

function alertChannelOf(configuration: Configuration): AlertChannel | undefined {
  const { alerts } = configuration;
  if (alerts === undefined) return undefined;
  const timing = { weekly: alerts.reminders, pollMs: alerts.pollSeconds * 1000 };
  if (alerts.channel === undefined) return { ...timing, place: { surface: 'none' }, mention: [] };
  const mention = mentionedUsers(configuration);
  const [first] = mention;
  return {
    ...timing,
    // If the bot can't post in the channel, it sends a direct message to the first of these users.
    place: { surface: 'slack', channel: alerts.channel, ...(first === undefined ? {} : { user: first }) },
    mention: mention.map((id) => ({ id, name: id, surface: 'slack' })),
  };
}

/** Announces freezes, and counts them and the open work for the metrics. */
function channelTasks({ channel, mounts, ...context }: TaskContext): readonly Watcher[] {
  if (channel === undefined) return [];
  const { configuration, freezes, isLeader } = context;
  const counts = configuration.web?.metrics
    ? mounts.map((mount) => new WorkCount({ ...context, ...mount }))
    : [];
  const countFreezes = ({ known } = freezes): number | undefined =>
    known?.unreadable === true ? 1 : known?.freezes.length;
  return [
    {
      loops: () => [announceFreezes({ ...context, ...channel }), ...counts.map((each) => each.loop())],
      readings: () => ({ ...workReadings(counts), freezes: isLeader() ? countFreezes() : undefined }),
    },
  ];
}

function erasureLoops(context: TaskContext): readonly Loop[] {
  const { place, surface, isLeader, isQuiet } = context;
  const alert: ErasureOptions['alert'] = place && ((card, call) => surface.show(place, card, call));
  return context.mounts.map((mount) =>
    watchErasedRecords({ ...context, ...mount, alert }, isLeader, isQuiet),
  );
}

/** The worker's upkeep, and the greeting, which waits for its first tests. */
function workerLoops(
  context: TaskContext & Pick<WelcomeOptions, 'dispatcher' | 'isReady'> & Pick<Surfaces, 'slack'>,
): readonly Loop[] {
  const { configuration, records, freezes, channel, surface, cards, isLeader, isReady, clock } = context;
  const createDataCheck = createDataChecks({ records, clock });
  const upkeep: DeletionOptions = {
    ...context,
    createFreezeCheck: (view) => (touches, assertHeld) =>
      createFreezeChecks({ freezes, permissions: view.permissions, clock })(
        touches,
        assertHeld,
        view,
        createDataCheck(view),
      ),
  };
  const newEntries = new NewEntryWatch({
    ...context,
    ...upkeep,
    surface: cards,
    isFromInit: configuration.welcome,
  });
  const alert: DailyTestOptions['alert'] =
    channel && ((card, call) => surface.show(channel.place, card, call));
  const greet = ({ checkMember }: Pick<SlackAdapter, 'checkMember'>): Loop =>
    welcomeAdmins(
      {
        ...context,
        checkMember,
        users: usersWith('inspect', configuration),
        surface: cards,
        isReady: () => isReady() && newEntries.hasTested(),
      },
      isLeader,
    );
  return [
    ...credentialDeletionLoops(upkeep, isLeader),
    // Two tests of a new check at once would count two refused logins as one.
    ...dailyLoginTestLoops({ ...upkeep, alert }, () => isLeader() && newEntries.hasTested()),
    ...newEntries.loops(isLeader),
    ...(configuration.welcome && context.slack ? [greet(context.slack)] : []),
  ];
}
