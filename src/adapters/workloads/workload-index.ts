/** Indexes the cached workloads by the Secrets that they use. */

import { z } from 'zod';
import { type Clock, systemClock } from '../../core/clock.ts';
import { MultiMap } from '../../core/multi-map.ts';
import { type Namespace, type QualifiedNamespace, ResourceName } from '../../core/names/names.ts';
import {
  isWatchedByReloader,
  type SecretReference,
  secretUses,
  type UnreadyWorkload,
  type Workload,
  type WorkloadKind,
  type WorkloadName,
} from '../../core/ports/workloads.ts';
import { parseDuration } from '../../core/time.ts';
import { boundedText, listOf } from '../clients/kubernetes/fields.ts';
import { applyFailureOf, hasValuesError } from '../flux/secret-consumers.ts';
import { isArgoRestartComplete } from './argo-rollouts/outcome.ts';
import { findOverrides } from './overrides.ts';
import { readingOfSecret } from './programs.ts';
import { isRestartedByReloader } from './reloader.ts';
import { evaluateRollout } from './rollout-outcome.ts';
import { operatorPartOf } from './sync-operator.ts';
import type { SecretKey } from './variables.ts';
import type { WorkloadSummary } from './workload.ts';
import { asTemplateOnly, withTemplateOf } from './workload-ref.ts';

/** Looks up the annotations and labels with which a Secret asks for its users to be updated. */
export interface SecretTriggers {
  /** The Secret's annotations for Reloader, and for the tools that copy Secrets. */
  annotationsOf(namespace: QualifiedNamespace, secret: ResourceName): Readonly<Record<string, string>>;
  /** Whether the Secret has the label that makes Flux reconcile its users as soon as it changes. */
  watchedByFlux(namespace: QualifiedNamespace, secret: ResourceName): boolean;
}

/**
 * Indexes workloads by name and by the Secrets that their pods use, including the image pull Secrets of their
 * ServiceAccounts.
 */
export class WorkloadIndex {
  /** The workloads as they were read. In `#summaries`, each Rollout's `workloadRef` is resolved. */
  readonly #unresolved = new Map<string, WorkloadSummary>();
  readonly #rolloutsByTemplate = new MultiMap();
  readonly #summaries = new Map<string, WorkloadSummary>();
  /** Saves each list from building thousands of them again. A change to a workload replaces its summary. */
  readonly #lastViews = new WeakMap<WorkloadSummary, { readonly secret: string; readonly view: Workload }>();
  readonly #bySecret = new MultiMap();
  readonly #unready = new Map<string, UnreadyWorkload>();
  readonly #withAgent = new Map<string, WorkloadSummary>();
  readonly #byAccount = new MultiMap();
  readonly #accountsBySecret = new MultiMap();
  readonly #accounts = new Map<string, PullAccount>();
  readonly #operatorParts = new Map<
    string,
    { readonly part: 'controller' | 'webhook'; readonly summary: WorkloadSummary }
  >();
  readonly #secrets: SecretTriggers;
  readonly #clock: Pick<Clock, 'now'>;

  constructor(secrets: SecretTriggers, clock: Pick<Clock, 'now'> = systemClock) {
    this.#secrets = secrets;
    this.#clock = clock;
  }

  put(summary: WorkloadSummary): void {
    this.#replace(keyOf(summary.workload), summary);
  }

  remove(workload: WorkloadName): void {
    this.#replace(keyOf(workload), undefined);
  }

  /**
   * Stores or removes a workload. A Rollout and the Deployment that its `workloadRef` names depend on each other, so
   * a change to one also indexes the other again.
   */
  #replace(key: string, summary: WorkloadSummary | undefined): void {
    const [before, after] = [this.#unresolved.get(key), summary].map(templateKeyOf);
    if (before !== undefined) this.#rolloutsByTemplate.delete(before, key);
    if (after !== undefined) this.#rolloutsByTemplate.add(after, key);
    if (summary === undefined) this.#unresolved.delete(key);
    else this.#unresolved.set(key, summary);
    for (const each of [key, before, after, ...this.#rolloutsByTemplate.get(key)]) {
      if (each === undefined) continue;
      this.#unindex(each);
      const resolved = this.#resolve(each);
      if (resolved !== undefined) this.#index(resolved);
    }
  }

  #resolve(key: string): WorkloadSummary | undefined {
    const summary = this.#unresolved.get(key);
    if (summary === undefined) return undefined;
    const template = templateKeyOf(summary);
    if (template !== undefined) return withTemplateOf(summary, this.#unresolved.get(template));
    const [rolloutKey = ''] = this.#rolloutsByTemplate.get(key);
    const rollout = this.#unresolved.get(rolloutKey);
    return rollout === undefined ? summary : asTemplateOnly(summary, rollout.workload.name);
  }

  #index(summary: WorkloadSummary): void {
    const key = keyOf(summary.workload);
    const { namespace } = summary.workload;
    this.#summaries.set(key, summary);
    const { requires = [], rollout } = summary;
    if (requires.length > 0 && rollout.ready < rollout.total)
      this.#unready.set(key, {
        ...summary.workload,
        requires,
        revision: rollout.revision,
        isDown: rollout.ready === 0,
      });
    if (summary.agent !== undefined) this.#withAgent.set(key, summary);
    const part = operatorPartOf(summary);
    if (part !== undefined) this.#operatorParts.set(key, { part, summary });
    for (const secret of secretNamesOf(summary)) this.#bySecret.add(`${namespace}/${secret}`, key);
    if (summary.imagePullAccount !== undefined)
      this.#byAccount.add(`${namespace}/${summary.imagePullAccount}`, key);
  }

  #unindex(key: string): void {
    const summary = this.#summaries.get(key);
    if (summary === undefined) return;
    const { namespace } = summary.workload;
    for (const secret of secretNamesOf(summary)) this.#bySecret.delete(`${namespace}/${secret}`, key);
    if (summary.imagePullAccount !== undefined)
      this.#byAccount.delete(`${namespace}/${summary.imagePullAccount}`, key);
    this.#summaries.delete(key);
    this.#operatorParts.delete(key);
    this.#unready.delete(key);
    this.#withAgent.delete(key);
  }

  putAccount(account: PullAccount): void {
    this.removeAccount(account);
    const key = `${account.namespace}/${account.name}`;
    this.#accounts.set(key, account);
    for (const secret of account.pullSecrets) {
      this.#accountsBySecret.add(`${account.namespace}/${secret}`, account.name);
    }
  }

  removeAccount({ namespace, name }: Pick<PullAccount, 'namespace' | 'name'>): void {
    const known = this.#accounts.get(`${namespace}/${name}`);
    for (const secret of known?.pullSecrets ?? []) {
      this.#accountsBySecret.delete(`${namespace}/${secret}`, name);
    }
    this.#accounts.delete(`${namespace}/${name}`);
  }

  summary(workload: WorkloadName): WorkloadSummary | undefined {
    return this.#summaries.get(keyOf(workload));
  }

  unready(): readonly UnreadyWorkload[] {
    return [...this.#unready.values()];
  }

  /** Implements `Workloads.secretsNamedBy`. */
  secretsNamedBy(workload: WorkloadName): readonly string[] {
    const summary = this.summary(workload);
    if (summary === undefined) return [];
    const account = this.#accounts.get(`${workload.namespace}/${summary.imagePullAccount ?? ''}`);
    return [...secretNamesOf(summary), ...(account?.pullSecrets ?? [])];
  }

  /** The Secrets that the workloads of a namespace name, sorted. */
  secretsIn(namespace: QualifiedNamespace): readonly ResourceName[] {
    const keys = [...this.#bySecret.keys()].filter((key) => key.startsWith(`${namespace}/`));
    return keys
      .toSorted()
      .flatMap((key) => ResourceName.safeParse(key.slice(namespace.length + 1)).data ?? []);
  }

  /** The workloads whose pods get secrets from the Vault Agent Injector. */
  withAgent(): readonly WorkloadSummary[] {
    return [...this.#withAgent.values()];
  }

  /** The Deployments of External Secrets. */
  syncOperator() {
    return [...this.#operatorParts.values()].map(({ part, summary: { workload, rollout } }) => ({
      part,
      namespace: workload.namespace as Namespace,
      name: workload.name,
      desired: rollout.desired,
      available: rollout.available,
    }));
  }

  /** Up to `max` workloads of a kind. */
  sample(kind: WorkloadKind, max: number): readonly WorkloadName[] {
    const found: WorkloadName[] = [];
    for (const { workload } of this.#summaries.values()) {
      if (found.length >= max) break;
      if (workload.kind === kind) found.push(workload);
    }
    return found;
  }

  using(namespace: QualifiedNamespace, secret: ResourceName): readonly Workload[] {
    const id = `${namespace}/${secret}`;
    const pulling = [...this.#accountsBySecret.get(id)].flatMap((account) => [
      ...this.#byAccount.get(`${namespace}/${account}`),
    ]);
    const keys =
      pulling.length === 0
        ? [...this.#bySecret.get(id)]
        : [...new Set([...this.#bySecret.get(id), ...pulling])];
    const found: Workload[] = [];
    for (const key of keys.length > 1 ? keys.toSorted() : keys) {
      const summary = this.#summaries.get(key);
      const view = summary && this.#viewOf(summary, secret, pulling.includes(key));
      if (view !== undefined && (view.uses.length > 0 || isWatchedByReloader(view))) found.push(view);
    }
    return found;
  }

  /** `pulls` is set if its ServiceAccount pulls images with the Secret. */
  #viewOf(summary: WorkloadSummary, secret: ResourceName, pulls: boolean): Workload {
    const known = this.#lastViews.get(summary);
    if (known?.secret === secret && !pulls) return known.view;
    const references: SecretReference[] = summary.references
      .filter((each) => each.secret === secret)
      .map(({ secret: _secret, isUnmounted: _isUnmounted, ...reference }) => reference);
    if (pulls) references.push({ use: 'image pull' });
    const view = this.#toWorkload(summary, secret, references);
    // With Flux or Reloader, it also depends on the time or on the Secret's annotations.
    if (!pulls && (summary.flux ?? summary.reloader) === undefined)
      this.#lastViews.set(summary, { secret, view });
    return view;
  }

  #toWorkload(
    summary: WorkloadSummary,
    secret: ResourceName,
    references: readonly SecretReference[],
  ): Workload {
    const { workload, replicas, rollout } = summary;
    // A list builds thousands of these, and V8 is slow to add a field after a spread.
    return {
      kind: workload.kind,
      namespace: workload.namespace,
      name: workload.name,
      uses: secretUses.filter((use) => references.some((each) => each.use === use)),
      restartedBy: this.#restartedBy(summary, secret),
      replicas,
      ready: rollout.ready,
      restartMark: markOf(summary),
      createdAt: summary.createdAt,
      controller: summary.controller,
      isVaultServer: summary.isVaultServer,
      floatingImage: summary.floatingImage,
      ...(references.some(({ keys, isReadOnce }) => keys ?? isReadOnce) && { references }),
      ...(workload.kind === 'Rollout' && replicas === 1 && { restartWarning: { code: 'single-replica' } }),
      ...(rollout.creationRefusal && { creationRefusal: rollout.creationRefusal }),
      ...(summary.argo && { restartAt: summary.argo.restartAt }),
      ...(summary.flux && fluxStateOf(summary, this.#clock.now())),
      ...(summary.setsPassword === undefined ? {} : { setsPassword: true }),
      ...(summary.isRestartReset && { isRestartReset: true }),
      ...(summary.images && { images: summary.images }),
      ...needsIn(summary, secret),
      ...keyUsesIn(summary, secret),
      ...readingOfSecret(summary, secret),
    };
  }

  #restartedBy(summary: WorkloadSummary, secret: ResourceName): Workload['restartedBy'] {
    if (summary.workload.kind === 'CronJob' && this.#isReloaded(summary, secret))
      return { who: 'no', reason: { code: 'run-by-reloader' } };
    if (summary.notRestartedReason !== undefined) return { who: 'no', reason: summary.notRestartedReason };
    const { kind, namespace } = summary.workload;
    if (kind === 'HelmRelease') {
      return this.#secrets.watchedByFlux(namespace, secret)
        ? { who: 'flux' }
        : { who: 'no', reason: { code: 'upgraded-at-interval', interval: summary.flux?.interval } };
    }
    return { who: this.#isReloaded(summary, secret) ? 'reloader' : 'bot' };
  }

  #isReloaded(summary: WorkloadSummary, secret: ResourceName): boolean {
    if (summary.reloader === undefined) return false;
    const mounted = summary.references.some(
      (each) => each.secret === secret && each.use !== 'image pull' && each.isUnmounted !== true,
    );
    const annotations = this.#secrets.annotationsOf(summary.workload.namespace, secret);
    return isRestartedByReloader(summary.reloader, { name: secret, mounted, annotations });
  }
}

/**
 * Returns the names of the Secrets that a workload uses. That includes Secrets that are named only in its Reloader
 * annotation, because an app may read them through the Kubernetes API instead of its pod spec.
 */
function secretNamesOf({ references, reloader }: WorkloadSummary): readonly string[] {
  return [...references.map(({ secret }) => secret), ...(reloader?.listed ?? [])];
}

function fluxStateOf(
  summary: WorkloadSummary,
  now: number,
): Pick<Workload, 'appliedAt' | 'hasValuesError' | 'applyFailure'> {
  return {
    appliedAt: lastApplied(summary, now),
    ...(summary.flux && { applyFailure: applyFailureOf(summary.flux) }),
    ...(hasValuesError(summary.flux) && { hasValuesError: true }),
  };
}

/**
 * Returns when a Flux object last picked up its Secrets' values. For a HelmRelease this is an estimate, because it
 * doesn't record when Flux last reconciled it without finding a change. Flux reconciles it at every interval, so a
 * Ready release has at least the values that its Secrets held one interval ago.
 */
function lastApplied({ workload, flux }: WorkloadSummary, now: number): string | undefined {
  const appliedAt = flux?.succeededAt;
  const intervalMs = parseDuration(flux?.interval ?? '');
  const isReconciledRegularly =
    workload.kind === 'HelmRelease' && flux?.suspended === false && intervalMs > 0;
  if (!isReconciledRegularly || appliedAt === undefined) return appliedAt;
  const lastReconcileAt = now - intervalMs * (1 + jitter);
  return lastReconcileAt > Date.parse(appliedAt) ? new Date(lastReconcileAt).toISOString() : appliedAt;
}

/** The fraction of an interval to allow for Flux's jitter and for the time that a reconcile takes. */
const jitter = 0.1;

/**
 * Returns the annotation value that identifies the bot's last restart or reconcile request, but only once the rollout
 * is complete or Flux has handled the request successfully. Until then, pods with the previous value may still run.
 */
function markOf({ workload, rollout, mark, flux, argo }: WorkloadSummary): string | undefined {
  if (argo !== undefined) return isArgoRestartComplete(argo, rollout) ? mark : undefined;
  const isComplete =
    flux === undefined
      ? evaluateRollout(workload.kind, rollout, 0)?.state === 'ready'
      : flux.isHandled && flux.ready.status === 'True';
  return isComplete ? mark : undefined;
}

function needsIn(
  { requires, subPaths, isSuspended }: WorkloadSummary,
  secret: string,
): Pick<Workload, 'requiredKeys' | 'subPaths' | 'isSuspended'> {
  const keys = requires?.find((each) => each.secret === secret)?.keys ?? [];
  return {
    ...(keys.length > 0 && { requiredKeys: keys }),
    ...(subPaths && { subPaths: subPaths.filter((each) => each.secret === secret) }),
    ...(isSuspended && { isSuspended }),
  };
}

/** What the workload does with the keys of one Secret. */
function keyUsesIn(
  summary: WorkloadSummary,
  secret: string,
): Pick<Workload, 'encryptionKeys' | 'knownVariables' | 'serverKeys' | 'likelyChartKeys' | 'overridesOf'> {
  const { knownVariables, environments } = summary;
  const keysOf = (all: readonly SecretKey[] = []): readonly string[] =>
    all.filter((each) => each.secret === secret).map(({ key }) => key);
  const [encryptionKeys, serverKeys] = [keysOf(summary.encryptionKeys), keysOf(summary.ownPasswords)];
  const likelyChartKeys = keysOf(summary.ownPasswords?.filter(({ isInferred }) => isInferred));
  return {
    ...(encryptionKeys.length > 0 && { encryptionKeys }),
    ...(knownVariables && { knownVariables: knownVariables.filter((each) => each.secret === secret) }),
    ...(serverKeys.length > 0 && { serverKeys }),
    ...(likelyChartKeys.length > 0 && { likelyChartKeys }),
    ...(environments && { overridesOf: (key) => findOverrides(environments, secret, key) }),
  };
}

/** A ServiceAccount with the Secrets that its pods use to pull images. */
export interface PullAccount {
  readonly namespace: string;
  readonly name: string;
  readonly pullSecrets: readonly string[];
}

function keyOf({ namespace, kind, name }: WorkloadName): string {
  return `${namespace}/${kind}/${name}`;
}

function templateKeyOf(summary: WorkloadSummary | undefined): string | undefined {
  const name = summary?.argo?.templateFrom;
  return summary && name && keyOf({ kind: 'Deployment', namespace: summary.workload.namespace, name });
}

const ServiceAccountManifest = z.object({
  metadata: z.object({ name: z.string(), namespace: z.string() }),
  imagePullSecrets: listOf(z.object({ name: boundedText().optional() })),
});

/** Throws a ZodError for anything but a ServiceAccount. */
export function readServiceAccount(object: unknown): PullAccount {
  const { metadata, imagePullSecrets } = ServiceAccountManifest.parse(object);
  const pullSecrets = imagePullSecrets.flatMap(({ name }) => name ?? []);
  return { ...metadata, pullSecrets };
}
