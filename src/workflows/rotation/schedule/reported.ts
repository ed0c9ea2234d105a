/** Remembers which problems of a user's schedule the channel has been told about. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import type { Log } from '../../../core/log.ts';
import type { ViewName } from '../../../core/ports/fleet.ts';
import { dayMs } from '../../../core/time.ts';
import type { RecordKind, RecordStore } from '../../../engine/records/records.ts';
import type { OverdueRotation } from '../../../keys/catalog/metadata-cache.ts';

const Problem = z.strictObject({
  /** A digest of the value and its due date, so a rotation or another interval ends the problem. */
  value: z.string(),
  cause: z.string(),
  /** Set if an attempt failed although its plan was accepted: when it did (ms since 1970), and how long to wait. */
  retry: z.strictObject({ failedAt: z.number(), days: z.number() }).optional(),
});

type Problem = z.infer<typeof Problem>;

/** Keeps the record within the size of a Lease. */
const maxProblems = 2_000;

export const scheduleProblems: RecordKind<Problem[]> = {
  name: 'schedule-problems',
  schema: z.array(Problem),
  replacesUnsigned: true,
};

const firstWaitDays = 7;
const maxWaitDays = 56;

type Values = readonly OverdueRotation[];

function digestOf(...parts: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 12);
}

function idOf({ path, key, due }: OverdueRotation): string {
  return digestOf(path, key, due);
}

export class ReportedProblems {
  #problems: Problem[];

  constructor(problems: Problem[]) {
    this.#problems = problems;
  }

  /** Whether each of the values was reported with this cause. Without a cause, any counts. */
  has(values: Values, cause?: string): boolean {
    const digest = cause && digestOf(cause);
    return values
      .map(idOf)
      .every((id) =>
        this.#problems.some((each) => each.value === id && each.cause === (digest ?? each.cause)),
      );
  }

  /** Whether any value was reported with this cause. */
  hasCause(cause: string): boolean {
    const digest = digestOf(cause);
    return this.#problems.some((each) => each.cause === digest);
  }

  add(values: Values, cause: string): void {
    for (const each of values)
      if (!this.has([each], cause)) this.#problems.push({ value: idOf(each), cause: digestOf(cause) });
  }

  /** Only another attempt can show that such a failure is over, so the waits between attempts grow. */
  addFailure(values: Values, failedAt: number): void {
    for (const value of values.map(idOf)) {
      const last = this.#failureOf(value);
      const days = last?.retry ? Math.min(2 * last.retry.days, maxWaitDays) : firstWaitDays;
      this.#problems = [
        ...this.#problems.filter((each) => each !== last),
        { value, cause: '', retry: { failedAt, days } },
      ];
    }
  }

  isWaiting(value: OverdueRotation, now: number): boolean {
    const retry = this.#failureOf(idOf(value))?.retry;
    return retry !== undefined && Math.round((now - retry.failedAt) / dayMs) < retry.days;
  }

  #failureOf(value: string): Problem | undefined {
    return this.#problems.find((each) => each.value === value && each.retry !== undefined);
  }

  toRecord(): Problem[] {
    return this.#problems.slice(0, maxProblems);
  }
}

export interface ScheduleStore {
  readonly records: RecordStore;
  readonly storedView?: ViewName | undefined;
  readonly call: Call;
  readonly log: Log;
}

/**
 * Runs `work` with the problems of the values that are still due, and saves what it adds. `due` is all that one user
 * has scheduled in one mount. If the record can't be used, a problem is reported again.
 */
export async function withReportedProblems<T>(
  { records, storedView, call, log }: ScheduleStore,
  due: Values,
  work: (reported: ReportedProblems) => Promise<T>,
): Promise<T> {
  const store = records.of({
    ...scheduleProblems,
    instance: digestOf(due[0]?.autoBy, storedView?.vault, storedView?.mount),
  });
  const warn = (error: unknown): undefined => {
    if (!isRecoverable(error, call)) throw error;
    log.warn({ reason: error.problem }, 'the schedule may repeat a message');
  };
  const stored = await store.get(call).catch(warn);
  const [before = [], ids] = [stored?.record, new Set(due.map(idOf))];
  const reported = new ReportedProblems(before.filter(({ value }) => ids.has(value)));
  const result = await work(reported);
  const after = reported.toRecord();
  if (digestOf(after) !== digestOf(before)) await store.save(stored, after, call).catch(warn);
  return result;
}
