/** Checks a value that a person provides. No message quotes any part of it. */

import { containsAgeIdentity, isUnsealShare } from '../../core/pasted-keys.ts';

export const maxValueBytes = 256 * 1024;

export const notTextProblem =
  'is not a UTF-8 text file. For binary data, enter it as base64 and decode it in the ExternalSecret';

/** The exact text, including a byte order mark. Undefined if the bytes aren't UTF-8. */
export function decodeValue(bytes: Uint8Array, maxBytes = maxValueBytes): string | undefined {
  if (bytes.length > maxBytes) return 'x'.repeat(maxBytes + 1);
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** `looksLike` words the refusal of a key that the bot never accepts. */
export function findValueProblem(
  text: string,
  looksLike: (what: string, remedy: string) => string,
): string | undefined {
  if (text === '') return 'is empty';
  if (Buffer.byteLength(text) > maxValueBytes) return `is longer than ${maxValueBytes / 1024} KiB`;
  if (isUnsealShare(text)) return looksLike('an unseal key', 'rekey Vault');
  if (containsAgeIdentity(text)) return looksLike('an age private key', 'generate a new key');
  return undefined;
}
