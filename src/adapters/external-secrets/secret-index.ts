/** Indexes the cached ExternalSecrets by name, Vault path and store. */

import { MultiMap } from '../../core/multi-map.ts';
import {
  byName,
  formatObjectName,
  type ObjectName,
  type QualifiedNamespace,
  ResourceName,
  type VaultPath,
} from '../../core/names/names.ts';
import type {
  ForeignReader,
  GeneratedValue,
  OtherExternalSecret,
  SecretOwner,
  Store,
  SyncedSecret,
  VaultWrite,
} from '../../core/ports/secret-sync.ts';
import { credentialsPath, type StaticRole } from '../../core/ports/vault.ts';
import type { SyncDoubt } from '../../core/reasons/external-secrets.ts';
import { compareNames } from '../../core/text.ts';
import { type EngineCredential, parseCredential } from './engine-credentials.ts';
import {
  type GeneratorSource,
  parseSecret,
  type Reference,
  type SecretSummary,
  type StoreRef,
} from './external-secret.ts';
import { findMayMatch } from './find.ts';
import type { LayoutLookup, VaultLayout } from './key-paths.ts';
import {
  mayReferTo,
  mayTakeKeys,
  type ResolvedSecret,
  resolveSecret,
  valueReferences,
  withFound,
} from './resolve-secret.ts';
import { hasUnsupportedProperty } from './stores/kv-v1.ts';
import {
  type Generator,
  layoutInOwnVault,
  mayBeOwnVault,
  mountThrough,
  pointsAtMount,
  type StoreSummary,
  type VaultIdentity,
} from './stores/stores.ts';
import { withEarlierSyncs } from './sync/history.ts';
import { findTextKeys } from './template/renames.ts';

interface KnownGenerator extends Pick<Generator, 'name' | 'isAsApplied'> {
  readonly server: string;
  /** The credentials that the generator reads, if they come from the bot's own Vault. */
  readonly login: EngineCredential | undefined;
  /** The path that it requests, if that may be in the bot's Vault and `login` doesn't account for it. */
  readonly otherPath: string | undefined;
}

/** A store or generator that an ExternalSecret uses in its own namespace. */
interface OwnSource {
  readonly kind: 'SecretStore' | 'VaultDynamicSecret';
  readonly name: string;
  readonly isAsApplied: boolean;
}

/**
 * Indexes the cached ExternalSecrets and their stores. Each ExternalSecret is resolved to find what it reads from
 * the bot's Vault. After the ExternalSecret or one of its stores changes, it is resolved again on the next lookup.
 */
export class SecretIndex {
  readonly #identity: VaultIdentity;
  readonly #stores = new Map<string, StoreSummary>();
  /** Without this cache, comparing a store's URL for each ExternalSecret is an idle bot's largest cost. */
  readonly #mounts = new WeakMap<StoreSummary, string | undefined>();
  /** For each store that points at the bot's Vault, the settings that decide which path a remote key means. */
  readonly #layouts = new Map<string, VaultLayout | undefined>();
  readonly #generators = new Map<string, KnownGenerator>();
  readonly #summaries = new Map<string, SecretSummary>();
  readonly #resolvedSecrets = new Map<string, ResolvedSecret>();
  readonly #stale = new Set<string>();
  readonly #byPath = new MultiMap();
  readonly #byStore = new MultiMap();
  readonly #byNamespace = new MultiMap();
  /** An entry is dropped when its ExternalSecret or one of that one's stores changes. */
  readonly #owners = new WeakMap<SecretSummary, SecretOwner>();
  /** Maps a target Secret to the ExternalSecrets that put annotations for other tools on it. */
  readonly #annotatedTargets = new MultiMap();
  /** Maps a target Secret to the ExternalSecrets that put Flux's watch label on it. */
  readonly #watchedTargets = new MultiMap();
  /** Maps a target Secret to the ExternalSecrets that write to it without owning it. */
  readonly #sharedTargets = new MultiMap();
  readonly #withFind = new Set<string>();
  #all: readonly SyncedSecret[] | undefined;

  constructor(identity: VaultIdentity) {
    this.#identity = identity;
  }

  get mount(): string {
    return this.#identity.mount;
  }

  put(summary: SecretSummary): void {
    const key = formatObjectName(summary.name);
    this.#unlink(key);
    this.#summaries.set(key, withEarlierSyncs(summary, this.#summaries.get(key)));
    this.#byNamespace.add(summary.name.namespace, key);
    for (const store of storesOf(summary)) this.#byStore.add(store, key);
    if (summary.toolAnnotations !== undefined) this.#annotatedTargets.add(targetOf(summary), key);
    if (summary.watchedByFlux) this.#watchedTargets.add(targetOf(summary), key);
    if (summary.creationPolicy !== 'Owner') this.#sharedTargets.add(targetOf(summary), key);
    this.#stale.add(key);
  }

  remove(name: ObjectName): void {
    const key = formatObjectName(name);
    this.#unlink(key);
    this.#drop(key);
    this.#summaries.delete(key);
    this.#byNamespace.delete(name.namespace, key);
    this.#stale.delete(key);
  }

  putStore(store: StoreSummary): void {
    const key = storeKey(store, store.namespace ?? '');
    const before = this.#stores.get(key);
    this.#stores.set(key, store);
    this.#layouts.set(key, layoutInOwnVault(store, this.#identity));
    const [old, next] = [before, store].map((each) => JSON.stringify([each?.vault, each?.unknownFields]));
    if (old !== next) this.#storeChanged(key);
  }

  removeStore(store: StoreRef & { readonly namespace?: string }): void {
    const key = storeKey(store, store.namespace ?? '');
    this.#layouts.delete(key);
    if (this.#stores.delete(key)) this.#storeChanged(key);
  }

  putGenerator(generator: Generator): void {
    const key = generatorKey(generator.namespace, generator.name);
    const isOurs = layoutInOwnVault(generator, this.#identity) !== undefined;
    const { name, isAsApplied, path } = generator;
    const login = isOurs ? parseCredential(path) : undefined;
    this.#generators.set(key, {
      name,
      isAsApplied,
      server: generator.vault.server,
      login,
      otherPath: login || mountThrough(generator, this.#identity) === undefined ? undefined : path,
    });
    this.#storeChanged(key);
  }

  removeGenerator({ namespace, name }: { readonly namespace: string; readonly name: string }): void {
    const key = generatorKey(namespace, name);
    if (this.#generators.delete(key)) this.#storeChanged(key);
  }

  /** The ExternalSecret as last reported by the API server, whether or not it reads the bot's mount. */
  summary(name: ObjectName): SecretSummary | undefined {
    return this.#summaries.get(formatObjectName(name));
  }

  /** The stores and generators in its own namespace that an ExternalSecret uses. Undefined for each that doesn't exist. */
  ownSourcesOf(summary: SecretSummary): readonly (OwnSource | undefined)[] {
    const { name, references } = summary;
    const stores = references
      .filter(({ store }) => store.kind === 'SecretStore')
      .map(({ store }) => this.#stores.get(storeKey(store, name.namespace)));
    return [
      ...stores.map((store) => store && { ...store, kind: 'SecretStore' as const }),
      ...this.#generatorsOf(summary).map((each) => each && { ...each, kind: 'VaultDynamicSecret' as const }),
    ];
  }

  #generatorsOf({ name, generators = [] }: SecretSummary): readonly (KnownGenerator | undefined)[] {
    return generators.map((each) => this.#generators.get(generatorKey(name.namespace, each)));
  }

  /** Up to `max` ExternalSecrets that are not being deleted. */
  sample(max: number): readonly SecretSummary[] {
    const found: SecretSummary[] = [];
    for (const summary of this.#summaries.values()) {
      if (found.length >= max) break;
      if (!summary.deleting) found.push(summary);
    }
    return found;
  }

  /**
   * The ExternalSecrets that are failing or are Ready without a Secret, among those that read the bot's mount or name
   * a missing store.
   */
  failing(): readonly SecretSummary[] {
    this.#refresh();
    return [...this.#summaries.values()].filter((summary) => {
      if (!isFailing(summary) || summary.deleting) return false;
      return this.#resolvedSecrets.has(formatObjectName(summary.name)) || this.storeOf(summary) === undefined;
    });
  }

  /** The store in an ExternalSecret's `secretStoreRef`. */
  storeOf({ store, name }: SecretSummary): StoreSummary | undefined {
    return this.#stores.get(storeKey(store, name.namespace));
  }

  /** The stores for the bot's Vault that failed their last validation, each with its users that read the bot's mount. */
  failingStores(): readonly { readonly store: StoreSummary; readonly users: readonly SyncedSecret[] }[] {
    this.#refresh();
    return [...this.#stores]
      .filter(([key, { ready }]) => ready.status === 'False' && this.#layouts.get(key) !== undefined)
      .map(([key, store]) => ({
        store,
        users: [...this.#byStore.get(key)].flatMap((user) => this.#resolvedSecrets.get(user)?.secret ?? []),
      }));
  }

  /** Like `all`, without the cost of sorting after every change. */
  unsorted(): readonly SyncedSecret[] {
    this.#refresh();
    return this.#all ?? Array.from(this.#resolvedSecrets.values(), ({ secret }) => secret);
  }

  /**
   * Works out what an ExternalSecret reads from the bot's Vault. It uses the given summary, which may be newer than
   * the cached one.
   */
  resolve(summary: SecretSummary): ResolvedSecret | undefined {
    const layoutOf: LayoutLookup = (store, namespace) => this.layoutOf(store, namespace);
    const logins = this.#generatorsOf(summary).flatMap((each) => each?.login ?? []);
    const resolved = resolveSecret(summary, layoutOf, { mount: this.#identity.mount, generated: logins });
    const generated = this.generatedValues(summary);
    const unknown = this.unsupportedReason(summary);
    if (resolved === undefined || (generated.length === 0 && unknown === undefined)) return resolved;
    const unverifiable = [...resolved.secret.unverifiable, ...(unknown === undefined ? [] : [unknown])];
    return {
      ...resolved,
      secret: { ...resolved.secret, ...(generated.length > 0 && { generated }), unverifiable },
    };
  }

  /** Implements `SecretSync.previewSecret`. */
  preview({ namespace, name }: ObjectName, spec: unknown): SyncedSecret | undefined {
    const summary = parseSecret({ metadata: { namespace, name, uid: '', resourceVersion: '' }, spec });
    return summary && this.resolve(summary)?.secret;
  }

  /** Returns the store's mount and KV version, or undefined if the store doesn't point at the bot's Vault. */
  layoutOf(store: StoreRef, namespace: string): VaultLayout | undefined {
    return this.#layouts.get(storeKey(store, namespace));
  }

  /** Names the settings of an ExternalSecret or its stores that the bot doesn't support. Undefined if there are none. */
  unsupportedReason({ name, references, unknownFields }: SecretSummary): SyncDoubt | undefined {
    if (unknownFields !== undefined) return { code: 'unknown-fields', fields: [...unknownFields] };
    for (const reference of references) {
      const { store } = reference;
      const key = storeKey(store, name.namespace);
      if (hasUnsupportedProperty(reference, this.#layouts.get(key), this.mount))
        return { code: 'kv-v1-property', storeKind: store.kind, store: store.name };
      const fields = this.#stores.get(key)?.unknownFields;
      if (fields !== undefined) return { code: 'unknown-fields', fields: [...fields], storeKind: store.kind };
    }
    return undefined;
  }

  /** The URLs through which an ExternalSecret reads the bot's Vault. */
  serversOf(summary: SecretSummary): readonly string[] {
    const stores = [...storesOf(summary)].filter((key) => this.#layouts.get(key) !== undefined);
    return [
      ...stores.flatMap((key) => this.#stores.get(key)?.vault?.server ?? []),
      ...this.#generatorsOf(summary).flatMap((each) => (each?.login === undefined ? [] : each.server)),
    ];
  }

  /** Whether a generator reads database credentials from the bot's Vault. */
  generatesLogin({ name }: SecretSummary, source: GeneratorSource): boolean {
    const generator = this.#generators.get(generatorKey(name.namespace, source.name));
    return source.kind === 'VaultDynamicSecret' && generator?.login !== undefined;
  }

  /** The values that the next sync replaces. An ExternalSecret that has never synced has none to lose. */
  generatedValues(summary: SecretSummary): readonly GeneratedValue[] {
    if (summary.generated === undefined || !summary.syncedResourceVersion) return [];
    const known = this.#generatorsOf(summary).flatMap((each) => each ?? []);
    const kinds = new Map(known.map(({ name, login }) => [`VaultDynamicSecret/${name}`, login?.kind]));
    return summary.generated.flatMap((each) => {
      const kind = kinds.get(each.name);
      // A generator that reads a static role gets the same password again, so a sync loses nothing.
      if (kind === 'static') return [];
      return kind === 'dynamic' ? { ...each, by: 'dynamic-role' as const } : each;
    });
  }

  find(name: ObjectName): SyncedSecret | undefined {
    this.#refresh();
    return this.#resolvedSecrets.get(formatObjectName(name))?.secret;
  }

  all(): readonly SyncedSecret[] {
    this.#refresh();
    this.#all ??= [...this.#resolvedSecrets.values()].map((resolved) => resolved.secret).toSorted(byName);
    return this.#all;
  }

  /** The ExternalSecrets that don't read the bot's mount. */
  others(): readonly OtherExternalSecret[] {
    if (this.all().length === this.#summaries.size) return [];
    return [...this.#summaries]
      .filter(([key, { deleting }]) => !deleting && !this.#resolvedSecrets.has(key))
      .map(([, summary]) => ({
        ...summary.name,
        store: summary.references[0]?.store ?? summary.store,
        reason: this.#whyOther(summary),
      }));
  }

  #whyOther({ name, references: [first] }: SecretSummary): OtherExternalSecret['reason'] {
    if (first === undefined) return 'no-store';
    const store = this.#stores.get(storeKey(first.store, name.namespace));
    if (store === undefined) return 'store-missing';
    if (store.isOtherProvider) return 'other-provider';
    const layout = this.layoutOf(first.store, name.namespace);
    if (layout === undefined) return 'other-vault';
    return layout.version === 'v1' ? 'kv-v1' : 'other-mount';
  }

  /** The ExternalSecrets of a namespace, including those that don't read the bot's mount. */
  ownersIn(namespace: QualifiedNamespace, name?: ResourceName): readonly SecretOwner[] {
    const summaries = name === undefined ? this.#summariesIn(namespace) : [this.summary({ namespace, name })];
    return summaries.filter((each) => each !== undefined).map((each) => this.#ownerOf(each));
  }

  #ownerOf(summary: SecretSummary): SecretOwner {
    const owner = this.#owners.get(summary) ?? {
      ...summary.name,
      secret: ['Owner', 'Orphan', 'CreateOrMerge'].includes(summary.creationPolicy)
        ? summary.targetSecret
        : undefined,
      ...(this.#hasOtherSources(summary) && { hasOtherSources: true as const }),
      ...textKeysOf(summary),
    };
    this.#owners.set(summary, owner);
    return owner;
  }

  /** The Secrets that those write to, also by merging. */
  targetsIn(namespace: QualifiedNamespace): readonly ResourceName[] {
    return this.#summariesIn(namespace).map(({ targetSecret }) => targetSecret);
  }

  #summariesIn(namespace: QualifiedNamespace): readonly SecretSummary[] {
    return [...this.#byNamespace.get(namespace)].flatMap((key) => this.#summaries.get(key) ?? []);
  }

  #hasOtherSources(summary: SecretSummary): boolean {
    const layoutOf = (store: StoreRef): ReturnType<LayoutLookup> =>
      this.layoutOf(store, summary.name.namespace);
    return valueReferences(summary, layoutOf).some((reference) => {
      const alone = { ...summary, references: [reference], referencesWithMetadata: undefined };
      const resolved = resolveSecret(alone, layoutOf, { mount: this.#identity.mount });
      return resolved === undefined || resolved.secret.unsupportedReads !== undefined;
    });
  }

  /** Counts all ExternalSecrets, including those that don't read the bot's mount. */
  count(): number {
    return this.#summaries.size;
  }

  /** References into the mount whose path Chatelaine doesn't accept, and the ExternalSecrets with them. */
  unsupportedReferences(): { readonly references: number; readonly names: readonly string[] } {
    this.#refresh();
    const resolvedSecrets = [...this.#resolvedSecrets].filter(
      ([, { secret }]) => secret.unsupportedReads !== undefined,
    );
    return {
      references: resolvedSecrets.flatMap(([, { secret }]) => secret.unsupportedReads).length,
      names: resolvedSecrets.map(([key]) => key).toSorted(),
    };
  }

  readersOf(path: VaultPath): readonly SyncedSecret[] {
    this.#refresh();
    const readers = new Map(
      [...this.#byPath.get(path)].map((key) => [key, this.#resolvedSecrets.get(key)?.secret]),
    );
    for (const key of this.#withFind) {
      const resolved = this.#resolvedSecrets.get(key);
      if (resolved?.finds.some((find) => findMayMatch(find, path)) === true)
        readers.set(key, withFound(resolved.secret, path));
    }
    return [...readers.values()].flatMap((reader) => reader ?? []).toSorted(byName);
  }

  /**
   * Implements `SecretSync.foreignReadersOf`. It checks only the ExternalSecrets whose store is missing, or has an
   * unknown URL or Vault namespace that may still lead to the bot's Vault.
   */
  foreignReadersOf(write: VaultWrite): readonly ForeignReader[] {
    const found = new Map<string, ForeignReader>();
    for (const key of this.#byStore.keys()) {
      const store = this.#stores.get(key);
      if (store !== undefined && !mayBeOwnVault(store, this.#identity)) continue;
      for (const user of this.#byStore.get(key)) {
        const summary = this.#summaries.get(user);
        if (summary === undefined) continue;
        const reference = valueReferences(summary, () => store?.vault).find(
          (each) =>
            storeKey(each.store, summary.name.namespace) === key &&
            (store?.vault?.version === 'v1' || mayTakeKeys(each, write.keys)) &&
            this.#mayRead(each, store, write.path),
        );
        // If the store is missing and the ExternalSecret has never synced, its Secret can't hold the value.
        if (reference === undefined || (store === undefined && !summary.syncedResourceVersion)) continue;
        found.set(user, {
          ...summary.name,
          storeKind: reference.store.kind,
          isStoreMissing: store === undefined,
        });
      }
    }
    return [...found.values()].toSorted(byName);
  }

  readersOfRole(role: StaticRole): readonly SyncedSecret[] {
    const path = credentialsPath(role);
    return this.all().filter(
      ({ staticRoles }) => staticRoles?.some((each) => credentialsPath(each) === path) === true,
    );
  }

  /** The ExternalSecrets that might refer to a path, through any store that isn't known to read another Vault. */
  possibleReadersOf(path: VaultPath, through?: 'other-stores'): readonly ObjectName[] {
    return this.#usersOfStores((store) => through === undefined || this.#layouts.get(store) === undefined)
      .filter((summary) => {
        const { name, choice } = summary;
        const storeOf = (store: StoreRef): StoreSummary | undefined =>
          this.#stores.get(storeKey(store, name.namespace));
        const references = valueReferences(summary, (store) => storeOf(store)?.vault);
        // Include `choice.by`, the reference that reads which user of a user pair is active. Threat: someone changes
        // the active user at this path, although apps in other namespaces depend on it.
        return [...references, ...(choice === undefined ? [] : [choice.by])].some((reference) => {
          const store = storeOf(reference.store);
          if (through !== undefined && this.layoutOf(reference.store, name.namespace) !== undefined)
            return false;
          return this.#mayRead(reference, store, path);
        });
      })
      .map(({ name }) => name)
      .toSorted(byName);
  }

  #usersOfStores(isWanted: (store: string) => boolean): readonly SecretSummary[] {
    const users = [...this.#byStore.keys()]
      .filter(isWanted)
      .flatMap((store) => [...this.#byStore.get(store)]);
    return [...new Set(users)].flatMap((key) => this.#summaries.get(key) ?? []);
  }

  #mayRead(reference: Reference, store: StoreSummary | undefined, path: VaultPath): boolean {
    const mount = this.#mountThrough(store);
    return mount !== undefined && mayReferTo(reference, store, { mount, path });
  }

  #mountThrough(store: StoreSummary | undefined): string | undefined {
    if (store === undefined) return mountThrough(store, this.#identity);
    if (!this.#mounts.has(store)) this.#mounts.set(store, mountThrough(store, this.#identity));
    return this.#mounts.get(store);
  }

  /** Each store that reads Kubernetes Secrets or may be the bot's Vault under another URL, with its users. */
  indirectStores(): readonly { readonly store: StoreSummary; readonly users: readonly SecretSummary[] }[] {
    return [...this.#stores]
      .filter(([key]) => this.#layouts.get(key) === undefined)
      .filter(([, store]) => store.kubernetes !== undefined || mayBeOwnVault(store, this.#identity))
      .map(([key, store]) => ({ store, users: this.#usersOf(key) }));
  }

  /** The ExternalSecrets whose generators request a matching path, other than known database credentials. */
  generatorUsers(matches: (path: string) => boolean): readonly SecretSummary[] {
    return [...this.#generators].flatMap(([key, { otherPath }]) =>
      otherPath !== undefined && matches(otherPath) ? this.#usersOf(key) : [],
    );
  }

  /** The ExternalSecrets that take a template from this Secret. */
  templateUsers({ namespace, name }: ObjectName): readonly SecretSummary[] {
    return this.#usersOf(templateKey(namespace, name));
  }

  #usersOf(source: string): readonly SecretSummary[] {
    return [...this.#byStore.get(source)].toSorted().flatMap((key) => this.#summaries.get(key) ?? []);
  }

  /** The annotations for other tools that ExternalSecrets put on this Secret. */
  annotationsOf(namespace: QualifiedNamespace, secret: ResourceName): Readonly<Record<string, string>> {
    const keys = [...this.#annotatedTargets.get(`${namespace}/${secret}`)];
    return Object.fromEntries(
      keys.flatMap((key) => Object.entries(this.#summaries.get(key)?.toolAnnotations ?? {})),
    );
  }

  /** Whether an ExternalSecret puts Flux's watch label on this Secret. */
  watchedByFlux(namespace: QualifiedNamespace, secret: ResourceName): boolean {
    return this.#watchedTargets.has(`${namespace}/${secret}`);
  }

  /** Whether something else may write to the ExternalSecret's Secret. */
  hasSharedTarget(summary: SecretSummary): boolean {
    return this.#sharedTargets.has(targetOf(summary));
  }

  isArgoCdCredential(namespace: QualifiedNamespace, secret: ResourceName): boolean {
    return this.#summariesIn(namespace).some(
      (each) => each.isArgoCdCredential && each.targetSecret === secret,
    );
  }

  stores(scope?: 'any-mount'): readonly Store[] {
    const isWanted = scope === undefined ? pointsAtMount : layoutInOwnVault;
    return [...this.#stores.values()]
      .filter((store) => isWanted(store, this.#identity))
      .map(({ kind, name, namespace, ready, allows, vault }) => ({
        kind,
        name,
        ready,
        namespace,
        server: vault?.server,
        ...(allows && { allows }),
        ...(vault?.version === 'v1' && { isKvV1: true as const }),
      }))
      .toSorted((a, b) => compareNames(a.namespace ?? '', b.namespace ?? '') || compareNames(a.name, b.name));
  }

  #storeChanged(store: string): void {
    for (const key of this.#byStore.get(store)) {
      this.#stale.add(key);
      const summary = this.#summaries.get(key);
      if (summary !== undefined) this.#owners.delete(summary);
    }
  }

  #refresh(): void {
    if (this.#stale.size === 0) return;
    for (const key of this.#stale) this.#rebuild(key);
    this.#stale.clear();
    this.#all = undefined;
  }

  #rebuild(key: string): void {
    this.#drop(key);
    const summary = this.#summaries.get(key);
    const resolved = summary === undefined ? undefined : this.resolve(summary);
    if (resolved === undefined) return;
    this.#resolvedSecrets.set(key, resolved);
    if (resolved.finds.length > 0) this.#withFind.add(key);
    for (const read of resolved.secret.reads) if (read.how !== 'find') this.#byPath.add(read.path, key);
  }

  #drop(key: string): void {
    const resolved = this.#resolvedSecrets.get(key);
    if (resolved === undefined) return;
    for (const read of resolved.secret.reads) this.#byPath.delete(read.path, key);
    this.#withFind.delete(key);
    this.#resolvedSecrets.delete(key);
    this.#all = undefined;
  }

  #unlink(key: string): void {
    const summary = this.#summaries.get(key);
    if (summary === undefined) return;
    for (const store of storesOf(summary)) this.#byStore.delete(store, key);
    this.#annotatedTargets.delete(targetOf(summary), key);
    this.#watchedTargets.delete(targetOf(summary), key);
    this.#sharedTargets.delete(targetOf(summary), key);
  }
}

function storesOf(summary: SecretSummary): ReadonlySet<string> {
  const { name, references, referencesWithMetadata = references, choice, generators = [] } = summary;
  const stores = referencesWithMetadata.map(({ store }) => store);
  if (choice !== undefined) stores.push(choice.by.store);
  return new Set([
    ...stores.map((store) => storeKey(store, name.namespace)),
    ...generators.map((each) => generatorKey(name.namespace, each)),
    ...(summary.templateSecrets ?? []).map((each) => templateKey(name.namespace, each.name)),
  ]);
}

function templateKey(namespace: string, name: string): string {
  return `${namespace}/template/${name}`;
}

function generatorKey(namespace: string, name: string): string {
  return `${namespace}/generator/${name}`;
}

function storeKey({ kind, name }: StoreRef, namespace: string): string {
  return kind === 'ClusterSecretStore' ? `cluster/${name}` : `${namespace}//${name}`;
}

function targetOf({ name, targetSecret }: SecretSummary): string {
  return `${name.namespace}/${targetSecret}`;
}

/** `secret retained` is not a failure: External Secrets found no data, and the Secret keeps its previous content. */
function isFailing({ ready }: SecretSummary): boolean {
  return ready.status === 'False' || ready.reason === 'SecretMissing' || ready.reason === 'SecretDeleted';
}

function textKeysOf({ templateTexts, renamedInTemplate }: SecretSummary): Pick<SecretOwner, 'textKeys'> {
  const textKeys = templateTexts === undefined ? [] : findTextKeys(templateTexts, renamedInTemplate);
  return textKeys === 'any' || textKeys.length > 0 ? { textKeys } : {};
}
