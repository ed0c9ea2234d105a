/** The tasks that pull requests add to a user’s home page. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Inline } from '../../core/cards/card.ts';
import { isKnownError } from '../../core/errors.ts';
import type { Actor } from '../../core/names/names.ts';
import { userProvidedNames } from '../../keys/values/sources.ts';
import {
  changeWords,
  type ProposalProgress,
  type ProposalRecord,
  proposalSubject,
} from '../../workflows/proposals/proposal.ts';
import { viewOfRecord, visibleProposals } from '../../workflows/proposals/views.ts';
import { describeMergeObstacle } from '../../workflows/proposals/waiting.ts';
import { rejectedRecordsNote } from '../../workflows/review/activity.ts';
import type { HomeSection, HomeSource, Task } from '../../workflows/review/home.ts';

export const pullRequestTasks: HomeSection = async (source, actor) => {
  try {
    const { readable, rejected } = await source.proposals();
    return {
      tasks: visibleProposals(source, actor, readable).flatMap((record) => taskOf(source, record, actor)),
      notes: rejected.length === 0 ? [] : [rejectedRecordsNote(rejected.length)],
    };
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return { tasks: [], notes: [`Couldn’t check the pull requests: ${error.problem}.`] };
  }
};

function taskOf(source: HomeSource, record: ProposalRecord, actor: Actor): readonly Task[] {
  const permissions = viewOfRecord(source, record)?.permissions;
  const scope = { namespace: record.object.namespace, path: record.path };
  if (record.merged === undefined) return reviewOf(source, record, actor);
  const missing = userProvidedNames(record.sources);
  if (missing.length === 0 || permissions?.allows(actor, 'set', scope) !== true) return [];
  const { target } = record.progress;
  return [
    {
      text: `Enter a value for ${missing.join(', ')} in ${target}.`,
      action: {
        label: `Set ${target}`,
        command: botCommand('secret set', { target, properties: missing }),
        style: 'primary',
      },
    },
  ];
}

/**
 * Returns the user's task for an open pull request. Someone other than the requester approves it, and the requester
 * merges it.
 */
function reviewOf(source: HomeSource, record: ProposalRecord, actor: Actor): readonly Task[] {
  const { progress, actor: requester } = record;
  const isOwn = requester.id === actor.id;
  const obstacle = describeMergeObstacle(record);
  if (obstacle !== undefined) return isOwn ? reviewTask(progress, 'Check', [` It ${obstacle}.`]) : [];
  if (['done', 'skipped'].includes(progress.approval?.state ?? '')) return isOwn ? mergeTask(progress) : [];
  const mayApprove = !isOwn && source.gitops?.people.has(actor.id) === true;
  return mayApprove ? reviewTask(progress, 'Approve', [' Requested by ', { person: requester }, '.']) : [];
}

/** An approved merge can still be on hold. */
function mergeTask(progress: ProposalProgress): readonly Task[] {
  return reviewTask(progress, progress.merged === undefined ? 'Merge' : 'Check');
}

function reviewTask(
  progress: ProposalProgress,
  does: 'Approve' | 'Merge' | 'Check',
  by: readonly Inline[] = [],
): readonly Task[] {
  const { proposal, change, closed } = progress;
  if (proposal === undefined || closed === true) return [];
  const what = `${changeWords[change]} ${proposalSubject(progress)}`;
  return [
    {
      text: [`${does} pull request #${proposal.number} to ${what}.`, ...by],
      link: { label: `${does} #${proposal.number}`, url: proposal.url },
    },
  ];
}
