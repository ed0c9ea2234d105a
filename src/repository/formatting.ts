/** Writes YAML in the same format as the repository's existing files. */

import { stringify } from 'yaml';
import type { TextFile } from './kustomization.ts';
import { detectEol, isRecord, type PlainMap } from './yaml.ts';

/** How files of one kind are formatted. */
export interface Formatting {
  readonly marker: boolean;
  /** The `# yaml-language-server: …` line. */
  readonly schemaComment?: string;
  readonly indent: number;
  /** Whether list items are indented deeper than their key. */
  readonly indentLists: boolean;
  readonly eol: '\n' | '\r\n';
}

export const defaultFormatting: Formatting = { marker: true, indent: 2, indentLists: true, eol: '\n' };

export interface ExampleFile extends TextFile {
  /** Whether the file starts with an object of another kind, to which its schema comment belongs. */
  readonly isMixed?: boolean;
}

/** Infers the formatting from the nearest neighbour. With `apiVersion`, it takes no schema of another version. */
export function inferFormatting(neighbours: readonly ExampleFile[], apiVersion?: string): Formatting {
  const [first] = neighbours;
  if (first === undefined) return defaultFormatting;
  const { text } = first;
  const comment = neighbours
    .filter(({ isMixed }) => isMixed !== true)
    .map((each) => schemaComment(each.text))
    .find((each) => each !== undefined && !isForOtherVersion(each, apiVersion));
  const list = /^([ ]*)[\w.-]+:[ \t]*\r?\n([ ]*)- /m.exec(text);
  return {
    marker: /^(?:#.*\r?\n)*---/.test(text),
    ...(comment !== undefined && { schemaComment: comment }),
    indent: /^metadata:[ \t]*\r?\n([ ]+)\S/m.exec(text)?.[1]?.length ?? defaultFormatting.indent,
    indentLists: list === null || (list[2] ?? '').length > (list[1] ?? '').length,
    eol: detectEol(text),
  };
}

/** Schema catalogues end a file's name with the API version, as in `externalsecret_v1beta1.json`. */
function isForOtherVersion(comment: string, apiVersion: string | undefined): boolean {
  const version = /[_/-](v\d+(?:(?:alpha|beta)\d+)?)\.json$/.exec(comment)?.[1];
  return apiVersion !== undefined && version !== undefined && version !== apiVersion.split('/').at(-1);
}

/** Threat: the comment has a character that the deployer's YAML parser takes for a line break. */
function schemaComment(text: string): string | undefined {
  return /^# yaml-language-server: \$schema=[!-~]{1,300}/m.exec(text)?.[0];
}

/** Sorts the keys of a manifest as in a model, at every depth. Keys that the model lacks keep their positions. */
export function inOrderOf(model: unknown, manifest: PlainMap): PlainMap {
  if (!isRecord(model)) return manifest;
  const shared = Object.keys(model).filter((key) => Object.hasOwn(manifest, key));
  const keys = Object.keys(manifest).map((key) =>
    Object.hasOwn(model, key) ? (shared.shift() ?? key) : key,
  );
  return Object.fromEntries(
    keys.map((key) => [key, isRecord(manifest[key]) ? inOrderOf(model[key], manifest[key]) : manifest[key]]),
  );
}

/** The text of a new file, formatted like its neighbours. */
export function writeManifest(manifest: Readonly<Record<string, unknown>>, formatting: Formatting): string {
  const header = [
    ...(formatting.marker ? ['---'] : []),
    ...(formatting.schemaComment === undefined ? [] : [formatting.schemaComment]),
  ];
  const lines = [...header, ...writeYaml(manifest, formatting)];
  return `${lines.join(formatting.eol)}${formatting.eol}`;
}

/**
 * Serialises a value as lines of YAML 1.1, the version that kustomize reads. Strings such as `no`, `on` and dates are
 * therefore quoted.
 */
export function writeYaml(
  value: unknown,
  { indent, indentLists }: Pick<Formatting, 'indent' | 'indentLists'>,
): readonly string[] {
  return stringify(value, { version: '1.1', lineWidth: 0, indent, indentSeq: indentLists })
    .trimEnd()
    .split('\n');
}

/** Like `writeYaml`, on one line: `{ name: app, login: true }`. */
export function writeFlowYaml(value: unknown): string {
  return stringify(value, { version: '1.1', lineWidth: 0, collectionStyle: 'flow' }).trimEnd();
}
