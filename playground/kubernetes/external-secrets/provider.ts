/** Simulates the Vault provider of External Secrets. */

import { posix } from 'node:path';
import { RE2JS } from 're2js';
import { replaceAllAsGo } from '../../../src/core/text.ts';
import type { DatabaseEngine } from '../../vault/database-engine.ts';
import type { KvStore, ReadSecret } from '../../vault/kv-store.ts';
import { isObject, type KubeObject, listAt, objectsAt, textAt, valueAt } from '../api/kube-object.ts';
import type { ObjectStore } from '../api/object-store.ts';
import type { ExternalSecretSpec, Find, RemoteRef } from './spec.ts';

export type ReaderOf = (ref: StoreRef) => VaultReader;

/**
 * Reads all values of an ExternalSecret: first `dataFrom`, then `data`, which takes precedence. Throws ProviderError
 * with the Event's message. Unless deletionPolicy is Retain, missing secrets are skipped and reported to `missing`.
 */
export function readProvider(
  spec: ExternalSecretSpec,
  readerOf: ReaderOf,
  missing: (message: string) => void,
): Values {
  const values = new Map<string, string>();
  const tolerant = spec.target.deletionPolicy !== 'Retain';
  for (const [index, from] of (spec.dataFrom ?? []).entries()) {
    const at = `spec.dataFrom[${index}].${from.find === undefined ? 'extract' : 'find'}`;
    const read = (): Values => readFrom(from, readerOf, spec.secretStoreRef);
    const absent = `secret does not exist at provider using spec.dataFrom[${index}]`;
    const found = attempt(read, `error processing ${at}, err: `, tolerant);
    if (found === undefined) missing(absent);
    for (const [key, value] of found ?? []) values.set(key, value);
  }
  for (const [index, { secretKey, remoteRef, sourceRef }] of (spec.data ?? []).entries()) {
    const read = (): string => {
      const reader = readerOf(sourceRef?.storeRef ?? spec.secretStoreRef ?? {});
      return decode(remoteRef.decodingStrategy, reader.value(remoteRef));
    };
    // Not a typo: External Secrets says dataFrom here.
    const absent = `secret does not exist at provider using spec.dataFrom[${index}] (key=${remoteRef.key})`;
    const prefix = `error processing spec.data[${index}] (key: ${remoteRef.key}), err: `;
    const found = attempt(read, prefix, tolerant);
    if (found === undefined) missing(absent);
    else values.set(secretKey, found);
  }
  return values;
}

function attempt<T>(read: () => T, prefix: string, tolerant: boolean): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error;
    if (error.absent && tolerant) return undefined;
    throw new ProviderError(`${prefix}${error.message}`);
  }
}

type From = NonNullable<ExternalSecretSpec['dataFrom']>[number];

function readFrom(from: From, readerOf: ReaderOf, ownStore: StoreRef = {}): Values {
  const { generatorRef, storeRef = ownStore } = from.sourceRef ?? {};
  return generatorRef === undefined
    ? readFromStore(from, readerOf(storeRef))
    : readerOf(generatorRef).generate();
}

function readFromStore({ extract, find, rewrite = [] }: From, reader: VaultReader): Values {
  const found =
    find === undefined ? (extract === undefined ? new Map() : reader.values(extract)) : reader.find(find);
  const strategy = (find ?? extract)?.conversionStrategy ?? 'Default';
  const decoding = (find ?? extract)?.decodingStrategy ?? 'None';
  const renamed = [...(found as Values)].map(([key, value]) => {
    const name = rewrite.length === 0 ? convertKey(strategy, key) : rewriteKey(rewrite, key);
    return [name, decodeOf(key, decoding, value)] as const;
  });
  return new Map(renamed);
}

function rewriteKey(rewrite: NonNullable<From['rewrite']>, key: string): string {
  return rewrite.reduce((name, { regexp }) => {
    if (regexp === undefined) return name;
    const renamed = replaceAllAsGo(name, regexp.source, regexp.target);
    if (renamed === undefined) throw new ProviderError('regexp failed with failed to compile');
    return renamed;
  }, key);
}

/** Replaces characters that aren't allowed in a Secret's keys. */
function convertKey(strategy: 'Default' | 'Unicode', key: string): string {
  return key.replace(/[^\p{L}\p{N}._-]/gu, (character) => {
    const point = (character.codePointAt(0) ?? 0).toString(16).padStart(4, '0');
    return strategy === 'Default' ? '_' : `_U${point}_`;
  });
}

function decodeOf(key: string, strategy: string, value: string): string {
  try {
    return decode(strategy, value);
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error;
    throw new ProviderError(error.message.replace('to data: ', `to data: failure decoding key ${key}: `));
  }
}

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
    if (ref.metadataPolicy === 'Fetch') return this.#metadata(ref);
    const data = this.#read(ref.key, ref.version);
    const { property } = ref;
    if (property === undefined || property === '') return JSON.stringify(data);
    const found = property in data ? data[property] : valueAt(data, ...property.split('.'));
    if (found === undefined) throw new ProviderError(`cannot find secret data for key: "${property}"`);
    return asText(found);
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
    return new Map(Object.entries(value).map(([key, each]) => [key, asText(each)]));
  }

  /** Returns the matching secrets as JSON, keyed by their names under the store's path. */
  find({ path, name, tags }: Find): Values {
    const prefix = path === undefined ? '' : `${path}/`;
    const pattern = name?.regexp === undefined ? undefined : RE2JS.compile(name.regexp);
    const wanted = Object.entries(tags ?? {});
    const found = this.#names(prefix).filter((each) =>
      pattern === undefined
        ? wanted.every(([key, value]) => this.#tags(each)[key] === value)
        : pattern.matcher(each).find(),
    );
    return new Map(found.flatMap((each) => this.#whole(each)));
  }

  #whole(key: string): readonly (readonly [string, string])[] {
    try {
      return [[key, JSON.stringify(this.#read(key))]];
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
    return names.flatMap((each) =>
      each.endsWith('/') ? this.#names(`${prefix}${each}`) : [`${prefix}${each}`],
    );
  }

  #metadata({ key, property }: RemoteRef): string {
    const tags = this.#tags(key);
    if (property === undefined || property === '') return JSON.stringify(tags);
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
    const { path: mount, version: kvVersion } = this.#store;
    const path = kvVersion === 'v1' && mount !== undefined ? `${mount}/${key}` : buildPath(mount, key);
    this.#checkAccess('GET', path);
    const found = this.#vault.read(path, version === undefined ? undefined : Number(version));
    if (found === undefined || found.deleted === true) throw new ProviderError('Secret does not exist', true);
    return found.data;
  }

  #checkAccess(method: string, path: string): void {
    const { server } = this.#store;
    if (this.#vault.sealed()) throw new ProviderError(sealedRefusal(server));
    if (!this.#denied) return;
    const refusal = vaultRefusal(
      `${method} ${server}/v1/${path}`,
      403,
      '* 1 error occurred:\n\t* permission denied\n\n',
    );
    throw new ProviderError(`cannot read secret data from Vault: ${refusal}`);
  }
}

function asText(value: unknown): string {
  if (value === null) return '';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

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

/** Exposes a KV store mounted at `kv` and a database engine mounted at `database` to the operator. */
export function vaultForSync(
  store: KvStore,
  database: Pick<DatabaseEngine, 'credentials' | 'makeUser'>,
  sealed: () => boolean,
): VaultForSync {
  const below = (path: string): string => path.replace(/^kv\/(?:data|metadata)\/?/, '');
  return {
    read(path, version) {
      const [, kind, role = ''] = /^database\/(static-creds|creds)\/([^/]+)$/.exec(path) ?? [];
      const data = kind === 'creds' ? database.makeUser(role) : database.credentials(role);
      if (data !== undefined) return { version: 0, data };
      return path.startsWith('kv/data/') ? store.read(below(path), version) : undefined;
    },
    list: (path) => store.list(below(path)),
    tags: (path) => ({ ...store.entry(below(path))?.custom }),
    sealed,
  };
}

/** Reading from the provider failed. The message is what External Secrets puts into its Event. */
export class ProviderError extends Error {
  /** The secret doesn't exist at all, and deletionPolicy decides what that means. */
  readonly absent: boolean;

  constructor(message: string, absent = false) {
    super(message);
    this.name = 'ProviderError';
    this.absent = absent;
  }
}

/** Formats an error response as the Vault Go client prints it. */
function vaultRefusal(request: string, code: number, errors: string): string {
  return `Error making API request.\n\nURL: ${request}\nCode: ${code}. Errors:\n\n${errors}`;
}

/** The error of a login while Vault is sealed. */
export function sealedRefusal(server: string): string {
  const request = `PUT ${server}/v1/auth/kubernetes/login`;
  return `unable to log in to auth method: unable to log in with Kubernetes auth: ${vaultRefusal(request, 503, '* Vault is sealed')}`;
}

export interface StoreRef {
  readonly kind?: string | undefined;
  readonly name?: string | undefined;
}

/** The Vault that a store points at. */
interface VaultStore {
  readonly server: string;
  readonly path?: string;
  readonly version?: string | undefined;
}

/** The referenced store, if External Secrets would use it: it must exist and be Ready (the flood gate). */
export function findStore(store: ObjectStore, ref: StoreRef, namespace: string): VaultStore {
  if (ref.kind === 'VaultDynamicSecret') return findGenerator(store, ref, namespace);
  const kind = ref.kind === 'ClusterSecretStore' ? 'ClusterSecretStore' : 'SecretStore';
  const name = ref.name ?? '';
  const found = store.get(kind, kind === 'SecretStore' ? namespace : undefined, name);
  if (found === undefined) {
    throw new ProviderError(
      `could not get ${kind} "${name}", ${kind}.external-secrets.io "${name}" not found`,
    );
  }
  if (!isOpenTo(found, store.get('Namespace', undefined, namespace))) {
    throw new ProviderError(
      `using cluster store "${name}" is not allowed from namespace "${namespace}": denied by spec.condition`,
    );
  }
  if (readyCondition(found)?.['status'] !== 'True') throw new ProviderError(`${kind} "${name}" is not ready`);
  return vaultOf(found);
}

/** Looks up a VaultDynamicSecret. A generator reads exactly one path. */
function findGenerator(store: ObjectStore, { name = '' }: StoreRef, namespace: string): VaultStore {
  const spec = store.get('VaultDynamicSecret', namespace, name)?.spec;
  const path = textAt(spec, 'path');
  if (path === undefined)
    throw new ProviderError(`unable to find generator: VaultDynamicSecret "${name}" not found`);
  return { server: textAt(spec, 'provider', 'server') ?? '', path };
}

/** Whether a store's conditions let this namespace use it. Without conditions, any namespace may. */
function isOpenTo({ spec }: KubeObject, namespace: KubeObject | undefined): boolean {
  const conditions = objectsAt(spec, 'conditions');
  if (conditions.length === 0) return true;
  const { name = '', labels = {} } = namespace?.metadata ?? {};
  return conditions.some((condition) => {
    const wanted = valueAt(condition, 'namespaceSelector', 'matchLabels');
    const matches = isObject(wanted) && Object.entries(wanted).every(([key, value]) => labels[key] === value);
    const patterns = listAt(condition, 'namespaceRegexes').map(String);
    return (
      matches ||
      listAt(condition, 'namespaces').includes(name) ||
      patterns.some((pattern) => RE2JS.compile(pattern).matcher(name).find())
    );
  });
}

export function vaultOf(object: KubeObject): VaultStore {
  const server = textAt(object, 'spec', 'provider', 'vault', 'server') ?? '';
  const path = textAt(object, 'spec', 'provider', 'vault', 'path');
  const version = textAt(object, 'spec', 'provider', 'vault', 'version');
  return path === undefined ? { server, version } : { server, path, version };
}

export function readyCondition(object: KubeObject) {
  return objectsAt(object, 'status', 'conditions').find((condition) => condition['type'] === 'Ready');
}

/**
 * The path below /v1/ that External Secrets reads for a key, with KV version 2: `buildPath` of its Vault
 * provider, then cleaned like Vault's client does.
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
function buildMetadataPath(storePath: string | undefined, path: string): string | undefined {
  if (storePath !== undefined) return clean(`${storePath}/metadata/${path}`);
  return path.includes('data') ? path.replace('/data/', '/metadata/') : undefined;
}

/**
 * Decodes a value with its decodingStrategy. Throws ProviderError on invalid input, except that Auto returns it as
 * is.
 */
function decode(strategy: string, value: string): string {
  if (strategy === 'None' || strategy === '') return value;
  const wrong = { Base64: illegalAt(value, /[^A-Za-z0-9+/]/), Base64URL: illegalAt(value, /[^\w-]/) };
  if (strategy === 'Auto') {
    const found = (['Base64', 'Base64URL'] as const).find((each) => wrong[each] === undefined);
    return found === undefined ? value : decode(found, value);
  }
  const at = strategy === 'Base64' ? wrong.Base64 : wrong.Base64URL;
  if (at === undefined) return Buffer.from(value, 'base64').toString('utf8');
  throw new ProviderError(
    `error applying decoding strategy ${strategy} to data: illegal base64 data at input byte ${at}`,
  );
}

/** The byte at which Go's decoder stops: an illegal character, or the start of an incomplete last group. */
function illegalAt(value: string, illegal: RegExp): number | undefined {
  const text = value.replace(/={1,2}$/, '');
  const bad = text.search(illegal);
  if (bad >= 0) return bad;
  return value.length % 4 === 0 ? undefined : Math.floor(value.length / 4) * 4;
}
