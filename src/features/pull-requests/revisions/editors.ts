/** Finds out who pushed the edits that changed a proposal's namespace, mount or path. */

import type { Call } from '../../../core/async/call.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { locateName, noFocus } from '../../../core/names/locate.ts';
import { type CommitId, namespaceOf } from '../../../core/names/names.ts';
import { type FleetLayout, mountOfRecord } from '../../../core/ports/fleet.ts';
import type { Proposal, Push } from '../../../core/ports/git-host.ts';
import type { ProposalRecord, RevisionSummary } from '../../../workflows/proposals/proposal.ts';
import { ownersOf } from '../approval.ts';
import { type RevisionPorts, readRevision } from './follow.ts';
import { summarizeRevision } from './revision.ts';

/** Each push costs several requests to the Git host. */
const maxPushes = 20;

/** Returns the namespace, mount and path as one comparable text. Undefined if the edit couldn't be followed. */
export function destinationOf(
  fleet: FleetLayout,
  record: ProposalRecord,
  revised?: RevisionSummary,
): string | undefined {
  if (revised?.problem !== undefined) return undefined;
  const { view, path, progress } =
    revised?.shown === undefined ? record : { ...revised, progress: revised.shown };
  const mount = mountOfRecord(fleet, { view });
  const namespace = namespaceOf(locateName(noFocus, progress.target).name);
  return JSON.stringify([mount?.vault, mount?.mount, path, namespace]);
}

/**
 * Returns the Slack user IDs of everyone whose push changed the destination, or may have. Returns undefined if the
 * Git host has no record of such a push, or if its account isn't in `git.people`. Threat: a reviewer pushes with a
 * second account, or has a CI job push.
 */
export async function findEditors(
  options: RevisionPorts,
  record: ProposalRecord,
  pull: Proposal,
  call: Call,
): Promise<ReadonlySet<string> | undefined> {
  const { gitHost, gitops, ports } = options;
  if (record.commit === undefined) return undefined;
  const recorded = await gitHost.pushes(pull.number, call).catch(fallBackTo([], call));
  const editors = new Set<string>();
  let before = destinationOf(ports.fleet, record);
  for (const { by, after: head } of pushesBetween(recorded, record.commit, pull.head)) {
    const revision = await readRevision(options, record, { ...pull, head, mergeCommit: undefined }, call);
    const summary = summarizeRevision(revision, head);
    const after = summary && destinationOf(ports.fleet, record, summary);
    if (after === undefined || after !== before) {
      const owners = by === undefined ? [] : ownersOf(gitops.people, by);
      if (owners.length === 0) return undefined;
      for (const id of owners) editors.add(id);
    }
    before = after;
  }
  return editors;
}

/**
 * Returns the pushes that led from one commit to another, oldest first. Everything before a gap in the record counts
 * as one push by an unknown account.
 */
function pushesBetween(recorded: readonly Push[], from: CommitId, to: CommitId): readonly Push[] {
  // The branch can move on after the merge.
  const last = recorded.findLastIndex(({ after }) => after === to);
  const chain: Push[] = [];
  let cursor = to;
  for (const push of recorded
    .slice(0, last + 1)
    .slice(-maxPushes)
    .toReversed()) {
    if (cursor === from || push.after !== cursor || push.before === undefined) break;
    chain.unshift(push);
    cursor = push.before;
  }
  return cursor === from ? chain : [{ before: from, after: cursor }, ...chain];
}
