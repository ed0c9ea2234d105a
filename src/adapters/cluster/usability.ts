/** Disables a cluster that the bot must not use, such as a second entry for the same cluster. */

import { errorBeforeChange } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import type { Send } from '../clients/kubernetes/request.ts';

export interface ClusterProblem {
  readonly problem: string;
  readonly next: string;
}

/**
 * Tracks whether a cluster is disabled. A disabled cluster stays disabled until the bot restarts. As with an
 * unreachable cluster, the bot then doesn't know which of its ExternalSecrets and workloads use a secret.
 */
export class ClusterUsability {
  readonly #log: Log;
  readonly #listeners: (() => void)[] = [];
  #problem: ClusterProblem | undefined;

  constructor(log: Log) {
    this.#log = log;
  }

  /** Why the cluster is disabled, or undefined if it isn't. */
  get problem(): ClusterProblem | undefined {
    return this.#problem;
  }

  disable(problem: ClusterProblem): void {
    if (this.#problem !== undefined) return;
    this.#problem = problem;
    this.#log.error({ reason: problem.problem }, 'cluster disabled');
    for (const listener of this.#listeners) listener();
  }

  onDisabled(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Throws cache-not-ready if the cluster is disabled. */
  assertUsable(activity: string): void {
    if (this.#problem === undefined) return;
    throw errorBeforeChange({ code: 'cache-not-ready', activity, ...this.#problem });
  }

  /** Wraps `send` so that a disabled cluster gets no request. */
  restrict(send: Send): Send {
    return async (request, call) => {
      this.assertUsable(request.activity);
      return send(request, call);
    };
  }
}
