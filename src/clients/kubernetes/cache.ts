import type { Clock } from '../../core/call.ts';
import { ChatelaineError, isFault } from '../../core/errors.ts';
import {
  formatObjectName,
  Namespace,
  type ObjectName,
  ResourceName,
  type VaultPath,
} from '../../core/names.ts';
import type {
  ClusterHealth,
  ExternalSecret,
  GeneratedValue,
  SecretOwner,
  Store,
  WorkloadKind,
} from '../../ports/cluster.ts';
import { credentialsPath, type StaticRole } from '../../ports/vault.ts';
import { readExternalSecret, type SecretSummary, type StoreRef } from './external-secret.ts';
import { AppliedFromGit, type ReviewedRepository, readGitSource, readTracked } from './flux-objects.ts';
import { type InformerContext, type InformerState, notListed, SupervisedInformer } from './informer.ts';
import { type ResourceKind, resources } from './request.ts';
import {
  couldMean,
  type EngineLogin,
  type Generator,
  type LayoutLookup,
  layoutInOwnVault,
  mayFind,
  parseLogin,
  pointsAtMount,
  readGenerator,
  readStore,
  type SecretView,
  type StoreSummary,
  type VaultIdentity,
  viewSecret,
} from './vault-references.ts';
import {
  MultiMap,
  readServiceAccount,
  readWorkload,
  WorkloadIndex,
  type WorkloadSummary,
} from './workload.ts';

const podKinds = ['Deployment', 'StatefulSet', 'DaemonSet'] as const;

const secretKinds: readonly ResourceKind[] = ['ExternalSecret', 'SecretStore', 'ClusterSecretStore'];

/**
 * Without these kinds an answer is less complete, but not wrong. So a cluster may lack them, or not let the
 * bot list them.
 */
const optionalKinds: readonly ResourceKind[] = ['CronJob', 'ServiceAccount'];

/** Where something was reviewed. GitRepositories are watched only if a repository is configured. */
const reviewKinds: readonly ResourceKind[] = ['GitRepository', 'Kustomization'];

/** A cluster may lack them: everything else works without. */
const extraKinds: readonly ResourceKind[] = [...reviewKinds, 'HelmRelease', 'VaultDynamicSecret'];

/** What is known of the cluster without asking the API server. */
export class ClusterCache {
  readonly secrets: SecretIndex;
  readonly workloads: WorkloadIndex;
  readonly changes = new Changes();
  readonly #appliedFromGit: AppliedFromGit | undefined;
  readonly #informers: readonly SupervisedInformer<never>[];
  #viewsBuilt = false;
  readonly #readyChecks = new Set<() => void>();

  constructor(
    context: Omit<InformerContext, 'onChange'>,
    identity: VaultIdentity,
    repository?: ReviewedRepository,
  ) {
    this.secrets = new SecretIndex(identity);
    this.#appliedFromGit = repository && new AppliedFromGit(repository);
    this.workloads = new WorkloadIndex(this.secrets, context.clock);
    const onChange = (): void => {
      this.#buildViews();
      for (const waiter of this.#readyChecks) waiter();
    };
    const informerContext = { ...context, onChange };
    this.#informers = [
      this.#watchStores(informerContext, 'ClusterSecretStore'),
      this.#watchStores(informerContext, 'SecretStore'),
      this.#watchGenerators(informerContext),
      this.#watchSecrets(informerContext),
      ...([...podKinds, 'CronJob', 'HelmRelease'] as const).map((kind) =>
        this.#watchWorkloads(informerContext, kind),
      ),
      this.#watchServiceAccounts(informerContext),
      this.#watchKustomizations(informerContext),
      ...(this.#appliedFromGit === undefined
        ? []
        : [this.#watchSources(informerContext, this.#appliedFromGit)]),
    ] as unknown as readonly SupervisedInformer<never>[];
  }

  /** Views are built on demand. Building all of them now saves the first request that wait. */
  #buildViews(): void {
    if (this.#viewsBuilt || !this.health().ready) return;
    this.#viewsBuilt = true;
    this.secrets.all();
  }

  start(): void {
    for (const informer of this.#informers) informer.start();
  }

  stop(): void {
    for (const informer of this.#informers) informer.stop();
    this.#readyChecks.clear();
  }

  health(): ClusterHealth {
    const states = this.#states();
    const problems = states.flatMap(({ kind, problem, permanent }) =>
      problem === undefined || (permanent && extraKinds.includes(kind))
        ? []
        : [`${resources[kind].plural}: ${problem}`],
    );
    const ready = states.every(
      (state) => isUsable(state) || (extraKinds.includes(state.kind) && state.problem !== notListed),
    );
    return { ready, problems, externalSecrets: this.secrets.count() };
  }

  /** Resolves once everything has been listed. Rejects with the signal's reason. */
  async ready(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.health().ready) return;
    await new Promise<void>((resolve, reject) => {
      const end = (settle: () => void): void => {
        this.#readyChecks.delete(check);
        signal.removeEventListener('abort', stop);
        settle();
      };
      const check = (): void => {
        if (this.health().ready) end(resolve);
      };
      const stop = (): void => end(() => reject(signal.reason as Error));
      this.#readyChecks.add(check);
      signal.addEventListener('abort', stop, { once: true });
    });
  }

  /** Whether all ExternalSecrets and their stores have been listed. */
  hasSecrets(): boolean {
    return this.#states().every((state) => !secretKinds.includes(state.kind) || isUsable(state));
  }

  /** Throws cache-not-ready while an answer about ExternalSecrets would be incomplete. */
  requireSecrets(): void {
    this.#require(secretKinds);
  }

  /**
   * Throws cache-not-ready while an answer about the readers of a database's password would be incomplete: whoever is left out
   * keeps one that no longer works.
   */
  requireLogins(): void {
    this.#require([...secretKinds, 'VaultDynamicSecret']);
  }

  /** Throws cache-not-ready while an answer about workloads would be incomplete. */
  requireWorkloads(): void {
    this.#require([...podKinds, ...optionalKinds, 'Kustomization', 'HelmRelease', ...secretKinds]);
  }

  /**
   * The namespaces of the Flux sources that an ExternalSecret comes from. Empty if it isn't from the reviewed
   * repository, or somebody has since changed what it reads. Throws cache-not-ready. Threat: tenants change a
   * store or a generator in their own namespace, so that an approved key refers to somebody else's path.
   */
  sourceNamespaces(name: ObjectName): readonly Namespace[] {
    this.#require([...secretKinds, ...reviewKinds]);
    const summary = this.secrets.summary(name);
    const applied = this.#appliedFromGit;
    if (summary?.isAsApplied !== true || applied === undefined) return [];
    const sources = this.secrets
      .ownSourcesOf(summary)
      .map((source) =>
        source?.isAsApplied === true
          ? applied.sourceNamespaces({ namespace: name.namespace, name: source.name }, source.kind)
          : [],
      );
    return applied.sourceNamespaces(name).filter((each) => sources.every((from) => from.includes(each)));
  }

  #require(kinds: readonly ResourceKind[]): void {
    const missing = this.#states().filter((state) => kinds.includes(state.kind) && !isUsable(state));
    if (missing.length === 0) return;
    const reasons = missing.map(
      ({ kind, problem }) => `${resources[kind].plural}: ${problem ?? 'not listed yet'}`,
    );
    throw new ChatelaineError({
      code: 'cache-not-ready',
      doing: 'looking at the cluster',
      wrong: `the cluster is still being read (${reasons.join('; ')})`,
      state: 'Nothing changed.',
      next: 'Ask again in a moment.',
    });
  }

  #states(): readonly InformerState[] {
    return this.#informers.map((informer) => informer.state());
  }

  #watchSecrets(context: InformerContext) {
    return new SupervisedInformer(context, {
      kind: 'ExternalSecret',
      read: readExternalSecret,
      put: (summary) => {
        this.secrets.put(summary);
        this.changes.publish('ExternalSecret', summary.name);
      },
      remove: (name) => {
        this.secrets.remove(toObjectName(name));
        this.changes.publish('ExternalSecret', name);
      },
    });
  }

  #watchStores(context: InformerContext, kind: StoreRef['kind']) {
    return new SupervisedInformer(context, {
      kind,
      read: (object) => readStore(kind, object),
      put: (store) => this.secrets.putStore(store),
      remove: (name) => this.secrets.removeStore({ kind, ...name }),
    });
  }

  #watchGenerators(context: InformerContext) {
    return new SupervisedInformer(context, {
      kind: 'VaultDynamicSecret',
      read: readGenerator,
      put: (generator) => this.secrets.putGenerator(generator),
      remove: (name) => this.secrets.removeGenerator(name),
    });
  }

  #watchWorkloads(context: InformerContext, kind: WorkloadKind) {
    return new SupervisedInformer(context, this.#workloadHandler(kind));
  }

  #workloadHandler<Kind extends WorkloadKind>(kind: Kind) {
    return {
      kind,
      read: (object: unknown) => readWorkload(kind, object),
      put: (summary: WorkloadSummary) => {
        this.workloads.put(summary);
        this.changes.publish(kind, summary.workload);
      },
      remove: (name: { readonly namespace: string; readonly name: string }) => {
        this.workloads.remove({ kind, ...toObjectName(name) });
        this.changes.publish(kind, name);
      },
    };
  }

  #watchSources(context: InformerContext, applied: AppliedFromGit) {
    return new SupervisedInformer(context, {
      kind: 'GitRepository',
      read: readGitSource,
      put: (source) => source && applied.putSource(source),
      remove: (name) => applied.removeSource(toObjectName(name)),
    });
  }

  /** They show what was reviewed, and use Secrets themselves. */
  #watchKustomizations(context: InformerContext) {
    const applied = this.#appliedFromGit;
    const { put, remove, read } = this.#workloadHandler('Kustomization');
    return new SupervisedInformer(context, {
      kind: 'Kustomization',
      read: (object) => ({ tracked: applied && readTracked(object), summary: read(object) }),
      put({ tracked, summary }) {
        if (tracked !== undefined) applied?.putKustomization(tracked);
        put(summary);
      },
      remove(name) {
        applied?.removeKustomization(toObjectName(name));
        remove(name);
      },
    });
  }

  #watchServiceAccounts(context: InformerContext) {
    return new SupervisedInformer(context, {
      kind: 'ServiceAccount',
      read: readServiceAccount,
      put: (account) => this.workloads.putAccount(account),
      remove: (name) => this.workloads.removeAccount(name),
    });
  }
}

interface KnownGenerator extends Pick<Generator, 'name' | 'isAsApplied'> {
  /** What it reads from the bot's own Vault. */
  readonly login: EngineLogin | undefined;
}

/** What an ExternalSecret reads by, in its own namespace. */
interface OwnSource {
  readonly kind: 'SecretStore' | 'VaultDynamicSecret';
  readonly name: string;
  readonly isAsApplied: boolean;
}

/**
 * Indexes ExternalSecrets by name, by the paths that they read and by their stores. After an object or one of
 * its stores has changed, its view is rebuilt on the next lookup.
 */
export class SecretIndex {
  readonly #identity: VaultIdentity;
  readonly #stores = new Map<string, StoreSummary>();
  readonly #generators = new Map<string, KnownGenerator>();
  readonly #summaries = new Map<string, SecretSummary>();
  readonly #views = new Map<string, SecretView>();
  readonly #stale = new Set<string>();
  readonly #byPath = new MultiMap();
  readonly #byStore = new MultiMap();
  /** By target Secret: only ExternalSecrets that put Reloader's match annotation on it. */
  readonly #matchedTargets = new MultiMap();
  /** Likewise with Flux's label. */
  readonly #watchedTargets = new MultiMap();
  readonly #withFind = new Set<string>();
  #all: readonly ExternalSecret[] | undefined;

  constructor(identity: VaultIdentity) {
    this.#identity = identity;
  }

  put(summary: SecretSummary): void {
    const key = formatObjectName(summary.name);
    this.#unlink(key);
    this.#summaries.set(key, summary);
    for (const store of storesOf(summary)) this.#byStore.add(store, key);
    if (summary.matchedByReloader) this.#matchedTargets.add(targetOf(summary), key);
    if (summary.watchedByFlux) this.#watchedTargets.add(targetOf(summary), key);
    this.#stale.add(key);
  }

  remove(name: ObjectName): void {
    const key = formatObjectName(name);
    this.#unlink(key);
    this.#drop(key);
    this.#summaries.delete(key);
    this.#stale.delete(key);
  }

  putStore(store: StoreSummary): void {
    const key = storeKey(store, store.namespace ?? '');
    const before = this.#stores.get(key);
    this.#stores.set(key, store);
    if (JSON.stringify(before?.vault) !== JSON.stringify(store.vault)) this.#storeChanged(key);
  }

  removeStore(store: StoreRef & { readonly namespace?: string }): void {
    const key = storeKey(store, store.namespace ?? '');
    if (this.#stores.delete(key)) this.#storeChanged(key);
  }

  putGenerator(generator: Generator): void {
    const key = generatorKey(generator.namespace, generator.name);
    const isOurs = layoutInOwnVault(generator, this.#identity) !== undefined;
    const { name, isAsApplied } = generator;
    this.#generators.set(key, { name, isAsApplied, login: isOurs ? parseLogin(generator.path) : undefined });
    this.#storeChanged(key);
  }

  removeGenerator({ namespace, name }: { readonly namespace: string; readonly name: string }): void {
    const key = generatorKey(namespace, name);
    if (this.#generators.delete(key)) this.#storeChanged(key);
  }

  /** As last reported by the API server, whether or not it reads the bot's mount. */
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
   * Those that fail, or are Ready without a Secret, and that read the bot's mount or name a missing store.
   */
  failing(): readonly SecretSummary[] {
    this.#refresh();
    return [...this.#summaries].flatMap(([key, summary]) => {
      if (!isFailing(summary) || summary.deleting) return [];
      const isOurs =
        this.#views.has(key) || !this.#stores.has(storeKey(summary.store, summary.name.namespace));
      return isOurs ? [summary] : [];
    });
  }

  /** The view of an object that was just read, as the cache may still have an older version. */
  view(summary: SecretSummary): SecretView | undefined {
    const layoutOf: LayoutLookup = (store, namespace) =>
      layoutInOwnVault(this.#stores.get(storeKey(store, namespace)), this.#identity);
    const logins = this.#generatorsOf(summary).flatMap((each) => each?.login ?? []);
    const view = viewSecret(summary, layoutOf, { mount: this.#identity.mount, generated: logins });
    const generated = this.generatedValues(summary);
    return view === undefined || generated.length === 0
      ? view
      : { ...view, secret: { ...view.secret, generated } };
  }

  /** The values that the next sync replaces. An ExternalSecret that has never synced has none to lose. */
  generatedValues(summary: SecretSummary): readonly GeneratedValue[] {
    if (summary.generated === undefined || !summary.syncedResourceVersion) return [];
    const known = this.#generatorsOf(summary).flatMap((each) => each ?? []);
    const kinds = new Map(known.map(({ name, login }) => [`VaultDynamicSecret/${name}`, login?.kind]));
    return summary.generated.flatMap((each) => {
      const kind = kinds.get(each.name);
      // Reading a static role changes nothing.
      if (kind === 'static') return [];
      return kind === 'dynamic' ? { ...each, by: 'dynamic-role' as const } : each;
    });
  }

  find(name: ObjectName): ExternalSecret | undefined {
    this.#refresh();
    return this.#views.get(formatObjectName(name))?.secret;
  }

  all(): readonly ExternalSecret[] {
    this.#refresh();
    this.#all ??= [...this.#views.values()].map((view) => view.secret).toSorted(byName);
    return this.#all;
  }

  /** The ExternalSecrets of a namespace, including those that don't read the bot's mount. */
  ownersIn(namespace: Namespace): readonly SecretOwner[] {
    return [...this.#summaries.values()]
      .filter(({ name }) => name.namespace === namespace)
      .map(({ name, targetSecret, creationPolicy }) => ({
        ...name,
        secret: ['Owner', 'Orphan'].includes(creationPolicy) ? targetSecret : undefined,
      }));
  }

  /** Counts all ExternalSecrets, including those that don't read the bot's mount. */
  count(): number {
    return this.#summaries.size;
  }

  /** References into the mount whose path Chatelaine doesn't accept, and the ExternalSecrets with them. */
  unsupportedReferences(): { readonly references: number; readonly names: readonly string[] } {
    this.#refresh();
    const views = [...this.#views].filter(([, view]) => view.unsupportedPaths > 0);
    return {
      references: views.reduce((sum, [, view]) => sum + view.unsupportedPaths, 0),
      names: views.map(([key]) => key).toSorted(),
    };
  }

  readersOf(path: VaultPath): readonly ExternalSecret[] {
    this.#refresh();
    const keys = new Set(this.#byPath.get(path));
    for (const key of this.#withFind) {
      if (this.#views.get(key)?.finds.some((find) => mayFind(find, path)) === true) keys.add(key);
    }
    return [...keys].flatMap((key) => this.#views.get(key)?.secret ?? []).toSorted(byName);
  }

  readersOfRole(role: StaticRole): readonly ExternalSecret[] {
    const path = credentialsPath(role);
    return this.all().filter(
      ({ staticRoles }) => staticRoles?.some((each) => credentialsPath(each) === path) === true,
    );
  }

  /** The ExternalSecrets that might refer to a path, whichever store they name. */
  possibleReadersOf(path: VaultPath, through?: 'other-stores'): readonly ObjectName[] {
    return [...this.#summaries.values()]
      .filter(({ name, references, choice }) =>
        // Threat: who may switch the login that others have.
        [...references, ...(choice === undefined ? [] : [choice.by])].some((reference) => {
          const store = this.#stores.get(storeKey(reference.store, name.namespace));
          if (through !== undefined && layoutInOwnVault(store, this.#identity) !== undefined) return false;
          return couldMean(reference, store, { mount: this.#identity.mount, path });
        }),
      )
      .map(({ name }) => name)
      .toSorted(byName);
  }

  /** Whether an ExternalSecret puts Reloader's match annotation on this Secret. */
  matchedByReloader(namespace: Namespace, secret: ResourceName): boolean {
    return this.#matchedTargets.has(`${namespace}/${secret}`);
  }

  /** Whether an ExternalSecret puts the label on this Secret that has Flux watch it. */
  watchedByFlux(namespace: Namespace, secret: ResourceName): boolean {
    return this.#watchedTargets.has(`${namespace}/${secret}`);
  }

  stores(): readonly Store[] {
    return [...this.#stores.values()]
      .filter((store) => pointsAtMount(store, this.#identity))
      .map(({ kind, name, namespace, ready }) => ({
        kind,
        name,
        ready,
        namespace,
      }))
      .toSorted((a, b) => compare(a.namespace ?? '', b.namespace ?? '') || compare(a.name, b.name));
  }

  #storeChanged(store: string): void {
    for (const key of this.#byStore.get(store)) this.#stale.add(key);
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
    const view = summary === undefined ? undefined : this.view(summary);
    if (view === undefined) return;
    this.#views.set(key, view);
    if (view.finds.length > 0) this.#withFind.add(key);
    for (const read of view.secret.reads) if (read.how !== 'find') this.#byPath.add(read.path, key);
  }

  #drop(key: string): void {
    const view = this.#views.get(key);
    if (view === undefined) return;
    for (const read of view.secret.reads) this.#byPath.delete(read.path, key);
    this.#withFind.delete(key);
    this.#views.delete(key);
    this.#all = undefined;
  }

  #unlink(key: string): void {
    const summary = this.#summaries.get(key);
    if (summary === undefined) return;
    for (const store of storesOf(summary)) this.#byStore.delete(store, key);
    this.#matchedTargets.delete(targetOf(summary), key);
    this.#watchedTargets.delete(targetOf(summary), key);
  }
}

function storesOf({ name, references, choice, generators = [] }: SecretSummary): ReadonlySet<string> {
  const stores = references.map(({ store }) => store);
  if (choice !== undefined) stores.push(choice.by.store);
  return new Set([
    ...stores.map((store) => storeKey(store, name.namespace)),
    ...generators.map((each) => generatorKey(name.namespace, each)),
  ]);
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

/** `secret retained` is no failure: the Secret keeps what it had before External Secrets found no data. */
function isFailing({ ready }: SecretSummary): boolean {
  return ready.status === 'False' || ready.reason === 'SecretMissing' || ready.reason === 'SecretDeleted';
}

function byName(a: ObjectName, b: ObjectName): number {
  return compare(a.namespace, b.namespace) || compare(a.name, b.name);
}

function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Notifies whoever is waiting for an object when the cache receives a change to it. */
export class Changes {
  readonly #listeners = new Map<string, Set<() => void>>();

  /** Calls the listener after each change, until the returned function is called. */
  listen(kind: ResourceKind, name: ObjectName, listener: () => void): () => void {
    const key = keyOf(kind, name);
    const set = this.#listeners.get(key) ?? new Set();
    this.#listeners.set(key, set.add(listener));
    return () => {
      set.delete(listener);
      if (set.size === 0) this.#listeners.delete(key);
    };
  }

  publish(kind: ResourceKind, name: { readonly namespace: string; readonly name: string }): void {
    for (const listener of this.#listeners.get(keyOf(kind, name)) ?? []) listener();
  }
}

function keyOf(
  kind: ResourceKind,
  { namespace, name }: { readonly namespace: string; readonly name: string },
) {
  return `${kind}/${namespace}/${name}`;
}

function isUsable({ kind, listed, permanent }: InformerState): boolean {
  return listed || (permanent && [...optionalKinds, ...extraKinds].includes(kind));
}

function toObjectName(name: { readonly namespace: string; readonly name: string }) {
  return { namespace: Namespace.parse(name.namespace), name: ResourceName.parse(name.name) };
}

/** Waits for changes of one object. A change between two waits is not lost. */
export class ChangeWaiter {
  readonly #clock: Clock;
  readonly #unlisten: () => void;
  #changed = false;
  #wake: (() => void) | undefined;

  constructor(changes: Changes, kind: ResourceKind, name: ObjectName, clock: Clock) {
    this.#clock = clock;
    this.#unlisten = changes.listen(kind, name, () => {
      this.#changed = true;
      this.#wake?.();
    });
  }

  /** Resolves at the next change, after this many milliseconds, or on abort. Never rejects. */
  async next(milliseconds: number, signal: AbortSignal): Promise<void> {
    if (!this.#changed && !signal.aborted) {
      const early = new AbortController();
      this.#wake = () => early.abort();
      await this.#clock
        .sleep(Math.max(0, milliseconds), AbortSignal.any([signal, early.signal]))
        .catch(() => undefined);
      this.#wake = undefined;
    }
    this.#changed = false;
  }

  close(): void {
    this.#unlisten();
  }
}

/**
 * Whether a wait ended because its time was up, which is an outcome. Our other reasons (the process is
 * stopping, a lease was lost) must be thrown.
 */
export function isTimeout({ reason }: AbortSignal): boolean {
  return !isFault(reason) || reason.code === 'deadline-passed';
}
