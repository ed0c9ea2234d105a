/** Provides the primitives for editing YAML text without reformatting it. */

import { isDeepStrictEqual } from 'node:util';
import { LRUCache } from 'lru-cache';
import {
  type Document,
  isAlias,
  isCollection,
  isMap,
  isPair,
  isScalar,
  isSeq,
  visit,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml';
import { describeYamlError, type ParsedDocument, parseYaml, type YamlProblem } from '../core/formats/yaml.ts';

export type YamlDocument = Document.Parsed;

/**
 * The documents of a text, with their source tokens; undefined if it isn't valid YAML, or the parser warns about it.
 */
export function readDocuments(text: string): readonly YamlDocument[] | undefined {
  const { documents } = parseYaml(text, { keepSourceTokens: true });
  return firstProblem(documents) === undefined ? documents.map(({ tree }) => tree) : undefined;
}

function firstProblem(documents: readonly ParsedDocument[]): YamlProblem | undefined {
  return documents.map(({ problem, warning }) => problem ?? warning).find((each) => each !== undefined);
}

/** Says where and why a text can't be read, such as `line 4: invalid YAML: …`. */
export function describeInvalidYaml(text: string): string {
  const problem = firstProblem(parseYaml(text).documents);
  return problem === undefined ? 'the document has an unexpected structure' : describeYamlError(problem);
}

/** Caches parsed files. A plan reads the same files several times, and parsing is most of its work. */
const parsed = new LRUCache<string, { readonly plain: readonly unknown[] | undefined }>({
  maxSize: 500_000,
  sizeCalculation: (_, text) => text.length + 1,
});

/**
 * Returns each document as a plain value, or undefined if the text is invalid. Used to verify that an edit changed
 * only what it should. The values are cached, so callers must not modify them.
 */
export function plainDocuments(text: string): readonly unknown[] | undefined {
  const known = parsed.get(text) ?? { plain: parseDocuments(text) };
  parsed.set(text, known);
  return known.plain;
}

function parseDocuments(text: string): readonly unknown[] | undefined {
  const { documents } = parseYaml(text);
  return firstProblem(documents) === undefined ? documents.map(({ value }) => value) : undefined;
}

/** Whether a node contains anchors, aliases or tags, in which case its meaning depends on more than its own text. */
export function hasAnchorsOrTags(node: unknown): boolean {
  let found = false;
  if (isAlias(node)) return true;
  if (!isCollection(node) && !isScalar(node)) return false;
  visit(node, {
    Node: (_, each) => {
      if (isAlias(each) || each.anchor !== undefined || each.tag?.startsWith('!')) {
        found = true;
        return visit.BREAK;
      }
    },
  });
  return found;
}

/** The node at a path of keys and indices, if there is one. */
export function nodeAt(node: unknown, ...path: readonly (string | number)[]): unknown {
  let at: unknown = node;
  for (const step of path) {
    if (isMap(at) || isSeq(at)) at = at.get(step, true);
    else return undefined;
  }
  return at;
}

export function findPair(map: unknown, key: string): YAMLMap['items'][number] | undefined {
  if (!isMap(map)) return undefined;
  return map.items.find((each) => isScalar(each.key) && each.key.value === key);
}

/** Returns the offset where a node's content ends, excluding trailing comments and blank lines. */
export function nodeEnd(node: unknown): number {
  if (isCollection(node) && node.flow !== true) {
    const last: unknown = (node as YAMLSeq).items.at(-1);
    if (isPair(last)) return Math.max(nodeEnd(last.key), nodeEnd(last.value));
    if (last !== undefined) return nodeEnd(last);
  }
  const range = (node as { readonly range?: readonly number[] | null } | null | undefined)?.range;
  return range?.[1] ?? 0;
}

export function nodeStart(node: unknown): number {
  return (node as { readonly range?: readonly number[] | null } | null | undefined)?.range?.[0] ?? 0;
}

/** Replaces the text from `start` to `end`. */
export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** Applies edits, leaving every other byte unchanged. The edits must not overlap. */
export function applyEdits(text: string, edits: readonly Edit[]): string {
  return edits
    .toSorted((one, other) => other.start - one.start)
    .reduce(
      (result, { start, end, text: replacement }) => result.slice(0, start) + replacement + result.slice(end),
      text,
    );
}

/** Returns the start offset of the line that contains a position. */
export function lineStart(text: string, at: number): number {
  return text.lastIndexOf('\n', at - 1) + 1;
}

/** Returns the start offset of the next line, or the end of the text if there is none. */
export function nextLineStart(text: string, at: number): number {
  const found = text.indexOf('\n', at);
  return found === -1 ? text.length : found + 1;
}

/** Returns the start offset of the line after a value. A block scalar includes its own line break. */
export function lineStartAfter(text: string, end: number): number {
  return end > 0 && text[end - 1] === '\n' ? end : nextLineStart(text, end);
}

/** Returns the line ending of the first line. */
export function detectEol(text: string): '\n' | '\r\n' {
  return /\r\n/.test(text.slice(0, text.indexOf('\n') + 1)) ? '\r\n' : '\n';
}

/**
 * Inserts whole lines at the start of a line. If the text has no final line break, lines appended to it don't get one
 * either.
 */
export function insertLines(text: string, at: number, lines: readonly string[]): Edit {
  const eol = detectEol(text);
  const joined = lines.join(eol);
  const isOpenEnd = at === text.length && text !== '' && !text.endsWith('\n');
  return { start: at, end: at, text: isOpenEnd ? `${eol}${joined}` : `${joined}${eol}` };
}

/** Removes whole lines. If the text has no final line break, the result has none either. */
export function removeLines(text: string, start: number, end: number): Edit {
  const isOpenEnd = end === text.length && !text.endsWith('\n');
  if (!isOpenEnd) return { start, end, text: '' };
  const before = text.slice(0, start);
  return { start: start - (before.endsWith('\r\n') ? 2 : before.endsWith('\n') ? 1 : 0), end, text: '' };
}

export function parsesTo(text: string, expected: readonly unknown[]): boolean {
  return isDeepStrictEqual(plainDocuments(text), expected);
}

/** A list and its text; `keyAt` is a position anywhere in the list's key. */
export interface ListInText {
  readonly text: string;
  readonly list: YAMLSeq;
  readonly keyAt: number;
}

/**
 * Inserts an item of one or more lines before index `at`, or at the end. Comments stay attached to the item below
 * them. The list must be non-empty or in flow style.
 */
export function insertItem(location: ListInText, at: number, lines: readonly string[]): Edit {
  const { text, list, keyAt } = location;
  if (list.flow === true) return insertInFlow(location, at, lines.join(' '));
  const indent = indentTo(text, dashOffset(location, 0));
  const written = lines.map((line, index) => (index === 0 ? `${indent}- ${line}` : `${indent}  ${line}`));
  const before: unknown = list.items[at - 1];
  const place = before === undefined ? nextLineStart(text, keyAt) : lineStartAfter(text, nodeEnd(before));
  return insertLines(text, place, written);
}

/** Removes an item. Returns undefined if that would also remove other text. */
export function removeItem(location: ListInText, at: number): Edit | undefined {
  const { text, list } = location;
  if (list.flow === true) return removeFromFlow(location, at);
  const dash = dashOffset(location, at);
  const start = lineStart(text, dash);
  return text.slice(start, dash).trim() === ''
    ? removeLines(text, start, lineStartAfter(text, nodeEnd(list.items[at])))
    : undefined;
}

/** Returns the spaces that indent a line to the column of a position. */
export function indentTo(text: string, at: number): string {
  return ' '.repeat(at - lineStart(text, at));
}

function dashOffset({ list }: ListInText, at: number): number {
  const token = list.srcToken;
  const starts = token !== undefined && 'items' in token ? token.items[at]?.start : undefined;
  const dash = starts?.find(({ type }) => type === 'seq-item-ind');
  return dash?.offset ?? nodeStart(list.items[at]);
}

function insertInFlow({ text, list }: ListInText, at: number, item: string): Edit {
  const insertion = (start: number, written: string): Edit => ({ start, end: start, text: written });
  const before: unknown = list.items[at - 1];
  const next: unknown = list.items[at];
  if (before !== undefined)
    return insertion(nodeEnd(before), `,${separatorLike(text, nodeStart(before))}${item}`);
  if (next !== undefined)
    return insertion(nodeStart(next), `${item},${separatorLike(text, nodeStart(next))}`);
  return insertion(nodeStart(list) + 1, item);
}

/** Returns the line break and indentation before this position if it starts a line, and otherwise a space. */
function separatorLike(text: string, at: number): string {
  const start = lineStart(text, at);
  const indent = text.slice(start, at);
  if (start === 0 || !/^[ \t]*$/.test(indent)) return ' ';
  return `${text[start - 2] === '\r' ? '\r\n' : '\n'}${indent}`;
}

function removeFromFlow({ text, list }: ListInText, at: number): Edit | undefined {
  const item: unknown = list.items[at];
  const before: unknown = list.items[at - 1];
  const next: unknown = list.items[at + 1];
  const [start, end] =
    before !== undefined
      ? [nodeEnd(before), nodeEnd(item)]
      : [nodeStart(item), next === undefined ? nodeEnd(item) : nodeStart(next)];
  const between = text.slice(start, nodeStart(item)) + text.slice(nodeEnd(item), end);
  return /^[\s,]*$/.test(between) ? { start, end, text: '' } : undefined;
}

/** Inserts lines in a map that has one key per line: after `afterKey` if it exists, or else after the last key. */
export function insertPair(text: string, map: YAMLMap, lines: readonly string[], afterKey?: string): Edit {
  const previous = afterKey === undefined ? undefined : findPair(map, afterKey)?.value;
  const indent = indentTo(text, nodeStart(map.items[0]?.key));
  return insertLines(
    text,
    lineStartAfter(text, nodeEnd(previous ?? map)),
    lines.map((line) => `${indent}${line}`),
  );
}

/** Removes a key with its value; undefined if something else precedes it in its line. */
export function removePair(text: string, map: YAMLMap, key: string): Edit | undefined {
  const pair = findPair(map, key);
  if (pair === undefined || !isScalar(pair.key)) return undefined;
  const start = lineStart(text, nodeStart(pair.key));
  if (text.slice(start, nodeStart(pair.key)).trim() !== '') return undefined;
  return removeLines(text, start, lineStartAfter(text, Math.max(nodeEnd(pair.key), nodeEnd(pair.value))));
}

export type PlainMap = Readonly<Record<string, unknown>>;

export function isRecord(value: unknown): value is PlainMap {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The maps in a list; empty if it isn't one. */
export function mapsIn(value: unknown): readonly PlainMap[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}

/** The value if it is text, otherwise ''. */
export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Returns the value at a path of keys, or undefined if there is none. */
export function valueAt(value: unknown, ...keys: readonly string[]): unknown {
  return keys.reduce<unknown>((at, key) => (isRecord(at) ? at[key] : undefined), value);
}

/** Returns the map at a path, or an empty map if there is none. */
export function recordAt(value: unknown, ...keys: readonly string[]): PlainMap {
  const found = valueAt(value, ...keys);
  return isRecord(found) ? found : {};
}
