/** Adds keys and list items to a map in a YAML file, and keeps the file's comments and formatting. */

import { isDeepStrictEqual } from 'node:util';
import { isMap, isSeq, type YAMLMap, type YAMLSeq } from 'yaml';
import { inferFormatting, writeFlowYaml, writeYaml } from '../../../repository/formatting.ts';
import {
  applyEdits,
  detectEol,
  type Edit,
  findPair,
  insertItem,
  insertPair,
  isRecord,
  lineStart,
  nodeAt,
  nodeEnd,
  nodeStart,
  type PlainMap,
  parsesTo,
  plainDocuments,
  readDocuments,
  valueAt,
} from '../../../repository/yaml.ts';
import { compactStyle } from '../compact-yaml.ts';

export interface MapLocation {
  readonly documentIndex: number;
  readonly keys: readonly string[];
}

interface Source {
  readonly text: string;
  readonly write: (value: unknown) => readonly string[];
}

/** A node, with the value that it has and the one that it should have. */
interface Change<Node, Value> {
  readonly node: Node;
  readonly old: Value;
  readonly wanted: Value;
}

/**
 * Gives the map's keys the wanted values, which must contain the present ones. Returns undefined if that would lose a
 * comment, or change anything else, as it would through an anchor.
 */
export function growYaml(original: string, location: MapLocation, wanted: PlainMap): string | undefined {
  const { documentIndex, keys } = location;
  const style = inferFormatting([{ path: '', text: original }]);
  const write = (value: unknown): readonly string[] => writeYaml(compactStyle(value), style);
  const expected = plainDocuments(original)?.map((document, index) =>
    index === documentIndex ? withValues(document, keys, wanted) : document,
  );
  let text = original;
  // Two edits can have the same offset, so each one is made on the result of the last.
  for (let edits = 0; edits < maxEdits; edits += 1) {
    if (parsesTo(text, expected ?? [])) return text;
    const edit = nextEdit({ text, write }, location, wanted);
    if (edit === undefined) return undefined;
    text = applyEdits(text, [edit]);
  }
  return undefined;
}

function nextEdit(source: Source, { documentIndex, keys }: MapLocation, wanted: PlainMap): Edit | undefined {
  const node = nodeAt(readDocuments(source.text)?.[documentIndex]?.contents, ...keys);
  const old = valueAt(plainDocuments(source.text)?.[documentIndex], ...keys);
  return isBlockMap(node) && isRecord(old) ? editMap(source, { node, old, wanted }) : undefined;
}

/** One for each issuer, and a few for the lists. */
const maxEdits = 30;

function withValues(value: unknown, [key, ...rest]: readonly string[], wanted: PlainMap): unknown {
  const map = isRecord(value) ? value : {};
  return key === undefined ? { ...map, ...wanted } : { ...map, [key]: withValues(map[key], rest, wanted) };
}

export function isBlockMap(node: unknown): node is YAMLMap {
  return isMap(node) && node.flow !== true;
}

function editMap(source: Source, { node, old, wanted }: Change<YAMLMap, PlainMap>): Edit | undefined {
  const { text, write } = source;
  const key = Object.keys(wanted).find((each) => !isDeepStrictEqual(old[each], wanted[each]));
  if (key === undefined) return undefined;
  const [before, after] = [old[key], wanted[key]];
  const pair = findPair(node, key);
  if (pair === undefined) return insertPair(text, node, write({ [key]: after }));
  const { value } = pair;
  if (isBlockMap(value) && isRecord(before) && isRecord(after))
    return editMap(source, { node: value, old: before, wanted: after });
  if (isSeq(value) && value.flow !== true && Array.isArray(before) && Array.isArray(after))
    return editList(source, { node: value, old: before, wanted: after }, nodeStart(pair.key));
  return rewrite(text, nodeStart(pair.key), nodeEnd(value), write({ [key]: after }));
}

function editList(
  source: Source,
  { node: list, old, wanted }: Change<YAMLSeq, readonly unknown[]>,
  keyAt: number,
): Edit | undefined {
  const { text, write } = source;
  const at = old.findIndex((each, index) => !isDeepStrictEqual(each, wanted[index]));
  if (at === -1) {
    const edits = wanted.slice(old.length).map((item) =>
      insertItem(
        { text, list, keyAt },
        old.length,
        write([item]).map((line) => line.slice('- '.length)),
      ),
    );
    return edits[0] && { ...edits[0], text: edits.map((each) => each.text).join('') };
  }
  const [node, before, after] = [list.items[at], old[at], wanted[at]];
  return isBlockMap(node) && isRecord(before) && isRecord(after)
    ? editMap(source, { node, old: before, wanted: after })
    : rewrite(text, nodeStart(node), nodeEnd(node), [writeFlowYaml(after)]);
}

/** Replaces a scalar, or a collection in flow style. */
function rewrite(text: string, start: number, end: number, lines: readonly string[]): Edit | undefined {
  if (/\s#/.test(text.slice(start, end))) return undefined;
  const indent = ' '.repeat(start - lineStart(text, start));
  return { start, end, text: lines.join(detectEol(text) + indent) };
}
