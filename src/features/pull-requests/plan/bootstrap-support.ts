/** Checks that something in the cluster can decrypt a new bootstrap secret, and still can afterwards. */

import { commandExample } from '../../../core/cards/message.ts';
import { errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import { formatObjectName, type PlainObjectName } from '../../../core/names/names.ts';
import type { Encrypter } from '../../../core/ports/encrypter.ts';
import type { RepositorySnapshot } from '../../../repository/manifests.ts';
import { assertNotAgeKey, assertNotLeaked, readLeakedAgeKeys } from '../../../workflows/bootstrap/age-key.ts';
import type { ProposalContext } from '../../../workflows/proposals/services.ts';

/** The SOPS rules that choose the recipients of each file. */
export const rulesFile = '.sops.yaml';

/**
 * Throws manifest-refused for an age key, and if the cluster runs Argo CD but not Flux. Threat: Argo CD can't decrypt SOPS files, so it
 * applies the encrypted text as the Secret's value, or stops syncing the whole Application. A cluster with neither is
 * accepted, because a person then decrypts and applies the file.
 */
export async function assertCanDecrypt(
  { deployer, call }: Pick<ProposalContext, 'deployer' | 'call'>,
  target: PlainObjectName,
  keys: readonly string[],
): Promise<void> {
  const deployments = await deployer.deployments(call);
  assertNotAgeKey(deployments, formatObjectName(target), { secrets: [target], keys });
  if (deployments.deployers.join() !== 'Argo CD') return;
  throw errorBeforeChange({
    code: 'manifest-refused',
    activity: `planning the bootstrap secret ${formatObjectName(target)}`,
    problem: 'bootstrap secrets are stored in SOPS files, which Argo CD can’t decrypt without a plugin',
    next: `To store the value in Vault instead, run ${commandExample('secret new')} with \`--category infrastructure\`. If the Secret must exist before Vault is available, create it in the cluster yourself.`,
  });
}

/** Throws manifest-refused if `sops` may encrypt a new file at this path for a leaked age key. */
export async function assertRulesNotLeaked(
  { records, call }: Pick<ProposalContext, 'records' | 'call'>,
  encrypter: Encrypter,
  { repository }: RepositorySnapshot,
  path: string,
): Promise<void> {
  const text = (await repository.readFile(rulesFile)) ?? '';
  assertNotLeaked(await readLeakedAgeKeys(records, call), path, possibleRecipients(encrypter, text, path));
}

/** `sops` can use rules that the bot can't, so without a usable rule, every recipient counts. */
function possibleRecipients(encrypter: Encrypter, text: string, path: string): readonly string[] {
  try {
    return encrypter.ruleFor({ path: rulesFile, text }, path).recipients;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return text.match(/age1[0-9a-z]{58}/g) ?? [];
  }
}
