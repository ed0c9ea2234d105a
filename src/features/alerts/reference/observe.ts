/** Observes which workloads have a pod that is stuck on a reference to one mount's Secrets. */

import { formatWorkload } from '../../../changes/delivery/state.ts';
import {
  findStuckReferences,
  type StuckPorts,
  type StuckReference,
} from '../../../changes/references/stuck.ts';
import type { Call } from '../../../core/async/call.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { locateName, noFocus } from '../../../core/names/locate.ts';
import type { Cluster } from '../../../core/ports/cluster.ts';
import type { UnreadyWorkload, Workloads } from '../../../core/ports/workloads.ts';
import type { ReferenceObservation } from './incidents.ts';

export type ReferenceSources = Omit<StuckPorts, 'call'> & {
  readonly cluster: Pick<Cluster, 'health'>;
  readonly workloads: Pick<Workloads, 'unreadyWorkloads'>;
};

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
  { at, graceMs, call }: { readonly at: number; readonly graceMs: number; readonly call: Call },
): Promise<ObservedReferences | undefined> {
  const { ready, unreachable = [] } = sources.cluster.health();
  if (!ready) return undefined;
  const looks = new Map<string, Look>();
  let left = maxLooks;
  for (const workload of sources.workloads.unreadyWorkloads()) {
    const name = formatWorkload(workload);
    const next = currentLook(previous?.looks.get(name), workload, at + graceMs);
    const isDue = next.dueAt <= at && left > 0;
    if (isDue) left -= 1;
    looks.set(name, isDue ? await lookAt({ ...sources, call }, workload, at, graceMs) : next);
  }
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
  ports: StuckPorts,
  workload: UnreadyWorkload,
  at: number,
  graceMs: number,
): Promise<Look> {
  const { namespace, revision } = workload;
  try {
    const found = await findStuckReferences(ports, workload);
    // A failing ExternalSecret has its own alert.
    const stuck = found.filter(
      ({ reader, since }) => reader.ready.status === 'True' && at - since >= graceMs,
    );
    const pauseMs = stuck.length < found.length ? graceMs : Math.max(graceMs, longestPauseMs);
    const suspects = found.map(({ secret }) => `${namespace}/${secret}`);
    return { dueAt: at + pauseMs, revision, stuck, suspects };
  } catch (error) {
    if (!isRecoverable(error, ports.call)) throw error;
    return { dueAt: at + graceMs, revision, suspects: secretsOf(workload) };
  }
}
