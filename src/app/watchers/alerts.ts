/** Creates the watchers that post to the alerts channel: one set for each Vault and each mount. */

import { createHash } from 'node:crypto';
import { type LeakMount, pastLeaksOf } from '../../changes/leaks/reopen.ts';
import { type FleetLayout, type FleetMount, otherVaultName, shownVaultName } from '../../core/ports/fleet.ts';
import type { View } from '../../engine/operation.ts';
import { OfferWatch } from '../../features/first-values/messages/watch.ts';
import { type AnnounceOptions, announceFreezes } from '../../features/freeze/announce.ts';
import type { FreezeStatus } from '../../features/freeze/state.ts';
import { createPassGate } from '../../features/gate/gate.ts';
import { monitorClusters } from '../../features/incidents/cluster/alert.ts';
import { unavailableClusters } from '../../features/incidents/cluster/observe.ts';
import { monitorData } from '../../features/incidents/data/alert.ts';
import type { DataGuard } from '../../features/incidents/data/guard.ts';
import type { Chain } from '../../features/incidents/decide.ts';
import { monitorFailures, symptomsOf } from '../../features/incidents/failure/alert.ts';
import { clusterOfFailure } from '../../features/incidents/failure/clusters.ts';
import type { FailureSources } from '../../features/incidents/failure/observe.ts';
import type { ChangeSource } from '../../features/incidents/interrupted.ts';
import { monitorCertificates, monitorSync } from '../../features/incidents/link/alert.ts';
import { unresolvedLinks } from '../../features/incidents/link/incidents.ts';
import type { SyncSources } from '../../features/incidents/link/observe.ts';
import type { SharedMonitorOptions } from '../../features/incidents/monitor-options.ts';
import { firstMounts } from '../../features/incidents/named-vault.ts';
import { monitorReferences } from '../../features/incidents/reference/alert.ts';
import { resyncPortOf } from '../../features/incidents/resync/mounts.ts';
import { ResyncLoop, type ResyncOptions } from '../../features/incidents/resync/resync.ts';
import { type MonitoredVault, monitorSeals } from '../../features/incidents/seal/alert.ts';
import { isResyncOutstanding } from '../../features/incidents/seal/state.ts';
import { type MonitoredSnapshots, monitorSnapshots } from '../../features/incidents/snapshot/alert.ts';
import {
  runScheduledRotations,
  type ScheduledRotationOptions,
} from '../../features/rotation/schedule/schedule.ts';
import { WorkCount, workReadings } from '../../features/todo/count.ts';
import { type ReminderOptions, remindOfOpenWork } from '../../features/todo/reminder/reminder.ts';
import { UnreadWatch } from '../../features/unread-paths/watch.ts';
import { findUnfinishedChanges } from '../../keys/catalog/unfinished-changes.ts';
import { type Readings, unlessQuiet, type Watcher } from './watcher.ts';

/** The options that differ between mounts. */
export interface MountOptions
  extends Pick<MonitoredVault, 'cluster'>,
    Pick<ReminderOptions, 'metadataCache' | 'workloads'>,
    Pick<FailureSources, 'missingKeys' | 'reportsFailure'> {
  readonly vault: MonitoredVault['vault'] & LeakMount['vault'];
  readonly secretSync: ResyncOptions['secretSync'] &
    FailureSources['secretSync'] &
    SyncSources['secretSync'] &
    ReminderOptions['secretSync'];
  /** For the messages about new apps. Without it, they get the ordinary alert. */
  readonly ports?: View;
  /** The settings for scheduled rotation. Absent if no hours are configured for it. */
  readonly nightly?: Pick<ScheduledRotationOptions, 'hours' | 'rotate'>;
}

export interface AlertOptions
  extends Omit<SharedMonitorOptions, 'rules' | 'chain'>,
    Pick<MonitoredVault, 'mention'>,
    Pick<ResyncOptions, 'resyncTimings'>,
    Pick<ReminderOptions, 'weekly'>,
    Pick<FailureSources, 'awaitingValues'>,
    Pick<AnnounceOptions, 'freezes'> {
  /** How long a problem must be gone before its incident ends. */
  readonly stableMs: number;
  /** How long an ExternalSecret must fail, or a cluster be unavailable, before it is reported. */
  readonly failingMs: number;
  /** How long a new app must lack its values before it gets a message. */
  readonly offerMs: number;
  /** Whether to count the open work continuously for metrics, and not only for the weekly reminder. */
  readonly countsWork?: boolean;
  /** Absent if the configuration names no CronJob for snapshots. */
  readonly snapshots?: MonitoredSnapshots;
  readonly fleet: FleetLayout;
  optionsOf(mount: FleetMount): MountOptions;
}

type CatalogQueries = ChangeSource & Pick<LeakMount, 'cachedPaths'>;

interface WatchedMount extends AlertOptions, MountOptions, CatalogQueries {
  readonly id: string;
  readonly vaultName: string;
  /** Keeps the records of this mount's watchers apart from those of other mounts. Undefined for the main mount. */
  readonly instance: string | undefined;
  readonly skipsRoles: boolean;
}

export function watchAlerts(options: AlertOptions): Watcher {
  const { role } = options;
  const mounts = watchedMounts(options);
  const monitors = createMonitors(options, mounts);
  const { all, seals, failures } = monitors;
  const observed = [...seals, ...failures];
  const offers = failures.flatMap((each) => each.offers ?? []);
  const counts = options.countsWork === true ? mounts.map((mount) => new WorkCount(mount)) : [];
  const [nightly, ...laterNightly] = mounts.flatMap((each) => {
    const { data } = seals.find(({ vault }) => vault.name === each.vaultName) ?? {};
    return each.nightly && data ? [{ ...each, ...each.nightly, data }] : [];
  });
  return {
    loops: () => [
      ...all.flatMap((each) => each.loops()),
      ...offers.flatMap(({ store }) => store.loops('messages about new apps')),
      ...seals.map(({ resync }) => resync.loop()),
      ...mounts.map((mount) =>
        remindOfOpenWork({
          ...mount,
          secretSync: withoutSealFailures(mount, monitors),
          role: unlessQuiet(role, options.isQuiet),
        }),
      ),
      ...mounts.flatMap(({ ports }) =>
        ports ? new UnreadWatch({ ...options, ports, passGate: createPassGate(options) }).loop() : [],
      ),
      ...(nightly === undefined ? [] : [runScheduledRotations(nightly, ...laterNightly)]),
      announceFreezes(options),
      ...counts.map((each) => each.loop()),
    ],
    problems: () => [
      // An observer's problem is outdated once another pod monitors.
      ...observed.flatMap(({ monitor, observer }) => (monitor.isRunning() ? (observer.problem ?? []) : [])),
      ...[...all, ...offers].flatMap(({ store }) => store.problems()),
    ],
    readings: () => ({
      ...vaultReadings(options.fleet, monitors),
      ...syncReadings(options.fleet, monitors),
      ...workReadings(counts),
      freezes: role() === 'leader' ? countFreezes(options.freezes.known) : undefined,
    }),
    async flush(signal) {
      await Promise.all([...all, ...offers].map(({ store }) => store.flush(signal)));
    },
  };
}

/** A reminder that an outage has delayed would otherwise list every sync that is about to recover. */
function withoutSealFailures(
  { secretSync, vaultName }: WatchedMount,
  { seals }: Monitors,
): ReminderOptions['secretSync'] {
  return {
    externalSecrets: () => secretSync.externalSecrets(),
    secretContents: (reader, keysAt) => secretSync.secretContents(reader, keysAt),
    async failures(call) {
      const hasAlert = seals.some(
        ({ vault, monitor }) => vault.name === vaultName && isResyncOutstanding(monitor.store.state),
      );
      return (await secretSync.failures(call)).filter(({ bySeal }) => !(hasAlert && bySeal));
    },
  };
}

type Monitors = ReturnType<typeof createMonitors>;

function createMonitors(options: AlertOptions, mounts: readonly WatchedMount[]) {
  const { fleet, failingMs: graceMs, stableMs } = options;
  const shared = { ...options, home: fleet.home, rules: { graceMs, stableMs }, chain };
  const sync = monitorSync(shared, mounts);
  const guards = new Map<string, DataGuard>();
  const failures = mounts.map((mount) => {
    const { ports, offerMs: waitMs, vaultName } = mount;
    const offers = ports && new OfferWatch({ ...mount, ports, waitMs, data: () => guards.get(vaultName) });
    const offerValues: FailureSources['offerValues'] =
      offers && ((failing, call) => offers.cover(failing, call));
    return { ...monitorFailures(shared, { ...mount, offerValues }, mounts), mount, offers };
  });
  const seals = [...Map.groupBy(failures, ({ mount }) => mount.vaultName)].map(([name, own]) => {
    const vault = {
      ...(own[0]?.mount as WatchedMount),
      name,
      mounts: own.map(({ mount }) => mount),
      secretSync: resyncPortOf(own.map(({ mount }) => mount.secretSync)),
      instance: otherVaultName(fleet, { vault: name }),
      shownName: shownVaultName(fleet, name),
    };
    const data = monitorData(shared, { ...vault, pastLeaks: pastLeaksOf(vault) });
    guards.set(name, data);
    const { monitor, observer } = monitorSeals(shared, vault, data, () => symptomsOf(name, sync, own));
    return { vault, monitor, observer, data, resync: new ResyncLoop({ ...vault, data }, monitor.store) };
  });
  function chain(): Chain {
    const known = seals.filter(({ monitor }) => monitor.store.isLeader() && monitor.seen !== undefined);
    return {
      vaults: new Map(
        known.map(({ vault, monitor, observer }) => [
          vault.name,
          { state: monitor.store.state, isFailing: observer.evidence.isFailing() },
        ]),
      ),
      hasDataLoss: seals.some(({ data }) => data.isLost),
      sync: sync.store.state,
      mounts: new Map(
        failures.map(({ mount, monitor, observer }) => [
          mount.id,
          { state: monitor.store.state, failing: observer.failing },
        ]),
      ),
    };
  }
  const [vaults, views] = [seals.map(({ vault }) => vault), mounts.map(({ cluster }) => cluster)];
  const certificates = monitorCertificates(shared, vaults);
  const snapshots =
    options.snapshots && monitorSnapshots(shared, options.snapshots, shownVaultName(fleet, fleet.main.vault));
  // A new kind of alert is one more line here.
  const all = [
    ...[...seals, ...failures].map(({ monitor }) => monitor),
    ...seals.map(({ data }) => data.monitor),
    ...mounts.map(({ ports, instance }) => ports && monitorReferences(shared, ports, instance)),
    sync,
    certificates,
    snapshots,
    fleet.clusters.length === 0 ? undefined : monitorClusters(shared, fleet.clusters, views),
  ].filter((each) => each !== undefined);
  return { all, seals, sync, failures, certificates, snapshots };
}

function watchedMounts(options: AlertOptions): readonly WatchedMount[] {
  const { fleet } = options;
  return fleet.mounts.map((mount) => {
    // Hash the mount's path, because `instance` becomes part of a Lease's name, and the path may contain characters
    // that aren't allowed there.
    const hash = createHash('sha256').update(mount.mount).digest('hex').slice(0, 8);
    const isMain = mount.vault === fleet.main.vault && mount.mount === fleet.main.mount;
    const id = `${mount.vault}-${hash}`;
    const own = options.optionsOf(mount);
    return {
      ...options,
      ...own,
      ...catalogQueries(own),
      id,
      vaultName: mount.vault,
      home: fleet.home,
      skipsRoles: !firstMounts(fleet).includes(mount),
      instance: isMain ? undefined : id,
    };
  });
}

/** An all-clear waits this long for Vault's metadata. A later edit adds the rest. */
const metadataWaitMs = 500;

function catalogQueries({ vault, cluster, secretSync, metadataCache }: MountOptions): CatalogQueries {
  return {
    async cachedPaths(call) {
      if (!cluster.health().ready) return [];
      const { paths } = await metadataCache.catalog(secretSync.externalSecrets(), call, {
        isOffline: true,
        maxAgeMs: Number.POSITIVE_INFINITY,
      });
      // The getter unpacks the metadata of one path at a time.
      return paths.map(({ path, facts }) => ({
        mount: vault.mount,
        path,
        get metadata() {
          return facts.metadata;
        },
      }));
    },
    async interruptedBy(outage, call) {
      if (!cluster.health().ready) return { targets: [], isComplete: false };
      const secrets = secretSync.externalSecrets().filter(outage.affects);
      const catalog = await metadataCache.catalog(secrets, call, { waitMs: metadataWaitMs });
      return { targets: findUnfinishedChanges(catalog, outage), isComplete: catalog.unread.size === 0 };
    },
  };
}

function vaultReadings({ main }: FleetLayout, { seals, snapshots }: Monitors): Readings {
  const states = seals.map(({ vault, monitor }) => ({
    name: vault.name,
    state: monitor.seen && monitor.store.state,
  }));
  return {
    replicas: states.find(({ name }) => name === main.vault)?.state?.replicas,
    otherVaults: new Map(
      states.filter(({ name }) => name !== main.vault).map(({ name, state }) => [name, state?.replicas]),
    ),
    vaultFaults: new Map(states.map(({ name, state }) => [name, state && (state.fault?.cause ?? 'none')])),
    ...(snapshots?.isRunning() && {
      snapshotsMissing: snapshots.store.state.incidents.some(({ endedAt }) => endedAt === undefined),
      lastSnapshot: snapshots.seen?.lastGood,
    }),
  };
}

function syncReadings({ clusters }: FleetLayout, { sync, certificates, failures }: Monitors): Readings {
  const failing = failures.map(({ monitor, observer }) =>
    monitor.isRunning() ? observer.failing : undefined,
  );
  const failingIn = (cluster: string): number | undefined =>
    sumOfKnown(failing.map((all) => all?.filter((each) => clusterOfFailure(each) === cluster).length));
  const unavailable = unavailableClusters(failures.map(({ mount }) => mount.cluster));
  const links = [sync, certificates].flatMap((each) =>
    each.isRunning() ? unresolvedLinks(each.store.state) : [],
  );
  return {
    failing: sumOfKnown(failing.map((all) => all?.length)),
    failingByCluster: new Map(
      clusters.filter((name) => !unavailable.has(name)).map((name) => [name, failingIn(name)]),
    ),
    brokenLinks: sync.isRunning()
      ? links.filter(({ unprovenSince }) => unprovenSince === undefined).map(({ link }) => link.problem.code)
      : undefined,
  };
}

/**
 * Adds up the known values, and returns undefined only if none is known. Otherwise one sealed Vault or unreachable
 * cluster would remove the whole metric, and so silence the Prometheus alerts about the others.
 */
function sumOfKnown(values: readonly (number | undefined)[]): number | undefined {
  const known = values.filter((value) => value !== undefined);
  return known.length === 0 ? undefined : known.reduce((sum, value) => sum + value, 0);
}

function countFreezes(status: FreezeStatus | undefined): number | undefined {
  return status?.unreadable === true ? 1 : status?.freezes.length;
}
