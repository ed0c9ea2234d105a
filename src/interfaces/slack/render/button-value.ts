/** Stores text in a button's value, so that any bot pod can use it however old the message is. */

import { deflateRawSync, inflateRawSync } from 'node:zlib';

const maxValueLength = 2_000;

export const maxUnpackedBytes = 16_384;

/** Returns undefined if the text doesn't fit. */
export function packText(text: string, prefix = ''): string | undefined {
  const value = prefix + deflateRawSync(text).toString('base64url');
  return value.length <= maxValueLength && Buffer.byteLength(text) <= maxUnpackedBytes ? value : undefined;
}

export function unpackText(value: string): string | undefined {
  try {
    return (
      inflateRawSync(Buffer.from(value, 'base64url'), { maxOutputLength: maxUnpackedBytes }).toString() ||
      undefined
    );
  } catch {
    return undefined;
  }
}

/** No command line starts with this word. */
const packed = 'packed ';

export function packCommand(line: string): string | undefined {
  return line.length <= maxValueLength ? line : packText(line, packed);
}

export function unpackCommand(value: string): string {
  return (value.startsWith(packed) && unpackText(value.slice(packed.length))) || value;
}
