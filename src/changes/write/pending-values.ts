/** Carries the values that a person entered on the one-time page to the operation that writes them. */

import type { Call } from '../../core/async/call.ts';
import { isHandover } from '../../core/async/interruption.ts';
import { type ChatelaineError, isKnownError } from '../../core/errors.ts';
import type { SecretValues } from '../../core/ports/vault.ts';
import type { WriteProgress } from './write-step.ts';

export type WriteResult =
  | { readonly state: 'written'; readonly version: number }
  | { readonly state: 'unknown' }
  | { readonly state: 'refused'; readonly fault: ChatelaineError };

/** The result of a write that threw `error`. */
export function failedWriteResult({ state }: WriteProgress, error: unknown): WriteResult {
  return isKnownError(error) && !isHandover(error) && state === 'waiting'
    ? { state: 'refused', fault: error }
    : { state: 'unknown' };
}

interface PendingEntry {
  readonly values: SecretValues;
  readonly resolve: (result: WriteResult) => void;
}

/**
 * Holds entered values, by operation ID, until the operation has written them. They exist only in this process: a bot
 * pod that takes over the operation finds no values, and reports that.
 */
export class PendingValues {
  readonly #entries = new Map<string, PendingEntry>();

  /** Resolves when the write has finished. */
  add(id: string, values: SecretValues): Promise<WriteResult> {
    return new Promise((resolve) => this.#entries.set(id, { values, resolve }));
  }

  get(id: string): SecretValues | undefined {
    return this.#entries.get(id)?.values;
  }

  /** Reports the result of the write, and drops the values. */
  finish(id: string, result: WriteResult): void {
    this.#entries.get(id)?.resolve(result);
    this.drop(id);
  }

  /** Like `finish`, unless the pod lost the journal. It may reclaim the journal after a stall, and then needs the values. */
  fail({ id, call }: { readonly id: string; readonly call: Call }, result: WriteResult): void {
    if (!isKnownError(call.signal.reason, 'lease-lost')) this.finish(id, result);
  }

  drop(id: string): void {
    this.#entries.delete(id);
  }
}
