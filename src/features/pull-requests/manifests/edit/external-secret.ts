/** Changes which keys an existing ExternalSecret syncs, preserving the file's formatting. */

import { isSeq, type YAMLSeq } from 'yaml';
import { say, suggest } from '../../../../core/cards/message.ts';
import { replaceAllAsGo } from '../../../../core/formats/go-regexp.ts';
import { templateActions } from '../../../../core/formats/go-template.ts';
import { namesInAction, quoteIfWord, templateLiteral } from '../../../../core/text.ts';
import { writesDefaults } from '../../../../repository/conventions.ts';
import { notEditable, planRefused } from '../../../../repository/errors.ts';
import {
  defaultFormatting,
  inferFormatting,
  writeFlowYaml,
  writeYaml,
} from '../../../../repository/formatting.ts';
import type { RequestedKey } from '../../../../repository/manifests.ts';
import {
  findPair,
  hasAnchorsOrTags,
  insertItem,
  insertPair,
  isRecord,
  type ListInText,
  mapsIn,
  nodeAt,
  nodeStart,
  type PlainMap,
  recordAt,
  removeItem,
  removePair,
  textOf,
} from '../../../../repository/yaml.ts';
import { dataEntry, isGoIdentifier, isSecretKey, keyTemplate } from '../build-external-secret.ts';
import {
  addAt,
  applyChecked,
  hasAnchorOrTag,
  type ObjectInFile,
  type OpenObject,
  openObject,
  requireMap,
} from './object.ts';

/** One ExternalSecret in a file, together with the Vault path that an edit concerns. */
export interface EditTarget extends ObjectInFile {
  /** The ExternalSecret, as a command names it. */
  readonly name: string;
  /** Whether a remote key refers to the Vault path. */
  readonly readsPath: (key: string) => boolean;
  /** Returns the keys known to exist in Vault at a remote key. */
  readonly keysReadAt: (key: string) => readonly string[];
  /** Whether Flux substitutes variables in this file. */
  readonly substituted: boolean;
  /** The remote key for a new entry, used if no existing entry reads the same path. */
  readonly key: string;
}

export interface EditResult {
  readonly text: string;
  /** Notes for the user: why no change was needed, or what the change will cause. */
  readonly notes: readonly string[];
}

/**
 * Adds a key to the Secret, unless it is already synced. Throws manifest-exists if the Secret key is used for
 * something else, or manifest-not-editable.
 */
export function addKey(text: string, target: EditTarget, requested: RequestedKey): EditResult {
  const opened = openObject(text, target);
  const { spec } = opened;
  const key = requested.secretKey ?? requested.key;
  const [name] = extractedNames(spec, target, requested.key);
  const isRead = mapsIn(spec['data']).some((each) => readsVaultKey(each, target, requested.key));
  // The ExternalSecret already reads this key, and no particular Secret key was requested, so the file doesn't need
  // to change.
  if (isRead && requested.secretKey === undefined) return { text, notes: [] };
  if (name === undefined) {
    const result = addDataEntry(opened, requested);
    // A template refers to each `data` entry by its `secretKey`.
    return {
      text: hasReplacingTemplate(spec)
        ? addTemplateLine(openObject(result, target), key, keyTemplate(key))
        : result,
      notes: [],
    };
  }
  if (hasReplacingTemplate(spec)) {
    const result = addTemplateLine(opened, key, keyTemplate(name));
    return { text: result, notes: result === text ? [] : emptyValueNotes(requested, name) };
  }
  return {
    text,
    notes: [
      `${target.file} doesn’t need to change, because dataFrom.extract already syncs ${requested.key}${name === requested.key ? '' : ` as ${name}`}.`,
    ],
  };
}

export type OpenExternalSecret = OpenObject<EditTarget>;

/**
 * Returns the names that a Vault key gets through `dataFrom.extract`, after rewrites. Empty if the path isn't read
 * that way. Throws manifest-not-editable if the names can't be determined, or if another fetched value has the same
 * name, because one would overwrite the other.
 */
export function extractedNames(spec: PlainMap, target: EditTarget, vaultKey: string): readonly string[] {
  const extracts = mapsIn(spec['dataFrom']).flatMap(({ extract, rewrite }) =>
    isRecord(extract) ? [{ key: textOf(extract['key']), rewrite: mapsIn(rewrite) }] : [],
  );
  const names = extracts
    .filter(({ key }) => target.readsPath(key))
    .map(({ rewrite }) => rewriteName(target, rewrite, vaultKey));
  const taken = [
    ...mapsIn(spec['data'])
      .filter((each) => !readsVaultKey(each, target, vaultKey))
      .map(({ secretKey }) => textOf(secretKey)),
    ...extracts.flatMap(({ key, rewrite }) =>
      target
        .keysReadAt(key)
        .filter((each) => each !== vaultKey || !target.readsPath(key))
        .map((each) => rewriteName(target, rewrite, each)),
    ),
  ];
  const hidden = names.find((each) => taken.includes(each));
  if (hidden === undefined) return names;
  throw notEditable(
    target.file,
    `it already has a key named “${hidden}”, which would conflict with the new key`,
  );
}

/** Applies each `rewrite` step to a key name. */
function rewriteName(target: EditTarget, rewrite: readonly PlainMap[], key: string): string {
  return rewrite.reduce((name, step) => {
    const { regexp } = step;
    if (!isRecord(regexp))
      throw notEditable(
        target.file,
        `it has a rewrite rule (${Object.keys(step).join(', ')}) whose effect on a new key is unknown`,
      );
    const [source, replacement] = [regexp['source'], regexp['target']].map((each) =>
      afterSubstitution(target, textOf(each)),
    );
    const renamed = replaceAllAsGo(name, source ?? '', replacement ?? '');
    if (renamed !== undefined && isSecretKey(renamed)) return renamed;
    throw notEditable(target.file, `its rewrite rules would rename ${key} to an invalid Secret key`);
  }, key);
}

/**
 * Returns the text as it is after Flux's variable substitution. Throws manifest-not-editable if it contains a
 * variable, because their values aren't known here.
 */
function afterSubstitution(target: EditTarget, text: string): string {
  if (!target.substituted) return text;
  return text.replace(/\$\$|\$\{/g, (found) => {
    if (found === '$$') return '$';
    throw notEditable(target.file, 'one of its rewrite rules contains a variable that Flux substitutes');
  });
}

/** Adds an entry to `data`, unless it exists. Throws manifest-exists or manifest-not-editable. */
export function addDataEntry(opened: OpenExternalSecret, requested: RequestedKey): string {
  const { text, target, spec } = opened;
  const entries = mapsIn(spec['data']);
  const secretKey = requested.secretKey ?? requested.key;
  const existing = entries.find((each) => each['secretKey'] === secretKey);
  if (existing !== undefined && readsVaultKey(existing, target, requested.key)) return text;
  if (existing !== undefined) throw keyTaken(target, secretKey);
  const sibling = entries.find(
    ({ remoteRef }) => isRecord(remoteRef) && target.readsPath(textOf(remoteRef['key'])),
  );
  // Copy the store of the existing entry for this path, because the ExternalSecret's default store may not be Vault.
  const source = sibling !== undefined && 'sourceRef' in sibling ? { sourceRef: sibling['sourceRef'] } : {};
  const entry = { ...dataEntry(remoteKey(sibling, target), requested, writesDefaults(spec)), ...source };
  return 'data' in spec ? appendDataEntry(opened, entry) : addAt(opened, [], { data: [entry] });
}

/** Whether a `data` entry reads this key from the target path. */
export function readsVaultKey({ remoteRef }: PlainMap, target: EditTarget, key: string): boolean {
  return (
    isRecord(remoteRef) && target.readsPath(textOf(remoteRef['key'])) && textOf(remoteRef['property']) === key
  );
}

/** The error for a Secret key that is already used for something else. */
export function keyTaken({ file }: EditTarget, key: string): Error {
  return planRefused({
    code: 'manifest-exists',
    activity: `adding to ${file}`,
    problem: `the ExternalSecret already uses the key ${quoteIfWord(key)} for another value`,
    next: 'Use a different key name.',
  });
}

/** Spells the remote key the same way as an existing entry for the path, if there is one. */
function remoteKey(sibling: PlainMap | undefined, { key }: EditTarget): string {
  return isRecord(sibling?.['remoteRef']) ? textOf(sibling['remoteRef']['key']) : key;
}

export function appendDataEntry(opened: OpenExternalSecret, entry: object): string {
  const location = dataList(opened);
  const { list } = location;
  const formatting = inferFormatting([{ path: opened.target.file, text: opened.text }]);
  const lines = list.flow === true ? [writeFlowYaml(entry)] : writeYaml(entry, formatting);
  const data = [...mapsIn(opened.spec['data']), entry];
  return applyChecked(opened, insertItem(location, list.items.length, lines), { ...opened.spec, data });
}

function dataList({ text, target, doc }: OpenExternalSecret): ListInText & { readonly list: YAMLSeq } {
  const pair = findPair(nodeAt(doc.contents, 'spec'), 'data');
  const list: unknown = pair?.value;
  if (isSeq(list) && !hasAnchorOrTag(list)) {
    return { text, list, keyAt: nodeStart(pair?.key) };
  }
  throw notEditable(
    target.file,
    'spec.data is not a plain list, or uses YAML anchors, aliases or merge keys',
  );
}

/** Whether the Secret receives only the keys that its template lists. */
export function hasReplacingTemplate(spec: PlainMap): boolean {
  const template = dataTemplate(spec);
  return template !== undefined && template['mergePolicy'] !== 'Merge';
}

/** The template that builds the Secret's data, if there is one. */
export function dataTemplate(spec: PlainMap): PlainMap | undefined {
  const { template } = recordAt(spec, 'target');
  return isRecord(template) && ('data' in template || 'templateFrom' in template) ? template : undefined;
}

/** Adds a key to the template's data, unless it exists. Throws manifest-exists or manifest-not-editable. */
export function addTemplateLine(opened: OpenExternalSecret, key: string, value: string): string {
  const { text, target, doc, spec } = opened;
  const data = dataTemplate(spec)?.['data'];
  if (!isRecord(data)) throw notEditable(target.file, 'its template is defined elsewhere (templateFrom)');
  if (data[key] === value) return text;
  if (key in data) throw keyTaken(target, key);
  const map = requireMap(target, nodeAt(doc.contents, 'spec', 'target', 'template', 'data'));
  const [name = key] = writeYaml(key, defaultFormatting);
  const line = `${name}: ${quoteTemplate(value, text)}`;
  return applyChecked(
    opened,
    insertPair(text, map, [line]),
    withTemplateData(spec, { ...data, [key]: value }),
  );
}

/** Quotes a template in the same style as the file's other templates. */
function quoteTemplate(value: string, text: string): string {
  return value.includes('"') || /: '\{\{/.test(text) ? `'${value}'` : `"${value}"`;
}

export function withTemplateData(spec: PlainMap, data: PlainMap): PlainMap {
  return { ...spec, target: { ...recordAt(spec, 'target'), template: { ...dataTemplate(spec), data } } };
}

/**
 * Warns that the Secret will have an empty value until the user enters one. This happens if the template has to read
 * the key with `index`, which renders a missing key as an empty string instead of failing.
 */
export function emptyValueNotes(
  { key, isValuePending = false }: RequestedKey,
  name: string,
): readonly string[] {
  return !isValuePending || isGoIdentifier(name)
    ? []
    : [`After this change is deployed, ${key} will be empty in the Secret until someone enters its value.`];
}

/**
 * Removes a key from the Secret, if the file mentions it. Throws manifest-not-editable (for example, if a template
 * combines the key with others), or manifest-refused if it is the last key.
 */
export function removeVaultKey(text: string, target: EditTarget, { key }: RequestedKey): EditResult {
  const { spec } = openObject(text, target);
  const keys = mapsIn(spec['data'])
    .filter((each) => readsVaultKey(each, target, key))
    .map((each) => textOf(each['secretKey']));
  const extracted = extractedNames(spec, target, key);
  if (extracted.length > 0 && dataTemplate(spec) === undefined) {
    return {
      text,
      notes: [`${target.file} doesn’t list ${key}, because dataFrom.extract syncs the whole path.`],
    };
  }
  const names = [...keys, ...extracted];
  const withoutLines = names.reduce((current, each) => removeTemplateLines(current, target, each), text);
  const result = keys.reduce((current) => removeDataEntry(openObject(current, target), key), withoutLines);
  return { text: result, notes: result === text ? [`${target.file} doesn’t refer to ${key}.`] : [] };
}

/**
 * Removes the template's lines that render only this name. Throws manifest-not-editable if a line combines it with
 * others, and manifest-refused if no line would be left.
 */
export function removeTemplateLines(text: string, target: EditTarget, name: string): string {
  const data = dataTemplate(openObject(text, target).spec)?.['data'];
  const lines = Object.entries(isRecord(data) ? data : {});
  const users = lines.filter(([, value]) => usesName(textOf(value), name));
  const combined = users.find(([, value]) => !usesOnlyName(textOf(value), name));
  if (combined !== undefined) {
    throw notEditable(
      target.file,
      `its template combines ${name} with other values to build the “${combined[0]}” key`,
    );
  }
  if (users.length > 0 && users.length === lines.length) throw lastKeyRefused(target, name);
  return users.reduce((current, [key]) => removeTemplateLine(openObject(current, target), key), text);
}

export function usesName(template: string, name: string): boolean {
  return templateActions(template).flatMap(namesInAction).includes(name);
}

/** Whether a template is a single action that reads only this name; it may pipe it through functions. */
export function usesOnlyName(template: string, name: string): boolean {
  const [action = '', ...rest] = templateActions(template);
  const inputs = action.replace(templateLiteral, '').match(/(?<![\w)\]])\.[A-Za-z_]\w*|index\s+\.(?!\w)/g);
  return rest.length === 0 && template.trim() === action && inputs?.length === 1 && usesName(action, name);
}

export function lastKeyRefused({ file, name }: EditTarget, key: string): Error {
  return planRefused({
    code: 'manifest-refused',
    activity: `removing ${key} from ${file}`,
    problem: 'the secret would have no keys left',
    next: say`To remove the whole secret instead, run ${suggest('secret remove', { target: name })}`,
  });
}

function removeTemplateLine(opened: OpenExternalSecret, key: string): string {
  const { text, target, doc, spec } = opened;
  const map = requireMap(target, nodeAt(doc.contents, 'spec', 'target', 'template', 'data'));
  const edit = removePair(text, map, key);
  const data = dataTemplate(spec)?.['data'];
  if (edit === undefined || !isRecord(data)) {
    throw notEditable(target.file, `${key} shares its line with other content`);
  }
  const { [key]: _, ...rest } = data;
  return applyChecked(opened, edit, withTemplateData(spec, rest));
}

/** Removes the `data` entry for a key. Throws manifest-refused if it is the last entry, or manifest-not-editable. */
export function removeDataEntry(opened: OpenExternalSecret, key: string): string {
  const { target, spec } = opened;
  const entries = mapsIn(spec['data']);
  const index = entries.findIndex((each) => readsVaultKey(each, target, key));
  if (entries.length === 1 && mapsIn(spec['dataFrom']).length === 0) throw lastKeyRefused(target, key);
  return removeEntryAt(opened, index);
}

/** Removes the `data` entry at an index. Throws manifest-not-editable. */
export function removeEntryAt(opened: OpenExternalSecret, index: number): string {
  const { target, spec } = opened;
  const entries = mapsIn(spec['data']);
  const location = dataList(opened);
  const edit =
    entries.length === 1 || hasAnchorsOrTags(location.list.items[index])
      ? undefined
      : removeItem(location, index);
  if (edit === undefined) {
    const { secretKey } = entries[index] ?? {};
    throw notEditable(
      target.file,
      `the entry for ${textOf(secretKey)} is the only one in spec.data, has an anchor, or shares its line with other content`,
    );
  }
  return applyChecked(opened, edit, { ...spec, data: entries.toSpliced(index, 1) });
}
