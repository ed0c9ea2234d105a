/** Builds the initial state of a proposal that changes an existing secret. */

import { BranchName } from '../../core/names/git.ts';
import { formatFullName } from '../../core/names/locate.ts';
import type { PlainObjectName } from '../../core/names/names.ts';
import type { RequestContext } from '../../engine/operation.ts';
import { ownBranchPrefix } from '../../ports/git-host.ts';
import type { ProposalFacts } from '../manifests/manifests.ts';
import { storedNotes } from '../manifests/notes.ts';
import { type ProposalProgress, type ProposeState, proposedObject } from '../proposal.ts';
import type { ProposalServices } from '../services.ts';

export type Facts = Omit<ProposalFacts, 'requestedBy' | 'requestId' | 'operation' | 'generatedBy'>;

/**
 * The description of a change. For an 'edit', a person changes an encrypted file with `sops`, and writes the pull
 * request's text.
 */
type ChangeFacts = Omit<Facts, 'change'> & { readonly change: Facts['change'] | 'edit' };

/**
 * Builds the part of the state that all such changes share. The caller adds the Vault path, the pull request's text
 * and any values to write.
 */
export function stateForChange(
  { requestId, view }: Pick<RequestContext, 'requestId' | 'view'>,
  {
    facts,
    commit,
    progress,
  }: {
    readonly facts: ChangeFacts;
    readonly commit: ProposeState['base'];
    readonly progress: Partial<ProposalProgress>;
  },
): ProposeState {
  const { change, target, category, plan, keys = [], reason } = facts;
  return {
    progress: {
      target: formatFullName(view, target),
      category,
      change,
      properties: keys.map(({ key }) => key),
      kind: plan.object.kind,
      file: plan.object.path,
      secret: plan.object.secret,
      ...storedNotes(plan.notes),
      reason,
      ...progress,
    },
    object: proposedObject(plan),
    sources: [],
    base: commit,
    branch: branchFor({ requestId, view }, change, target),
    files: plan.files.map((file) => ({ ...file })),
  };
}

/**
 * Returns the name of a proposal's branch. A long name is truncated before the request ID is appended, because that
 * ID makes it unique.
 */
export function branchFor(
  { requestId, view }: Pick<RequestContext, 'requestId' | 'view'>,
  change: ChangeFacts['change'],
  { namespace, name }: PlainObjectName,
): BranchName {
  const words = [change, view.focus ?? [], namespace, name].flat().join('-');
  return BranchName.parse(`${`${ownBranchPrefix}${words}`.slice(0, 179 - requestId.length)}-${requestId}`);
}

/** The texts of the pull request and its commit. */
export function proposalText(
  { actor, requestId, view }: Pick<RequestContext, 'actor' | 'requestId' | 'view'>,
  { manifests, generatedBy }: ProposalServices,
  facts: Facts,
): NonNullable<ProposeState['text']> {
  const requestedBy = { name: actor.name, id: actor.id };
  return {
    ...manifests.describe({
      ...facts,
      cluster: view.focus,
      requestedBy,
      requestId,
      operation: requestId,
      generatedBy,
    }),
  };
}

/** Puts notes in front of those that the proposal's card already has. */
export function withCardNotes(state: ProposeState, notes: readonly string[]): ProposeState {
  const { progress } = state;
  return { ...state, progress: { ...progress, notes: [...notes, ...progress.notes].slice(0, 10) } };
}
