/** Edits the `resources` list of a kustomization file, preserving its formatting. */

import { isMap, isScalar, isSeq, Scalar, type YAMLSeq } from 'yaml';
import { isEmptyDocument } from '../core/formats/yaml.ts';
import { notEditable } from './errors.ts';
import {
  applyEdits,
  describeInvalidYaml,
  type Edit,
  findPair,
  hasAnchorsOrTags,
  insertItem,
  insertLines,
  type ListInText,
  lineStart,
  lineStartAfter,
  nextLineStart,
  nodeEnd,
  nodeStart,
  type PlainMap,
  parsesTo,
  plainDocuments,
  readDocuments,
  recordAt,
  removeItem,
  removeLines,
  textOf,
  type YamlDocument,
} from './yaml.ts';

export const kustomizationNames = ['kustomization.yaml', 'kustomization.yml', 'Kustomization'];

export interface TextFile {
  readonly path: string;
  readonly text: string;
}

/**
 * Adds a file (a relative path without `./`) to `resources`, unless it is already listed. The entry goes in order if
 * the list is sorted and otherwise at the end, in the same style as the other entries. Nothing else in the file
 * changes. Throws manifest-not-editable.
 */
export function addResource(file: TextFile, entry: string): string {
  const opened = openKustomization(file);
  if (opened.entries.some((each) => isSameFile(each, entry))) return file.text;
  const location = resourceList(opened);
  return location === undefined
    ? addResourceList(opened, `./${entry}`)
    : insertEntry(opened, location, entry);
}

/**
 * Returns the entries that point into the repository, leaving out URLs. It never throws, so that files that can't be
 * edited can still be searched.
 */
export function localEntries(
  { text }: TextFile,
  key: 'resources' | 'components' | 'bases',
): readonly string[] {
  const entries = firstDocument(text)[key];
  if (!Array.isArray(entries)) return [];
  return entries.filter((each): each is string => typeof each === 'string' && !each.includes('://'));
}

export interface OpenKustomization extends TextFile {
  /** Undefined if the file is empty. */
  readonly document: YamlDocument | undefined;
  /** Where the document ends. Empty documents may follow, after a trailing `---`. */
  readonly end: number;
  readonly plain: PlainMap;
  /** The entries of `resources`. */
  readonly entries: readonly string[];
}

type Problem = (file: TextFile, documents: readonly YamlDocument[]) => string | undefined;

/** The reasons why a file can't be edited. Only the first that applies is reported. */
const problems: readonly Problem[] = [
  ({ text }) => (/\{\{|\{%/.test(text) ? 'it is a template' : undefined),
  (_, documents) =>
    !documents.slice(1).every(isEmptyDocument) ? 'it contains several YAML documents' : undefined,
  (_, [document]) => (isMapOrEmpty(document) ? undefined : 'its top level is not a YAML map'),
  (_, [document]) =>
    findPair(document?.contents, '<<') === undefined
      ? undefined
      : 'it uses a merge key (<<) at the top level',
  ({ text }) =>
    textOf(firstDocument(text)['apiVersion']).startsWith('kustomize.toolkit.fluxcd.io/')
      ? 'it is a Flux Kustomization, which has no resources list'
      : undefined,
];

function isMapOrEmpty(document: YamlDocument | undefined): boolean {
  const contents = document?.contents ?? null;
  return contents === null || isMap(contents) || (isScalar(contents) && contents.value === null);
}

function firstDocument(text: string): PlainMap {
  return recordAt(plainDocuments(text)?.[0]);
}

/** Parses a kustomization for editing. Throws manifest-not-editable. */
export function openKustomization(file: TextFile): OpenKustomization {
  const documents = readDocuments(file.text);
  if (documents === undefined) {
    throw notEditable(file.path, describeInvalidYaml(file.text));
  }
  for (const problem of problems) {
    const wrong = problem(file, documents);
    if (wrong !== undefined) throw notEditable(file.path, wrong);
  }
  const plain = firstDocument(file.text);
  const entries = plain['resources'];
  return {
    ...file,
    document: documents[0],
    end: documents[1]?.range[0] ?? file.text.length,
    plain,
    entries: Array.isArray(entries) ? entries.map(textOf) : [],
  };
}

function isSameFile(entry: string, file: string): boolean {
  return entry.replace(/^(?:\.\/)+/, '') === file;
}

/** Returns the `resources` list, or undefined if there is none yet. Throws manifest-not-editable. */
function resourceList({ path, text, document }: OpenKustomization): ListInText | undefined {
  const pair = findPair(document?.contents, 'resources');
  const list: unknown = pair?.value ?? undefined;
  if (pair === undefined || list === undefined || isEmptyValue(list)) return undefined;
  if (!isSeq(list)) throw notEditable(path, 'its resources field is not a list');
  if (hasAnchorsOrTags(list))
    throw notEditable(path, 'its resources list contains an anchor, an alias or a tag');
  if (!list.items.every((each) => isScalar(each) && typeof each.value === 'string')) {
    throw notEditable(path, 'its resources list contains an item that isn’t a path');
  }
  return { text, list, keyAt: nodeStart(pair.key) };
}

/**
 * Whether a key has nothing after its colon. False for an explicit `null` or `~`, because list items can't be added
 * below one.
 */
function isEmptyValue(value: unknown): boolean {
  return (
    isScalar(value) &&
    value.value === null &&
    nodeStart(value) === nodeEnd(value) &&
    value.anchor === undefined
  );
}

/**
 * Adds the first entry: below an empty `resources` key if there is one, otherwise with a new key at the end of the
 * file.
 */
function addResourceList(opened: OpenKustomization, entry: string): string {
  const { text, path, document, plain } = opened;
  const item = `${isListIndented(text) ? '  ' : ''}- ${entry}`;
  const key = findPair(document?.contents, 'resources')?.key;
  if (key === undefined && !canAppendKey(opened)) {
    throw notEditable(path, 'Chatelaine can’t safely add a resources list to it');
  }
  const edit =
    key === undefined
      ? insertLines(text, opened.end, ['resources:', item])
      : insertLines(text, nextLineStart(text, nodeStart(key)), [item]);
  return applyChecked(opened, edit, { ...plain, resources: [entry] });
}

/** Whether to indent a new list under its key. True unless the file already has a list that isn't indented. */
function isListIndented(text: string): boolean {
  return !/^[\w.-]+:[ \t]*\r?\n- /m.test(text);
}

/** Whether a key can be appended to the file. That isn't possible in a flow map, or after a document end marker. */
function canAppendKey({ text, document }: OpenKustomization): boolean {
  const top = document?.contents;
  return !(isMap(top) && top.flow === true) && !/^\.\.\.\s*$/m.test(text);
}

/** Applies an edit only if the text then parses to exactly what is expected. */
function applyChecked({ path, text }: TextFile, edit: Edit, expected: PlainMap): string {
  const result = applyEdits(text, [edit]);
  const isEmpty = Object.keys(expected).length === 0;
  const trailing = (plainDocuments(text) ?? []).slice(1);
  const forms = isEmpty ? [[expected], [], [null]] : [[expected]];
  if (forms.some((first) => parsesTo(result, [...first, ...trailing]))) return result;
  throw notEditable(path, 'editing its resources list would also change something else');
}

function insertEntry(opened: OpenKustomization, location: ListInText, entry: string): string {
  const written = matchPrefix(entry, opened.entries);
  const at = insertionIndex(written, opened.entries);
  const resources = opened.entries.toSpliced(at, 0, written);
  const edit = insertItem(location, at, [quoteLikeOthers(location.list, written)]);
  return applyChecked(opened, edit, { ...opened.plain, resources });
}

/** Prefixes the entry with `./`, unless the file has local entries and none of them uses that prefix. */
function matchPrefix(entry: string, entries: readonly string[]): string {
  const local = entries.filter((each) => !each.includes('://') && !each.startsWith('../'));
  return local.length > 0 && !local.some((each) => each.startsWith('./')) ? entry : `./${entry}`;
}

/** Returns the sorted position if the entries are sorted, and otherwise the end. */
function insertionIndex(entry: string, entries: readonly string[]): number {
  const isSorted = entries.every((each, index) => index === 0 || (entries[index - 1] ?? '') <= each);
  const at = isSorted ? entries.findIndex((each) => each > entry) : -1;
  return at === -1 ? entries.length : at;
}

/** Quotes the entry if all the other entries are quoted, or if its first character requires it. */
function quoteLikeOthers(list: YAMLSeq, entry: string): string {
  const types = new Set(list.items.map((each) => (isScalar(each) ? each.type : undefined)));
  if (types.size === 1 && types.has(Scalar.QUOTE_SINGLE)) return `'${entry}'`;
  const needsQuotes = !/^[A-Za-z._]/.test(entry);
  return needsQuotes || (types.size === 1 && types.has(Scalar.QUOTE_DOUBLE)) ? `"${entry}"` : entry;
}

/**
 * Removes a file from `resources`, if it is listed. Removing the last entry also removes the key. Nothing else in the
 * file changes. Throws manifest-not-editable.
 */
export function removeResource(file: TextFile, entry: string): string {
  const opened = openKustomization(file);
  const at = opened.entries.findIndex((each) => isSameFile(each, entry));
  const location = resourceList(opened);
  if (at === -1 || location === undefined) return file.text;
  const resources = opened.entries.toSpliced(at, 1);
  if (resources.length === 0 && location.list.flow !== true) return removeKey(opened, location);
  const edit = removeItem(location, at);
  if (edit === undefined) throw notEditable(file.path, `${entry} shares its line with other content`);
  return applyChecked(opened, edit, { ...opened.plain, resources });
}

function removeKey(opened: OpenKustomization, { list, keyAt }: ListInText): string {
  const { text, path, plain } = opened;
  const end = lineStartAfter(text, nodeEnd(list));
  const lines = text.slice(keyAt, end).trimEnd().split('\n');
  if (lines.length !== 2 || lineStart(text, keyAt) !== keyAt) {
    throw notEditable(
      path,
      'the change would leave its resources list empty, and the list can’t be removed without losing comments or other content',
    );
  }
  const { resources: _, ...rest } = plain;
  return applyChecked(opened, removeLines(text, keyAt, end), rest);
}

export function newKustomization(resources: readonly string[]): Readonly<Record<string, unknown>> {
  return { apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', resources };
}
