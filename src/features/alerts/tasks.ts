/** Starts the alerts that the configuration asks for. */

import { hasLostValue } from '../../changes/lost/find.ts';
import { readWayBackOfSync } from '../../changes/way-back/read.ts';
import type { Clock } from '../../core/clock.ts';
import { locate, noFocus } from '../../core/names/locate.ts';
import type { ObjectName } from '../../core/names/names.ts';
import { type FleetMount, viewOfMount } from '../../core/ports/fleet.ts';
import type { Fleet } from '../../engine/operation.ts';
import { findMissingKeys } from '../../keys/selection/missing.ts';
import { maxSnapshotAge } from '../../setup/config/load.ts';
import { failingMsOf } from '../../setup/config/schema/alerts.ts';
import { comesFromGit } from '../../workflows/new-values/alert.ts';
import type { TaskContext, WatchedMount, Watcher } from '../tasks.ts';
import { watchForLostData } from './data/watch.ts';
import { type MountOptions, watchAlerts } from './watch.ts';

const snapshotPollMs = 60_000;

/**
 * How long a snapshot problem, such as a missing CronJob, must last before the bot alerts. This allows time for the
 * manifests to be applied, and a few minutes for the CronJob to run.
 */
const snapshotGraceMs = 5 * 60_000;

export function watchConfiguredAlerts({ channel, ...context }: TaskContext): Watcher {
  const { configuration, fleet, snapshots, mounts } = context;
  const { alerts } = configuration;
  if (channel === undefined || alerts === undefined) return watchForLostData(context);
  const rules = { maxAgeMs: maxSnapshotAge(configuration), graceMs: snapshotGraceMs };
  return watchAlerts({
    ...context,
    ...channel,
    stableMs: alerts.calmSeconds * 1000,
    failingMs: failingMsOf(alerts),
    snapshots: snapshots && { snapshots, pollMs: snapshotPollMs, rules },
    optionsOf: (mount) => ({
      ...mountOptions(mounts[fleet.mounts.indexOf(mount)] as WatchedMount, context.clock),
      reportsFailure: (failure) => reportingMount(fleet, failure) === mount,
    }),
  });
}

function mountOptions(
  { ports, vault, cluster, secretSync, workloads, metadataCache }: WatchedMount,
  clock: Clock,
): MountOptions {
  return {
    ports,
    vault,
    cluster,
    secretSync,
    workloads,
    metadataCache,
    missingKeys: async (name, call) => {
      const secret = secretSync.externalSecret(name);
      if (secret === undefined) return undefined;
      return (await hasLostValue({ vault, call }, secret)) ? 'lost' : findMissingKeys(secret, vault, call);
    },
    wayBack: async (failure, call) => {
      const secret = secretSync.externalSecret(failure);
      const how = { hasReadyStore: failure.hasReadyStore === true, now: clock.now() };
      return secret && readWayBackOfSync({ vault, call }, secret, how);
    },
    isFromGit: (name) => comesFromGit(ports, secretSync.externalSecret(name)),
  };
}

/**
 * Chooses which mount's watcher reports a failing ExternalSecret, so that it is reported exactly once. The watchers
 * of several mounts can see the same failure: an ExternalSecret may read several mounts, and one whose store is
 * missing can't be assigned to any mount.
 */
function reportingMount(fleet: Fleet, failure: ObjectName): FleetMount | undefined {
  const { cluster } = locate(noFocus, failure);
  const used = fleet.mounts.filter(({ clusters }) => cluster === undefined || clusters.includes(cluster));
  if (used.length < 2) return used[0];
  return (
    used.find((mount) => fleet.viewOf(viewOfMount(mount)).secretSync.externalSecret(failure)) ??
    used.find((mount) => mount === fleet.main) ??
    used[0]
  );
}
