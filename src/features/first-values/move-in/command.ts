/** Builds the commands with which a person copies an app's values to its paths, from its Secrets or from another path. */

import { type ShellCommand, shell } from '../../../core/cards/shell-command.ts';
import type { KeyName, Namespace, VaultPath } from '../../../core/names/names.ts';
import type { Permit } from '../../../core/permit.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { includesKey } from '../../../keys/selection/missing.ts';
import type { MoveInState } from './state.ts';

/** Where a Secret's key goes. It keeps its name unless one is given. Empty if Vault already has it. */
type Place = readonly [path?: VaultPath, key?: string];

/** By the Secret's key. `*` stands for any other. */
export type Mapping = ReadonlyMap<string, Place>;

/** Threat: shell injection through a key name in the ExternalSecret. */
const validKey = /^[\w.-]+$/;

function canBeCopied({ reads, hasOtherSources, merges, secretHolds }: SyncedSecret): boolean {
  const isConverted = reads.some(
    ({ how, property, version, decoding, selector }) =>
      (version ?? decoding ?? selector) !== undefined || (how !== 'extract' && property === undefined),
  );
  return !(isConverted || hasOtherSources || merges || secretHolds === 'nothing');
}

/** Returns undefined unless the next sync would give each key back exactly as it was copied. */
export function mappingOf(
  reader: SyncedSecret,
  keysAt: (path: VaultPath) => readonly KeyName[],
): Mapping | undefined {
  const { reads, isPlain, templateKeys, template, copiedInTemplate = [] } = reader;
  const extracted = reads.flatMap(({ how, path }) => (how === 'extract' ? path : []));
  const [home, another] = extracted.filter((path) => keysAt(path).length === 0);
  if (!canBeCopied(reader) || another !== undefined) return undefined;
  // A `data` entry overrides an extracted key.
  const inputs = new Map<string, Place>([
    ...extracted.flatMap(keysAt).map((key) => [key, []] as const),
    ...reads.flatMap(({ path, property: key, secretKey }): readonly [string, Place][] =>
      key === undefined ? [] : [[secretKey ?? key, includesKey(keysAt(path), key) ? [] : [path, key]]],
    ),
  ]);
  const copies = copiedInTemplate.flatMap(({ from, to }): readonly [string, Place][] => {
    const place = inputs.get(from) ?? (home && [home, from]);
    return place === undefined ? [] : [[to, place]];
  });
  if (![...inputs, ...copies].every(([name, [, key = name]]) => validKey.test(name + key))) return undefined;
  if (isPlain) return home === undefined ? inputs : inputs.set('*', [home]);
  const mapping = new Map(copies);
  return template !== undefined && templateKeys?.every((key) => mapping.has(key)) ? mapping : undefined;
}

export interface Copy {
  readonly namespace: Namespace;
  /** By the Secret's name. */
  readonly mappings: ReadonlyMap<string, Mapping>;
  readonly mount: string;
  readonly paths: readonly { readonly path: VaultPath; readonly before: number }[];
}

/**
 * The values only pass through pipes. Every path's part checks all the keys, so the first one fails before anything is
 * written. jq replaces the bytes that aren't UTF-8, which shows when the value is encoded again.
 */
export function copyCommand(_permit: Permit, { namespace, mappings, mount, paths }: Copy): ShellCommand {
  const places = Object.fromEntries([...mappings].map(([name, each]) => [name, Object.fromEntries(each)]));
  const checks = [
    mappings.size === 1
      ? '[.]'
      : `.items | if length < ${mappings.size} then error("a Secret is missing") else . end`,
    `[.[] | ${JSON.stringify(places)}[.metadata.name] as $to | .data | to_entries[]`,
    '($to[.key] // $to["*"] // error("a sync would drop " + .key)) as [$path, $key]',
    'if $path == null then error("Vault already has " + .key) elif (.value | @base64d | @base64) != .value then error(.key + " is not UTF-8") else {$path, key: ($key // .key), value: (.value | @base64d)} end]',
    'unique | if length > (unique_by([.path, .key]) | length) then error("two copies of a key differ") else . end',
  ].join(' | ');
  const parts = paths.map(({ path, before }) => {
    const filter = `${checks} | map(select(.path == "${path}")) | if . == [] then error("no key for ${path}") else from_entries end`;
    const write = before === 0 ? 'put' : 'patch';
    return shell`kubectl get secret -n ${namespace} ${[...mappings.keys()].join(' ')} -o json | jq -e '${filter}' | bao kv ${write} -cas=${before} -mount=${mount} ${path} -`;
  });
  return inSequence(parts);
}

/** A path without `keys` gets them all. */
export function pathCopyCommand(
  _permit: Permit,
  { mount, paths }: MoveInState,
  from: VaultPath,
  version: number,
): ShellCommand {
  const parts = paths.map(({ path, before, keys }) => {
    const selection = keys.length === 0 ? '' : ` | {${keys.map((key) => `"${key}"`).join(', ')}}`;
    const write = before === 0 ? 'put' : 'patch';
    return shell`bao kv get -version=${version} -format=json -mount=${mount} ${from} | jq -e '.data.data // error("no values")${selection}' | bao kv ${write} -cas=${before} -mount=${mount} ${path} -`;
  });
  return inSequence(parts);
}

function inSequence(parts: readonly ShellCommand[]): ShellCommand {
  return { shell: parts.flatMap((each, at) => [at === 0 ? '' : ' && ', ...each.shell]) };
}
