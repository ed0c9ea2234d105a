/** The ordered tree that SOPS encrypts. */

/** A YAML map. SOPS calls it a branch. */
export interface Branch {
  readonly kind: 'branch';
  readonly entries: readonly Pair[];
}

export interface Pair {
  readonly kind: 'pair';
  readonly key: string;
  readonly value: Tree;
}

/**
 * A Secret or its SOPS metadata, in order. JavaScript objects can't represent this, because they reorder keys like
 * `10`, and the file's MAC covers the leaves in order.
 */
export type Tree = Branch | List | Leaf;

/** The recipients in the metadata. */
export interface List {
  readonly kind: 'list';
  readonly items: readonly Branch[];
}

/** A scalar. `text` is the form that is encrypted and covered by the MAC, such as `True`. */
export interface Leaf {
  readonly kind: 'leaf';
  readonly type: 'str' | 'bool';
  readonly text: string;
  /** Marks a value that must never be left in plaintext, regardless of the rule. */
  readonly secret?: true;
}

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

const booleans = new Set(['true', 'True', 'TRUE', 'false', 'False', 'FALSE']);

/** Hexadecimal, octal (with `0o` or just a 0) and binary. */
const nonDecimal = /^[-+]?(?:0[bB][01]+|0[oO]?[0-7]+|0[xX][0-9a-fA-F]+)$/;

const nonFinite = /^(?:[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/;

const decimal = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/;

/** These words are strings in YAML 1.2 but booleans in YAML 1.1, so Go's library quotes them. */
const yaml11Booleans = /^(?:y|yes|on|n|no|off)$/i;

const sexagesimal = /^[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+(?:\.[0-9_]*)?$/;

const timestamp = /^[0-9]{4}-[0-9]{1,2}-[0-9]{1,2}(?:[Tt \t].*)?$/;

/** Whether a string can be written without quotes and is still read as that string. */
export function isPlainText(text: string): boolean {
  if (nullWords.has(text) || booleans.has(text) || yaml11Booleans.test(text) || text === '<<') return false;
  const digits = text.replaceAll('_', '');
  const isNumber = decimal.test(digits) || nonDecimal.test(digits);
  return !(isNumber || nonFinite.test(text) || sexagesimal.test(text) || timestamp.test(text));
}
