/**
 * Stores an incident about a Vault that has an active node where earlier releases don't look. They judge by the nodes
 * alone, so they would announce that Vault has recovered. They keep the field, and a later leader continues with it.
 */

import { findOpenIncident, type SealState } from '../../../workflows/health/seal-state.ts';

export function hideFaultIncident(state: SealState): SealState {
  const open = findOpenIncident(state);
  if (state.fault === undefined || open === undefined) return state;
  const faultIncidents = [...(state.faultIncidents ?? []), open].slice(-20);
  return { ...state, incidents: state.incidents.slice(0, -1), faultIncidents };
}

/** If an earlier release has opened an incident in the meantime, the hidden one waits until that has ended. */
export function restoreFaultIncident(state: SealState): SealState {
  const { faultIncidents = [], ...rest } = state;
  const hidden = faultIncidents.at(-1);
  if (hidden === undefined || findOpenIncident(state) !== undefined) return state;
  return {
    ...rest,
    incidents: [...state.incidents.slice(-19), hidden],
    ...(faultIncidents.length > 1 && { faultIncidents: faultIncidents.slice(0, -1) }),
  };
}
