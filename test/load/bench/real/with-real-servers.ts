/** Gives a benchmark its own real servers, and the recorded requests of one rotation. */

import type { Plan } from '../plan.ts';
import type { Row } from '../report.ts';
import { addSecrets, openBench, type RealBench } from './open-bench.ts';
import { recordRotation } from './record-rotation.ts';

export async function withRealServers(
  measure: (bench: RealBench, plan: Plan) => Promise<readonly Row[]>,
): Promise<readonly Row[]> {
  const bench = await openBench();
  try {
    const recorded = ['record-0', 'record-1'] as const;
    await addSecrets(bench, recorded);
    return await measure(bench, await recordRotation(bench, recorded));
  } finally {
    await bench.close();
  }
}
