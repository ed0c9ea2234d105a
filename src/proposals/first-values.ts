/** Guards the first value of a proposed key. */

import type { Call } from '../core/call.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { PropertyName, VaultPath } from '../core/names.ts';
import { rejectedError } from '../engine/rejected-record.ts';
import type { ProposalProgress, ProposalServices } from './proposal.ts';
import { mayConcernPath } from './rejected-proposals.ts';

/**
 * Throws not-permitted if the first values of these properties wait for an approval. Threat: who asked merges the proposal
 * alone, and has another command write the value as soon as Flux has applied it.
 *
 * Throws record-rejected if a proposal that can't be read may be about this path, even if no approval is required: an
 * entered value could not be compared with what that proposal made public.
 */
export function approvalOfFirstValues(
  gitops: Pick<ProposalServices, 'proposals' | 'approval'> | undefined,
): (path: VaultPath, names: readonly PropertyName[], call: Call) => Promise<void> {
  return async (path, names, call) => {
    if (gitops === undefined) return;
    const { readable, rejected } = await gitops.proposals.scan(call);
    const unknown = rejected.find((each) => mayConcernPath(each, path));
    if (unknown !== undefined)
      throw rejectedError(unknown, `checking whether the first value of ${names.join(', ')} was approved`);
    if (gitops.approval === 'anybody') return;
    const waiting = readable.find(
      ({ record: { merged, progress, path: proposed } }) =>
        merged === undefined &&
        proposed === path &&
        names.some((name: string) => progress.properties.includes(name)),
    );
    if (waiting !== undefined) throw notApprovedYet(waiting.record.progress);
  };
}

function notApprovedYet({ properties, proposal, target }: ProposalProgress): ChatelaineError {
  return new ChatelaineError({
    code: 'not-permitted',
    doing: 'looking who has approved it',
    wrong: `the first value of ${properties.join(', ')} has to wait until somebody else approves pull request #${proposal?.number ?? 0}`,
    state: 'Nothing changed.',
    next: `Then it is written automatically: ${proposal?.url ?? target}`,
  });
}
