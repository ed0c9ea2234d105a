/** Keeps a result from calling a version live after someone has written a newer one. */

import { decisionCall } from '../../core/async/decision.ts';
import { attempt } from '../../core/async/interruption.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { StepContext } from '../../engine/operation.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { isVerifiedEverywhere } from '../delivery/inventory.ts';
import { type TargetedDelivery, unverifiableHolder } from '../delivery/state.ts';
import type { VersionState } from './state.ts';

/** For a result that names its version, and so isn't verified unless Vault answers. */
export async function noteNewerVersion(context: StepContext<VersionState>): Promise<void> {
  const { path, write } = context.state;
  if (write.version !== undefined) await checkNewest(context, { path, version: write.version }, true);
}

/**
 * Adds an unverifiable holder if the version isn't the newest, because the Secrets may then have either. Without
 * `version`, the delivery was planned for the verified one.
 */
export async function checkNewest(
  context: StepContext<TargetedDelivery>,
  { path, version }: { readonly path: VaultPath; readonly version?: number | undefined },
  needsAnswer: boolean,
): Promise<void> {
  const { vault, clock, state } = context;
  if (!isVerifiedEverywhere(state)) return;
  const { target, others = [] } = state;
  const note = (
    own: number | undefined,
    reason: Extract<Reason, { code: 'newer-version' | 'newest-unchecked' }>,
  ): void => {
    const name = `${own} of ${vault.mount}/${path}`;
    context.update({ others: [...others, unverifiableHolder({ kind: 'Version', name, reason })] });
  };
  const call = decisionCall(context);
  await attempt(context.call, async () => {
    const metadata = await retryWhileUnavailable(clock, call, () => vault.metadata(path, call));
    const [own, newest] = [version ?? pathStateOf(metadata).delivered, metadata.currentVersion];
    if (own !== undefined && newest > own) note(own, { code: 'newer-version', newest, target });
  }).recover((error) => {
    if (needsAnswer) note(version, { code: 'newest-unchecked', error: error.problem, target });
  });
}
