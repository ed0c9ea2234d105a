/** Starts the tasks that follow pull requests and deleted paths. */

import { defaultView, ViewName } from '../../../core/ports/fleet.ts';
import type { View } from '../../../engine/operation.ts';
import { createDataChecks } from '../../../workflows/lost-data/hold.ts';
import { defaultApplyTimeoutMs } from '../../../workflows/proposals/proposal.ts';
import { servicesInView } from '../../../workflows/proposals/services.ts';
import { viewOfRecord } from '../../../workflows/proposals/views.ts';
import { type BackgroundTask, type TaskContext, unlessQuiet } from '../../tasks.ts';
import { remindDeletedPaths } from './destroy-reminder.ts';
import type { ViewOptions } from './options.ts';
import { ProposalWatch } from './watch.ts';

/**
 * How long the Git host must keep reporting a merge conflict before the bot believes it. This is the minimum: see
 * merge-conflicts.ts.
 */
const conflictMs = 10_000;

/** How often the leader looks for proposals that a webhook has asked it to check. This doesn't contact the Git host. */
const requestPollMs = 1_000;

/** Hourly is enough, because the grace periods of deleted paths last for days. */
const reminderPollMs = 60 * 60_000;

export function pullRequestWatchers(context: TaskContext): readonly BackgroundTask[] {
  const { configuration, gitops, operations, fleet, records, clock, cards: surface } = context;
  const { git, limits } = configuration;
  const main = fleet.viewOf(defaultView(fleet));
  const { gitHost } = main;
  if (gitops === undefined || gitHost === undefined || git === undefined) return [];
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
  const inView = (name: ViewName): ViewOptions | undefined => {
    const view = viewOfRecord(main, { view: name });
    return view && optionsIn(view, name);
  };
  return [
    new ProposalWatch({
      ...context,
      ...optionsIn(main),
      inView,
      gitHost,
      surface,
      alertsChannel: configuration.alerts?.channel,
      createDataCheck: createDataChecks({ records, clock }),
      conflictMs,
      pollMs: git.pollSeconds * 1000,
      ...(git.webhook === undefined ? {} : { requestPollMs }),
      applyMs: defaultApplyTimeoutMs,
      syncMs: limits.syncSeconds * 1000,
      settleMs: limits.settleSeconds * 1000,
      rolloutMs: limits.rolloutSeconds * 1000,
      watchMs: limits.watchSeconds * 1000,
    }),
    remindDeletedPaths({
      ...context,
      deletedPaths: gitops.deletedPaths,
      vault: main.vault,
      vaultOf: (view) => inView(view)?.vault,
      surface,
      role: unlessQuiet(context),
      intervalMs: reminderPollMs,
    }),
  ];
}
