/** Lists the planned steps of a sync. */

import type { PlanStep } from '../../../core/plan.ts';
import type { PlanViewer } from '../../../engine/operation.ts';
import { objectNamer, stepsOfDelivery } from '../../delivery/plan-steps.ts';
import { formatWorkload } from '../../delivery/state.ts';
import { type SyncState, unknownWorkloadsOf } from './state.ts';

export function stepsOfSync(state: SyncState, viewer: PlanViewer): readonly PlanStep[] {
  const objectOf = objectNamer(state, viewer);
  const message = 'Chatelaine can’t tell which version it has';
  const unknown = unknownWorkloadsOf(state).map(
    (each): PlanStep => ({ action: 'unverifiable', ...objectOf(each), message }),
  );
  const kept = (state.kept ?? []).filter((each) => !state.unknown.includes(formatWorkload(each)));
  return [
    ...stepsOfDelivery(state, viewer),
    ...kept.map((each): PlanStep => ({ action: 'keep', ...objectOf(each) })),
    ...unknown,
  ];
}
