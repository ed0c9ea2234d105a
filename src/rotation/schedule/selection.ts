/** Selects what a night's batch contains: the values that can be rotated, and the problems that are news. */

import type { OverdueRotation } from '../../catalog/metadata-cache.ts';
import { isTransient } from '../../core/errors.ts';
import type { PlanContext } from '../../delivery/plan/context.ts';
import { touchedByChild } from '../../engine/child.ts';
import { findBlockingFreeze } from '../../freeze/state.ts';
import type { Freezes } from '../../freeze/store.ts';
import { touchedInClusters } from '../../freeze/touched-clusters.ts';
import { RefusalError } from '../../refusals/refusal-error.ts';
import type { PlannedRotation } from '../batch/running.ts';
import { type ItemRotation, isRoleItem, maxScheduledPaths, vaultPathOfItem } from '../batch/state.ts';
import { type Forecast, forecast } from './forecast.ts';
import type { ReportedProblems } from './reported.ts';

type SelectionContext = PlanContext & { readonly freezes: Freezes };

export interface Candidate {
  readonly item: ItemRotation;
  readonly values: readonly OverdueRotation[];
  /** Identifies why the batch will skip the item. */
  readonly cause?: string | undefined;
  readonly isFrozen?: boolean;
}

/** The skipped items come first, so that the batch reports them even if it stops early. */
export async function selectForTonight(
  context: SelectionContext,
  items: readonly ItemRotation[],
  due: readonly OverdueRotation[],
  reported: ReportedProblems,
): Promise<readonly Candidate[]> {
  const selected: Candidate[] = [];
  for (const item of items) {
    if (selected.length >= maxScheduledPaths) break;
    for (const each of await forecast(context, item)) {
      const candidate = await candidateOf(context, each, due);
      if (!isOldNews(candidate, each, reported)) selected.push(candidate);
    }
  }
  return selected.toSorted((a, b) => Number(!a.cause) - Number(!b.cause)).slice(0, maxScheduledPaths);
}

function isOldNews(
  { values, cause, isFrozen }: Candidate,
  { error }: Forecast,
  reported: ReportedProblems,
): boolean {
  if (cause === undefined) return false;
  // A freeze is one problem, however many values become due during it.
  if (isFrozen) return reported.hasCause(cause) || (error !== undefined && reported.has(values));
  // An outage hides whether the reported problem is still there.
  return reported.has(values, isTransient(error) ? undefined : cause);
}

async function candidateOf(
  context: SelectionContext,
  { item, plan, error }: Forecast,
  due: readonly OverdueRotation[],
): Promise<Candidate> {
  const values = due.filter(
    ({ path, key }) =>
      path === vaultPathOfItem(item) && (isRoleItem(item) || item.properties.some((each) => each === key)),
  );
  const freeze = await identifyFreeze(context, plan);
  if (freeze !== undefined) return { item, values, cause: freeze, isFrozen: true };
  return { item, values, cause: error instanceof RefusalError ? error.refusal.code : error?.code };
}

/** Without a plan, this only finds a freeze of everything, which stops the batch before it can report a refusal. */
async function identifyFreeze(
  context: SelectionContext,
  plan: PlannedRotation | undefined,
): Promise<string | undefined> {
  const freeze = findBlockingFreeze(
    await context.freezes.readRecent(),
    () => touchedInClusters(plan ? touchedByChild(plan.kind.operation, plan.state) : [], context),
    context.fleet.clusters,
  );
  return freeze && ('rejected' in freeze ? 'frozen' : `frozen ${freeze.scope} ${freeze.since}`);
}
