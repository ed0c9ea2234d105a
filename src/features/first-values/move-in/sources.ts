/** Works out where the keys of the Secrets that a person copies go in Vault. */

import { readPath } from '../../../changes/operations/version/plan.ts';
import {
  formatObjectName,
  type KeyName,
  type ResourceName,
  type VaultPath,
} from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { type Copy, mappingOf } from './command.ts';

/** An ExternalSecret, and a Secret in its namespace that has values for it. */
export interface CopySource {
  readonly reader: SyncedSecret;
  readonly name: ResourceName;
}

interface MappedSources {
  readonly readers: readonly SyncedSecret[];
  /** The newest version of each path that they read. */
  readonly versions: ReadonlyMap<VaultPath, number>;
  /** Undefined if the values have to be copied by hand. */
  readonly mappings: Copy['mappings'] | undefined;
}

/** That the ExternalSecret's own Secret is gone says nothing about another. */
function readerFor({ reader, name }: CopySource): SyncedSecret {
  const { secretHolds: _secretHolds, ...other } = reader;
  return name === reader.targetSecret ? reader : other;
}

/** `writable` has the paths that the copy may write. */
export async function mapSources(
  context: Parameters<typeof readPath>[0],
  sources: readonly CopySource[],
  writable: readonly { readonly path: VaultPath }[],
): Promise<MappedSources> {
  const readers = uniqueBy(sources.map(readerFor), formatObjectName);
  const all = [...new Set(readers.flatMap(pathsOf))];
  const stored = new Map(
    await Promise.all(all.map(async (path) => [path, await readPath(context, path)] as const)),
  );
  const keysAt = (path: VaultPath): readonly KeyName[] =>
    findLeaves(stored.get(path)?.tree ?? new Map()).names;
  const mappings = new Map(
    sources.flatMap((each) => {
      const mapping = mappingOf(readerFor(each), keysAt);
      return mapping === undefined ? [] : [[each.name, mapping] as const];
    }),
  );
  const isCovered = [...mappings.values()]
    .flatMap((each) => [...each.values()])
    .every(({ path }) => path === undefined || writable.some((each) => each.path === path));
  return {
    readers,
    versions: new Map([...stored].map(([path, { metadata }]) => [path, metadata.currentVersion] as const)),
    mappings: isCovered && mappings.size === sources.length ? mappings : undefined,
  };
}
