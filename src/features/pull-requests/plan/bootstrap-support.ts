/** Checks that something in the cluster can decrypt a new bootstrap secret. */

import { commandExample } from '../../../core/cards/message.ts';
import { errorBeforeChange } from '../../../core/errors.ts';
import { formatObjectName, type PlainObjectName } from '../../../core/names/names.ts';
import type { ProposalContext } from '../../../workflows/proposals/services.ts';

/**
 * Throws manifest-refused if the cluster runs Argo CD but not Flux. Threat: Argo CD can't decrypt SOPS files, so it
 * applies the encrypted text as the Secret's value, or stops syncing the whole Application. A cluster with neither is
 * accepted, because a person then decrypts and applies the file.
 */
export async function assertCanDecrypt(
  { deployer, call }: Pick<ProposalContext, 'deployer' | 'call'>,
  target: PlainObjectName,
): Promise<void> {
  const { deployers } = await deployer.deployments(call);
  if (deployers.join() !== 'Argo CD') return;
  throw errorBeforeChange({
    code: 'manifest-refused',
    activity: `planning the bootstrap secret ${formatObjectName(target)}`,
    problem: 'bootstrap secrets are stored in SOPS files, which Argo CD can’t decrypt without a plugin',
    next: `To store the value in Vault instead, run ${commandExample('secret new')} with \`--category infrastructure\`. If the Secret must exist before Vault is available, create it in the cluster yourself.`,
  });
}
