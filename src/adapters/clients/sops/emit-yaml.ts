/** Serialises a document tree as YAML, formatted as `sops` would format it. */

import { type Branch, isPlainText, type Leaf, type Tree } from './document.ts';

/**
 * Writes YAML in the same layout as `sops`, so that a later edit with `sops` changes few lines. Maps and lists use
 * block style, lists are indented under their key, and each level starts at the next multiple of the indent.
 */
export function emitYaml(tree: Branch, indent: number): string {
  return `${new Emitter(indent).branch(tree, 0).join('\n')}\n`;
}

class Emitter {
  readonly #indent: number;

  constructor(indent: number) {
    this.#indent = indent;
  }

  branch({ entries }: Branch, column: number): string[] {
    return entries.flatMap(({ key, value }) =>
      this.#pair(`${' '.repeat(column)}${emitKey(key)}:`, value, column),
    );
  }

  #pair(start: string, value: Tree, column: number): string[] {
    const empty = emptyCollection(value);
    if (empty !== undefined) return [`${start} ${empty}`];
    if (value.kind === 'leaf') return this.#leaf(start, value, column);
    const next = this.#childColumn(column);
    if (value.kind === 'branch') return [start, ...this.branch(value, next)];
    return [start, ...value.items.flatMap((item) => this.#item(item, next))];
  }

  /** The first line of an item follows the `- `; the rest is indented by two columns. */
  #item(item: Branch, column: number): string[] {
    const [first = '', ...rest] = this.branch(item, column + 2);
    return [`${' '.repeat(column)}- ${first.slice(column + 2)}`, ...rest];
  }

  #leaf(start: string, leaf: Leaf, column: number): string[] {
    const lines = literalLines(leaf.text);
    if (lines === undefined) return [`${start} ${emitScalar(leaf)}`];
    const pad = ' '.repeat(this.#childColumn(column));
    return [`${start} ${lines.header}`, ...lines.body.map((line) => (line === '' ? '' : `${pad}${line}`))];
  }

  #childColumn(column: number): number {
    return this.#indent * Math.floor((column + this.#indent) / this.#indent);
  }
}

function emitKey(key: string): string {
  return emitScalar({ kind: 'leaf', type: 'str', text: key });
}

/**
 * Characters that are written as escapes: control characters, line and paragraph separators, the byte order
 * mark, and everything above U+FFFF.
 */
const unprintable = /[^\x20-\x7e\u00a0-\u2027\u202a-\ud7ff\ue000-\ufefe\uff00-\ufffd]/u;

/**
 * Writes a leaf on one line, in the style that Go's YAML library chooses: plain if possible, else single
 * quotes, else double quotes.
 */
function emitScalar({ type, text }: Leaf): string {
  if (type === 'bool') return text.toLowerCase();
  if (text === '' || !isPlainText(text)) return doubleQuoted(text);
  if (unprintable.test(text) || /^ | $/.test(text)) return doubleQuoted(text);
  return isPlainForm(text) ? text : `'${text.replaceAll("'", "''")}'`;
}

function doubleQuoted(text: string): string {
  const escaped = Array.from(text, (character) => {
    if (character === '"' || character === '\\') return `\\${character}`;
    if (character === '\n') return '\\n';
    if (character === '\t') return '\\t';
    if (!unprintable.test(character)) return character;
    const hex = (character.codePointAt(0) ?? 0).toString(16).toUpperCase();
    return hex.length > 4 ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`;
  });
  return `"${escaped.join('')}"`;
}

/** Whether a text neither starts with an indicator nor contains anything that ends a plain scalar. */
function isPlainForm(text: string): boolean {
  if (/^[#,[\]{}&*!|>'"%@`]/.test(text) || /^(?:---|\.\.\.)/.test(text)) return false;
  if (/^[-?:](?: |$)/.test(text)) return false;
  return !/:(?: |$)| #/.test(text);
}

function emptyCollection(tree: Tree): string | undefined {
  if (tree.kind === 'list') return tree.items.length === 0 ? '[]' : undefined;
  return tree.kind === 'branch' && tree.entries.length === 0 ? '{}' : undefined;
}

/** Writes a multi-line string as a literal block. Undefined if it needs quotes. */
function literalLines(
  text: string,
): { readonly header: string; readonly body: readonly string[] } | undefined {
  if (!text.includes('\n')) return undefined;
  const lines = text.split('\n');
  const ended = lines.at(-1) === '' && lines.length > 1;
  const body = ended ? lines.slice(0, -1) : lines;
  const simple =
    /^[^\s]/.test(text) &&
    body.at(-1) !== '' &&
    body.every((line) => !unprintable.test(line) && !line.endsWith(' '));
  return simple ? { header: ended ? '|' : '|-', body } : undefined;
}
