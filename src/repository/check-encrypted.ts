/** Verifies that a SOPS file leaves no value in plaintext. */

import type { PlainObjectName } from '../core/names/names.ts';
import { planRefused } from './errors.ts';
import type { TextFile } from './kustomization.ts';
import type { ManifestName } from './manifests.ts';
import { isRecord, plainDocuments, recordAt, valueAt } from './yaml.ts';

/**
 * The final check before an encrypted file is proposed: it must contain exactly one Secret, with this name and every
 * value encrypted. Returns notes for the user. Throws manifest-refused, and the error never includes the file's text.
 */
export function checkEncrypted(
  { path, text }: TextFile,
  target: PlainObjectName,
  substituted: boolean,
): readonly string[] {
  const [secret, ...more] = plainDocuments(text) ?? [];
  const problem =
    more.length > 0 ? 'the file contains several documents' : encryptedSecretProblem(secret, target);
  if (problem !== undefined) {
    throw planRefused({
      code: 'manifest-refused',
      activity: `checking the encrypted file ${path}`,
      problem: `${path} failed validation, because ${problem}`,
      next: 'Check that `encrypted_regex` in .sops.yaml is `^(data|stringData)$`. If it is, report this as a bug in Chatelaine.',
    });
  }
  return substituted && isRecord(secret) && 'stringData' in secret
    ? [
        'Flux substitutes variables in this directory, which would change any stringData value that contains ${…}. Use data instead.',
      ]
    : [];
}

function encryptedSecretProblem(secret: unknown, { name }: PlainObjectName): string | undefined {
  if (!isRecord(secret) || secret['kind'] !== 'Secret') return 'the file contains no Secret';
  if (!isRecord(secret['metadata']) || secret['metadata']['name'] !== name)
    return 'the Secret in the file doesn’t have the expected name';
  if (!isRecord(secret['sops']) || typeof secret['sops']['mac'] !== 'string')
    return 'the file is not encrypted with SOPS';
  const values = ['data', 'stringData'].flatMap((each) => Object.values(recordAt(secret, each)));
  if (values.length === 0) return 'the Secret in the file has no values';
  return values.every(isEncryptedText) ? undefined : 'a value in the file is not encrypted';
}

/**
 * Checks that a file contains this object with every value encrypted, and no unencrypted Secret besides. Returns the
 * problem, or undefined if there is none.
 */
export function encryptionProblem(text: string, { kind, target }: ManifestName): string | undefined {
  if (kind === 'File') return encryptedFileProblem(plainDocuments(text)?.[0]);
  const secrets = (plainDocuments(text) ?? []).filter((each) => isRecord(each) && each['kind'] === 'Secret');
  const nameOf = (each: unknown): unknown => valueAt(each, 'metadata', 'name');
  if (!secrets.some((each) => nameOf(each) === target.name))
    return `the file contains no Secret named ${target.name}`;
  return secrets
    .map((each) => encryptedSecretProblem(each, { ...target, name: nameOf(each) as PlainObjectName['name'] }))
    .find((problem) => problem !== undefined);
}

/** Checks that every value in a file is encrypted, except under keys ending in `_unencrypted`, which SOPS skips. */
function encryptedFileProblem(file: unknown): string | undefined {
  if (!isRecord(file) || !isRecord(file['sops']) || typeof file['sops']['mac'] !== 'string')
    return 'the file is not encrypted with SOPS';
  const { sops: _, ...content } = file;
  return isEncrypted(content) ? undefined : 'a value in the file is not encrypted';
}

function isEncrypted(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(isEncrypted);
  if (isRecord(value))
    return Object.entries(value).every(([key, each]) => key.endsWith('_unencrypted') || isEncrypted(each));
  return isEncryptedText(value);
}

function isEncryptedText(value: unknown): boolean {
  return (
    value === '' || value === null || (typeof value === 'string' && /^ENC\[AES256_GCM,.*\]$/s.test(value))
  );
}
