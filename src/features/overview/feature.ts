/** What needs attention: the weekly reminder, each user’s home page, and the results that no longer do. */

import { defaultView } from '../../core/ports/fleet.ts';
import { checkOf } from '../../engine/doctor.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import { metadataCacheOf } from '../../keys/catalog/metadata-cache.ts';
import type { Feature } from '../feature.ts';
import { type TaskContext, unlessQuiet } from '../tasks.ts';
import { HomePages } from './home/home.ts';
import { openHomes } from './home/open-homes.ts';
import { followOpenResults, openResults } from './open-results.ts';
import { warnOfGitTokenExpiry } from './reminder/git-token.ts';
import { lastReminder, remindOfOpenWork } from './reminder/reminder.ts';

function reminders({ channel, mounts, signals, ...context }: TaskContext): readonly Loop[] {
  if (channel === undefined) return [];
  return mounts.map((mount) =>
    remindOfOpenWork({
      ...context,
      ...channel,
      ...mount,
      gitops: context.gitops?.inView(mount.view),
      role: unlessQuiet(context),
      // A reminder that an outage has delayed would otherwise list every sync that is about to recover.
      async readFailures(call) {
        const hasAlert = signals.hasSealAlert?.(mount.vaultName) === true;
        return (await mount.readFailures(call)).filter(({ bySeal }) => !(hasAlert && bySeal));
      },
    }),
  );
}

function gitTokenWarning(context: TaskContext): readonly Loop[] {
  const { fleet, cards: surface } = context;
  const { gitHost } = fleet.viewOf(defaultView(fleet));
  return gitHost ? [warnOfGitTokenExpiry({ ...context, gitHost, surface, role: unlessQuiet(context) })] : [];
}

/** Often enough for a user who is looking at the tab, and within Slack's rate limits for all tabs. */
const homePollMs = 10_000;

function refreshHomes(context: TaskContext): Loop {
  const { isLeader, refreshHomes: work } = context;
  return everyWhileLeading(context, {
    name: 'Home tab refresh',
    everyMs: homePollMs,
    timeoutMs: 60_000,
    isLeader,
    work,
  });
}

export const overviewFeature: Feature = {
  name: 'overview',
  tasks: (context) => [
    ...reminders(context),
    ...gitTokenWarning(context),
    refreshHomes(context),
    ...followOpenResults(context),
  ],
  openHomes: (options) =>
    new HomePages({ ...options, metadataCacheOf: (view) => metadataCacheOf({ ...options, ...view }) }),
  records: [checkOf(lastReminder), checkOf(openHomes), checkOf(openResults)],
};
