import { inspect } from 'node:util';

/** Shorter lines of a value (`-----END`) appear in other texts, too. */
const minLineLength = 24;

const placeholder = '[secret]';

/**
 * Holds a value so that it can't be printed, logged or serialised by accident: the bytes are in a
 * private field, and every conversion to a string (`String`, templates, JSON, `inspect`, spreading,
 * structured clone) gives `[secret]` or nothing. Opened in two places only: the Vault writer
 * and the SOPS writer. A test checks this in the source.
 */
export class SecretValue {
  readonly #value: string;

  constructor(value: string) {
    this.#value = value;
    Object.freeze(this);
  }

  /** The value itself. Threat: every caller is a place that can leak it. */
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

  /** Threat: tells something of the value, so only for characters that something can't take. */
  includes(character: "'"): boolean {
    return this.#value.includes(character);
  }

  /**
   * What Go's padded decoder makes of the value; undefined if it rejects it. Threat: this reveals the value's format,
   * so use it only to refuse a value that would be corrupted.
   */
  decodesAs(encoding: 'base64' | 'base64url'): 'text' | 'bytes' | undefined {
    const text = this.#value.replace(/[\r\n]/g, '');
    const pattern = encoding === 'base64' ? /^[A-Za-z0-9+/]*={0,2}$/ : /^[\w-]*={0,2}$/;
    if (text.length % 4 !== 0 || !pattern.test(text)) return undefined;
    return /[^\P{Cc}\t\r\n]|\uFFFD/u.test(Buffer.from(text, encoding).toString()) ? 'bytes' : 'text';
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

/** Long enough not to match by accident, and short enough to find a value that was cut. */
const searchedLength = 16;

/** The cut may split a surrogate pair, and half of one can't be encoded for a URL. */
function searchedPart(value: string): string {
  const part = value.slice(0, searchedLength);
  return part.isWellFormed() ? part : part.slice(0, -1).toWellFormed();
}

/**
 * Returns a test for whether a text contains any of these forms, in one pass over it.
 * Threat: a value of thousands of lines; searching for each in turn would block the bot for half a minute.
 */
function finderOf(forms: readonly string[]): (text: string) => boolean {
  // No form here begins with another. So only the last one that sorts up to a text can be its beginning.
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
 * The first sixteen characters of a value in every common encoding: text, JSON, URL, HTML, hex, and base64 at
 * any offset of a longer text. For searching only: each of these forms gives the value away.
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

/** The base64 characters that depend on these bytes alone, starting `shift` bytes after a multiple of 3. */
function base64At(bytes: Buffer, shift: number): string {
  const encoded = Buffer.concat([Buffer.alloc(shift), bytes]).toString('base64');
  return encoded.slice(Math.ceil((shift * 8) / 6), Math.floor(((shift + bytes.length) * 8) / 6));
}

/** Returns `size` random bytes: node:crypto's `randomBytes` outside tests. */
export type Random = (size: number) => Uint8Array;
