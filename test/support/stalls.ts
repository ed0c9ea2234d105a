import type { Stalls } from '../../src/engine/operation.ts';

/** For a step's context whose API server never stalls. */
export const noStalls: Stalls = {
  msSinceLast: () => Number.POSITIVE_INFINITY,
  probe: async () => undefined,
  timesFor: () => new Map(),
};
