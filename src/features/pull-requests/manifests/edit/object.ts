/** Edits the `spec` of one object in a YAML file, verifying that nothing else changes. */

import { isMap, type YAMLMap } from 'yaml';
import { notEditable } from '../../../../repository/errors.ts';
import { inferFormatting, writeYaml } from '../../../../repository/formatting.ts';
import {
  applyEdits,
  describeInvalidYaml,
  detectEol,
  type Edit,
  indentTo,
  insertPair,
  isRecord,
  nodeAt,
  nodeStart,
  type PlainMap,
  parsesTo,
  plainDocuments,
  readDocuments,
  recordAt,
  removePair,
  type YamlDocument,
} from '../../../../repository/yaml.ts';

export interface ObjectInFile {
  readonly file: string;
  readonly documentIndex: number;
}

export interface OpenObject<Target extends ObjectInFile = ObjectInFile> {
  readonly text: string;
  readonly target: Target;
  readonly doc: YamlDocument;
  readonly metadata: PlainMap;
  readonly spec: PlainMap;
}

/** Parses one object of a file for editing. Throws manifest-not-editable. */
export function openObject<Target extends ObjectInFile>(text: string, target: Target): OpenObject<Target> {
  const doc = readDocuments(text)?.[target.documentIndex];
  const plain = plainDocuments(text)?.[target.documentIndex];
  if (doc === undefined || !isRecord(plain) || !isRecord(plain['spec'])) {
    throw notEditable(target.file, describeInvalidYaml(text));
  }
  const { metadata, spec } = plain;
  return { text, target, doc, metadata: isRecord(metadata) ? metadata : {}, spec };
}

/**
 * Whether a node has a YAML anchor or tag. The bot doesn't edit such nodes: an anchored one may be reused elsewhere
 * in the file, so an edit could change more than intended.
 */
export function hasAnchorOrTag(node: { readonly anchor?: string; readonly tag?: string }): boolean {
  return node.anchor !== undefined || node.tag?.startsWith('!') === true;
}

/**
 * Applies an edit, and verifies that the result parses to the new `spec` with everything else unchanged. Throws
 * manifest-not-editable otherwise.
 */
export function applyChecked({ text, target }: OpenObject, edit: Edit, spec: PlainMap): string {
  const result = applyEdits(text, [edit]);
  const expected = (plainDocuments(text) ?? []).map((each, index) =>
    index === target.documentIndex && isRecord(each) ? { ...each, spec } : each,
  );
  if (parsesTo(result, expected)) return result;
  throw notEditable(target.file, 'the edit would change more than was requested');
}

/** Returns the node if it is a non-empty block map without an anchor or tag. Throws manifest-not-editable otherwise. */
export function requireMap({ file }: ObjectInFile, map: unknown): YAMLMap {
  if (isMap(map) && map.flow !== true && map.items.length > 0 && !hasAnchorOrTag(map)) return map;
  throw notEditable(
    file,
    'the relevant section is empty or uses unsupported YAML syntax (inline braces, anchors, aliases or merge keys)',
  );
}

/** Adds keys to a map under `spec`, creating any missing parent maps. Throws manifest-not-editable. */
export function addAt(opened: OpenObject, path: readonly string[], added: PlainMap): string {
  const { text, target, doc, spec } = opened;
  const isThere = (depth: number): boolean => isNonEmptyMap(recordAt(spec, ...path.slice(0, depth)));
  let depth = path.length;
  while (depth > 0 && !isThere(depth)) depth -= 1;
  const [key, ...below] = path.slice(depth);
  const nested = below.reduceRight<PlainMap>((inner, each) => ({ [each]: inner }), added);
  const formatting = inferFormatting([{ path: target.file, text }]);
  const lines = writeYaml(key === undefined ? added : { [key]: nested }, formatting);
  const map = requireMap(target, nodeAt(doc.contents, 'spec', ...path.slice(0, depth)));
  const insertion = insertPair(text, map, lines);
  // An empty map such as `metadata: {}` is replaced in place.
  const empty = key === undefined ? undefined : removePair(text, map, key);
  const indent = indentTo(text, nodeStart(map.items[0]?.key));
  const eol = detectEol(text);
  const edit =
    empty === undefined
      ? insertion
      : { ...empty, text: lines.map((line) => `${indent}${line}${eol}`).join('') };
  return applyChecked(opened, edit, withAdded(spec, path, added));
}

export function isNonEmptyMap(value: unknown): boolean {
  return isRecord(value) && Object.keys(value).length > 0;
}

function withAdded(map: PlainMap, [key, ...below]: readonly string[], added: PlainMap): PlainMap {
  if (key === undefined) return { ...map, ...added };
  return { ...map, [key]: withAdded(recordAt(map, key), below, added) };
}
