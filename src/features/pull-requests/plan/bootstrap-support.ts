/** Checks that something in the cluster can decrypt a new bootstrap secret, and still can afterwards. */

import { dirname } from 'node:path/posix';
import { commandExample } from '../../../core/cards/message.ts';
import { errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import { rulesFilesFor } from '../../../core/formats/sops/rules-file.ts';
import { formatObjectName, type PlainObjectName } from '../../../core/names/names.ts';
import type { Encrypter, SopsRules } from '../../../core/ports/encrypter.ts';
import type { RepositoryReader, RepositorySnapshot } from '../../../repository/manifests.ts';
import { assertNotAgeKey, assertNotLeaked, readLeakedAgeKeys } from '../../../workflows/bootstrap/age-key.ts';
import type { ProposalContext } from '../../../workflows/proposals/services.ts';

/** The rules that `sops` would use if it ran in this file's directory. */
export async function readSopsRules(
  repository: RepositoryReader,
  file: string,
): Promise<SopsRules | undefined> {
  for (const path of rulesFilesFor(dirname(file))) {
    const text = await repository.readFile(path);
    if (text !== undefined) return { path, text };
  }
  return undefined;
}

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
  assertNotLeaked(
    await readLeakedAgeKeys(records, call),
    path,
    await recipientsByRule(encrypter, repository, path),
  );
}

/** The recipients that `sops` may give a new file at this path. */
export async function recipientsByRule(
  encrypter: Encrypter,
  repository: RepositoryReader,
  path: string,
): Promise<readonly string[]> {
  const rules = await readSopsRules(repository, path);
  return rules === undefined ? [] : possibleRecipients(encrypter, rules, path);
}

/** `sops` can use rules that the bot can't, so without a usable rule, every recipient counts. */
function possibleRecipients(encrypter: Encrypter, rules: SopsRules, path: string): readonly string[] {
  try {
    return encrypter.ruleFor(rules, path).recipients;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return rules.text.match(/age1[0-9a-z]{58}/g) ?? [];
  }
}
