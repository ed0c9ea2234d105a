/** Finds out what the schedule would do with a path's keys or a role, by planning the rotation. Changes nothing. */

import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { attempt } from '../../../core/async/interruption.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import { RefusalError } from '../../../keys/refusals/refusal-error.ts';
import type { PlannedRotation } from '../batch/running.ts';
import { type ItemRotation, isRoleItem } from '../batch/state.ts';
import { planScheduledItem } from '../batch/unattended.ts';

/** Has either a plan or an error. */
export interface Forecast {
  readonly item: ItemRotation;
  readonly plan?: PlannedRotation;
  readonly error?: ChatelaineError;
}

export function isUndeliverable({ error }: Forecast): boolean {
  return error instanceof RefusalError && error.refusal.code === 'undeliverable';
}

/** Splits off the keys that are refused on their own, so that they don't hold up the rest of their path. */
export async function forecast(context: PlanContext, item: ItemRotation): Promise<readonly Forecast[]> {
  const whole = await tryToPlan(context, item);
  if (whole.plan !== undefined || isRoleItem(item) || item.credentials || item.properties.length < 2)
    return [whole];
  const single = await Promise.all(
    item.properties.map((key) => tryToPlan(context, { ...item, properties: [key] })),
  );
  const properties = item.properties.filter((_, index) => single[index]?.plan !== undefined);
  if (properties.length === 0) return [whole];
  return [...single.filter(({ error }) => error), await tryToPlan(context, { ...item, properties })];
}

async function tryToPlan(
  { addNote: _addNote, ...context }: PlanContext,
  item: ItemRotation,
): Promise<Forecast> {
  return attempt(context.call, async () => ({
    item,
    plan: await planScheduledItem(context, item, { isLeak: false }),
  })).recover((error) => ({ item, error }));
}
