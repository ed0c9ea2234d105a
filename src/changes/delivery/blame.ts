/** Decides whether the failures of a delivery count against its value. Whatever undoes, advises an undo or records blame asks this. */

import { isUnrelatedToValue, newImageOf } from '../../core/reasons/pods.ts';
import type { WithLoginChecks } from './logins/state.ts';
import { type DeliveryState, hasFailure, isBroken } from './state.ts';

type WithConsumers = Pick<DeliveryState, 'consumers'> & WithLoginChecks;

/** Whether a server refuses the value, or a workload fails that has met it and has kept its images. */
export function isValueSuspect(state: WithConsumers): boolean {
  const consumers = state.consumers.filter(({ reason }) => newImageOf(reason) === undefined);
  return isBroken(withoutUnrelated({ ...state, consumers }));
}

/** Whether all that went wrong is that pods are held up by something other than the value. */
export function isUndoFutile(
  state: WithConsumers & Partial<Pick<DeliveryState, 'readers' | 'databaseUsers'>>,
): boolean {
  const rest = withoutUnrelated({ readers: [], databaseUsers: [], ...state });
  return rest.consumers.length < state.consumers.length && !hasFailure(rest);
}

function withoutUnrelated<State extends WithConsumers>(state: State): State {
  return { ...state, consumers: state.consumers.filter(({ reason }) => !isUnrelatedToValue(reason)) };
}
