/** Maps remote keys to Vault paths as External Secrets does. */

import { posix } from 'node:path';

/**
 * Returns the Vault API path, without `/v1/`, that External Secrets reads for a remote key on a KV v2 mount. This
 * mirrors `buildPath` in its Vault provider, followed by the path normalization of Vault's Go client.
 */
export function buildPath(storePath: string | undefined, key: string): string {
  return clean(storePath === undefined ? withoutStorePath(key) : withStorePath(storePath, key));
}

/** Like Go's path.Join, which also removes a trailing slash. */
function clean(path: string): string {
  return posix.join('/', path).replace(/\/$/, '').slice(1);
}

function withStorePath(storePath: string, key: string): string {
  let rest = key;
  if (rest.startsWith(`${storePath}/`)) {
    rest = rest.slice(storePath.length + 1);
    if (rest.startsWith('data/')) rest = rest.slice('data/'.length);
  }
  return `${storePath}/data/${rest}`;
}

function withoutStorePath(key: string): string {
  if (key.includes('/data/')) return key;
  const [mount, ...rest] = key.split('/');
  return [mount, 'data', ...rest].join('/');
}

/** The path that `find` lists: `kv/metadata/media`. Undefined if External Secrets considers it invalid. */
export function buildMetadataPath(storePath: string | undefined, path: string): string | undefined {
  if (storePath !== undefined) return clean(`${storePath}/metadata/${path}`);
  return path.includes('data') ? path.replace('/data/', '/metadata/') : undefined;
}
