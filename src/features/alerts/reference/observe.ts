/** Observes which workloads have a pod that is stuck on a reference to one mount's Secrets. */

import { formatWorkload } from '../../../changes/delivery/state.ts';
import {
  findStuckReferences,
  mayWaitFor,
  type StuckPorts,
  type StuckReference,
} from '../../../changes/references/stuck.ts';
import type { Call } from '../../../core/async/call.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { locateName, noFocus } from '../../../core/names/locate.ts';
import type { ObjectName } from '../../../core/names/names.ts';
import type { Cluster } from '../../../core/ports/cluster.ts';
import type { UnreadyWorkload, Workloads } from '../../../core/ports/workloads.ts';
import type { ReferenceObservation } from './incidents.ts';

export type ReferenceSources = Omit<StuckPorts, 'call'> & {
  readonly cluster: Pick<Cluster, 'health'>;
  readonly workloads: Pick<Workloads, 'unreadyWorkloads'>;
  /** False if another mount's watcher reports on the ExternalSecret. */
  readonly reportsFailure?: ((reader: ObjectName) => boolean) | undefined;
};

interface Round {
  readonly at: number;
  readonly graceMs: number;
  readonly call: Call;
  /** The Secrets that have an open alert. */
  readonly alerted: readonly string[];
}

interface Look {
  /** When to list the workload's pods next. */
  readonly dueAt: number;
  readonly revision: UnreadyWorkload['revision'];
  /** Absent until that has succeeded. Only has the references whose ExternalSecret works, and whose grace period is over. */
  readonly stuck?: readonly StuckReference[];
  /** The Secrets that a pod may be stuck on. */
  readonly suspects: readonly string[];
}

export interface ObservedReferences extends ReferenceObservation {
  /** By unready workload. */
  readonly looks: ReadonlyMap<string, Look>;
}

const maxLooks = 5;

/** A workload can stay unready for months, and each look is a request. */
const longestPauseMs = 5 * 60_000;

/** Makes no request for a workload that gets ready within the grace period. */
export async function observeReferences(
  sources: ReferenceSources,
  previous: ObservedReferences | undefined,
  round: Round,
): Promise<ObservedReferences | undefined> {
  const { at, graceMs } = round;
  const { ready, unreachable = [] } = sources.cluster.health();
  if (!ready) return undefined;
  const all = sources.workloads.unreadyWorkloads().map((workload) => {
    const name = formatWorkload(workload);
    return { name, workload, look: currentLook(previous?.looks.get(name), workload, at + graceMs) };
  });
  const looks = new Map(all.map(({ name, look }) => [name, look]));
  const due = all.filter(({ look }) => look.dueAt <= at).toSorted((a, b) => a.look.dueAt - b.look.dueAt);
  for (const { name, workload } of due.slice(0, maxLooks))
    looks.set(name, await lookAt(sources, workload, round));
  const suspects = new Set([...looks.values()].flatMap((each) => each.suspects));
  return {
    at,
    looks,
    stuck: [...looks].flatMap(([workload, { stuck = [] }]) =>
      stuck.map(({ reader, secret, reason, since }) => ({
        secret: `${reader.namespace}/${secret}`,
        workload,
        reason,
        since,
      })),
    ),
    mayBeStuck: (secret) =>
      suspects.has(secret) || unreachable.some((each) => each === locateName(noFocus, secret).cluster),
  };
}

/** A new pod template gets a new grace period. */
function currentLook(known: Look | undefined, workload: UnreadyWorkload, dueAt: number): Look {
  const { revision } = workload;
  return known && known.revision === revision ? known : { dueAt, revision, suspects: secretsOf(workload) };
}

function secretsOf({ namespace, requires }: UnreadyWorkload): readonly string[] {
  return requires.map(({ secret }) => `${namespace}/${secret}`);
}

async function lookAt(
  sources: ReferenceSources,
  workload: UnreadyWorkload,
  { at, graceMs, call, alerted }: Round,
): Promise<Look> {
  const { namespace, revision, requires } = workload;
  const { workloads, reportsFailure = () => true } = sources;
  const named = ({ secret }: { readonly secret: string }): string => `${namespace}/${secret}`;
  try {
    const found = (await findStuckReferences({ ...sources, call }, workload)).filter(({ reader }) =>
      reportsFailure(reader),
    );
    // A failing ExternalSecret has its own alert.
    const stuck = found.filter(
      ({ reader, since }) => reader.ready.status === 'True' && at - since >= graceMs,
    );
    const pauseMs = stuck.length < found.length ? graceMs : Math.max(graceMs, longestPauseMs);
    // A pod still waits if its ExternalSecret is gone.
    const unexplained = requires.filter(
      (each) => alerted.includes(named(each)) && !found.some(({ secret }) => secret === each.secret),
    );
    const pods = unexplained.length === 0 ? [] : await workloads.pods(workload, call);
    const awaited = unexplained.filter(({ secret }) => pods.some((pod) => mayWaitFor(pod, secret)));
    const suspects = [...found, ...awaited].map(named);
    return { dueAt: at + pauseMs, revision, stuck, suspects };
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return { dueAt: at + graceMs, revision, suspects: secretsOf(workload) };
  }
}
