/** Builds the initial state of a proposal that changes an existing secret. */

import { BranchName } from '../core/git-names.ts';
import { formatObjectName } from '../core/names.ts';
import type { RequestContext } from '../engine/operation.ts';
import { ownBranchPrefix } from '../ports/git-host.ts';
import type { ProposalFacts } from './manifests/manifests.ts';
import type { ProposalProgress, ProposeState } from './proposal.ts';
import { proposedObject } from './proposal.ts';
import type { ProposalServices } from './services.ts';

export type Facts = Omit<ProposalFacts, 'requestedBy' | 'requestId' | 'operation' | 'generatedBy'>;

/** For an 'edit', a person changes an encrypted file with `sops`, and writes the pull request's text. */
type ChangeFacts = Omit<Facts, 'change'> & { readonly change: Facts['change'] | 'edit' };

/** The caller adds the Vault path, the pull request's text and any values to write. */
export function stateForChange(
  { requestId }: Pick<RequestContext, 'requestId'>,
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
  const { change, target, category, plan, properties = [], reason } = facts;
  return {
    progress: {
      target: formatObjectName(target),
      category,
      change,
      properties: properties.map(({ property }) => property),
      kind: plan.object.kind,
      file: plan.object.path,
      secret: plan.object.secret,
      notes: plan.notes.map((note) => note.slice(0, 500)).slice(0, 10),
      reason,
      ...progress,
    },
    object: proposedObject(plan),
    sources: [],
    base: commit,
    branch: BranchName.parse(
      `${ownBranchPrefix}${change}-${target.namespace}-${target.name}-${requestId}`.slice(0, 180),
    ),
    files: plan.files.map((file) => ({ ...file })),
  };
}

/** The texts of the pull request and its commit. */
export function proposalText(
  { actor, requestId }: Pick<RequestContext, 'actor' | 'requestId'>,
  { manifests, generatedBy }: ProposalServices,
  facts: Facts,
): NonNullable<ProposeState['text']> {
  const requestedBy = { name: actor.name, id: actor.id };
  return {
    ...manifests.describe({ ...facts, requestedBy, requestId, operation: requestId, generatedBy }),
  };
}
