/** The limit for reads that decide what the bot does. A shorter deadline may only change what it shows. */

import { isKnownError } from '../errors.ts';
import { type Call, within } from './call.ts';

/** Long enough for a stall of etcd on a slow disk. */
export const decisionTimeoutMs = 30_000;

/** Gives each read of the call the whole limit. Writes keep their timeouts, and the call's own deadline still applies. */
export function deciding(call: Call): Call {
  return call.isDeciding ? call : { ...call, isDeciding: true };
}

/** For a read that both views and decisions make. */
export function readTimeoutMs({ isDeciding }: Pick<Call, 'isDeciding'>, viewMs: number): number {
  return isDeciding ? Math.max(decisionTimeoutMs, viewMs) : viewMs;
}

/** Runs reads that share the limit. Their call is aborted with deadline-passed once it has expired. */
export function readToDecide<T>(call: Call, activity: string, read: (call: Call) => Promise<T>): Promise<T> {
  return within(deciding(call), decisionTimeoutMs, activity, read);
}

/** Returns a call for a step's reads that share the limit. */
export function decisionCall(step: { within(milliseconds: number): Call }): Call {
  return deciding(step.within(decisionTimeoutMs));
}

/** Whether a read failed for lack of an answer. Unlike a denial or a seal, that says nothing about the next attempt. */
export function isUnanswered(error: unknown): boolean {
  return isKnownError(error, 'deadline-passed', 'kubernetes-unreachable', 'vault-unreachable');
}
