/** Asks Argo CD to read Git now, instead of at its next poll. */

import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import type { AdmissionCheck } from '../../core/ports/admission.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import type { Application, ApplicationSet } from './objects.ts';

export type ArgoKind = 'Application' | 'ApplicationSet';

export interface RefreshOptions {
  readonly api: KubernetesApi;
  readonly admission: AdmissionCheck<ArgoKind>;
  readonly clock: Clock;
  /** The pause before the second request. A Git host may take a moment to serve a merge that it has reported. */
  readonly refetchAfterMs: number;
}

/** The most refresh requests to send for one object. After that, the bot relies on Argo CD's own polling of Git. */
const maxRequests = 4;

const annotations = {
  Application: { kind: 'Application', what: 'refresh', mark: 'normal' },
  ApplicationSet: { kind: 'ApplicationSet', what: 'refreshSet', mark: 'true' },
  // A refresh reads only the rendered branch. This makes the source hydrator read the branch that people edit.
  hydrator: { kind: 'Application', what: 'hydrate', mark: 'normal' },
} as const;

export type RefreshTarget = keyof typeof annotations;

/**
 * Sends the refresh requests for one object, with growing pauses between them. A refresh only makes Argo CD read Git:
 * it never syncs an Application that is set to manual sync.
 */
export class Refresher {
  readonly #options: RefreshOptions;
  readonly #target: RefreshTarget;
  #requests = 0;
  #nextAt = 0;
  /**
   * Why the bot wasn't allowed to request the last refresh. That doesn't end the wait, because Argo CD still finds
   * the commit at its next poll.
   */
  refusal: string | undefined;

  constructor(options: RefreshOptions, target: RefreshTarget) {
    this.#options = options;
    this.#target = target;
  }

  /**
   * Annotates the object to request a refresh, unless one is under way or the next request isn't due. If RBAC or the
   * admission policy check prevents the request, the reason is stored in `refusal` instead of being thrown.
   */
  async request(object: Application | ApplicationSet, call: Call): Promise<void> {
    const { api, admission, clock, refetchAfterMs } = this.#options;
    if (object.isRefreshing || this.#requests >= maxRequests || clock.monotonic() < this.#nextAt) return;
    const { namespace, name, resourceVersion } = object;
    const { kind, ...annotation } = annotations[this.#target];
    const activity = `asking Argo CD to refresh ${kind} ${namespace}/${name}`;
    try {
      await admission.require(kind, activity, call);
      await api.annotate(
        { where: { kind, namespace, name }, ...annotation, resourceVersion, activity },
        call,
      );
      this.refusal = undefined;
    } catch (error) {
      if (
        call.signal.aborted ||
        !isKnownError(error, 'policy-not-enforced', 'kubernetes-denied', 'kubernetes-refused-by-policy')
      )
        throw error;
      this.refusal = error.problem;
    }
    this.#nextAt = clock.monotonic() + refetchAfterMs * 2 ** this.#requests;
    this.#requests += 1;
  }
}
