/** Asks Argo CD to refresh an Application, then waits until it has applied a change. */

import type { Call } from '../../core/async/call.ts';
import { pollUntilDeadline } from '../../core/async/poll.ts';
import { commitMatcher } from '../../core/commit-matcher.ts';
import { isInside } from '../../core/directories.ts';
import { isKnownError, isTransient } from '../../core/errors.ts';
import { type CommitId, formatObjectName, type PlainObjectName } from '../../core/names/names.ts';
import type { ApplyOutcome, CommitToApply } from '../../core/ports/deployer.ts';
import { undefinedIfMissing } from '../clients/kubernetes/api.ts';
import { unexpectedResponse } from '../clients/kubernetes/errors.ts';
import { ApplyDelays, type Delay } from '../deployers/apply-delays.ts';
import { localObjects } from './deployments.ts';
import { comparisonError, explainArgoFailure } from './explain-failure.ts';
import {
  type Application,
  type ApplicationSet,
  readApplication,
  readApplicationSet,
  skipReconcileAnnotation,
} from './objects.ts';
import { promotedSources, type ResolveSources } from './promoted-commits.ts';
import { type ArgoKind, Refresher, type RefreshOptions, type RefreshTarget } from './refresh.ts';
import { type ArgoReader, readArgoObjects } from './status.ts';
import { nameApplication, syncProgress } from './sync-progress.ts';
import { tracksBranch } from './units.ts';

export interface ArgoWatchOptions extends RefreshOptions, ArgoReader {
  /** How long a problem must last before it is reported. Argo CD updates its status in several steps. */
  readonly failureGraceMs: number;
  readonly pollMs: number;
}

export class ArgoApplyWatch {
  readonly #options: ArgoWatchOptions;
  readonly #request: CommitToApply;
  readonly #call: Call;
  readonly #contains: (commit: CommitId | undefined) => Promise<boolean>;
  readonly #refreshers: Readonly<Record<RefreshTarget, Refresher>>;
  readonly #sourcesOf: ResolveSources;
  /**
   * The Application to watch. If the request names an ApplicationSet, this is undefined until the set has generated
   * the Application.
   */
  #name: PlainObjectName | undefined;
  #current: Delay = { state: 'pending', what: 'Argo CD hasn’t responded yet' };
  readonly #delays: ApplyDelays;

  constructor(options: ArgoWatchOptions, request: CommitToApply, call: Call) {
    this.#options = options;
    this.#request = request;
    this.#call = call;
    this.#contains = commitMatcher(request, call);
    this.#sourcesOf = promotedSources(request, call);
    this.#refreshers = {
      hydrator: new Refresher(options, 'hydrator'),
      Application: new Refresher(options, 'Application'),
      ApplicationSet: new Refresher(options, 'ApplicationSet'),
    };
    this.#name = request.unit.kind === 'ApplicationSet' ? undefined : request.unit;
    this.#delays = new ApplyDelays(options, request.onDelay);
  }

  async run(): Promise<ApplyOutcome> {
    const { clock } = this.#options;
    const { intervalMs } = this.#delays;
    const outcome = await pollUntilDeadline({ clock, call: this.#call }, { intervalMs }, async () => {
      const step = await this.#check().catch((error: unknown) => this.#tolerate(error));
      return step.state === 'applied' || step.state === 'gone' ? step : this.#keepWaiting(step as Delay);
    });
    return outcome ?? { state: 'late', what: this.#current.what };
  }

  /**
   * Records why the change hasn't been applied yet, and passes that reason to `onDelay` once the state has lasted
   * long enough. Returns an outcome only if more waiting is useless.
   */
  async #keepWaiting({ state, what }: Delay): Promise<ApplyOutcome | undefined> {
    this.#current = { state, what };
    const hasLasted = !this.#call.signal.aborted && (await this.#delays.note(this.#current));
    return hasLasted && state === 'unconfirmed' ? { state, what } : undefined;
  }

  /**
   * Turns an error that shouldn't end the wait into an unfinished state, and rethrows any other. The wait continues
   * through an outage of the API server, and through a conflict with Argo CD writing the Application at the same
   * time.
   */
  #tolerate(error: unknown): Delay {
    if (this.#call.signal.aborted || isKnownError(error, 'kubernetes-conflict', 'kubernetes-missing'))
      return this.#current;
    if (!isTransient(error)) throw error;
    return { state: 'pending', what: `the request to Kubernetes failed: ${error.problem}` };
  }

  async #check(): Promise<ApplyOutcome | Delay> {
    if (this.#name === undefined) return this.#findGenerated();
    const application = await this.#read('Application', this.#name, readApplication);
    if (application !== undefined) return this.#checkApplication(application);
    return { state: 'gone', what: `Application ${formatObjectName(this.#name)}` };
  }

  async #findGenerated(): Promise<ApplyOutcome | Delay> {
    const { unit, change } = this.#request;
    const what = `ApplicationSet ${formatObjectName(unit)}`;
    const argo = await readArgoObjects(this.#options, this.#call);
    const set = argo?.sets.find(({ namespace, name }) => namespace === unit.namespace && name === unit.name);
    if (argo === undefined || set === undefined) return { state: 'gone', what };
    const generated = localObjects(argo).applications.find(
      ({ namespace, generatedBy, sources }) =>
        namespace === set.namespace &&
        generatedBy === set.name &&
        sources.some(({ path }) => path !== undefined && isInside(path, change.file.path)),
    );
    if (change.isRemoved) return this.#awaitDeletion(set, generated);
    this.#name = generated && { namespace: generated.namespace, name: generated.name };
    if (generated !== undefined) return this.#checkApplication(generated);
    await this.#refreshers.ApplicationSet.request(set, this.#call);
    return this.#awaitingRefresh(
      'ApplicationSet',
      set,
      `${what} has not generated an Application for ${change.file.path} yet`,
    );
  }

  async #awaitDeletion(
    set: ApplicationSet,
    generated: Application | undefined,
  ): Promise<ApplyOutcome | Delay> {
    if (generated === undefined) return { state: 'applied', commit: this.#request.commit };
    await this.#refreshers.ApplicationSet.request(set, this.#call);
    const what = `ApplicationSet ${formatObjectName(set)} has not deleted ${nameApplication(generated)} yet`;
    return this.#awaitingRefresh('ApplicationSet', set, what);
  }

  async #checkApplication(application: Application): Promise<ApplyOutcome | Delay> {
    const step = await this.#checkStatus(application);
    if (step.state === 'applied' || !application.skipsReconcile) return step;
    return {
      state: 'blocked',
      what: `reconciliation is switched off for ${nameApplication(application)}. Remove its annotation \`${skipReconcileAnnotation}\``,
    };
  }

  async #checkStatus(application: Application): Promise<ApplyOutcome | Delay> {
    const { commit, change } = this.#request;
    const what = nameApplication(application);
    const sources = (await this.#sourcesOf(application)).filter((each) => tracksBranch(each, change.file));
    const [first] = sources;
    if (first === undefined)
      return {
        state: 'blocked',
        what: `${what} doesn’t track the branch ${change.file.branch}. Check its \`targetRevision\``,
      };
    const error = comparisonError(application);
    if (error !== undefined) {
      await this.#refreshers.Application.request(application, this.#call);
      return {
        state: 'blocked',
        what: `${what} can’t be compared with Git. ${explainArgoFailure(application, error)}`,
      };
    }
    if (!(await this.#allContain(sources.map(({ compared }) => compared))))
      return this.#requestCommit(application);
    const isAttempted = await this.#allContain(sources.map(({ attempted }) => attempted));
    const sync = isAttempted ? application.lastSync : undefined;
    const progress = syncProgress(
      { application, sync, isAutomated: await this.#isAutomated(application) },
      change,
    );
    return progress.state === 'applied'
      ? { state: 'applied', commit: first.compared ?? commit, by: this.#name }
      : progress;
  }

  /** Asks Argo CD to read the commit, and says which step is missing. */
  async #requestCommit(application: Application): Promise<Delay> {
    const { isHydrated, hydrated, promotion } = application;
    const [what, commit] = [nameApplication(application), this.#request.commit.slice(0, 7)];
    const target = isHydrated && !(await this.#contains(hydrated)) ? 'hydrator' : 'Application';
    await this.#refreshers[target].request(application, this.#call);
    if (target === 'hydrator')
      return this.#awaitingRefresh(target, application, `${what} has not hydrated commit ${commit} yet`);
    if (promotion === undefined)
      return this.#awaitingRefresh(target, application, `${what} has not fetched commit ${commit} yet`);
    return {
      state: 'blocked',
      what: `${what} hydrated commit ${commit} to the branch ${promotion.from}. Promote it to ${promotion.to}`,
    };
  }

  #awaitingRefresh(
    target: RefreshTarget,
    { isRefreshing }: Pick<Application, 'isRefreshing'>,
    what: string,
  ): Delay {
    const controller = target === 'ApplicationSet' ? 'ApplicationSet' : 'application';
    if (isRefreshing)
      return {
        state: 'unanswered',
        what: `${what}. Argo CD hasn’t answered the refresh request, so check that its ${controller} controller is running`,
      };
    const { refusal } = this.#refreshers[target];
    return {
      state: 'pending',
      what: refusal === undefined ? what : `${what}. The bot couldn’t request a refresh: ${refusal}`,
    };
  }

  async #allContain(commits: readonly (CommitId | undefined)[]): Promise<boolean> {
    return (await Promise.all([...new Set(commits)].map(this.#contains))).every(Boolean);
  }

  /**
   * Whether the Application syncs without a person. That is also true if its ApplicationSet uses a rolling sync: such
   * a set turns off the Application's automated sync, but starts each sync itself.
   */
  async #isAutomated({ isAutomated, namespace, generatedBy }: Application): Promise<boolean> {
    if (isAutomated || generatedBy === undefined) return isAutomated;
    const set = await this.#read('ApplicationSet', { namespace, name: generatedBy }, readApplicationSet);
    return set?.isRollingSync === true;
  }

  async #read<Parsed>(
    kind: ArgoKind,
    { namespace, name }: { readonly namespace: string; readonly name: string },
    parse: (object: unknown) => Parsed | undefined,
  ): Promise<Parsed | undefined> {
    const where = { kind, namespace, name };
    const activity = `reading ${kind} ${namespace}/${name}`;
    const object = await undefinedIfMissing(this.#options.api.get(where, activity, this.#call));
    const parsed = parse(object);
    if (object !== undefined && parsed === undefined)
      throw unexpectedResponse({ verb: 'get', where, activity });
    return parsed;
  }
}
