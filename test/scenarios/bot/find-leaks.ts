/** A value that may appear only in a few named locations. */
export interface SearchedValue {
  readonly name: string;
  readonly value: string;
  /** The locations where the value is allowed. */
  readonly mayBeAt?: (place: Place) => boolean;
  /**
   * Search for the whole value. By default the first 16 characters are enough, because a message may truncate
   * it.
   */
  readonly whole?: boolean;
}

/** Text that left the process or was stored somewhere. */
export interface Place {
  /** `slack body POST /api/chat.postMessage`, `log`, `Lease chatelaine/op-1`. */
  readonly at: string;
  readonly text: string;
}

export interface Found {
  readonly name: string;
  readonly form: string;
  readonly at: string;
}

/**
 * The prefix to search for: long enough to avoid chance matches, and short enough to match a truncated value.
 */
const enough = 16;

/** A value in every relevant encoding, keyed by encoding name. */
export function formsOf({ value, whole = false }: SearchedValue): ReadonlyMap<string, string> {
  const text = whole ? value : value.slice(0, enough);
  const bytes = Buffer.from(text, 'utf8');
  const json = JSON.stringify(text).slice(1, -1);
  const hex = bytes.toString('hex');
  const forms: [string, string][] = [
    ['raw', text],
    ['JSON', json],
    ['JSON twice', JSON.stringify(json).slice(1, -1)],
    ['hex', hex],
    ['HEX', hex.toUpperCase()],
    ['URL', encodeURIComponent(text)],
    ['form', new URLSearchParams({ v: text }).toString().slice(2)],
    ['percent', hex.replace(/../g, (pair) => `%${pair}`)],
    ['Go JSON', json.replaceAll('&', '\\u0026').replaceAll('<', '\\u003c').replaceAll('>', '\\u003e')],
    ['entities', text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')],
    ...[0, 1, 2].flatMap((shift): [string, string][] => [
      [`base64 +${shift}`, base64At(bytes, shift)],
      [`base64url +${shift}`, base64At(bytes, shift).replaceAll('+', '-').replaceAll('/', '_')],
    ]),
  ];
  return new Map(forms);
}

/**
 * The base64 characters that depend only on these bytes, if they start at the given offset from a multiple of
 * three.
 */
function base64At(bytes: Buffer, shift: number): string {
  const encoded = Buffer.concat([Buffer.alloc(shift), bytes]).toString('base64');
  return encoded.slice(Math.ceil((shift * 8) / 6), Math.floor(((shift + bytes.length) * 8) / 6));
}

/** One encoding of one value to search for. */
interface Needle {
  readonly searched: SearchedValue;
  readonly form: string;
  readonly text: string;
}

/** The prefix length for the first comparison. Shorter strings would match everywhere by chance. */
const least = 4;

/** Returns every location where a value appears but isn't allowed. Scans each text once for all encodings. */
export function findLeaks(
  searchedValues: readonly SearchedValue[],
  places: readonly Place[],
): readonly Found[] {
  const needles = searchedValues.flatMap((searched) =>
    [...formsOf(searched)].map(([form, text]): Needle => ({ searched, form, text })),
  );
  const tooShort = needles.find(({ text }) => text.length < least);
  if (tooShort !== undefined) throw new Error(`${tooShort.searched.name} is too short to be looked for`);
  const byStart = Map.groupBy(needles, ({ text }) => text.slice(0, least));
  const starts = new Uint8Array(0x1_00_00);
  for (const start of byStart.keys()) starts[startAt(start, 0)] = 1;
  return places.flatMap((place) =>
    [...findIn(place.text, byStart, starts)]
      .filter(({ searched }) => searched.mayBeAt?.(place) !== true)
      .map(({ searched, form }): Found => ({ name: searched.name, form, at: place.at })),
  );
}

function findIn(
  text: string,
  byStart: ReadonlyMap<string, readonly Needle[]>,
  starts: Uint8Array,
): ReadonlySet<Needle> {
  const found = new Set<Needle>();
  for (let at = 0; at + least <= text.length; at += 1) {
    if (starts[startAt(text, at)] === 0) continue;
    for (const needle of byStart.get(text.slice(at, at + least)) ?? []) {
      if (text.startsWith(needle.text, at)) found.add(needle);
    }
  }
  return found;
}

/** A 16-bit hash of a text's prefix. */
function startAt(text: string, at: number): number {
  const [a, b] = [text.charCodeAt(at), text.charCodeAt(at + 1)];
  const [c, d] = [text.charCodeAt(at + 2), text.charCodeAt(at + 3)];
  return (a ^ (b << 3) ^ (c << 6) ^ (d << 9)) & 0xff_ff;
}
