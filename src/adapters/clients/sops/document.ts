/** Parses YAML into the ordered tree that SOPS encrypts. */

import {
  isAlias,
  isCollection,
  isMap,
  isNode,
  isScalar,
  isSeq,
  type Node,
  type Scalar,
  type YAMLMap,
  type YAMLSeq,
  type Pair as YamlPair,
} from 'yaml';
import { type ParsedYaml, parseYaml } from '../../../core/formats/yaml.ts';
import { sopsError } from './rules.ts';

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

/**
 * Parses one YAML document, keeping its order and comments. Like `sops`, it moves inline comments above their value
 * and drops empty lines. Throws sops-document, with the line number, for anything that an encrypted file can't
 * represent or that parsers disagree about: anchors, tags, multiple documents and non-decimal numbers.
 */
export function readDocument(text: string): Branch {
  return new Reader(text).read();
}

const taggedMessage = 'YAML tags aren’t supported in an encrypted file';

/** YAML parsers only look this far for the colon of a key. */
const maxKeyLength = 1000;

class Reader {
  readonly #parsed: ParsedYaml;

  constructor(text: string) {
    this.#parsed = parseYaml(text, { schema: 'failsafe' });
  }

  read(): Branch {
    const [first, ...others] = this.#parsed.documents;
    if (first === undefined) return this.#refuse('the document is empty');
    if (others.length > 0)
      return this.#refuse('the file contains several YAML documents, but only one is supported');
    const { tree: document, problem, warning } = first;
    if (problem !== undefined) return this.#refuse(`invalid YAML: ${problem.cause} (line ${problem.line})`);
    if (warning !== undefined) return this.#refuse(`${taggedMessage} (line ${warning.line})`);
    const { contents } = document;
    if (!isMap(contents)) return this.#refuse('the top level of the document must be a map');
    const branch = this.#branch(contents);
    const entries = [
      ...commentsOf(document.commentBefore),
      ...branch.entries,
      ...commentsOf(document.comment),
    ];
    const own = entries.some((entry) => entry.kind === 'pair' && entry.key === 'sops');
    return own ? this.#refuse('the document is already encrypted with SOPS') : { kind: 'branch', entries };
  }

  #tree(node: unknown): Tree {
    if (!isNode(node)) return { kind: 'leaf', type: 'null', text: '' };
    if (isAlias(node) || node.anchor !== undefined) {
      return this.#refuse('anchors and aliases aren’t supported in an encrypted file', offsetOf(node));
    }
    if (isCollection(node)) return isSeq(node) ? this.#list(node) : this.#branch(node);
    return this.#leaf(node);
  }

  #branch(map: YAMLMap): Branch {
    const entries = map.items.flatMap((item) => this.#pair(item));
    return {
      kind: 'branch',
      entries: [...commentsOf(map.commentBefore), ...entries, ...commentsOf(map.comment)],
    };
  }

  #pair({ key, value }: YamlPair): readonly (Pair | Comment)[] {
    if (!isScalar(key))
      return this.#refuse(
        'the YAML contains a key that is not a string',
        isNode(key) ? offsetOf(key) : undefined,
      );
    this.#assertUntagged(key);
    const name = this.#keyName(key);
    return [
      ...commentsOf(key.commentBefore),
      ...commentsOf(key.comment),
      ...scalarComments(value),
      { kind: 'pair', key: name, value: this.#tree(value) },
    ];
  }

  /** Returns a map key as a string. A key that looks like a number or a boolean keeps its text, as in Kubernetes. */
  #keyName(key: Scalar): string {
    const name = String(key.value);
    const plain = key.type === 'PLAIN';
    if (plain && (name === '<<' || resolvePlain(name)?.type === 'null')) {
      return this.#refuse('the YAML contains a key that is not a string', offsetOf(key));
    }
    if (name.length > maxKeyLength)
      return this.#refuse(`a key has more than ${maxKeyLength} characters`, offsetOf(key));
    return this.#wellFormed(name, key);
  }

  #list({ items, commentBefore, comment }: YAMLSeq): List {
    return {
      kind: 'list',
      items: [
        ...commentsOf(commentBefore),
        ...items.flatMap((item) => hoistComments(item, this.#tree(item))),
        ...commentsOf(comment),
      ],
    };
  }

  #leaf(scalar: Scalar): Leaf {
    this.#assertUntagged(scalar);
    const value = this.#wellFormed(String(scalar.value), scalar);
    if (scalar.type !== 'PLAIN') return { kind: 'leaf', type: 'str', text: value };
    const leaf = resolvePlain(value);
    if (leaf !== undefined) return leaf;
    return this.#refuse('a number must be written in decimal notation or put in quotes', offsetOf(scalar));
  }

  #assertUntagged(node: Node): void {
    if (node.tag !== undefined) this.#refuse(taggedMessage, offsetOf(node));
  }

  #wellFormed(text: string, node: Node): string {
    return text.isWellFormed()
      ? text
      : this.#refuse('the YAML contains a string that is not valid Unicode', offsetOf(node));
  }

  /** Throws sops-document. The message never quotes the document, which may contain secrets. */
  #refuse(wrong: string, offset?: number): never {
    const line = offset === undefined ? '' : ` (line ${this.#parsed.lineAt(offset)})`;
    throw sopsError('sops-document', {
      activity: 'encrypting a document',
      problem: `${wrong}${line}`,
      next: 'Fix the YAML, then try again.',
    });
  }
}

export function text(value: string): Leaf {
  return { kind: 'leaf', type: 'str', text: value };
}

function commentsOf(text: string | null | undefined): readonly Comment[] {
  return (text ?? '')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => ({ kind: 'comment', text: line }));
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

function offsetOf({ range }: Node): number | undefined {
  return range?.[0];
}

/** Returns the comments on a value's line, and those between the key and the value. */
function scalarComments(value: unknown): readonly Comment[] {
  if (!isScalar(value)) return [];
  return [...commentsOf(value.commentBefore), ...commentsOf(value.comment)];
}

/*
 * Plain scalars must get the same types as in Go's YAML library, which `sops` uses to decrypt. A different type
 * breaks the MAC.
 */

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

/**
 * Moves the comments at the start of a list item to just above the item, because YAML parsers can't tell those two
 * positions apart.
 */
function hoistComments(node: unknown, tree: Tree): readonly (Tree | Comment)[] {
  if (tree.kind === 'leaf') return [...scalarComments(node), tree];
  const within: readonly (Tree | Comment | Pair)[] = tree.kind === 'list' ? tree.items : tree.entries;
  const first = within.findIndex(({ kind }) => kind !== 'comment');
  const head = within.slice(0, first < 0 ? within.length : first) as Comment[];
  if (head.length === 0) return [tree];
  const rest =
    tree.kind === 'list'
      ? { ...tree, items: tree.items.slice(head.length) }
      : { ...tree, entries: tree.entries.slice(head.length) };
  return [...head, rest];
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
