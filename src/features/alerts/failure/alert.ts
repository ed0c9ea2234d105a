/** Creates the monitor that reports failing ExternalSecrets. */

import { brokenPartOf } from '../../../core/ports/sync-health.ts';
import { duplicateCard, listFailingAction } from '../cards.ts';
import { decideFailures } from '../decide.ts';
import type { SyncMonitor } from '../link/alert.ts';
import { Monitor } from '../monitor.ts';
import { type SharedMonitorOptions, withClusterTiming } from '../monitor-options.ts';
import { failureCard } from './cards.ts';
import { type FailureState, failureRecord, hasOtherCause } from './incidents.ts';
import { FailureObserver, type FailureSources, type ObservedFailures } from './observe.ts';

interface MonitoredFailures {
  readonly monitor: Monitor<FailureState, ObservedFailures>;
  readonly observer: FailureObserver;
}

/** `instance` keeps this mount's stored incidents apart from those of other mounts. Undefined for the main mount. */
export function monitorFailures(
  options: SharedMonitorOptions,
  mount: FailureSources & { readonly instance: string | undefined },
  allMounts: readonly FailureSources[],
): MonitoredFailures {
  const observer = new FailureObserver(mount, allMounts);
  const monitor = new Monitor<FailureState, ObservedFailures>({
    ...withClusterTiming(options),
    subject: 'ExternalSecret',
    alertname: 'ChatelaineExternalSecrets',
    observe: (call, state) => observer.observe(call, state),
    decide: (sample) => decideFailures(sample, options.rules, options.chain()),
    forget: () => {
      observer.failing = undefined;
    },
    record: { ...failureRecord, instance: mount.instance },
    isDoubtful: hasOtherCause,
    cards: {
      incident: (_, incident) => failureCard(incident, options.rules),
      duplicate: (incident) => duplicateCard(incident, listFailingAction),
    },
  });
  return { monitor, observer };
}

/** Identifies the problems in the cluster that a Vault may have caused. */
export function symptomsOf(
  vault: string,
  sync: SyncMonitor,
  failures: readonly MonitoredFailures[],
): readonly string[] {
  const health = (sync.seen ?? []).flatMap((each) => (each.vault === vault ? each.health : []));
  return [
    ...health.flatMap(({ outages }) => outages.map(({ problem }) => brokenPartOf(problem))),
    ...failures
      .flatMap(({ observer }) => observer.failing ?? [])
      .flatMap(({ bySeal, group }) => (bySeal ? group : [])),
  ];
}
