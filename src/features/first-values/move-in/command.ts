/** Builds the commands with which a person copies an app's values to its paths, from its Secrets or from another path. */

import { type LineContext, type PlannedLine, writeCommand } from '../../../changes/entry/command.ts';
import type { Encoding, LineWrite } from '../../../changes/entry/line.ts';
import { renderShellCommand } from '../../../core/cards/shell-command.ts';
import { KeyName, type Namespace, type VaultPath } from '../../../core/names/names.ts';
import type { Permit } from '../../../core/permit.ts';
import type { Decoding, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { includesKey } from '../../../keys/selection/missing.ts';
import type { MoveInState } from './state.ts';

/** Where a Secret's key goes. It keeps its name unless one is given. Empty if Vault already has it. */
type Place = { readonly path?: VaultPath; readonly key?: string; readonly encoding?: Encoding | undefined };

/** By the Secret's key. `*` stands for any other. */
export type Mapping = ReadonlyMap<string, Place>;

/** With Auto, External Secrets tries Base64 first. */
function encodingFor(decoding: Decoding | undefined): Encoding | undefined {
  return decoding && (decoding === 'Base64URL' ? 'base64url' : 'base64');
}

/** Threat: shell injection through a key name in the ExternalSecret. */
function isValidEntry([name, { key }]: readonly [string, Place]): boolean {
  return /^[\w.-]+$/.test(name) && KeyName.optional().safeParse(key).success;
}

function canBeCopied({ reads, hasOtherSources, merges, secretHolds }: SyncedSecret): boolean {
  const isConverted = reads.some(
    ({ how, property, version, decoding, selector }) =>
      (version ?? selector) !== undefined ||
      decoding === 'unknown' ||
      (how !== 'extract' && property === undefined),
  );
  return !(isConverted || hasOtherSources || merges || secretHolds === 'nothing');
}

/** Returns undefined unless the next sync would give each key back exactly as it was copied. */
export function mappingOf(
  reader: SyncedSecret,
  keysAt: (path: VaultPath) => readonly KeyName[],
): Mapping | undefined {
  const { reads, isPlain, templateKeys, template, copiedInTemplate = [] } = reader;
  const extracted = reads.filter(({ how }) => how === 'extract');
  const [home, another] = extracted
    .filter(({ path }) => keysAt(path).length === 0)
    .map(({ path, decoding }) => ({ path, encoding: encodingFor(decoding) }));
  if (!canBeCopied(reader) || another !== undefined) return undefined;
  // A `data` entry overrides an extracted key.
  const inputs = new Map<string, Place>([
    ...extracted.flatMap(({ path }) => keysAt(path)).map((key) => [key, {}] as const),
    ...reads.flatMap(({ path, property: key, secretKey, decoding }): readonly [string, Place][] => {
      if (key === undefined) return [];
      const place = includesKey(keysAt(path), key) ? {} : { path, key, encoding: encodingFor(decoding) };
      return [[secretKey ?? key, place]];
    }),
  ]);
  const copies = copiedInTemplate.flatMap(({ from, to }): readonly [string, Place][] => {
    const place = inputs.get(from) ?? (home && { ...home, key: from });
    return place === undefined ? [] : [[to, place]];
  });
  if (![...inputs, ...copies].every(isValidEntry)) return undefined;
  if (isPlain) return home === undefined ? inputs : inputs.set('*', home);
  const mapping = new Map(copies);
  // `chatelaine write` compares a constant with the Secret's value.
  const isKept = (key: string): boolean =>
    mapping.has(key) || reader.constantInTemplate?.includes(key) === true;
  return template !== undefined && templateKeys?.every(isKept) ? mapping : undefined;
}

export interface Copy extends Pick<MoveInState, 'paths'>, Required<Pick<PlannedLine, 'readers'>> {
  readonly namespace: Namespace;
  /** By the name of the Secret that is read. */
  readonly mappings: ReadonlyMap<string, Mapping>;
  /** The ID of the operation that waits for the copy. */
  readonly request: string;
}

/** Returns the line as a journal stores it, or undefined if no key of the Secrets would go to one of the paths. */
export async function copyCommand(
  context: LineContext,
  { namespace, mappings, paths, readers, request }: Copy,
  permit: Permit,
): Promise<string | undefined> {
  const entries = [...mappings].flatMap(([secret, mapping]) =>
    [...mapping].map(([key, place]) => ({ from: { secret, key }, ...place })),
  );
  const writes = paths.map(({ path, before }): LineWrite => {
    const own = entries.filter((each) => each.path === path);
    return {
      path,
      after: before,
      keys: own.flatMap(({ key, from, encoding }) =>
        key ? { name: KeyName.parse(key), from, encoding } : [],
      ),
      allOf: own.flatMap(({ key, from, encoding }) => (key ? [] : { secret: from.secret, encoding })),
    };
  });
  // The CLI would copy every key to a path that names none.
  if (writes.length === 0 || writes.some(({ keys, allOf = [] }) => keys.length + allOf.length === 0))
    return undefined;
  const source = {
    kind: 'secrets',
    namespace,
    externalSecrets: readers.map(({ name }) => name),
    secrets: [...mappings.keys()],
    except: entries.flatMap(({ path, from }) => (path ? [] : from)),
  } as const;
  return renderShellCommand(await writeCommand(context, { writes, source, readers, request }, permit));
}

interface PathCopy extends Pick<Copy, 'paths' | 'request'> {
  readonly from: VaultPath;
  readonly version: number;
}

/** Returns the line as a journal stores it. A path without `keys` gets them all. */
export async function pathCopyCommand(
  context: LineContext,
  { paths, from, version, request }: PathCopy,
  permit: Permit,
): Promise<string> {
  const writes = paths.map(({ path, before, keys }) => ({
    path,
    after: before,
    keys: keys.map((name) => ({ name })),
  }));
  const source = { kind: 'path', path: from, version } as const;
  return renderShellCommand(await writeCommand(context, { writes, source, request }, permit));
}
