/** Runs the informers that feed each integration's index. */

import { waitUntil } from '../../core/async/poll.ts';
import { untilAborted } from '../../core/async/promises.ts';
import type { Clock } from '../../core/clock.ts';
import { formatObjectName, Namespace, ResourceName } from '../../core/names/names.ts';
import type { ClusterHealth } from '../../core/ports/cluster.ts';
import type { WorkloadKind } from '../../core/ports/workloads.ts';
import { Changes } from '../clients/kubernetes/changes.ts';
import {
  type CacheGap,
  type InformerContext,
  type InformerState,
  SupervisedInformer,
} from '../clients/kubernetes/informer.ts';
import { type ResourceKind, resources } from '../clients/kubernetes/resources.ts';
import { readExternalSecret, type StoreRef } from '../external-secrets/external-secret.ts';
import { SecretIndex } from '../external-secrets/secret-index.ts';
import { readGenerator, readStore, type VaultIdentity } from '../external-secrets/stores/stores.ts';
import { SupportWatch } from '../external-secrets/support-watch.ts';
import {
  AppliedFromGit,
  type ReviewedRepository,
  readCachedKustomization,
} from '../flux/applied-from-git.ts';
import { readGitSource } from '../flux/objects.ts';
import { readWorkload, type WorkloadSummary } from '../workloads/workload.ts';
import { readServiceAccount, WorkloadIndex } from '../workloads/workload-index.ts';
import { cacheNotReady } from './cache-not-ready.ts';
import type { ClusterUsability } from './usability.ts';

const podKinds = ['Deployment', 'StatefulSet', 'DaemonSet'] as const;

const secretKinds: readonly ResourceKind[] = ['ExternalSecret', 'SecretStore', 'ClusterSecretStore'];

/**
 * Kinds that a cluster may lack, or that the bot may have no permission to list. The cache works without them: its
 * answers are then less complete, but not wrong.
 */
const optionalKinds: readonly ResourceKind[] = ['CronJob', 'ServiceAccount'];

/**
 * The kinds that show whether an object came from the reviewed repository. GitRepositories are watched only if a
 * repository is configured.
 */
const reviewKinds: readonly ResourceKind[] = ['GitRepository', 'Kustomization'];

/** Kinds that may not be installed. Everything else works without them. */
const extraKinds: readonly ResourceKind[] = [...reviewKinds, 'HelmRelease', 'Rollout', 'VaultDynamicSecret'];

/** How long a command waits for the watches to come back. */
const reconnectTimeoutMs = 2_000;

export interface CacheOptions {
  /** The KV mounts that the cluster uses. */
  readonly mounts: readonly [VaultIdentity, ...VaultIdentity[]];
  readonly repository?: ReviewedRepository | undefined;
  readonly usability: ClusterUsability;
  /**
   * Called with each raw ServiceAccount that the API server sends, so that the caller can detect duplicate clusters.
   */
  readonly onAccount?: ((object: unknown) => void) | undefined;
}

export class ClusterCache {
  /** One index for each mount, in the order of `mounts`. They share the cached objects. */
  readonly indexes: readonly SecretIndex[];
  /** The first index, for questions that don't depend on the mount. */
  readonly secrets: SecretIndex;
  readonly #usability: ClusterUsability;
  readonly workloads: WorkloadIndex;
  readonly changes = new Changes();
  readonly #appliedFromGit: AppliedFromGit | undefined;
  readonly #informers: readonly SupervisedInformer<never>[];
  readonly #support: SupportWatch;
  readonly #kustomizations = new Set<string>();
  readonly #clock: Clock;
  #reconnecting: Promise<void> | undefined;
  #areSecretsResolved = false;
  readonly #readyChecks = new Set<() => void>();

  constructor(
    context: Omit<InformerContext, 'onChange'>,
    { mounts: [first, ...others], repository, usability, onAccount }: CacheOptions,
  ) {
    this.secrets = new SecretIndex(first);
    this.indexes = [this.secrets, ...others.map((identity) => new SecretIndex(identity))];
    this.#usability = usability;
    this.#clock = context.clock;
    usability.onDisabled(() => {
      for (const waiter of this.#readyChecks) waiter();
      this.stop();
    });
    this.#appliedFromGit = repository && new AppliedFromGit(repository);
    this.workloads = new WorkloadIndex(this.secrets, context.clock);
    this.#support = new SupportWatch(context.send, () =>
      this.#states().filter(({ kind }) => secretKinds.includes(kind)),
    );
    const onChange = (): void => {
      void this.#support.check();
      this.#resolveSecrets();
      for (const waiter of this.#readyChecks) waiter();
    };
    const informerContext = { ...context, onChange };
    this.#informers = [
      this.#watchStores(informerContext, 'ClusterSecretStore'),
      this.#watchStores(informerContext, 'SecretStore'),
      this.#watchGenerators(informerContext),
      this.#watchSecrets(informerContext),
      ...([...podKinds, 'Rollout', 'CronJob', 'HelmRelease'] as const).map(
        (kind) => new SupervisedInformer(informerContext, this.#workloadHandler(kind)),
      ),
      this.#watchServiceAccounts(informerContext, onAccount),
      this.#watchKustomizations(informerContext),
      ...(this.#appliedFromGit === undefined
        ? []
        : [this.#watchSources(informerContext, this.#appliedFromGit)]),
    ] as unknown as readonly SupervisedInformer<never>[];
  }

  /**
   * Once the caches are filled, works out what every ExternalSecret reads through its stores. The indexes would
   * otherwise do that at the first lookup, which would delay the first request.
   */
  #resolveSecrets(): void {
    if (this.#areSecretsResolved || !this.health().ready) return;
    this.#areSecretsResolved = true;
    for (const index of this.indexes) index.all();
  }

  start(): void {
    for (const informer of this.#informers) informer.start();
  }

  stop(): void {
    for (const informer of this.#informers) informer.stop();
    this.#readyChecks.clear();
  }

  /** Implements `Cluster.reconnect`. Callers that overlap share one attempt. */
  reconnect(): Promise<void> {
    const attempts = this.#informers.flatMap((informer) => informer.retryNow() ?? []);
    const isInterrupted = (): boolean => this.#states().some((state) => state.isInterrupted);
    if (attempts.length === 0 && !isInterrupted()) return this.#reconnecting ?? Promise.resolve();
    const waiting = { clock: this.#clock, call: { signal: new AbortController().signal } };
    this.#reconnecting = waitUntil(
      waiting,
      { intervalMs: 20, timeoutMs: reconnectTimeoutMs },
      () => attempts.every((hasEnded) => hasEnded()) && !isInterrupted(),
    ).then(() => undefined);
    return this.#reconnecting;
  }

  health(): ClusterHealth {
    const disabled = this.#usability.problem;
    if (disabled !== undefined) return { ready: false, problems: [disabled.problem], externalSecrets: 0 };
    const states = this.#states();
    const unsupported = this.#support.unsupported();
    const mayBeMissing = unsupported === undefined ? extraKinds : [...extraKinds, ...secretKinds];
    const failing = states.filter(
      ({ kind, problem, permanent }) => problem !== undefined && !(permanent && mayBeMissing.includes(kind)),
    );
    const problems = failing.map(({ kind, problem }) => `${resources[kind].plural}: ${problem}`);
    const ready = states.every(
      (state) => isUsable(state) || (extraKinds.includes(state.kind) && !state.isStarting),
    );
    const isUnreachable = states.every((state) => !state.listed && state.gotNoResponse) || undefined;
    const cause = failing[0]?.problem;
    const isDown = states.every(({ problem, isStarting }) => problem !== undefined && !isStarting);
    const externalSecrets = this.secrets.count();
    return {
      ready,
      problems,
      cause,
      isDown: isDown || undefined,
      isStarting: states.some(({ isStarting }) => isStarting) || undefined,
      received: ready ? undefined : states.reduce((sum, { received }) => sum + received, 0),
      ...(failing.length > 0 && failing.every((each) => each.isInterrupted) && { isInterrupted: true }),
      externalSecrets,
      isUnreachable,
      unsupported,
    };
  }

  /** Resolves once everything has been listed. Rejects with the signal's reason, or if the cluster is disabled. */
  async ready(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    this.#usability.assertUsable('loading the cluster state');
    if (this.health().ready) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const check = (): void => {
      if (this.health().ready || this.#usability.problem !== undefined) resolve();
    };
    this.#readyChecks.add(check);
    await untilAborted(promise, signal).finally(() => this.#readyChecks.delete(check));
    this.#usability.assertUsable('loading the cluster state');
  }

  gaps(): readonly CacheGap[] {
    return this.#informers.flatMap((informer) => informer.gap() ?? []);
  }

  /** Whether all ExternalSecrets and their stores have been listed. */
  hasSecrets(): boolean {
    if (this.#usability.problem !== undefined) return false;
    return this.#states().every((state) => !secretKinds.includes(state.kind) || isUsable(state));
  }

  /** Throws cache-not-ready while an answer about ExternalSecrets would be incomplete. */
  requireSecrets(): void {
    this.#require(secretKinds);
  }

  /**
   * Throws cache-not-ready while the list of ExternalSecrets that read a database password would be incomplete. If a
   * rotation missed one of them, its Secret would keep a password that no longer works.
   */
  requireLogins(): void {
    this.#require([...secretKinds, 'VaultDynamicSecret']);
  }

  /** Throws cache-not-ready while an answer about workloads would be incomplete. */
  requireWorkloads(): void {
    this.#require([...podKinds, ...optionalKinds, 'Rollout', 'Kustomization', 'HelmRelease', ...secretKinds]);
  }

  /**
   * The index of what Flux applies from the reviewed repository. Undefined if no repository is configured. Throws
   * cache-not-ready while it would be incomplete.
   */
  requireAppliedFromGit(): AppliedFromGit | undefined {
    this.#require(reviewKinds);
    return this.#appliedFromGit;
  }

  /**
   * Whether the cluster has at least one Flux Kustomization. Checking for Flux's CRDs wouldn't be enough, because
   * they often stay behind after Flux is uninstalled.
   */
  hasFlux(): boolean {
    return this.#kustomizations.size > 0;
  }

  #require(kinds: readonly ResourceKind[]): void {
    this.#usability.assertUsable('reading the cluster state');
    const missing = this.#states().filter((state) => kinds.includes(state.kind) && !isUsable(state));
    if (missing.length === 0) return;
    if (missing.some(({ kind }) => secretKinds.includes(kind))) this.#support.assertSupported();
    throw cacheNotReady(missing);
  }

  #states(): readonly InformerState[] {
    return this.#informers.map((informer) => informer.state());
  }

  #inEachIndex(change: (index: SecretIndex) => void): void {
    for (const index of this.indexes) change(index);
  }

  #watchSecrets(context: InformerContext) {
    return new SupervisedInformer(context, {
      kind: 'ExternalSecret',
      read: readExternalSecret,
      put: (summary) => {
        this.#inEachIndex((index) => index.put(summary));
        this.changes.publish('ExternalSecret', summary.name);
      },
      remove: (name) => {
        this.#inEachIndex((index) => index.remove(toObjectName(name)));
        this.changes.publish('ExternalSecret', name);
      },
    });
  }

  #watchStores(context: InformerContext, kind: StoreRef['kind']) {
    return new SupervisedInformer(context, {
      kind,
      read: (object) => readStore(kind, object),
      put: (store) => this.#inEachIndex((index) => index.putStore(store)),
      remove: (name) => this.#inEachIndex((index) => index.removeStore({ kind, ...name })),
    });
  }

  #watchGenerators(context: InformerContext) {
    return new SupervisedInformer(context, {
      kind: 'VaultDynamicSecret',
      read: readGenerator,
      put: (generator) => this.#inEachIndex((index) => index.putGenerator(generator)),
      remove: (name) => this.#inEachIndex((index) => index.removeGenerator(name)),
    });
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

  /** Kustomizations feed two indexes: they show which objects were reviewed, and they use Secrets themselves. */
  #watchKustomizations(context: InformerContext) {
    const applied = this.#appliedFromGit;
    const names = this.#kustomizations;
    const { put, remove, read } = this.#workloadHandler('Kustomization');
    return new SupervisedInformer(context, {
      kind: 'Kustomization',
      read: (object) => ({ tracked: applied && readCachedKustomization(object), summary: read(object) }),
      put({ tracked, summary }) {
        if (tracked !== undefined) applied?.putKustomization(tracked);
        names.add(formatObjectName(summary.workload));
        put(summary);
      },
      remove(name) {
        applied?.removeKustomization(toObjectName(name));
        names.delete(`${name.namespace}/${name.name}`);
        remove(name);
      },
    });
  }

  #watchServiceAccounts(context: InformerContext, onAccount: CacheOptions['onAccount']) {
    return new SupervisedInformer(context, {
      kind: 'ServiceAccount',
      read(object) {
        onAccount?.(object);
        return readServiceAccount(object);
      },
      put: (account) => this.workloads.putAccount(account),
      remove: (name) => this.workloads.removeAccount(name),
    });
  }
}

function isUsable({ kind, listed, permanent }: InformerState): boolean {
  return listed || (permanent && [...optionalKinds, ...extraKinds].includes(kind));
}

function toObjectName(name: { readonly namespace: string; readonly name: string }) {
  return { namespace: Namespace.parse(name.namespace), name: ResourceName.parse(name.name) };
}
