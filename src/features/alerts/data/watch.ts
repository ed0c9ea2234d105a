/** Watches each Vault for lost data in an installation that has no alerts channel. */

import { pastLeaksOf } from '../../../changes/leaks/reopen.ts';
import { otherVaultName, shownVaultName } from '../../../core/ports/fleet.ts';
import type { ReplyTarget } from '../../../core/ports/surface.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { Fleet } from '../../../engine/operation.ts';
import { mountViews } from '../../../engine/views.ts';
import { dataMountsOf } from '../../../workflows/lost-data/probe.ts';
import type { Watcher } from '../../tasks.ts';
import { linkRecord } from '../link/incidents.ts';
import type { SharedMonitorOptions } from '../monitor-options.ts';
import { monitorData } from './alert.ts';

export interface LostDataOptions
  extends Pick<
    SharedMonitorOptions,
    'records' | 'surface' | 'role' | 'apiServerOutage' | 'isQuiet' | 'clock' | 'log'
  > {
  readonly fleet: Fleet;
  /** Without it, the incident is only stored and logged. */
  readonly place: ReplyTarget | undefined;
}

export function watchForLostData({ fleet, place, ...options }: LostDataOptions): Watcher {
  const shared = {
    ...options,
    place: place ?? {},
    mustWait: () => place === undefined,
    pollMs: 2_000,
    rules: { graceMs: 60_000, stableMs: 0 },
    chain: () => ({
      vaults: new Map(),
      mounts: new Map(),
      isApiServerDown: false,
      hasDataLoss: false,
      sync: linkRecord.empty,
    }),
  };
  const monitors = uniqueBy(mountViews(fleet), ({ view }) => view.vault).map((view) => {
    const vault = {
      mounts: dataMountsOf(view),
      instance: otherVaultName(fleet, view.view),
      shownName: shownVaultName(fleet, view.view.vault),
      mention: [],
    };
    const pastLeaks = pastLeaksOf({ ...options, ...vault });
    return monitorData(shared, { ...vault, pastLeaks }, view.vault).monitor;
  });
  return {
    loops: () => monitors.flatMap((each) => each.loops()),
    problems: () => monitors.flatMap(({ store }) => store.problems()),
    async flush(signal) {
      await Promise.all(monitors.map(({ store }) => store.flush(signal)));
    },
  };
}
