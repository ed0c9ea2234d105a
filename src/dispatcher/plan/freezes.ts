/** Predicts whether a freeze would stop a planned operation, which can affect more than its arguments show. */

import { renew } from '../../certificates/renew/renew.ts';
import type { ChatelaineError } from '../../core/errors.ts';
import type { PlannedOperation } from '../../core/plan.ts';
import type { View } from '../../engine/operation.ts';
import { frozenError } from '../../freeze/frozen-error.ts';
import { type FreezeStatus, findBlockingFreeze } from '../../freeze/state.ts';
import { touchedInClusters } from '../../freeze/touched-clusters.ts';
import type { Touched } from '../../permissions/freeze-scope.ts';
import { applyType } from '../../proposals/apply/apply.ts';
import { proposeType } from '../../proposals/propose/propose.ts';
import { touchedByProposal } from '../../proposals/scope.ts';
import { rotationOperations } from '../../rotation/kinds/kinds.ts';
import { revocation } from '../../rotation/revocation/revocation.ts';
import { restoreType } from '../../secrets/restore/state.ts';
import { setByHand } from '../../secrets/set/by-hand.ts';
import { setType } from '../../secrets/set/state.ts';
import { sync } from '../../secrets/sync/sync.ts';
import { touchedByVersion } from '../../secrets/write/state.ts';

interface Freezable {
  readonly kind: string;
  readonly touches: 'no secret' | ((state: never) => Touched);
}

const freezable: readonly Freezable[] = [
  ...rotationOperations,
  revocation,
  sync,
  renew,
  setByHand,
  ...[setType, restoreType].map(({ kind }) => ({ kind, touches: touchedByVersion })),
  ...[proposeType, applyType].map(({ kind }) => ({ kind, touches: touchedByProposal })),
];

/** Returns the error with which the operation would stop, if any. */
export function predictFreeze(
  frozen: FreezeStatus,
  { kind, state }: PlannedOperation,
  view: View,
): ChatelaineError | undefined {
  const touches = freezable.find((each) => each.kind === kind)?.touches;
  if (typeof touches !== 'function') return undefined;
  const touched = (): Touched => touchedInClusters(touches(state as never), view);
  const freeze = findBlockingFreeze(frozen, touched, view.fleet.clusters);
  return freeze && frozenError(freeze, { permissions: view.permissions });
}
