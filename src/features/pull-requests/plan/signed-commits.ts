/** Warns about a pull request that can't be merged, because the base branch requires signed commits. */

import { within } from '../../../core/async/call.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { describeUnsignedCommits } from '../../../core/ports/git-host.ts';
import { describeNote } from '../../../repository/notes.ts';
import type { ProposeState } from '../../../workflows/proposals/proposal.ts';
import { type ProposalContext, requireGitHost } from '../../../workflows/proposals/services.ts';
import { withCardNotes } from './state.ts';

const timeoutMs = 5_000;

/** The pull request is opened anyway, also if the rules can't be read, because a person may be able to bypass them. */
export async function withSignatureWarning(
  context: Pick<ProposalContext, 'gitHost' | 'call'>,
  state: ProposeState,
): Promise<ProposeState> {
  // A person makes the commits of an edit.
  if (state.edit !== undefined) return state;
  const host = requireGitHost(context);
  const isBlocked = await within(context.call, timeoutMs, `reading the rules for ${host.base}`, (call) =>
    host.lacksRequiredSignature(call),
  ).catch(fallBackTo(false, context.call));
  if (!isBlocked) return state;
  const { problem, fix } = describeUnsignedCommits(host.base);
  const note = describeNote({ beforeMerge: `${problem}. ${fix}` });
  const { progress } = withCardNotes(state, [note]);
  const mergeWarnings = [note, ...(progress.mergeWarnings ?? [])].slice(0, 10);
  return { ...state, progress: { ...progress, mergeWarnings } };
}
