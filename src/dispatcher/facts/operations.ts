/** Derives the machine-readable fields of a command's result (its "facts") from the state of its operation. */

import { renew } from '../../certificates/renew/renew.ts';
import type { ResultFacts } from '../../core/result/schema.ts';
import type { OperationStatus, OperationType } from '../../engine/operation.ts';
import { proposeType } from '../../proposals/propose/propose.ts';
import { batchType } from '../../rotation/batch/batch.ts';
import { rotationOperations } from '../../rotation/kinds/kinds.ts';
import { revocation } from '../../rotation/revocation/revocation.ts';
import { rollbackType } from '../../rotation/rollback/rollback.ts';
import { staged } from '../../rotation/staged/staged.ts';
import { restoreType } from '../../secrets/restore/state.ts';
import { setByHand } from '../../secrets/set/by-hand.ts';
import { setType } from '../../secrets/set/state.ts';
import { sync } from '../../secrets/sync/sync.ts';

export interface OperationSnapshot {
  readonly kind: string;
  readonly state: unknown;
  readonly fault?: OperationStatus['fault'];
}

/** Returns the JSON result fields of an operation that has ended, or that was only planned. */
export function operationFacts({ kind, state, fault }: OperationSnapshot): ResultFacts {
  const operation = operationsWithFacts.find((each) => each.kind === kind);
  const facts = operation?.facts?.(operation.state.parse(state)) ?? {};
  if (fault === undefined) return { operation: kind, ...facts };
  // An operation that writes paths or roles changes nothing before that write, so if none was written, nothing
  // changed. Any other operation may have had an effect before it stopped.
  const writes = [...(facts.paths ?? []), ...(facts.roles ?? [])];
  const isUnchanged =
    fault.code !== 'lease-lost' && writes.length > 0 && writes.every(({ write }) => write === 'not-written');
  return { operation: kind, error: { code: fault.code, mayHaveChanged: !isUnchanged }, ...facts };
}

const operationsWithFacts: readonly OperationType[] = [
  ...rotationOperations,
  revocation,
  batchType,
  staged,
  setType,
  setByHand,
  restoreType,
  rollbackType,
  sync,
  renew,
  proposeType,
];
