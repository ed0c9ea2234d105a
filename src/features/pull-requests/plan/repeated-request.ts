/** Lets a request whose pull request was reverted be made again, with the values that are already in Vault. */

import { isKnownError } from '../../../core/errors.ts';
import { formatFullName } from '../../../core/names/locate.ts';
import type { PlainObjectName, VaultPath } from '../../../core/names/names.ts';
import { wasReverted } from '../../../keys/metadata/reverted.ts';
import { existingKeyNames } from '../../../keys/selection/existing.ts';
import { keyNamesOf, type ValueSource } from '../../../keys/values/sources.ts';
import type { ProposeState } from '../../../workflows/proposals/proposal.ts';
import type { ProposalContext } from '../../../workflows/proposals/services.ts';
import { withReviewNote } from './state.ts';

export interface RequestedValues {
  readonly target: PlainObjectName;
  readonly path: VaultPath;
  readonly sources: readonly ValueSource[];
}

/** Whether Vault still has the values that an earlier, reverted request wrote for the same secret, keys and formats. */
export async function isRepeatedRequest(
  { vault, call, view }: Pick<ProposalContext, 'vault' | 'call' | 'view'>,
  { target, path, sources }: RequestedValues,
): Promise<boolean> {
  try {
    const metadata = await vault.metadata(path, call);
    const version = metadata.currentVersion;
    if (!wasReverted(metadata, { target: formatFullName(view, target), sources, version })) return false;
    const existing = await existingKeyNames(vault, path, call);
    return keyNamesOf(sources).every((key) => existing.includes(key));
  } catch (error) {
    if (!isKnownError(error, 'vault-missing', 'vault-deleted')) throw error;
    return false;
  }
}

const note =
  'No new values will be written. Vault still has those from an earlier request that was reverted. To replace them, rotate the secret after the merge.';

/** Removes the write from a plan. Overwriting isn't safe, because something may have started to use the values. */
export function withExistingValues(state: ProposeState): ProposeState {
  return withReviewNote({ ...state, sources: [], progress: { ...state.progress, written: undefined } }, note);
}
