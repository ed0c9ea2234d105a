/** The error that ends an action of the worker. It has only a code, so it can't carry a value or a server's text. */

import type { ReportedFailure } from '../core/ports/worker-job.ts';

export class WorkerError extends Error {
  override readonly name = 'WorkerError';
  readonly reason: ReportedFailure;

  constructor(reason: ReportedFailure) {
    super(reason);
    this.reason = reason;
  }
}

export function hasReason(error: unknown, ...reasons: readonly WorkerError['reason'][]): boolean {
  return error instanceof WorkerError && reasons.includes(error.reason);
}
