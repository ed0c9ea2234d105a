/** Gives the simulated External Secrets Operator in-process access to the mock Vault. */

import type { DatabaseEngine } from './database-engine.ts';
import type { KvStore, ReadSecret } from './kv-store.ts';

/**
 * The simulated External Secrets Operator's access to Vault. Both run in the same process, so this replaces
 * HTTP. Paths are those that would follow `/v1/` in a request.
 */
export interface VaultForSync {
  /** The latest or the requested version: `read('kv/data/media/jellyfin')`. Undefined if there is none. */
  read(path: string, version?: number): ReadSecret | undefined;
  /** The names directly below a path: `list('kv/metadata/media')`. Folders end in `/`. */
  list(path: string): readonly string[];
  /** The custom_metadata: `tags('kv/metadata/media/jellyfin')`. Only `find` by tags needs it. */
  tags(path: string): Readonly<Record<string, string>>;
  sealed(): boolean;
}

/** Exposes KV stores, by mount, and a database engine mounted at `database` to the operator. */
export function vaultForSync(
  mounts: ReadonlyMap<string, KvStore>,
  database: Pick<DatabaseEngine, 'credentials' | 'makeUser'>,
  sealed: () => boolean,
): VaultForSync {
  const below = (path: string): string => path.replace(/^[^/]+\/(?:data|metadata)\/?/, '');
  const storeAt = (path: string): KvStore | undefined => mounts.get(path.split('/')[0] ?? '');
  return {
    read(path, version) {
      const [, kind, role = ''] = /^database\/(static-creds|creds)\/([^/]+)$/.exec(path) ?? [];
      const data = kind === 'creds' ? database.makeUser(role) : database.credentials(role);
      if (data !== undefined) return { version: 0, data };
      return /^[^/]+\/data\//.test(path) ? storeAt(path)?.read(below(path), version) : undefined;
    },
    list: (path) => storeAt(path)?.list(below(path)) ?? [],
    tags: (path) => ({ ...storeAt(path)?.entry(below(path))?.custom }),
    sealed,
  };
}
