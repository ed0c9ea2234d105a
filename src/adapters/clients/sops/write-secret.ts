/**
 * Writes the values of a Kubernetes Secret into a SOPS-encrypted file.
 *
 * This is the only file in the SOPS client that opens secret values. In a new file, each is marked so that it can't be
 * left in plaintext. In an existing one, each takes the place of a ciphertext. No error message contains them.
 */

import { substitutedText, substitutionRemedy } from '../../../core/formats/sops/substitution.ts';
import type { KeyName } from '../../../core/names/names.ts';
import type {
  Encrypter,
  EncryptionRule,
  PlainSecret,
  ReplacedValues,
} from '../../../core/ports/encrypter.ts';
import { type Branch, branch, type Leaf, text } from './document.ts';
import { editFile, openForEdit } from './edit-file.ts';
import { buildEncryptedFile, type EncryptionContext } from './encrypt-document.ts';
import { chooseRule, containsPrivateKey, sopsError } from './rules.ts';

/** Creates the `Encrypter` port. It needs only public keys, and never holds a private key. */
export function createEncrypter(context: EncryptionContext): Encrypter {
  return {
    ruleFor: chooseRule,
    encryptSecret: (secret, rule) => writeSecret(secret, rule, context),
    findObstacle(text, keys, rule) {
      const file = openForEdit(text, keys, rule);
      return typeof file === 'string' ? file : undefined;
    },
    async replaceValues(text, replacement, rule) {
      const file = openForEdit(text, [...replacement.values.keys()], rule);
      if (typeof file === 'string') throw new Error(`the SOPS file can’t be edited: ${file}`);
      return editFile(text, file, ({ path }) => newValueAt(path, replacement), context);
    },
  };
}

function newValueAt([section, key]: readonly string[], { values, substituted }: ReplacedValues): string {
  const value = values.get(key as KeyName)?.open() ?? '';
  const refuse = (problem: string, next: string): Error =>
    sopsError('sops-document', { activity: `encrypting ${key}`, problem, next });
  if (value === '') throw refuse('the value is empty', 'Enter a value.');
  if (section === 'data') return toBase64(value);
  if (substituted && substitutedText.test(value))
    throw refuse(
      'Flux substitutes variables in this file, and would change a dollar sign in the value',
      `Use another value, or ${substitutionRemedy}.`,
    );
  return value;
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
