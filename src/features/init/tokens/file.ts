/** Creates the SOPS-encrypted Secret that holds the bot's tokens. */

import { basename, join } from 'node:path/posix';
import { ChatelaineError, isKnownError } from '../../../core/errors.ts';
import { rulesFilesFor } from '../../../core/formats/sops/rules-file.ts';
import { type KeyName, Namespace } from '../../../core/names/names.ts';
import { tokensSecretName } from '../../../core/names/own-secret.ts';
import type { Encrypter, EncryptionRule, SopsRules } from '../../../core/ports/encrypter.ts';
import type { SecretValue } from '../../../core/secret-value.ts';
import { encryptionProblem } from '../../../repository/check-encrypted.ts';
import type { Checkout, NewFile } from '../checkout.ts';

/** Finds the nearest `.sops.yaml` in or above a directory, as `sops` does. */
export function findSopsRules({ files }: Checkout, folder: string): SopsRules | undefined {
  const path = rulesFilesFor(folder).find((each) => files.has(each));
  return path === undefined ? undefined : { path, text: files.get(path) ?? '' };
}

export interface TokensFile {
  readonly path: string;
  readonly rule: EncryptionRule;
}

/**
 * Chooses a file name for the encrypted Secret that matches one of the repository's SOPS rules. Throws sops-no-rule,
 * or another of the encrypter's errors.
 */
export function chooseTokensFile(
  encrypter: Encrypter,
  { files }: Checkout,
  { folder, rules }: { readonly folder: string; readonly rules: SopsRules },
): TokensFile {
  const encrypted = [...files].filter(([, text]) => /^sops:/m.test(text)).map(([path]) => basename(path));
  const names = [...new Set(['secret.sops.yaml', ...encrypted, 'secret.enc.yaml', 'secret.yaml'])];
  let first: unknown;
  for (const name of names) {
    try {
      return { path: join(folder, name), rule: encrypter.ruleFor(rules, join(folder, name)) };
    } catch (error) {
      if (!isKnownError(error)) throw error;
      first ??= error;
      if (error.code !== 'sops-no-rule') break;
    }
  }
  throw first;
}

/**
 * Returns the SOPS-encrypted Secret. Throws sops-rule-unusable if the SOPS rule encrypts fields that Flux must read,
 * or leaves a value in plaintext.
 */
export async function encryptTokens(
  encrypter: Encrypter,
  { path, rule }: TokensFile,
  namespace: Namespace,
  values: ReadonlyMap<KeyName, SecretValue>,
): Promise<NewFile> {
  const text = await encrypter.encryptSecret(
    { name: tokensSecretName, type: 'Opaque', labels: {}, values },
    rule,
  );
  const problem = encryptionProblem(text, { kind: 'Secret', target: { namespace, name: tokensSecretName } });
  if (problem === undefined) return { path, text };
  throw new ChatelaineError({
    code: 'sops-rule-unusable',
    activity: `encrypting ${path} with ${rule.name}`,
    problem,
    state: 'Nothing was written.',
    next: 'Add `encrypted_regex: ^(data|stringData)$` to that rule, so that Flux can read the file.',
  });
}
