/** `secret accept`: records that the requester accepts a reviewer's edit of their pull request. */

import { z } from 'zod';
import { type ChatelaineError, type ErrorCode, errorBeforeChange } from '../../src/core/errors.ts';
import { CommitId } from '../../src/core/names/names.ts';
import { pullRequestLinks } from '../../src/features/pull-requests/cards.ts';
import { canConfirmEdit } from '../../src/features/pull-requests/revisions/approval.ts';
import { defineCommand } from '../../src/interfaces/dispatcher/command.ts';
import { requireGitHost, requireProposalServices } from '../../src/workflows/proposals/services.ts';

const args = z.object({
  pullRequest: z
    .int()
    .min(1)
    .max(1_000_000_000)
    .meta({ title: 'Pull request', description: 'Number of the pull request' }),
  commit: CommitId.meta({ title: 'Commit', description: 'Full SHA of the pull request’s last commit' }),
});

declare module '../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret accept': z.input<typeof args>;
  }
}

export const accept = defineCommand({
  name: 'secret accept',
  notDone: () => 'The edit was not confirmed',
  summary: 'Accept a reviewer’s edit of your pull request',
  details: [
    'Only needed if a reviewer changed the namespace, mount or path to one that their grants don’t cover, and approved it themselves. Only the requester can confirm, and only in Slack. The pull request still needs its approval.',
  ],
  guide: 'git-host.md',
  examples: ['secret accept --pull-request 42 --commit 9fceb02d0ae598e95dc970b74767f19372d61af8'],
  permission: 'propose',
  writes: false,
  spansMounts: true,
  needsPerson: () => true,
  args,
  positional: [],
  async handler(context, { pullRequest, commit }) {
    const { actor, call, clock } = context;
    const { proposals } = requireProposalServices(context.gitops);
    const name = `pull request #${pullRequest}`;
    const stored = (await proposals.list(call)).find(
      ({ record }) => record.progress.proposal?.number === pullRequest && record.merged === undefined,
    );
    if (stored === undefined)
      throw refusal('bad-argument', `${name} isn’t waiting for approval`, 'Check its state on the Git host.');
    const { record } = stored;
    if (!canConfirmEdit(record) || record.actor.id !== actor.id)
      throw refusal(
        'not-permitted',
        `only the Slack user who requested ${name} can confirm an edit`,
        'Ask the requester, or have someone whose grants cover the edit approve the pull request.',
      );
    const { head } = await requireGitHost(context).proposal(pullRequest, call);
    if (head !== commit)
      throw refusal(
        'bad-argument',
        `${commit.slice(0, 8)} isn’t the last commit of ${name}`,
        'Review the pull request again, and use the button on its message.',
      );
    context.reviewPlan([{ action: 'save-record', name, settings: { commit } }]);
    const checkRequestedAt = new Date(clock.now()).toISOString();
    const confirmed = { ...record, confirmedEdit: commit, checkRequestedAt };
    if ((await proposals.change(stored, confirmed, call)) === undefined)
      throw refusal('kubernetes-conflict', 'the request was updated at the same time', 'Try again.');
    return {
      card: {
        state: 'info',
        title: `Confirmed commit ${commit.slice(0, 8)} of ${name}`,
        lines: [
          'Chatelaine continues once it is approved and merged. Another push needs a new confirmation.',
        ],
        links: pullRequestLinks(record.progress),
      },
    };
  },
});

function refusal(code: ErrorCode, problem: string, next: string): ChatelaineError {
  return errorBeforeChange({
    code,
    activity: 'confirming an edit',
    problem,
    next,
  });
}
