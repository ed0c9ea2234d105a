/** Checks a waiting proposal's kept values, and warns its reviewers if one has become unfit for use. */

import { fallBackTo } from '../../../core/async/interruption.ts';
import { fallBackOn } from '../../../core/errors.ts';
import type { ProposalProgress, ProposalRecord } from '../../../workflows/proposals/proposal.ts';
import { revisedProgress } from '../revisions/revision.ts';
import { findUnfitKeptValues, unfitComment } from '../unfit-values.ts';
import type { PhaseContext } from './phases/context.ts';

/** If the check fails, the earlier finding stands, because they are also checked after the merge. */
export function checkKeptValues(
  { ports, records, clock, call }: PhaseContext,
  record: ProposalRecord,
): Promise<ProposalProgress['unfit']> {
  const { revised, progress } = record;
  if (revised?.problem !== undefined) return Promise.resolve(undefined);
  // An edit's summary has no sources, but before the merge, only the kept keys have values.
  const proposal = revised?.shown
    ? { path: revised.path, progress: revisedProgress(record), sources: [] }
    : record;
  const view = revised?.view === undefined ? ports : ports.fleet.viewOf(revised.view);
  return findUnfitKeptValues({ ...view, records, clock, call }, proposal).catch(
    fallBackTo(progress.unfit, call),
  );
}

/** Comments on a new finding, and returns the name of that event for the requester's notification. */
export async function warnReviewers(
  { stored, gitHost, call }: PhaseContext,
  number: number,
  progress: ProposalProgress,
): Promise<string | undefined> {
  if (progress.unfit === undefined || stored.record.progress.unfit !== undefined) return undefined;
  const mark = 'unfit-value';
  await gitHost
    .comment(number, { mark, text: unfitComment(progress) }, call)
    .catch(fallBackOn(['forge-denied', 'forge-archived'], undefined));
  return mark;
}
