/** Tracks whether the cluster lacks a usable External Secrets, so that the bot can run without it. */

import { createApi } from '../../clients/kubernetes/api.ts';
import type { InformerState } from '../../clients/kubernetes/informer.ts';
import type { Send } from '../../clients/kubernetes/request.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { UnsupportedSync } from '../../ports/cluster.ts';
import { findUnsupportedSync } from './api-support.ts';

const discoveryTimeoutMs = 10_000;

export class SupportWatch {
  readonly #send: Send;
  readonly #states: () => readonly InformerState[];
  #found: UnsupportedSync | undefined;
  #isChecking = false;

  /** `states` returns the states of the informers for ExternalSecrets and their stores. */
  constructor(send: Send, states: () => readonly InformerState[]) {
    this.#send = send;
    this.#states = states;
  }

  /** Undefined if External Secrets is usable, or if the reason why it isn't has not been found yet. */
  unsupported(): UnsupportedSync | undefined {
    return this.#isRefused() ? this.#found : undefined;
  }

  /** Call this when an informer's state changes. If discovery fails, the informer's next attempt repeats it. */
  async check(): Promise<void> {
    if (this.#isChecking || !this.#isRefused()) return;
    this.#isChecking = true;
    const call = { signal: AbortSignal.timeout(discoveryTimeoutMs), requestId: 'cache' };
    this.#found = await findUnsupportedSync(createApi(this.#send), call).catch(() => this.#found);
    this.#isChecking = false;
  }

  /** Throws kubernetes-unexpected. Callers would take kubernetes-missing to mean that an object was deleted. */
  assertSupported(): void {
    const found = this.unsupported();
    if (found === undefined) return;
    throw new ChatelaineError({
      code: 'kubernetes-unexpected',
      doing: 'reading the cluster’s ExternalSecrets',
      wrong: `${found.wrong}: ${found.evidence}`,
      state: 'Nothing changed.',
      next: `${found.next} Vault status and seal alerts work without External Secrets.`,
    });
  }

  #isRefused(): boolean {
    return this.#states().some(({ listed, permanent }) => !listed && permanent);
  }
}
