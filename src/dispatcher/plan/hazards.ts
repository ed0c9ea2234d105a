/** Decides which of a request's notes make Slack ask before the command runs. Elsewhere, they are only warnings. */

import type { PlanAction, PlanStep } from '../../core/plan.ts';
import type { StoredNote } from '../../core/request-notes.ts';

/** The code of such a note. */
export type Hazard = 'undeliverable';

/** An undo has none of these steps. */
const newValues: readonly PlanAction[] = ['write', 'rotate-role', 'create-user'];

export function findHazard(
  command: string,
  steps: readonly PlanStep[],
  notes: readonly StoredNote[],
): Hazard | undefined {
  const has = (hazard: Hazard): boolean => notes.some(({ code }) => code === hazard);
  const canWait = command !== 'secret leaked' && steps.some(({ action }) => newValues.includes(action));
  return canWait && has('undeliverable') ? 'undeliverable' : undefined;
}
