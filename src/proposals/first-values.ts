/** Guards the first value of a proposed key. */

import type { Call } from '../core/call.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { PropertyName, VaultPath } from '../core/names.ts';
import { rejectedError } from '../engine/rejected-record.ts';
import type { GitHost } from '../ports/git-host.ts';
import type { ApprovedProperties } from '../secrets/set.ts';
import { userProvidedNames } from '../secrets/sources.ts';
import type { PublicText } from './leak-check.ts';
import { assertNotPublished } from './leak-check.ts';
import type { ProposalProgress, ProposalRecord } from './proposal.ts';
import { mayConcernPath } from './rejected-proposals.ts';
import type { ProposalServices } from './services.ts';

/**
 * Throws not-permitted if the first values of these properties wait for an approval. Threat: who asked merges the proposal
 * alone, and has another command write the value as soon as Flux has applied it.
 *
 * Throws record-rejected if a proposal that can't be read may be about this path, even if no approval is required: an
 * entered value could not be compared with what that proposal made public.
 */
export function createFirstValueCheck(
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

/**
 * Secrets that were approved and merged, and still wait for values that only a person has. Throws what Leases throw: without
 * an answer a value that was published before would be taken.
 */
export async function approvedValues(
  { gitops, gitHost }: { readonly gitops?: Pick<ProposalServices, 'proposals'>; readonly gitHost?: GitHost },
  call: Call,
): Promise<readonly ApprovedProperties[]> {
  const all = (await gitops?.proposals.list(call)) ?? [];
  return all.flatMap(({ record }) => {
    const { merged, path, sources, progress } = record;
    if (merged === undefined || path === undefined || gitHost === undefined) return [];
    return {
      target: progress.target,
      path,
      names: userProvidedNames(sources),
      assertNotPublished: async (values, entering) =>
        assertNotPublished(values, progress, await readPublicTexts(gitHost, record, entering)),
    };
  });
}

/** What everybody can read who may read the repository. */
async function readPublicTexts(
  gitHost: GitHost,
  { merged, files = [], progress }: ProposalRecord,
  call: Call,
): Promise<readonly PublicText[]> {
  const { proposal, reason = '' } = progress;
  const texts: PublicText[] = [{ name: 'reason', text: reason }];
  if (proposal !== undefined) {
    const { title, body } = await gitHost.proposal(proposal.number, call);
    texts.push({ name: 'pull request', text: `${title}\n${body}` });
  }
  if (merged === undefined) return texts;
  for (const path of files)
    texts.push({ name: `file ${path}`, text: (await gitHost.readFile(path, merged, call)) ?? '' });
  return texts;
}
