/** Checks whether the first value of a newly proposed key may be written to Vault. */

import type { ApprovedKeys } from '../../changes/operations/set/plan.ts';
import type { Call } from '../../core/async/call.ts';
import type { GitHost } from '../../core/ports/git-host.ts';
import { keyNamesOf, userProvidedNames } from '../../keys/values/sources.ts';
import type { ProposalRecord } from './proposal.ts';
import { assertNotPublished, type PublicText } from './published-texts.ts';
import type { ProposalContext } from './services.ts';
import { isInMount, targetInView } from './views.ts';

/**
 * Lists the mount's approved and merged secrets that still wait for a person to enter values. Throws if the proposals can't
 * be read. Without them, the bot would accept a value that appears in a proposal's public text.
 */
export async function approvedValues(
  { gitops, gitHost }: Pick<ProposalContext, 'gitops' | 'gitHost'>,
  call: Call,
): Promise<readonly ApprovedKeys[]> {
  if (gitops === undefined || gitHost === undefined) return [];
  const all = await gitops.proposals.list(call);
  return all.flatMap(({ record }) => {
    const { merged, path, sources, progress } = record;
    if (merged === undefined || path === undefined || !isInMount(gitops, record)) return [];
    return {
      target: targetInView(gitops, record),
      path,
      names: userProvidedNames(sources),
      allKeys: keyNamesOf(sources),
      assertNotPublished: async (values, entering) =>
        assertNotPublished(values, progress, await readPublicTexts(gitHost, record, entering)),
    };
  });
}

/** Collects the proposal's texts that anyone with read access to the repository can see. */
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
