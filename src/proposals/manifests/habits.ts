/** Infers the conventions of existing manifests, so that new ones match them. */

import { stringify } from 'yaml';
import {
  fillPath,
  type Namespace,
  type ObjectName,
  type PathTemplate,
  type VaultMount,
} from '../../core/names.ts';
import type { TextFile } from './kustomization.ts';
import type { KeyFormat, ManifestSettings, RepositoryView } from './manifests.ts';
import { detectEol, isRecord, mapsIn, type PlainMap, plainDocuments, textOf } from './yaml.ts';

/** The number of neighbouring files that is enough to infer conventions, and the number of paths tried to find them. */
const maxNeighbours = 6;

const maxCandidates = 40;

/** Files are read in batches of this size, so a few more than needed may be read. */
const maxConcurrentReads = 8;

/**
 * Finds existing files that match the new file's path template. Other apps in the same namespace come first, then
 * other namespaces.
 */
export async function findNeighbours(
  repository: RepositoryView,
  template: PathTemplate,
  target: ObjectName,
): Promise<readonly TextFile[]> {
  const ownPath = fillPath(template, target);
  const inNamespace = await matchingPaths(repository, fillNamespace(template, target.namespace));
  const paths =
    inNamespace.length >= maxNeighbours
      ? inNamespace
      : [...inNamespace, ...(await matchingPaths(repository, template))];
  const candidates = [...new Set(paths)].slice(0, maxCandidates).filter((path) => path !== ownPath);
  const found: TextFile[] = [];
  for (let at = 0; at < candidates.length && found.length < maxNeighbours; at += maxConcurrentReads) {
    const read = await Promise.all(
      candidates.slice(at, at + maxConcurrentReads).map((path) => readText(repository, path)),
    );
    found.push(...read.filter((each) => each !== undefined));
  }
  return found.slice(0, maxNeighbours);
}

/** Returns the paths that match a template, some of which may not exist. Searches at most 40 directories per level. */
async function matchingPaths(repository: RepositoryView, template: string): Promise<readonly string[]> {
  const [first, ...rest] = template.split('/');
  let found = [''];
  for (const segment of [first ?? '', ...rest]) {
    if (!segment.includes('{')) found = found.map((each) => joinPath(each, segment));
    else
      found = (
        await Promise.all(found.slice(0, 40).map((each) => matchingEntries(repository, each, segment)))
      ).flat();
  }
  return found;
}

function joinPath(folder: string, name: string): string {
  return folder === '' ? name : `${folder}/${name}`;
}

async function matchingEntries(
  repository: RepositoryView,
  folder: string,
  segment: string,
): Promise<readonly string[]> {
  const entries = (await repository.listFolder(folder)) ?? [];
  const pattern = new RegExp(
    `^${segment.replace(/\{\w+\}|[.+]/g, (part) => (part.startsWith('{') ? '[^/]+' : `\\${part}`))}$`,
  );
  return entries.filter(({ name }) => pattern.test(name)).map(({ name }) => joinPath(folder, name));
}

function fillNamespace(template: string, namespace: Namespace): string {
  return template.replaceAll('{namespace}', namespace);
}

/** Undefined if the file doesn't exist or isn't YAML. */
async function readText(repository: RepositoryView, path: string): Promise<TextFile | undefined> {
  const text = await repository.readFile(path);
  return text === undefined || plainDocuments(text) === undefined ? undefined : { path, text };
}

/** Conventions of neighbouring ExternalSecrets. */
export interface Habits {
  /** The format of their remote keys. */
  readonly key?: KeyFormat;
  /** Whether they use `data` or `dataFrom.extract`. */
  readonly read?: ManifestSettings['read'];
  /** Whether they write out fields that have default values. Undefined if no neighbour reads from this store. */
  readonly spellsDefaults?: boolean;
  readonly hasInterval?: boolean;
  /**
   * The suffix that turns an ExternalSecret's name into its Secret's name: `-secret`, or '' if the names are the
   * same.
   */
  readonly secretSuffix?: string;
}

/** Each convention is taken from the nearest neighbour that shows it. */
export function readHabits(neighbours: readonly TextFile[], { mount, store }: ManifestSettings): Habits {
  const specs = neighbours
    .flatMap(({ text }) => plainDocuments(text) ?? [])
    .filter((each) => isRecord(each) && each['kind'] === 'ExternalSecret' && isRecord(each['spec']))
    .map((each) => each as { metadata?: unknown; spec: Readonly<Record<string, unknown>> });
  const ofStore = specs.map(({ spec }) => spec).filter((spec) => usesStore(spec, store));
  const references = ofStore.flatMap(remoteReferences);
  const [key] = references.map((each) => textOf(each['key']));
  const [nearest] = ofStore.filter((spec) => remoteReferences(spec).length > 0);
  const suffixes = specs.flatMap(({ metadata, spec }) => secretNameSuffix(metadata, spec['target']) ?? []);
  return {
    ...(key !== undefined && { key: keyFormat(key, mount) }),
    ...(nearest !== undefined && {
      read: mapsIn(nearest['data']).length > 0 ? 'data' : 'extract',
      spellsDefaults: spellsDefaults(nearest),
      hasInterval: 'refreshInterval' in nearest,
    }),
    ...(suffixes[0] !== undefined && { secretSuffix: suffixes[0] }),
  };
}

function usesStore(spec: Readonly<Record<string, unknown>>, store: ManifestSettings['store']): boolean {
  const ref = spec['secretStoreRef'];
  return isRecord(ref) && ref['name'] === store.name && (ref['kind'] ?? 'SecretStore') === store.kind;
}

function remoteReferences(spec: PlainMap): readonly PlainMap[] {
  return [
    ...mapsIn(spec['data']).map((each) => each['remoteRef']),
    ...mapsIn(spec['dataFrom']).map((each) => each['extract']),
  ].filter((each): each is PlainMap => isRecord(each) && typeof each['key'] === 'string');
}

/**
 * Whether an ExternalSecret's remote references write out defaults such as `conversionStrategy`. True if it has no
 * references.
 */
export function spellsDefaults(spec: PlainMap): boolean {
  const references = remoteReferences(spec);
  return references.length === 0 || references.some((each) => 'conversionStrategy' in each);
}

function secretNameSuffix(metadata: unknown, target: unknown): string | undefined {
  const name = isRecord(metadata) ? metadata['name'] : undefined;
  const secret = isRecord(target) ? target['name'] : undefined;
  if (typeof name !== 'string' || typeof secret !== 'string') return undefined;
  if (secret === name) return name.endsWith('-secret') ? undefined : '';
  return secret === `${name}-secret` ? '-secret' : undefined;
}

function keyFormat(key: string, mount: VaultMount): KeyFormat {
  if (key.startsWith(`${mount}/data/`)) return 'mount/data/path';
  return key.startsWith(`${mount}/`) ? 'mount/path' : 'path';
}

/** How files of one kind are formatted. */
export interface Layout {
  readonly marker: boolean;
  /** The `# yaml-language-server: …` line. */
  readonly schemaComment?: string;
  readonly indent: number;
  /** Whether list items are indented deeper than their key. */
  readonly indentLists: boolean;
  readonly eol: '\n' | '\r\n';
}

export const defaultLayout: Layout = { marker: true, indent: 2, indentLists: true, eol: '\n' };

/** Infers the formatting from the nearest neighbour. */
export function readLayout(neighbours: readonly TextFile[]): Layout {
  const [first] = neighbours;
  if (first === undefined) return defaultLayout;
  const { text } = first;
  const comment = neighbours.map((each) => schemaComment(each.text)).find((each) => each !== undefined);
  const list = /^([ ]*)[\w.-]+:[ \t]*\r?\n([ ]*)- /m.exec(text);
  return {
    marker: /^(?:#.*\r?\n)*---/.test(text),
    ...(comment !== undefined && { schemaComment: comment }),
    indent: /^metadata:[ \t]*\r?\n([ ]+)\S/m.exec(text)?.[1]?.length ?? defaultLayout.indent,
    indentLists: list === null || (list[2] ?? '').length > (list[1] ?? '').length,
    eol: detectEol(text),
  };
}

function schemaComment(text: string): string | undefined {
  return /^# yaml-language-server: \$schema=\S+/m.exec(text)?.[0];
}

export function formatKey(spelling: KeyFormat, mount: VaultMount, path: string): string {
  if (spelling === 'path') return path;
  return spelling === 'mount/path' ? `${mount}/${path}` : `${mount}/data/${path}`;
}

/** Returns the Vault path that a remote key refers to, whichever format the key has. */
export function parseKey(key: string, mount: VaultMount): string {
  const trimmed = key.replace(/\/+/g, '/').replace(/^\/|\/$/g, '');
  if (!trimmed.startsWith(`${mount}/`)) return trimmed;
  return trimmed.slice(mount.length + 1).replace(/^data\//, '');
}

/** The text of a new file, formatted like its neighbours. */
export function writeManifest(manifest: Readonly<Record<string, unknown>>, layout: Layout): string {
  const header = [
    ...(layout.marker ? ['---'] : []),
    ...(layout.schemaComment === undefined ? [] : [layout.schemaComment]),
  ];
  const lines = [...header, ...writeYaml(manifest, layout)];
  return `${lines.join(layout.eol)}${layout.eol}`;
}

/**
 * Serialises a value as lines of YAML 1.1, the version that kustomize reads. Strings such as `no`, `on` and dates are
 * therefore quoted.
 */
export function writeYaml(
  value: unknown,
  { indent, indentLists }: Pick<Layout, 'indent' | 'indentLists'>,
): readonly string[] {
  return stringify(value, { version: '1.1', lineWidth: 0, indent, indentSeq: indentLists })
    .trimEnd()
    .split('\n');
}
