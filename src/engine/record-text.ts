import { gunzipSync, gzipSync } from 'node:zlib';

/*
 * The text of a stored record: an optional format version, then JSON, which is compressed if it is long.
 * The version is part of the text, so the signature covers it, and a release that predates versions fails to
 * parse a newer format instead of misreading it.
 */

/** The format of a text without a version. It is written without one, too. */
export const firstFormat = 1;

export interface RecordText {
  readonly format: number;
  /** Undefined if the text is not valid JSON. */
  readonly content: unknown;
}

/** The API server accepts 256 KiB of annotations. Compressed, a thousand readers take some 10 KB. */
export const maxPlainBytes = 100_000;

/** None of our records unpacks to more than this. */
const maxUnpackedBytes = 8 * 1024 * 1024;

const packedPrefix = 'gzip:';

const formatPrefix = /^v([1-9]\d{0,8}):/;

export function formatRecordText({ format, content }: RecordText): string {
  const json = JSON.stringify(content);
  const body =
    Buffer.byteLength(json) <= maxPlainBytes ? json : `${packedPrefix}${gzipSync(json).toString('base64')}`;
  return format === firstFormat ? body : `v${format}:${body}`;
}

/** Never throws. */
export function parseRecordText(text: string): RecordText {
  const [prefix = '', format = firstFormat] = formatPrefix.exec(text) ?? [];
  return { format: Number(format), content: parseBody(text.slice(prefix.length)) };
}

function parseBody(body: string): unknown {
  try {
    if (!body.startsWith(packedPrefix)) return JSON.parse(body);
    const packed = Buffer.from(body.slice(packedPrefix.length), 'base64');
    return JSON.parse(gunzipSync(packed, { maxOutputLength: maxUnpackedBytes }).toString('utf8'));
  } catch {
    return undefined;
  }
}
