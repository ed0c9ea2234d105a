/** Finds out what the schedule would do with a path's keys or a role, by planning the rotation. Changes nothing. */

import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { isUnanswered } from '../../../core/async/decision.ts';
import { attempt, fallBackTo } from '../../../core/async/interruption.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import { changeOf } from '../../../engine/operation.ts';
import { findFailingKeys } from '../../../keys/metadata/unverified-writes.ts';
import type { RefusalCode } from '../../../keys/refusals/refusal.ts';
import { RefusalError } from '../../../keys/refusals/refusal-error.ts';
import { inspect } from '../../gate/gate.ts';
import type { GuardContext } from '../../gate/guard.ts';
import type { FindingCode } from '../../gate/rules.ts';
import { stoppedError } from '../../gate/wording.ts';
import type { PlannedRotation } from '../batch/running.ts';
import { type ItemRotation, isRoleItem } from '../batch/state.ts';
import { planScheduledItem } from '../batch/unattended.ts';

/** Has either a plan or an error. */
export interface Forecast {
  readonly item: ItemRotation;
  readonly plan?: PlannedRotation;
  readonly error?: ChatelaineError;
  /** Why the gate will stop the plan. */
  readonly stop?: { readonly code: FindingCode; readonly error: ChatelaineError } | undefined;
}

/** The schedule and `policy --auto` both ask this, so that one promises nothing that the other skips. */
export async function forecast(
  context: PlanContext & GuardContext,
  item: ItemRotation,
): Promise<readonly Forecast[]> {
  const { rest, failing } = await splitOffFailingKeys(context, item);
  const planned = rest === undefined ? [] : await planParts(context, rest);
  const judged = planned.map(async (each) => ({ ...each, stop: await findStop(context, each) }));
  return [...failing, ...(await Promise.all(judged))];
}

async function findStop(context: GuardContext, { plan }: Forecast): Promise<Forecast['stop']> {
  if (plan === undefined) return undefined;
  return attempt(context.call, async (): Promise<Forecast['stop']> => {
    const change = changeOf(plan.kind.operation, plan.state);
    const found = (await inspect(context, change)).find(({ stops }) => stops);
    return found && { code: found.code, error: stoppedError(found, change) };
  }).recover((error) => (isUnanswered(error) ? { code: 'last-copies-unchecked', error } : undefined));
}

/**
 * Refuses the keys whose last value broke an app, because more writes would push out the version that worked. A
 * rotation at an issuer can be the repair, so it goes ahead.
 */
async function splitOffFailingKeys(
  { vault, call }: PlanContext,
  item: ItemRotation,
): Promise<{ readonly rest?: ItemRotation | undefined; readonly failing: readonly Forecast[] }> {
  if (isRoleItem(item) || item.credentials) return { rest: item, failing: [] };
  const { target, path, properties } = item;
  // Planning reads the same metadata, and reports any error.
  const all = await vault.metadata(path, call).then(findFailingKeys, fallBackTo<readonly string[]>([], call));
  const { keys = [], others } = Object.groupBy(properties, (key) => (all.includes(key) ? 'keys' : 'others'));
  return {
    rest: others && { ...item, properties: others },
    failing: keys.map((key) => ({
      item: { ...item, properties: [key] },
      error: new RefusalError({ code: 'value-failing', target, key }, `rotating ${target}`),
    })),
  };
}

export function isRefusedFor({ error }: Pick<Forecast, 'error'>, ...codes: readonly RefusalCode[]): boolean {
  return error instanceof RefusalError && codes.includes(error.refusal.code);
}

/** Splits off the keys that are refused on their own, so that they don't hold up the rest of their path. */
async function planParts(context: PlanContext, item: ItemRotation): Promise<readonly Forecast[]> {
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
