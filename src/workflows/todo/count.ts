/** Counts the items of the to-do list for the metrics. */

import type { Call } from '../../core/async/call.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { WorkItem } from './items.ts';
import { type WorkKind, workKinds } from './kinds.ts';
import { joinWork, readAllWork, type WorkSource } from './read.ts';
import { type MountTaskOptions, mountTaskTimeoutMs } from './task-options.ts';

type CountOptions = Pick<
  MountTaskOptions,
  Exclude<keyof WorkSource, 'defersSteps'> | 'fleet' | 'cluster' | 'role' | 'log' | 'instance'
>;

/**
 * How often to check whether it is time to count again. It is short, so that a new leader has a count soon after its
 * election.
 */
const countCheckMs = 10_000;

const minCountPauseMs = 5 * 60_000;

/**
 * The pause between two counts grows by this much per path, to keep the load on Vault low. With ten thousand paths,
 * the pause is an hour.
 */
const countPauseMsPerPath = 360;

/** Counts periodically while this bot pod is the leader. */
export class WorkCount {
  readonly #options: CountOptions;
  #last:
    | { readonly items?: readonly WorkItem[]; readonly hasGaps: boolean; readonly nextAt: number }
    | undefined;

  constructor(options: CountOptions) {
    this.#options = options;
  }

  loop(): Loop {
    return everyWhileLeading(this.#options, {
      name: 'to-do list count',
      everyMs: countCheckMs,
      timeoutMs: mountTaskTimeoutMs,
      isLeader: () => this.#options.role() === 'leader',
      work: (call) => this.#update(call),
      forget: () => {
        this.#last = undefined;
      },
    });
  }

  /** Undefined if this pod doesn't know them. */
  items(): readonly WorkItem[] | undefined {
    return this.#options.role() === 'leader' ? this.#last?.items : undefined;
  }

  /** Whether the last count may have missed an item. Undefined if this pod hasn't counted. */
  get hasGaps(): boolean | undefined {
    return this.#options.role() === 'leader' ? this.#last?.hasGaps : undefined;
  }

  async #update(call: Call): Promise<void> {
    const { cluster, clock } = this.#options;
    if (!cluster.health().ready || clock.monotonic() < (this.#last?.nextAt ?? 0)) return;
    const { open, catalog, gaps } = await readAllWork({ ...this.#options, defersSteps: true }, call);
    const { checked, unreadable } = catalog;
    const hasAnswer = checked > 0 || unreadable === 0;
    const pauseMs = Math.max(minCountPauseMs, (checked + unreadable) * countPauseMsPerPath);
    this.#last = {
      // A deferred step would keep the whole catalog in memory.
      items: hasAnswer ? open.map((each) => ({ ...each, readStep: undefined })) : this.#last?.items,
      hasGaps: gaps.length > 0 || Boolean(cluster.health().unreachable?.length),
      nextAt: clock.monotonic() + pauseMs,
    };
  }
}

export interface WorkReadings {
  readonly overdue?: number | undefined;
  /** The number of open items of each kind. */
  readonly work?: ReadonlyMap<WorkKind, number>;
  /** 1 if `work` may lack an item, and otherwise 0. */
  readonly workIncomplete?: number | undefined;
  /** The earliest date among the expiring and expired values. */
  readonly nextExpiry?: string | undefined;
}

/** Adds up the mounts whose items are known, so that one sealed Vault doesn't silence the alerts about the others. */
export function workReadings(counts: readonly WorkCount[]): WorkReadings {
  const lists = counts.map((each) => each.items()).filter((items) => items !== undefined);
  if (lists.length === 0) return counts.some(({ hasGaps }) => hasGaps) ? { workIncomplete: 1 } : {};
  const workIncomplete = Number(counts.some(({ hasGaps }) => hasGaps !== false));
  const byKind = Object.groupBy(joinWork(lists), ({ kind }) => kind);
  const work = new Map(workKinds.map((kind) => [kind, byKind[kind]?.length ?? 0]));
  return {
    work,
    workIncomplete,
    overdue: work.get('overdue'),
    nextExpiry: (byKind.expired ?? byKind.expiring)?.[0]?.date,
  };
}
