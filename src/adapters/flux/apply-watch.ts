/** Asks Flux to apply a commit, then follows its progress. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { pollUntilDeadline } from '../../core/async/poll.ts';
import { storedCommand } from '../../core/cards/message.ts';
import type { Clock } from '../../core/clock.ts';
import { commitMatcher } from '../../core/commit-matcher.ts';
import { isKnownError, isTransient } from '../../core/errors.ts';
import { type CommitId, formatObjectName, type ObjectName } from '../../core/names/names.ts';
import type { AdmissionCheck } from '../../core/ports/admission.ts';
import { resumeCommand } from '../../core/ports/cluster.ts';
import type { ApplyOutcome, CommitToApply } from '../../core/ports/deployer.ts';
import type { ReadyCondition } from '../../core/ports/secret-sync.ts';
import { annotateOnce } from '../clients/kubernetes/annotate.ts';
import { type KubernetesApi, ownAnnotations, undefinedIfMissing } from '../clients/kubernetes/api.ts';
import { unexpectedResponse } from '../clients/kubernetes/errors.ts';
import { ApplyDelays, type Delay } from '../deployers/apply-delays.ts';
import { type Kustomization, readGitSource, readKustomization, type SourceName } from './objects.ts';
import { type FluxReader, readFluxStatus } from './status.ts';

export interface ApplyWatchOptions extends FluxReader {
  readonly api: KubernetesApi;
  readonly admission: AdmissionCheck<'GitRepository' | 'Kustomization'>;
  readonly clock: Clock;
  /** How long Flux may retry before a failure is reported. */
  readonly failureGraceMs: number;
  readonly pollMs: number;
  /** How long to wait before asking a source again, if it has reconciled without fetching the commit. */
  readonly refetchAfterMs: number;
}

type StepResult = ApplyOutcome | 'waiting';

type FluxKind = 'Kustomization' | 'GitRepository';

/** An OCI artifact needn't name its commit. After this long, the caller looks for the change itself instead. */
const untrackedTimeoutMs = 15 * 60_000;

export class ApplyWatch {
  readonly #options: ApplyWatchOptions;
  readonly #request: CommitToApply;
  readonly #mark: string;
  readonly #call: Call;
  readonly #contains: (commit: CommitId) => Promise<boolean>;
  #attempts = 0;
  #handledAt: number | undefined;
  /** The object that is currently failing, and since when. */
  #failing: { readonly what: string; readonly since: number } | undefined;
  #isRequested = false;
  #isSourceRequested = false;
  #waitingFor: Delay = { state: 'pending', what: 'Flux hasn’t responded yet' };
  #untrackedSince: number | undefined;
  #origin: SourceName | undefined;

  constructor(options: ApplyWatchOptions, request: CommitToApply, mark: string, call: Call) {
    this.#options = options;
    this.#request = request;
    this.#mark = mark;
    this.#call = call;
    this.#contains = commitMatcher(request, call);
  }

  async run(): Promise<ApplyOutcome> {
    const { clock } = this.#options;
    const delays = new ApplyDelays(this.#options, this.#request.onDelay);
    const { intervalMs } = delays;
    const outcome = await pollUntilDeadline({ clock, call: this.#call }, { intervalMs }, async () => {
      const step = await this.#check().catch((error: unknown) => this.#tolerate(error));
      if (step !== 'waiting') return step;
      if (!this.#call.signal.aborted) await delays.note(this.#waitingFor);
      return undefined;
    });
    return outcome ?? { state: 'late', what: this.#waitingFor.what };
  }

  /**
   * Keeps the wait going after a brief outage of the API server, or a conflict with someone else who requests a
   * reconcile at the same time. Rethrows any other error.
   */
  #tolerate(error: unknown): 'waiting' {
    if (this.#call.signal.aborted) return 'waiting';
    if (!isTransient(error) && !isKnownError(error, 'kubernetes-conflict')) throw error;
    this.#waitingFor = { state: 'pending', what: `the request to Kubernetes failed: ${error.problem}` };
    return 'waiting';
  }

  async #check(): Promise<StepResult> {
    const name = this.#request.unit;
    const what = `Kustomization ${formatObjectName(name)}`;
    const object = await this.#read('Kustomization', name);
    if (object === undefined) return { state: 'gone', what };
    const kustomization = this.#assertParsed('Kustomization', name, readKustomization(object));
    const { applied, suspended, source } = kustomization;
    if (applied !== undefined && (await this.#contains(applied)))
      return { state: 'applied', commit: applied };
    if (suspended) return this.#reportSuspension('Kustomization', name);
    // The bot has no permission to reconcile an OCIRepository, so it only waits for the Kustomization. Flux fetches
    // the commit's artifact at its own interval, once the artifact has been published.
    if (source.kind === 'OCIRepository')
      return this.#checkUntracked(kustomization) ?? this.#checkKustomization(kustomization, object, what);
    const gitSource = await this.#follow(source);
    if (gitSource.kind !== 'GitRepository') {
      const message = `the bot can’t track which commit Flux applies from ${source.kind} ${source.name}`;
      return { state: 'failed', what, reason: 'UnsupportedSource', message };
    }
    return (
      (await this.#checkSource(gitSource)) ?? (await this.#checkKustomization(kustomization, object, what))
    );
  }

  /** Returns the GitRepository behind an ExternalArtifact, and any other source itself. */
  async #follow(source: SourceName): Promise<SourceName> {
    if (source.kind !== 'ExternalArtifact') return source;
    if (this.#origin !== undefined) return this.#origin;
    const status = await readFluxStatus(this.#options, this.#call);
    const all = status.state === 'installed' ? status.kustomizations : [];
    this.#origin = all.find(
      (each) => formatObjectName(each) === formatObjectName(this.#request.unit),
    )?.origin;
    return this.#origin ?? source;
  }

  #reportSuspension(kind: FluxKind, name: ObjectName): StepResult {
    const what = `${kind} ${formatObjectName(name)}`;
    if (this.#request.waitsForResume !== true) return { state: 'suspended', what };
    const command = storedCommand(resumeCommand(kind.toLowerCase(), name));
    return this.#wait(`${what} is suspended. Resume it in Git, or run ${command}`, 'blocked');
  }

  #checkUntracked({ applied }: Kustomization): StepResult | undefined {
    const now = this.#options.clock.monotonic();
    this.#untrackedSince ??= now;
    const isOver = applied === undefined && now - this.#untrackedSince >= untrackedTimeoutMs;
    return isOver ? { state: 'late', what: this.#waitingFor.what } : undefined;
  }

  /** Returns undefined once the source has the commit. */
  async #checkSource(name: ObjectName): Promise<StepResult | undefined> {
    const what = `GitRepository ${formatObjectName(name)}`;
    const object = await this.#read('GitRepository', name);
    if (object === undefined) return { state: 'gone', what };
    const { fetched, suspended, ready } = this.#assertParsed('GitRepository', name, readGitSource(object));
    if (fetched !== undefined && (await this.#contains(fetched))) return undefined;
    if (suspended) return this.#reportSuspension('GitRepository', name);
    const isHandled = await this.#isHandled(object, name);
    if (isHandled && ready.status === 'False') return this.#reportFailure(what, ready);
    if (isHandled) this.#refetchLater();
    else if (this.#attempts === 0) return this.#waitForController(`${what} has not fetched it yet`, 'source');
    const has = fetched === undefined ? 'nothing' : fetched.slice(0, 7);
    return this.#wait(
      `${what} has fetched ${has}, which doesn’t include commit ${this.#request.commit.slice(0, 7)}`,
    );
  }

  /** Whether the source has handled the bot's reconcile request. Sends the request if it hasn't been sent yet. */
  async #isHandled(object: unknown, name: ObjectName): Promise<boolean> {
    const mark = this.#attempts === 0 ? this.#mark : `${this.#mark}.${this.#attempts}`;
    const { metadata, status } = Requested.safeParse(object).data ?? {};
    if (metadata?.annotations?.[ownAnnotations.reconcile] === mark)
      return status?.lastHandledReconcileAt === mark;
    // Two waits would otherwise overwrite each other's request for as long as the controller is stopped.
    if (this.#isSourceRequested && hasOpenRequest(object)) return false;
    await this.#requestReconcile('GitRepository', name, mark);
    this.#isSourceRequested = true;
    return false;
  }

  /**
   * Arranges another reconcile request after a pause that doubles each time. The last one may have missed the commit,
   * because a Git host may take a moment to serve a merge that it has already reported.
   */
  #refetchLater(): void {
    const now = this.#options.clock.monotonic();
    this.#handledAt ??= now;
    if (now - this.#handledAt < this.#options.refetchAfterMs * 2 ** this.#attempts) return;
    this.#attempts += 1;
    this.#handledAt = undefined;
  }

  async #checkKustomization(
    kustomization: Kustomization,
    object: unknown,
    what: string,
  ): Promise<StepResult> {
    const { attempted, ready } = kustomization;
    if (!this.#isRequested) {
      await this.#requestReconcile('Kustomization', kustomization, this.#mark);
      this.#isRequested = true;
      return this.#wait(`${what} has not applied it yet`);
    }
    const isAttempted = attempted !== undefined && (await this.#contains(attempted));
    const hasFailed = ready.status === 'False' && ready.reason !== 'DependencyNotReady';
    if (isAttempted && hasFailed) return this.#reportFailure(what, ready, attempted);
    // Flux acknowledges a request only after its health checks, and reports `Progressing` until then.
    if (hasOpenRequest(object) && ready.reason !== 'Progressing')
      return this.#waitForController(`${what} has not applied it yet`, 'kustomize');
    return this.#wait(`${what} has not applied it yet${describeActivity(kustomization)}`);
  }

  #reportFailure(what: string, { reason, message }: ReadyCondition, commit?: CommitId): StepResult {
    const now = this.#options.clock.monotonic();
    if (this.#failing?.what !== what) this.#failing = { what, since: now };
    if (now - this.#failing.since >= this.#options.failureGraceMs)
      return { state: 'failed', what, reason, message, commit };
    this.#waitingFor = { state: 'pending', what: `${what} is failing: ${message}` };
    return 'waiting';
  }

  /** Keeps waiting for an object that isn't failing, and forgets any earlier failure. */
  #wait(what: string, state: Delay['state'] = 'pending'): 'waiting' {
    this.#failing = undefined;
    this.#waitingFor = { state, what };
    return 'waiting';
  }

  #waitForController(what: string, controller: 'source' | 'kustomize'): 'waiting' {
    const advice = `Flux hasn’t answered the reconcile request, so check that ${controller}-controller is running`;
    return this.#wait(`${what}. ${advice}`, 'unanswered');
  }

  async #requestReconcile(kind: FluxKind, { namespace, name }: ObjectName, mark: string): Promise<void> {
    const activity = `asking Flux to reconcile ${kind} ${namespace}/${name}`;
    const where = { kind, namespace, name };
    const { api, admission } = this.#options;
    await admission.require(kind, activity, this.#call);
    await annotateOnce(api, { where, what: 'reconcile', mark, activity }, undefined, this.#call);
  }

  #read(kind: FluxKind, { namespace, name }: ObjectName): Promise<unknown> {
    const where = { kind, namespace, name };
    return undefinedIfMissing(this.#options.api.get(where, describeRead(kind, where), this.#call));
  }

  #assertParsed<T>(kind: FluxKind, name: ObjectName, object: T | undefined): T {
    if (object !== undefined) return object;
    throw unexpectedResponse({ verb: 'get', where: { kind, ...name }, activity: describeRead(kind, name) });
  }
}

const Requested = z.object({
  metadata: z.object({ annotations: z.record(z.string(), z.string()).optional() }),
  status: z.object({ lastHandledReconcileAt: z.string().optional() }).nullish(),
});

function hasOpenRequest(object: unknown): boolean {
  const { metadata, status } = Requested.safeParse(object).data ?? {};
  const mark = metadata?.annotations?.[ownAnnotations.reconcile];
  return mark !== undefined && mark !== status?.lastHandledReconcileAt;
}

function describeActivity({ ready, namespace, name }: Kustomization): string {
  if (ready.message !== '') return `: ${ready.message}`;
  if (ready.reason !== 'Progressing') return '';
  return `: it is still reconciling, and likely waiting for a health check. For details, run \`kubectl describe kustomization -n ${namespace} ${name}\``;
}

function describeRead(kind: FluxKind, name: ObjectName): string {
  return `reading ${kind} ${formatObjectName(name)}`;
}
