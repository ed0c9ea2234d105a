/** Repeats a check until it has a result. */

import type { Clock } from '../clock.ts';
import type { Call } from './call.ts';
import { isTimeout } from './interruption.ts';

export interface PollContext {
  readonly clock: Clock;
  readonly call: Pick<Call, 'signal'>;
}

export interface PollOptions {
  /** The pause between checks, or a function that is given the number of earlier pauses. */
  readonly intervalMs: number | ((pauses: number) => number);
}

/** Pauses like the clock, but ends the pause early if something changes. Never rejects. */
interface Waiter {
  next(milliseconds: number, signal: AbortSignal): Promise<void>;
}

/** Returns undefined to be called again. Any other value, `false` included, is the result. */
export type Check<T> = () => Promise<T | undefined> | T | undefined;

/**
 * Checks at once, and then after each interval, until there is a result. Returns undefined if a check without
 * a result ends after `timeoutMs`. Throws the check's error, or the call's abort reason during a pause.
 */
export function poll<T>(
  context: PollContext,
  options: PollOptions & { readonly timeoutMs: number },
  check: Check<T>,
): Promise<T | undefined>;
export function poll<T>(context: PollContext, options: PollOptions, check: Check<T>): Promise<T>;
export async function poll<T>(
  { clock, call }: PollContext,
  options: PollOptions & { readonly timeoutMs?: number },
  check: Check<T>,
): Promise<T | undefined> {
  const end = clock.monotonic() + (options.timeoutMs ?? Number.POSITIVE_INFINITY);
  for (let pauses = 0; ; pauses += 1) {
    const result = await check();
    if (result !== undefined) return result;
    if (clock.monotonic() >= end) return undefined;
    await clock.sleep(intervalAfter(pauses, options), call.signal);
  }
}

/** Polls until a condition holds. Returns false if it still doesn't after `timeoutMs`. Throws like `poll`. */
export async function waitUntil(
  context: PollContext,
  options: PollOptions & { readonly timeoutMs?: number },
  condition: () => Promise<boolean> | boolean,
): Promise<boolean> {
  return (await poll(context, options, async () => ((await condition()) ? true : undefined))) !== undefined;
}

/**
 * Polls for as long as the call lasts. Returns undefined when its deadline passes, because "not in time" is an
 * outcome to report. Throws the check's error, and any other abort reason, such as a lost lease.
 */
export async function pollUntilDeadline<T>(
  { clock, call: { signal } }: PollContext,
  options: PollOptions & { readonly waiter?: Waiter },
  check: Check<T>,
): Promise<T | undefined> {
  for (let pauses = 0; !signal.aborted; pauses += 1) {
    const result = await check();
    if (result !== undefined) return result;
    const ms = intervalAfter(pauses, options);
    await (options.waiter?.next(ms, signal) ?? clock.sleep(ms, signal).catch(() => undefined));
  }
  if (!isTimeout(signal)) throw signal.reason as Error;
  return undefined;
}

function intervalAfter(pauses: number, { intervalMs }: PollOptions): number {
  return typeof intervalMs === 'number' ? intervalMs : intervalMs(pauses);
}
