/** Derives the machine-readable fields of a command's result (its "facts") from the state of its operation. */

import type { ResultFacts } from '../../../core/result/schema.ts';
import type { OperationStatus, OperationType } from '../../../engine/operation.ts';

export interface OperationSnapshot {
  readonly kind: string;
  readonly state: unknown;
  readonly fault?: OperationStatus['fault'];
}

/** Returns the JSON result fields of an operation that has ended, or that was only planned. */
export function operationFacts(
  operation: OperationType,
  { kind, state, fault }: OperationSnapshot,
): ResultFacts {
  const facts = operation.facts?.(operation.state.parse(state)) ?? {};
  if (fault === undefined) return { operation: kind, ...facts };
  // An operation that writes paths or roles changes nothing before that write, so if none was written, nothing
  // changed. Any other operation may have had an effect before it stopped.
  const writes = [...(facts.paths ?? []), ...(facts.roles ?? [])];
  const isUnchanged =
    fault.code !== 'lease-lost' && writes.length > 0 && writes.every(({ write }) => write === 'not-written');
  return { operation: kind, error: { code: fault.code, mayHaveChanged: !isUnchanged }, ...facts };
}
