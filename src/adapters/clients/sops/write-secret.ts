/**
 * Writes a Kubernetes Secret as a SOPS-encrypted file.
 *
 * This is the only file in the SOPS client that opens secret values. They go straight into the tree to be encrypted,
 * each marked so that it can't be left in plaintext. No error message contains them.
 */

import type { Encrypter, EncryptionRule, PlainSecret } from '../../../core/ports/encrypter.ts';
import { type Branch, branch, type Leaf, text } from './document.ts';
import { buildEncryptedFile, type EncryptionContext } from './encrypt-document.ts';
import { chooseRule, containsPrivateKey, sopsError } from './rules.ts';

/** Creates the `Encrypter` port. It needs only public keys, and never holds a private key. */
export function createEncrypter(context: EncryptionContext): Encrypter {
  return {
    ruleFor: chooseRule,
    encryptSecret: (secret, rule) => writeSecret(secret, rule, context),
  };
}

/**
 * Returns the encrypted file for a Secret. Has no side effects, but the ciphertext differs on each call. Throws
 * sops-left-clear if a value would stay in plaintext, and age-key-exposed if an age private key appears outside the
 * values.
 */
export async function writeSecret(
  secret: PlainSecret,
  rule: EncryptionRule,
  context: EncryptionContext,
): Promise<string> {
  assertNoPrivateKey(secret);
  return buildEncryptedFile(secretToTree(secret), rule, context);
}

function assertNoPrivateKey({ name, type, labels }: PlainSecret): void {
  if (![name, type, ...Object.entries(labels).flat()].some(containsPrivateKey)) return;
  throw sopsError('age-key-exposed', {
    activity: 'encrypting a Secret',
    problem:
      'the Secret’s type or one of its labels contains an age private key, which would stay in plaintext',
    next: 'Treat that key as compromised, and generate a new one.',
  });
}

function secretToTree({ name, namespace, substituted = false, type, labels, values }: PlainSecret): Branch {
  const entries = [...values].map(([key, value]): [string, Leaf] => [
    key,
    { ...text(substituted ? toBase64(value.open()) : value.open()), secret: true },
  ]);
  const labelEntries = Object.entries(labels).map(([key, value]) => [key, text(value)] as const);
  return branch({
    apiVersion: text('v1'),
    kind: text('Secret'),
    metadata: branch({
      name: text(name),
      namespace: namespace === undefined ? undefined : text(namespace),
      labels: labelEntries.length === 0 ? undefined : orderedBranch(labelEntries),
    }),
    type: text(type),
    [substituted ? 'data' : 'stringData']: orderedBranch(entries),
  });
}

function toBase64(value: string): string {
  return Buffer.from(value, 'utf8').toString('base64');
}

/** Takes entries instead of an object, because an object would reorder a key like `10`. */
function orderedBranch(entries: readonly (readonly [string, Leaf])[]): Branch {
  return { kind: 'branch', entries: entries.map(([key, value]) => ({ kind: 'pair', key, value })) };
}
