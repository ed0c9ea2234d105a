/** The ordered tree that SOPS encrypts. */

/** A YAML map. SOPS calls it a branch. */
export interface Branch {
  readonly kind: 'branch';
  readonly entries: readonly (Pair | Comment)[];
}

export interface Pair {
  readonly kind: 'pair';
  readonly key: string;
  readonly value: Tree;
}

/**
 * A document as SOPS models it: ordered, with comments among the entries. JavaScript objects can't represent this,
 * because they reorder keys like `10`, and the file's MAC covers the leaves in order.
 */
export type Tree = Branch | List | Leaf;

export interface List {
  readonly kind: 'list';
  readonly items: readonly (Tree | Comment)[];
}

/** The text after the `#`, with its leading space. */
export interface Comment {
  readonly kind: 'comment';
  readonly text: string;
}

/** A scalar. `text` is the form that is encrypted and covered by the MAC: `True`, `-1.5`. */
export interface Leaf {
  readonly kind: 'leaf';
  readonly type: LeafType;
  readonly text: string;
  /** Marks a value that must never be left in plaintext, regardless of the rule. */
  readonly secret?: true;
}

export type LeafType = 'str' | 'int' | 'float' | 'bool' | 'null';

export function text(value: string): Leaf {
  return { kind: 'leaf', type: 'str', text: value };
}

/** Builds a map, omitting undefined entries. */
export function branch(entries: Readonly<Record<string, Tree | undefined>>): Branch {
  return {
    kind: 'branch',
    entries: Object.entries(entries).flatMap(([key, value]) =>
      value === undefined ? [] : [{ kind: 'pair' as const, key, value }],
    ),
  };
}

const nullWords = new Set(['', '~', 'null', 'Null', 'NULL']);

const booleans = new Map([
  ...['true', 'True', 'TRUE'].map((each) => [each, 'True'] as const),
  ...['false', 'False', 'FALSE'].map((each) => [each, 'False'] as const),
]);

const decimal = /^[-+]?(?:0|[1-9][0-9]*)$/;

/** Hexadecimal, octal (with `0o` or just a 0) and binary. */
const nonDecimal = /^[-+]?(?:0[bB][01]+|0[oO]?[0-7]+|0[xX][0-9a-fA-F]+)$/;

const nonFinite = /^(?:[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/;

const float = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/;

/**
 * Determines the type of a plain scalar. Dates stay strings, which is most likely what the author meant. Returns
 * undefined for numbers in notations that parsers disagree about, and for numbers too large to be exact.
 */
export function resolvePlain(source: string): Leaf | undefined {
  if (nullWords.has(source)) return { kind: 'leaf', type: 'null', text: '' };
  const truth = booleans.get(source);
  if (truth !== undefined) return { kind: 'leaf', type: 'bool', text: truth };
  if (decimal.test(source)) return parseInteger(source);
  const digits = source.replaceAll('_', '');
  if (digits !== source && isNumber(digits)) return undefined;
  if (nonDecimal.test(source) || nonFinite.test(source)) return undefined;
  if (float.test(source)) return parseFloatLeaf(source);
  return { kind: 'leaf', type: 'str', text: source };
}

function parseInteger(source: string): Leaf | undefined {
  const value = BigInt(source.replace(/^\+/, ''));
  return BigInt.asIntN(64, value) === value ? { kind: 'leaf', type: 'int', text: String(value) } : undefined;
}

function isNumber(source: string): boolean {
  return decimal.test(source) || float.test(source) || nonDecimal.test(source);
}

function parseFloatLeaf(source: string): Leaf | undefined {
  const value = Number(source);
  return Number.isFinite(value) ? { kind: 'leaf', type: 'float', text: withoutExponent(value) } : undefined;
}

/** The shortest exact digits, without an exponent: Go's format `'f', -1`. */
function withoutExponent(value: number): string {
  const sign = value < 0 || Object.is(value, -0) ? '-' : '';
  const [digits = '', exponent = '0'] = Math.abs(value).toString().split('e');
  const [before = '', after = ''] = digits.split('.');
  const shift = Number(exponent);
  if (shift === 0) return `${sign}${digits}`;
  if (shift > 0) return `${sign}${before}${after.padEnd(shift, '0')}`;
  return `${sign}0.${'0'.repeat(-shift - 1)}${before}${after}`;
}

/** These words are strings in YAML 1.2 but booleans in YAML 1.1, so Go's library quotes them. */
const yaml11Booleans = /^(?:y|yes|on|n|no|off)$/i;

const sexagesimal = /^[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+(?:\.[0-9_]*)?$/;

const timestamp = /^[0-9]{4}-[0-9]{1,2}-[0-9]{1,2}(?:[Tt \t].*)?$/;

/** Whether a string can be written without quotes and is still read as that string. */
export function isPlainText(text: string): boolean {
  if (nullWords.has(text) || booleans.has(text) || yaml11Booleans.test(text) || text === '<<') return false;
  const digits = text.replaceAll('_', '');
  return !(isNumber(digits) || nonFinite.test(text) || sexagesimal.test(text) || timestamp.test(text));
}
