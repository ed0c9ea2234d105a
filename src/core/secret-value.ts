/** Keeps secret values from leaking into output. */

import { inspect } from 'node:util';

/** Shorter lines of a value, such as `-----END`, are not searched for, because they also appear in other texts. */
const minLineLength = 24;

const placeholder = '[secret]';

/**
 * Holds a value so that it can't be printed, logged or serialised by accident. The bytes are in a private field, and
 * every conversion (`String`, templates, JSON, `inspect`, spreading, structured clone) yields `[secret]` or nothing.
 * Only the worker, `chatelaine write`, the Vault and SOPS writers and the Secret writer of `init` may open it, which a test checks in the source.
 */
export class SecretValue {
  readonly #value: string;

  constructor(value: string) {
    this.#value = value;
    Object.freeze(this);
  }

  /** Returns the plaintext. Threat: every caller is a place where the value can leak. */
  open(): string {
    return this.#value;
  }

  /**
   * Returns a test for whether a text contains one of the values, plain or in a common encoding. Multi-line
   * values are searched for line by line, since YAML indents them. The test reveals nothing else about them.
   */
  static finder(values: Iterable<SecretValue>): (text: string) => boolean {
    const parts = Array.from(values, (secret) => secret.#value).flatMap((value) => [
      value,
      ...value.split(/\r?\n/).filter((line) => line.length >= minLineLength),
    ]);
    return finderOf([...new Set(parts.map(searchedPart))].flatMap(encodingsOf));
  }

  /** Whether a text contains the value: see `finder`. */
  appearsIn(text: string): boolean {
    return SecretValue.finder([this])(text);
  }

  /**
   * Whether the value contains this character. Threat: the answer reveals something about the value, so ask only
   * about characters that the value's destination can't accept.
   */
  includes(character: "'" | '/' | '?' | '#' | ' '): boolean {
    return this.#value.includes(character);
  }

  /**
   * Says whether decoding the value, as Go's padded base64 decoder does, gives text or binary data. Returns undefined
   * if that decoder would reject the value.
   * Threat: this reveals the value's format, so use it only to refuse a value that decoding would corrupt.
   */
  decodesAs(encoding: 'base64' | 'base64url'): 'text' | 'bytes' | undefined {
    const text = this.#value.replace(/[\r\n]/g, '');
    const pattern = encoding === 'base64' ? /^[A-Za-z0-9+/]*={0,2}$/ : /^[\w-]*={0,2}$/;
    if (text.length % 4 !== 0 || !pattern.test(text)) return undefined;
    return /[^\P{Cc}\t\r\n]|\uFFFD/u.test(Buffer.from(text, encoding).toString()) ? 'bytes' : 'text';
  }

  /**
   * Whether Flux would change or reject the value as a HelmRelease's `targetPath` (`ReplacePathValue` in fluxcd/pkg,
   * and Helm's strvals). Threat: the answer reveals something about the value, so ask only if Flux parses it.
   */
  isChangedByHelm(): boolean {
    const text = this.#value;
    return /[,\\]|^\{/.test(text) || ['"', "'"].some((mark) => text.startsWith(mark) && text.endsWith(mark));
  }

  isShorterThan(characters: number): boolean {
    return this.#value.length < characters;
  }

  toString(): string {
    return placeholder;
  }

  toJSON(): string {
    return placeholder;
  }

  [Symbol.toPrimitive](): string {
    return placeholder;
  }

  [inspect.custom](): string {
    return placeholder;
  }
}

/**
 * How many characters of a value a leak search looks for: enough not to match by accident, and few enough to find a
 * truncated value.
 */
const searchedLength = 16;

/** Returns the prefix to search for. A split surrogate pair is dropped, because half a pair can't be URL-encoded. */
function searchedPart(value: string): string {
  const part = value.slice(0, searchedLength);
  return part.isWellFormed() ? part : part.slice(0, -1).toWellFormed();
}

/**
 * Returns a test for whether a text contains any of these strings. The test makes a single pass over the text.
 * Threat: someone enters a value with thousands of lines. Searching for each line in turn would block the bot for
 * half a minute.
 */
function finderOf(forms: readonly string[]): (text: string) => boolean {
  // Drop every string that starts with another one, because the shorter one matches there too. In the sorted rest,
  // only one string can be a prefix of a given text: the last one that sorts at or before that text.
  const sorted: string[] = [];
  for (const form of [...new Set(forms)].toSorted()) {
    const last = sorted.at(-1);
    if (form !== '' && (last === undefined || !form.startsWith(last))) sorted.push(form);
  }
  const lengths = new Set(sorted.map(({ length }) => length));
  const [shortest, longest] = [Math.min(...lengths), Math.max(...lengths)];
  const beginnings = new Set(sorted.map((form) => form.slice(0, shortest)));
  return (text) => {
    for (let at = 0; at + shortest <= text.length; at += 1) {
      if (!beginnings.has(text.slice(at, at + shortest))) continue;
      const rest = text.slice(at, at + longest);
      const candidate = lastUpTo(sorted, rest);
      if (candidate !== undefined && rest.startsWith(candidate)) return true;
    }
    return false;
  };
}

function lastUpTo(sorted: readonly string[], text: string): string | undefined {
  let [from, to] = [0, sorted.length];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if ((sorted[middle] as string) <= text) from = middle + 1;
    else to = middle;
  }
  return sorted[from - 1];
}

/**
 * Returns the first sixteen characters of a value in every common encoding: text, JSON, URL, HTML, hex, and base64 at
 * any offset of a longer text. Use the result only for searching, because each form reveals the value.
 */
export function encodingsOf(value: string): readonly string[] {
  const text = searchedPart(value);
  const bytes = Buffer.from(text, 'utf8');
  const json = JSON.stringify(text).slice(1, -1);
  const hex = bytes.toString('hex');
  const base64 = [0, 1, 2].map((shift) => base64At(bytes, shift));
  return [
    text,
    json,
    JSON.stringify(json).slice(1, -1),
    hex,
    hex.toUpperCase(),
    encodeURIComponent(text),
    new URLSearchParams({ v: text }).toString().slice(2),
    text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;'),
    text.replaceAll("'", "''"),
    ...base64,
    ...base64.map((each) => each.replaceAll('+', '-').replaceAll('/', '_')),
  ];
}

/**
 * Returns the characters to search for to find these bytes inside a longer base64 text.
 *
 * Base64 encodes groups of 3 bytes, so the same bytes look different depending on where in a group they begin.
 * `shift` is that position: 0, 1 or 2. A character at either end is dropped if it also encodes bits of a neighbouring
 * byte.
 */
function base64At(bytes: Buffer, shift: number): string {
  const encoded = Buffer.concat([Buffer.alloc(shift), bytes]).toString('base64');
  return encoded.slice(Math.ceil((shift * 8) / 6), Math.floor(((shift + bytes.length) * 8) / 6));
}

/** Returns `size` random bytes: node:crypto's `randomBytes` outside tests. */
export type Random = (size: number) => Uint8Array;
