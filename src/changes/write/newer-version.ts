/** Keeps a result from calling a version live after someone has written a newer one. */

import { isRecoverable } from '../../core/async/interruption.ts';
import type { StepContext } from '../../engine/operation.ts';
import { isVerifiedEverywhere } from '../delivery/inventory.ts';
import { unverifiableHolder } from '../delivery/state.ts';
import type { VersionState } from './state.ts';

const timeoutMs = 5_000;

/** The Secrets may have either version. If Vault doesn't answer, the result says that it couldn't record the version. */
export async function noteNewerVersion(context: StepContext<VersionState>): Promise<void> {
  const { mount, path, target, write, others = [] } = context.state;
  if (write.version === undefined || !isVerifiedEverywhere(context.state)) return;
  try {
    const { currentVersion: newest } = await context.vault.metadata(path, context.within(timeoutMs));
    if (newest <= write.version) return;
    const reason = { code: 'newer-version', newest, target } as const;
    const holder = unverifiableHolder({
      kind: 'Version',
      name: `${write.version} of ${mount}/${path}`,
      reason,
    });
    context.update({ others: [...others, holder] });
  } catch (error) {
    if (!isRecoverable(error, context.call)) throw error;
  }
}
