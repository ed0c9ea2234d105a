/** Turns the bytes of a file into text. Only UTF-8 is accepted, so that no character is ever replaced or guessed. */

// The byte order mark stays, so that an upload or an edited file is exact. The YAML parser and `trim` skip it.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export const notUtf8Cause = 'it isn’t UTF-8 text. Save it as UTF-8';

/** Throws an error that `isNotUtf8` recognises. */
export function decodeText(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Returns undefined if the bytes aren't UTF-8. */
export function decodeIfText(bytes: Uint8Array): string | undefined {
  try {
    return decodeText(bytes);
  } catch {
    return undefined;
  }
}

export function isNotUtf8(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ERR_ENCODING_INVALID_ENCODED_DATA';
}
