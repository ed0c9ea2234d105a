/** Looks up the names of paths and keys in Vault, each once per prediction. It never reads a value. */

import pLimit from 'p-limit';
import type { Call } from '../../../core/async/call.ts';
import { fallBackOn } from '../../../core/errors.ts';
import type { VaultPath } from '../../../core/names/names.ts';
import type { OutlineSource } from '../../../core/ports/secret-sync.ts';
import type { KeyPath, KeyTree } from '../../../core/ports/vault.ts';
import { parsePath } from '../names.ts';

const maxConcurrentRequests = 8;

/**
 * The most requests to Vault for one prediction. Threat: a `find` over a huge mount makes every rotation send
 * thousands of requests.
 */
const maxRequests = 2_000;

/** Each method returns undefined if Vault refuses the request, or if too many requests were needed. */
export class VaultOutline {
  readonly #vault: OutlineSource;
  readonly #call: Call;
  readonly #limit = pLimit(maxConcurrentRequests);
  readonly #answers = new Map<string, Promise<unknown>>();

  constructor(vault: OutlineSource, call: Call) {
    this.#vault = vault;
    this.#call = call;
  }

  /** Returns the key names of one version of a secret. A missing or deleted secret has no keys. */
  keys(path: VaultPath, version: number | 'current'): Promise<KeyTree | undefined> {
    return this.#once<KeyTree>(`keys ${path} ${version}`, new Map(), async () =>
      treeOf(await this.#vault.versionKeys(path, version, this.#call)),
    );
  }

  tags(path: VaultPath): Promise<Readonly<Record<string, string>> | undefined> {
    return this.#once(`tags ${path}`, {}, async () => (await this.#vault.metadata(path, this.#call)).custom);
  }

  /** Every path under a folder (`''` for the whole mount), relative to the mount. */
  async paths(folder: string): Promise<readonly VaultPath[] | undefined> {
    const prefix = folder === '' ? '' : parsePath(folder);
    if (prefix === undefined) return undefined;
    const names = await this.#once(`list ${folder}`, [], () => this.#vault.list(prefix, this.#call));
    if (names === undefined) return undefined;
    const root = folder === '' ? '' : `${folder}/`;
    const found = await Promise.all(
      names.map(async (name) =>
        name.endsWith('/') ? this.paths(root + name.slice(0, -1)) : [parsePath(root + name) ?? []].flat(),
      ),
    );
    return found.includes(undefined) ? undefined : found.flatMap((each) => each ?? []);
  }

  async #once<T>(key: string, ifMissing: T, request: () => Promise<T>): Promise<T | undefined> {
    if (!this.#answers.has(key) && this.#answers.size < maxRequests) {
      const answer = this.#limit(request)
        .catch(fallBackOn(['vault-missing', 'vault-deleted'], ifMissing))
        .catch(fallBackOn(['vault-denied'], undefined));
      this.#answers.set(key, answer);
    }
    return (await this.#answers.get(key)) as T | undefined;
  }
}

function treeOf(keys: readonly KeyPath[]): KeyTree {
  const groups = Map.groupBy(keys, ([first = '']) => first);
  return new Map(
    [...groups].map(([name, group]) => {
      const inside = group.map((key) => key.slice(1)).filter(({ length }) => length > 0);
      return [name, inside.length === 0 ? null : treeOf(inside)];
    }),
  );
}
