import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import type { EncryptionRule, Selection } from '../../../../../src/core/ports/encrypter.ts';

/** As in most repositories with Kubernetes Secrets. */
export const defaultSelection: Selection = { by: 'encrypted_regex', pattern: '^(data|stringData)$' };

export function makeRule(
  recipients: readonly string[],
  changes: Partial<EncryptionRule> = {},
): EncryptionRule {
  return {
    name: 'creation_rules[0] of .sops.yaml (for every path)',
    recipients,
    selection: defaultSelection,
    macOnlyEncrypted: false,
    indent: 4,
    ...changes,
  };
}

export interface ThrowawayKey {
  readonly identity: string;
  readonly recipient: string;
}

/** An age key for this run only. */
export async function makeKey(): Promise<ThrowawayKey> {
  const identity = await generateX25519Identity();
  return { identity, recipient: await identityToRecipient(identity) };
}
