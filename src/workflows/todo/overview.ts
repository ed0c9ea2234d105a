/** Reads what `list`, `todo` and Home show about many secrets: their to-do items, the apps that crash or are outdated, and outages. */

import { findOutdated } from '../../changes/apps/outdated.ts';
import { type AppSurvey, observedIn } from '../../changes/apps/survey.ts';
import { findHealthProblem, type HealthLimits } from '../../changes/delivery/observe-pods.ts';
import { formatWorkload } from '../../changes/delivery/state.ts';
import type { ReadingContext } from '../../changes/reading/servers.ts';
import { isGuessedGap } from '../../changes/references/stuck.ts';
import type { Clock } from '../../core/clock.ts';
import { type FailureReason, isFailure } from '../../core/reasons/pods.ts';
import type { Context } from '../../engine/operation.ts';
import { type Consumer, pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { comparisonProblemOf } from '../../keys/catalog/path-facts.ts';
import type { Freshness } from '../../keys/catalog/read-cache.ts';
import { markChecksInProgress } from './checks-in-progress.ts';
import { type Health, type HealthSource, isVaultDown, readHealth } from './health.ts';
import type { WorkKind } from './kinds.ts';
import { readWork, type WorkList, type WorkSource } from './read.ts';
import { markWithheld } from './withheld.ts';

export interface FailingApp extends Consumer {
  readonly reason: FailureReason;
}

export interface Overview extends WorkList {
  /** Undefined with `skipsHealth`. */
  readonly health: Health | undefined;
  readonly failing: readonly FailingApp[];
  /** The change may concern a key that nobody uses, so these aren't items, and change no colour. */
  readonly outdated: readonly (Consumer & { readonly maySync: boolean })[];
}

export interface OverviewOptions extends Pick<Freshness, 'waitMs'> {
  /** Applies instead while Vault has no active node. By default, its paths are read anyway, and count as unreadable. */
  readonly whileVaultIsDown?: Freshness;
  readonly skipsHealth?: boolean;
}

type OverviewContext = WorkSource &
  HealthSource &
  ReadingContext &
  Pick<Context, 'actor' | 'permissions'> & { readonly settings: HealthLimits };

/** With such an item, even a dismissed one, a sync may do harm, or has already been advised. */
const explainsOldValue: readonly WorkKind[] = [
  'undelivered',
  'sync-failing',
  'key-missing',
  'key-removed',
  'password-not-set',
];

export async function readOverview(
  context: OverviewContext,
  survey: AppSurvey,
  { waitMs, whileVaultIsDown, skipsHealth }: OverviewOptions,
): Promise<Overview> {
  const reading = skipsHealth ? undefined : readHealth(context);
  const freshness = whileVaultIsDown && isVaultDown(await reading) ? whileVaultIsDown : { waitMs };
  const [health, work] = await Promise.all([reading, readWork(context, survey, context.call, freshness)]);
  const failing = findFailing(context, survey);
  const explained = new Set([
    ...[...work.open, ...work.dismissed]
      .filter(
        ({ kind, unmet }) =>
          explainsOldValue.includes(kind) && !unmet?.every(({ reason }) => isGuessedGap(reason)),
      )
      .flatMap(({ readers }) => readers),
    ...failing.map(({ workload }) => workload),
  ]);
  const candidates = observedIn(survey).filter(
    ({ reader, workload }) => !explained.has(reader) && !explained.has(workload),
  );
  const [open, outdated] = await Promise.all([
    markWithheld(context, work.open).then((items) => markChecksInProgress(context, items)),
    findOutdated(context, candidates, work.catalog),
  ]);
  const atRisk = mayLoseKey(work);
  return {
    ...work,
    health,
    open,
    failing,
    outdated: outdated.map((each) => ({
      ...each,
      maySync: !atRisk.has(formatWorkload(each.workload)) && maySync(context, each),
    })),
  };
}

/** The workloads that a restart may cost an encryption key, whichever of their secrets is synced. */
function mayLoseKey({ open, catalog, survey }: WorkList): ReadonlySet<string> {
  const readers = new Set(
    [
      ...open.filter(({ kind }) => kind === 'key-removed'),
      ...catalog.paths.filter((each) => comparisonProblemOf(each) !== undefined),
    ].flatMap((each) => each.readers),
  );
  return new Set(
    survey.consumers
      .filter(({ reader }) => readers.has(reader))
      .map(({ workload }) => formatWorkload(workload)),
  );
}

export function findFailing(
  { clock, settings }: { readonly clock: Clock; readonly settings: HealthLimits },
  survey: AppSurvey,
): readonly FailingApp[] {
  return observedIn(survey).flatMap(({ pods, ...consumer }) => {
    const reason = findHealthProblem(pods, clock, settings);
    return isFailure(reason) ? { ...consumer, reason } : [];
  });
}

function maySync({ permissions, actor }: OverviewContext, { reader }: Consumer): boolean {
  const { namespace, unsyncable, generated } = reader;
  const isPermitted = [undefined, ...pathsOf(reader)].every((path) =>
    permissions.allows(actor, 'sync', { namespace, path }),
  );
  return isPermitted && unsyncable === undefined && generated === undefined;
}
