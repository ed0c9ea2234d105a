/** Creates the watchers that post to the alerts channel: one set for each Vault and each mount. */

import { createHash } from 'node:crypto';
import type { ClusterName } from '../../core/names/names.ts';
import { dayMs } from '../../core/time.ts';
import type { Role } from '../../engine/leader-election.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { type AnnounceOptions, announceFreezes } from '../../freeze/announce.ts';
import type { FreezeStatus } from '../../freeze/state.ts';
import { ClusterWatch, unavailableClusters } from '../../incidents/cluster/observe.ts';
import { FailureWatch, type WatchFailuresOptions } from '../../incidents/failure/observe.ts';
import { observeCertificates } from '../../incidents/link/certificates.ts';
import { type SyncMount, SyncObserver } from '../../incidents/link/sync.ts';
import { LinkWatch } from '../../incidents/link/observe.ts';
import { firstMounts } from '../../incidents/named-vault.ts';
import { resyncPortOf } from '../../incidents/resync/mounts.ts';
import { SealWatch, type WatchSealsOptions } from '../../incidents/seal/observe.ts';
import { SnapshotWatch, type WatchSnapshotsOptions } from '../../incidents/snapshot/watch.ts';
import { type ReminderOptions, remindOfOpenWork } from '../../overview/reminder/reminder.ts';
import { WorkCount, workReadings } from '../../overview/todo/count.ts';
import { type FleetLayout, type FleetMount, otherVaultName, shownVaultName } from '../../ports/fleet.ts';
import type { Vault } from '../../ports/vault.ts';
import { runScheduledRotations, type ScheduledRotationOptions } from '../../rotation/schedule/schedule.ts';
import { type Readings, unlessQuiet, type Watcher } from './watcher.ts';

/** The options that differ between mounts. */
export interface MountOptions
  extends Pick<WatchSealsOptions, 'cluster'>,
    Pick<ReminderOptions, 'metadataCache'>,
    Pick<WatchFailuresOptions, 'missingKeys' | 'reportsFailure'> {
  readonly vault: WatchSealsOptions['vault'] & Pick<Vault, 'expiringCertificate'>;
  readonly secretSync: WatchSealsOptions['secretSync'] &
    WatchFailuresOptions['secretSync'] &
    SyncMount['secretSync'];
  /** The settings for scheduled rotation. Absent if no hours are configured for it. */
  readonly nightly?: Pick<ScheduledRotationOptions, 'hours' | 'rotate'>;
}

export interface AlertOptions
  extends Omit<WatchSealsOptions, keyof MountOptions>,
    Pick<ReminderOptions, 'weekly'>,
    Pick<WatchFailuresOptions, 'awaitingValues'>,
    Pick<AnnounceOptions, 'freezes'> {
  readonly records: RecordStore;
  readonly role: () => Role;
  readonly isQuiet: () => boolean;
  /** How long an ExternalSecret must fail, or a cluster be unavailable, before it is reported. */
  readonly failingMs: number;
  /** Whether to count the open work continuously for metrics, and not only for the weekly reminder. */
  readonly countsWork?: boolean;
  /** Absent if the configuration names no CronJob for snapshots. */
  readonly snapshots?: Pick<WatchSnapshotsOptions, 'snapshots' | 'rules' | 'pollMs'>;
  readonly fleet: FleetLayout;
  optionsOf(mount: FleetMount): MountOptions;
}

interface WatchedMount extends AlertOptions, MountOptions {
  readonly vaultName: string;
  /**
   * An ID that keeps the records of this mount's watchers apart from those of other mounts. Undefined for the main
   * mount.
   */
  readonly instance?: string | undefined;
  readonly home?: ClusterName | undefined;
  readonly skipsRoles?: boolean;
}

export function watchAlerts(options: AlertOptions): Watcher {
  const { fleet, role } = options;
  const mounts = watchedMounts(options);
  const seals = new Map(
    [...Map.groupBy(mounts, ({ vaultName }) => vaultName)].map(([name, own]) => [name, sealWatchOf(own)]),
  );
  const { failures, sync } = syncWatchesOf(options, mounts, seals);
  const certificates = certificateWatchOf(options, mounts, seals);
  const snapshots = snapshotWatches(options);
  const counts = options.countsWork === true ? mounts.map((mount) => new WorkCount(mount)) : [];
  const [nightly, ...laterNightly] = mounts.flatMap((each) =>
    each.nightly ? [{ ...each, ...each.nightly }] : [],
  );
  const incidents = [
    ...seals.values(),
    ...failures,
    sync,
    certificates,
    ...snapshots,
    ...clusterWatches(options, mounts),
  ];
  return {
    loops: () => [
      ...incidents.flatMap((each) => each.loops()),
      ...mounts.map((mount) => remindOfOpenWork({ ...mount, role: unlessQuiet(role, options.isQuiet) })),
      ...(nightly === undefined ? [] : [runScheduledRotations(nightly, ...laterNightly)]),
      announceFreezes(options),
      ...counts.map((each) => each.loop()),
    ],
    problems: () => incidents.flatMap((each) => each.problems()),
    readings: () => ({
      ...seals.get(fleet.main.vault)?.readings(),
      ...snapshots[0]?.readings(),
      failing: sumOfKnown(failures.map((each) => each.readings().failing)),
      vaultFaults: new Map([...seals].map(([name, watch]) => [name, watch.faultCause()])),
      brokenLinks: sync
        .unresolved()
        ?.concat(certificates.unresolved() ?? [])
        .filter(({ unprovenSince }) => unprovenSince === undefined)
        .map(({ link }) => link.problem.code),
      ...workReadings(counts),
      freezes: role() === 'leader' ? countFreezes(options.freezes.known) : undefined,
      ...fleetReadings({ ...fleet, clusters: visibleClusters(fleet, mounts) }, seals, failures),
    }),
    async flush(signal) {
      await Promise.all(incidents.map((each) => each.flush(signal)));
    },
  };
}

function watchedMounts(options: AlertOptions): readonly WatchedMount[] {
  const { fleet } = options;
  return fleet.mounts.map((mount) => {
    // Hash the mount's path, because `instance` becomes part of a Lease's name, and the path may contain characters
    // that aren't allowed there.
    const hash = createHash('sha256').update(mount.mount).digest('hex').slice(0, 8);
    const isMain = mount.vault === fleet.main.vault && mount.mount === fleet.main.mount;
    return {
      ...options,
      ...options.optionsOf(mount),
      vaultName: mount.vault,
      home: fleet.home,
      skipsRoles: !firstMounts(fleet).includes(mount),
      instance: isMain ? undefined : `${mount.vault}-${hash}`,
    };
  });
}

/** `mounts` has all the mounts of one Vault. */
function sealWatchOf(mounts: readonly WatchedMount[]): SealWatch {
  const [first] = mounts as readonly [WatchedMount];
  const { fleet, vaultName: name } = first;
  return new SealWatch({
    ...first,
    secretSync: resyncPortOf(mounts.map(({ secretSync }) => secretSync)),
    instance: otherVaultName(fleet, { vault: name }),
    shownName: shownVaultName(fleet, name),
  });
}

/** The two kinds of watch know of each other, so that a store and its ExternalSecrets get one alert. */
function syncWatchesOf(
  options: AlertOptions,
  mounts: readonly WatchedMount[],
  seals: ReadonlyMap<string, SealWatch>,
): { readonly failures: readonly FailureWatch[]; readonly sync: LinkWatch } {
  const graceMs = options.failingMs;
  const watched = mounts.map((mount) => {
    const vault = seals.get(mount.vaultName) as SealWatch;
    const failures: FailureWatch = new FailureWatch({
      ...mount,
      graceMs,
      hasSealIncident: () => vault.explainsFailures(),
      doubtVault: () => vault.doubt(),
      storeAlerts: () => observer.explains(sync.unresolved() ?? []),
    });
    return { cluster: mount.cluster, secretSync: mount.secretSync, vault, failures };
  });
  const observer: SyncObserver = new SyncObserver(watched, options.clock);
  const sync: LinkWatch = new LinkWatch({
    ...options,
    subject: 'External Secrets',
    graceMs,
    observe: (open, call) => observer.observe(open, call),
  });
  return { failures: watched.map(({ failures }) => failures), sync };
}

function certificateWatchOf(
  options: AlertOptions,
  mounts: readonly WatchedMount[],
  seals: ReadonlyMap<string, SealWatch>,
): LinkWatch {
  const vaults = mounts.filter(({ skipsRoles }) => !skipsRoles);
  return new LinkWatch({
    ...options,
    subject: 'Vault certificate',
    instance: 'certificates',
    graceMs: options.failingMs,
    // The certificate still works, so the alert can wait for the end of quiet hours, unless it expires before then.
    mustWait: () =>
      options.isQuiet() &&
      !vaults.some(
        ({ vault }) => Date.parse(vault.expiringCertificate()?.expiresAt ?? '') - options.clock.now() < dayMs,
      ),
    observe: async () =>
      observeCertificates(
        vaults.map(({ vaultName: name, vault }) => ({
          name,
          shownName: shownVaultName(options.fleet, name),
          vault,
          isReachable: seals.get(name)?.outage() !== 'everything',
          hasSeenAll:
            seals
              .get(name)
              ?.readings()
              .replicas?.every(({ state }) => state !== 'unreachable') === true,
        })),
      ),
  });
}

function snapshotWatches(options: AlertOptions): readonly SnapshotWatch[] {
  const { snapshots, fleet } = options;
  if (snapshots === undefined) return [];
  const shownName = shownVaultName(fleet, fleet.main.vault);
  return [new SnapshotWatch({ ...options, ...snapshots, home: fleet.home, shownName })];
}

function clusterWatches(options: AlertOptions, mounts: readonly WatchedMount[]): readonly ClusterWatch[] {
  const clusters = options.fleet.clusters;
  if (clusters.length === 0) return [];
  const views = mounts.map(({ cluster }) => cluster);
  return [new ClusterWatch({ ...options, clusters, views, graceMs: options.failingMs })];
}

function visibleClusters({ clusters }: FleetLayout, mounts: readonly WatchedMount[]): readonly ClusterName[] {
  const unavailable = unavailableClusters(mounts.map(({ cluster }) => cluster));
  return clusters.filter((cluster) => !unavailable.has(cluster));
}

function fleetReadings(
  { clusters, main }: FleetLayout,
  seals: ReadonlyMap<string, SealWatch>,
  failures: readonly FailureWatch[],
): Readings {
  return {
    otherVaults: new Map(
      [...seals]
        .filter(([name]) => name !== main.vault)
        .map(([name, watch]) => [name, watch.readings().replicas]),
    ),
    failingByCluster: new Map(
      clusters.map((cluster) => [cluster, sumOfKnown(failures.map((each) => each.failingIn(cluster)))]),
    ),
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
