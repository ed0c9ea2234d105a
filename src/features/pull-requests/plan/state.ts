/** Builds the initial state of a proposal. */

import { BranchName } from '../../../core/names/git.ts';
import { formatFullName } from '../../../core/names/locate.ts';
import { ownBranchPrefix } from '../../../core/ports/git-host.ts';
import type { ProposalFacts } from '../../../repository/manifests.ts';
import { storedNotes } from '../../../repository/notes.ts';
import {
  type ProposalProgress,
  type ProposeState,
  proposedObject,
} from '../../../workflows/proposals/proposal.ts';
import { type ProposalContext, requireProposalServices } from '../../../workflows/proposals/services.ts';

export type Facts = Omit<ProposalFacts, 'requestedBy' | 'requestId' | 'operation' | 'generatedBy'>;

type StateContext = Pick<ProposalContext, 'actor' | 'requestId' | 'view' | 'vault' | 'gitops'>;

/** `base` is the commit on which the change was planned. The caller adds any values to write. */
export function stateForChange(
  context: StateContext,
  facts: Facts,
  base: ProposeState['base'],
  progress: Partial<ProposalProgress> = {},
): ProposeState {
  const { change, target, category, plan, path, keys = [], reason } = facts;
  return {
    progress: {
      target: formatFullName(context.view, target),
      category,
      change,
      properties: keys.map(({ key }) => key),
      kind: plan.object.kind,
      file: plan.object.path,
      secret: plan.object.secret,
      ...storedNotes(plan.notes),
      ...(path && { where: `${context.vault.mount}/${path}` }),
      reason,
      ...progress,
    },
    object: proposedObject(plan),
    path,
    sources: [],
    base,
    branch: branchFor(context, facts),
    files: plan.files.map((file) => ({ ...file })),
    text: proposalText(context, facts),
  };
}

/**
 * Returns the name of a proposal's branch. A long name is truncated before the request ID is appended, because that
 * ID makes it unique.
 */
function branchFor({ requestId, view }: StateContext, { change, target }: Facts): BranchName {
  const words = [change, view.focus ?? [], target.namespace, target.name].flat().join('-');
  return BranchName.parse(`${`${ownBranchPrefix}${words}`.slice(0, 179 - requestId.length)}-${requestId}`);
}

/** The texts of the pull request and its commit. */
function proposalText({ actor, requestId, view, gitops }: StateContext, facts: Facts): ProposeState['text'] {
  const { manifests, generatedBy } = requireProposalServices(gitops);
  const request = { requestedBy: { name: actor.name, id: actor.id }, requestId, operation: requestId };
  return { ...manifests.describe({ ...facts, ...request, cluster: view.focus, generatedBy }) };
}

/** Puts notes in front of those that the proposal's card already has. */
export function withCardNotes(state: ProposeState, notes: readonly string[]): ProposeState {
  const { progress } = state;
  return { ...state, progress: { ...progress, notes: [...notes, ...progress.notes].slice(0, 10) } };
}

/** Adds a note both to the card and to the pull request's description. */
export function withReviewNote(state: ProposeState, note: string): ProposeState {
  const { text } = state;
  return { ...withCardNotes(state, [note]), text: text && { ...text, body: `${text.body}\n${note}\n` } };
}
