/** Simulates the Vault provider of External Secrets. */

import { RE2JS } from 're2js';
import type { VaultForSync } from '../../vault/for-sync.ts';
import { isObject, valueAt } from '../api/kube-object.ts';
import type { Find, RemoteRef } from './spec.ts';
import { toGoJson } from './template-functions.ts';
import { buildMetadataPath, buildPath } from './vault-paths.ts';

export type Values = ReadonlyMap<string, string>;

/** The Vault provider of External Secrets, for one store. All methods throw ProviderError. */
export class VaultReader {
  readonly #vault: VaultForSync;
  readonly #store: VaultStore;
  readonly #denied: boolean;

  constructor(vault: VaultForSync, store: VaultStore, denied: boolean) {
    this.#vault = vault;
    this.#store = store;
    this.#denied = denied;
  }

  /** One property, or the whole secret as JSON if no property is named. */
  value(ref: RemoteRef): string {
    if (ref.metadataPolicy === 'Fetch' && !this.#store.isOpenBao) return this.#metadata(ref);
    const data = this.#read(ref.key, ref.version);
    const { property } = ref;
    if (property === undefined || property === '') return toGoJson(data);
    const found = property in data ? data[property] : this.#select(data, property);
    if (found === undefined) throw new ProviderError(`cannot find secret data for key: "${property}"`);
    return asText(found);
  }

  /**
   * Looks up a `property` that is a GJSON path, supporting only dots and a trailing `*`. Returns undefined for the
   * `openBao` provider, which accepts only plain property names.
   */
  #select(data: Readonly<Record<string, unknown>>, property: string): unknown {
    if (this.#store.isOpenBao) return undefined;
    if (!property.endsWith('*')) return valueAt(data, ...property.split('.'));
    const names = Object.keys(data).filter((name) => name.startsWith(property.slice(0, -1)));
    return data[names.toSorted()[0] ?? property];
  }

  /** Reads a generator's path. For a dynamic role, this creates a new database user. */
  generate(): Values {
    const path = this.#store.path ?? '';
    this.#checkAccess('GET', path);
    const found = this.#vault.read(path);
    if (found === undefined)
      throw new ProviderError('unable to get dynamic secret: empty response from Vault');
    return new Map(Object.entries(found.data).map(([key, each]) => [key, asText(each)]));
  }

  /** All properties of a secret, or of an object inside it. */
  values(ref: RemoteRef): Values {
    const value: unknown = JSON.parse(this.value(ref));
    if (!isObject(value)) throw new ProviderError('json: cannot unmarshal into Go value of type map');
    if (ref.metadataPolicy === 'Fetch' && Object.keys(value).length === 0)
      throw new ProviderError('unexpected end of JSON input');
    return new Map(Object.entries(value).map(([key, each]) => [key, asText(each)]));
  }

  /** Returns the matching secrets as JSON, keyed by their names under the store's path. */
  find({ path, name, tags }: Find): Values {
    const prefix = path === undefined ? '' : `${path}/`;
    const pattern = name?.regexp === undefined ? undefined : RE2JS.compile(name.regexp);
    const wanted = Object.entries(tags ?? {});
    if (this.#store.isOpenBao && wanted.length > 0)
      throw new ProviderError('error getting all secrets: the openBao provider does not search by tags');
    const found = this.#names(prefix).filter((each) =>
      pattern === undefined
        ? wanted.every(([key, value]) => this.#tags(each)[key] === value)
        : pattern.matcher(each).find(),
    );
    return new Map(found.flatMap((each) => this.#whole(each)));
  }

  #whole(key: string): readonly (readonly [string, string])[] {
    try {
      return [[key, toGoJson(this.#read(key))]];
    } catch (error) {
      if (error instanceof ProviderError && error.absent) return [];
      throw error;
    }
  }

  #names(prefix: string): readonly string[] {
    const path = this.#metadataPath(prefix);
    this.#checkAccess('LIST', path);
    const names = this.#vault.list(path);
    if (names.length === 0) throw new ProviderError('error getting all secrets: Secret does not exist', true);
    // The `openBao` provider lists one folder, and reads each name from the root of the mount.
    if (this.#store.isOpenBao) return names.filter((each) => !each.endsWith('/'));
    return names.flatMap((each) =>
      each.endsWith('/') ? this.#names(`${prefix}${each}`) : [`${prefix}${each}`],
    );
  }

  #metadata({ key, property }: RemoteRef): string {
    const tags = this.#tags(key);
    if (property === undefined || property === '') return toGoJson(tags);
    const found = tags[property];
    if (found === undefined) throw new ProviderError(`cannot find secret data for key: "${property}"`);
    return found;
  }

  #tags(key: string): Readonly<Record<string, string>> {
    return this.#vault.tags(this.#metadataPath(key));
  }

  #metadataPath(path: string): string {
    const built = buildMetadataPath(this.#store.path, path);
    if (built === undefined) throw new ProviderError("provided Path isn't a valid kv v2 path");
    return built;
  }

  #read(key: string, version?: string): Readonly<Record<string, unknown>> {
    const path = this.#dataPath(key);
    this.#checkAccess('GET', path);
    const found = this.#vault.read(path, Number(version ?? 0) || undefined);
    if (found === undefined || found.deleted === true) throw new ProviderError('Secret does not exist', true);
    return found.data;
  }

  #dataPath(key: string): string {
    const { path: mount, version, isOpenBao } = this.#store;
    if (version === 'v1' && mount !== undefined) return `${mount}/${key}`;
    return isOpenBao ? `${mount}/data/${key}` : buildPath(mount, key);
  }

  #checkAccess(method: string, path: string): void {
    const { server } = this.#store;
    if (this.#vault.sealed()) throw new ProviderError(sealedErrorMessage(server));
    if (!this.#denied) return;
    const refusal = vaultErrorMessage(
      `${method} ${server}/v1/${path}`,
      403,
      '* 1 error occurred:\n\t* permission denied\n\n',
    );
    throw new ProviderError(`cannot read secret data from Vault: ${refusal}`);
  }
}

export function asText(value: unknown): string {
  if (value === null) return '';
  return typeof value === 'string' ? value : toGoJson(value);
}

/** Reading from the provider failed. The message is what External Secrets puts into its Event. */
export class ProviderError extends Error {
  /**
   * Whether the error is that the secret doesn't exist in Vault. In that case, the ExternalSecret's `deletionPolicy`
   * decides whether the sync fails.
   */
  readonly absent: boolean;

  constructor(message: string, absent = false) {
    super(message);
    this.name = 'ProviderError';
    this.absent = absent;
  }
}

/** Formats an error response as the Vault Go client prints it. */
function vaultErrorMessage(request: string, code: number, errors: string): string {
  return `Error making API request.\n\nURL: ${request}\nCode: ${code}. Errors:\n\n${errors}`;
}

/** The error of a login while Vault is sealed. */
export function sealedErrorMessage(server: string): string {
  const request = `PUT ${server}/v1/auth/kubernetes/login`;
  return `unable to log in to auth method: unable to log in with Kubernetes auth: ${vaultErrorMessage(request, 503, '* Vault is sealed')}`;
}

/** The Vault that a store points at. */
export interface VaultStore {
  readonly server: string;
  readonly path?: string;
  readonly version?: string | undefined;
  /** Set for the `openBao` provider, which uses each key as written. */
  readonly isOpenBao?: true;
  /** Set for the `kubernetes` provider, which reads this namespace's Secrets instead of Vault. */
  readonly remoteNamespace?: string;
}
