/** Maps the key in an ExternalSecret to a Vault path, the way External Secrets does. */

import { posix } from 'node:path';
import type { Reference, StoreRef } from './external-secret.ts';

/** The layout of a store that points at the bot's Vault; undefined for other stores. */
export type LayoutLookup = (store: StoreRef, namespace: string) => VaultLayout | undefined;

/** The settings of a Vault store that decide which path a key means. */
export interface VaultLayout {
  /** The store's mount, as written. Absent if the keys start with the mount instead. */
  readonly path?: string;
  readonly version: 'v1' | 'v2';
  /** Set for the `openBao` provider, which uses each key as written and ignores `metadataPolicy`. */
  readonly isOpenBao?: true;
}

export function rawPath(reference: Reference, layout: VaultLayout, mount: string): string | undefined {
  // The `openBao` provider lists the names in `find.path`, but then reads each name from the root of the mount. So
  // for that provider, `find.path` is ignored here.
  if (reference.how === 'find')
    return normaliseFolder(layout, layout.isOpenBao ? undefined : reference.path, mount);
  if (reference.isMetadata !== true || layout.isOpenBao) return normaliseKey(layout, reference.key, mount);
  const key =
    layout.path === undefined ? reference.key : stripMount(layout.path, layout.version, reference.key);
  return normaliseFolder(layout, key, mount);
}

/**
 * The paths that an entry may read. There are two if it fetches metadata with a key that starts with the mount's name:
 * External Secrets 2.14 and later remove that prefix, while earlier versions treat it as a folder name.
 */
export function possiblePaths(reference: Reference, layout: VaultLayout, mount: string): readonly string[] {
  const isFetch = reference.how !== 'find' && reference.isMetadata === true && layout.isOpenBao !== true;
  const paths = [
    rawPath(reference, layout, mount),
    isFetch ? normaliseFolder(layout, reference.key, mount) : undefined,
  ];
  return [...new Set(paths.filter((path) => path !== undefined))];
}

/**
 * The folder under the mount that a `find` with this path lists (`''` for the mount's root). Undefined if it searches
 * elsewhere.
 */
export function normaliseFolder(
  layout: VaultLayout,
  folder: string | undefined,
  mount: string,
): string | undefined {
  const search = folder === undefined ? '' : `${folder}/`;
  // Build the path like External Secrets' buildMetadataPath before 2.14, which doesn't remove a leading mount name from a key.
  if (layout.path !== undefined) {
    const metadata = layout.version === 'v2' ? '/metadata/' : '/';
    return relativeTo(`${layout.path}${metadata}${search}`, `${mount}/metadata`);
  }
  if (!search.includes('data')) return undefined;
  return relativeTo(search.replace('/data/', '/metadata/'), `${mount}/metadata`);
}

function relativeTo(path: string, root: string): string | undefined {
  // Most paths have no empty or dotted segment to clean.
  if (!/(?:^|\/)(?:[./]|$)/.test(path) && path.startsWith(`${root}/`)) return path.slice(root.length + 1);
  const clean = posix.resolve('/', `/v1/${path}`);
  if (clean === `/v1/${root}`) return '';
  return clean.startsWith(`/v1/${root}/`) ? clean.slice(`/v1/${root}/`.length) : undefined;
}

/**
 * The path under the mount that a key reads, or undefined if it reads elsewhere. Vault's Go client cleans the whole
 * request path before sending it, so `/x`, `kv//x`, `kv/data/a/../x` and `x/` all read `x`, and enough `..` segments
 * leave the mount. The result is not validated: VaultPath decides whether Chatelaine accepts it.
 */
export function normaliseKey(layout: VaultLayout, key: string, mount: string): string | undefined {
  return relativeTo(buildPath(layout, key), `${mount}/data`);
}

/**
 * The request path that External Secrets builds from a `remoteRef.key`, before it is cleaned. The same steps as its
 * buildPath (pkg/provider/vault/client_get.go), with its quirk that a folder with the mount's own name can't be
 * reached: people write `kv/data/app`, `kv/app` and `app` for one secret.
 */
export function buildPath(layout: VaultLayout, key: string): string {
  const data = layout.version === 'v2' ? ['data'] : [];
  if (layout.path === undefined) {
    if (layout.version === 'v1' || key.includes('/data/')) return key;
    const [first = '', ...rest] = key.split('/');
    return [first, 'data', ...rest].join('/');
  }
  const relative = layout.isOpenBao ? key : stripMount(layout.path, layout.version, key);
  return [layout.path, ...data, relative].join('/');
}

function stripMount(mount: string, version: 'v1' | 'v2', key: string): string {
  if (!key.startsWith(`${mount}/`)) return key;
  const rest = key.slice(mount.length + 1);
  return version === 'v2' && rest.startsWith('data/') ? rest.slice('data/'.length) : rest;
}
