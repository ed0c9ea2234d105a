/** Decides how long a terminal or an agent waits for the caches to fill. */

import { type PollContext, waitUntil } from '../core/async/poll.ts';
import type { Cluster } from '../core/ports/cluster.ts';

type Loading = Pick<Cluster, 'health'>;

interface Waiting extends PollContext {
  /** Whether the requests use a person's own login. */
  readonly isPersonal: boolean;
}

/** After this long without an object from the remote clusters, a command runs anyway, and reports them as unread. */
const maxRemoteSilenceMs = 10_000;

/** Waits for as long as objects keep arriving, because a large or slow cluster is only slow. Throws like `poll`. */
export async function awaitCaches(
  waiting: Waiting,
  home: Loading,
  others: readonly Loading[],
  maxSilenceMs: number = Number.POSITIVE_INFINITY,
): Promise<void> {
  if (!(await awaitProgress(waiting, [home], maxSilenceMs, (each) => hasSettled(each, waiting)))) return;
  await awaitProgress(
    waiting,
    others,
    maxRemoteSilenceMs,
    (each) => hasSettled(each, waiting) || each.health().isStarting !== true,
  );
}

/** Returns false if no object arrives for `timeoutMs` before all are done. */
async function awaitProgress(
  waiting: Waiting,
  clusters: readonly Loading[],
  timeoutMs: number,
  isDone: (cluster: Loading) => boolean,
): Promise<boolean> {
  const received = (): string => clusters.map((each) => each.health().received).join();
  while (!clusters.every(isDone)) {
    const before = received();
    const hasAdvanced = (): boolean => received() !== before || clusters.every(isDone);
    if (!(await waitUntil(waiting, { intervalMs: 10, timeoutMs }, hasAdvanced))) return false;
  }
  return true;
}

/** The bot waits for an unreachable cluster to come back. A single command reports the outage at once. */
function hasSettled(cluster: Loading, { isPersonal }: Waiting): boolean {
  const { ready, isUnreachable = false, unsupported, isStarting } = cluster.health();
  // A person often lacks some permissions, and waiting won't change that.
  if (isPersonal) return isStarting !== true;
  return ready || isUnreachable || unsupported !== undefined;
}
