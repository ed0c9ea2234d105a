/** Tracks whether the cluster lacks a usable External Secrets, so that the bot can run without it. */

import { timeoutSignal } from '../../core/async/timer.ts';
import { errorBeforeChange } from '../../core/errors.ts';
import type { UnsupportedSync } from '../../core/ports/cluster.ts';
import { createApi } from '../clients/kubernetes/api.ts';
import type { InformerState } from '../clients/kubernetes/informer.ts';
import type { Send } from '../clients/kubernetes/request.ts';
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

  /**
   * Returns why External Secrets can't be used in this cluster. Returns undefined if it can be used, or if `check`
   * hasn't found the reason yet.
   */
  unsupported(): UnsupportedSync | undefined {
    return this.#isRefused() ? this.#found : undefined;
  }

  /**
   * If the API server refuses to list ExternalSecrets or stores, uses API discovery to find out why. Call this
   * whenever an informer's state changes. A failed discovery is then repeated after the informer's next attempt.
   */
  async check(): Promise<void> {
    if (this.#isChecking || !this.#isRefused()) return;
    this.#isChecking = true;
    const call = { signal: timeoutSignal(discoveryTimeoutMs), requestId: 'cache' };
    this.#found = await findUnsupportedSync(createApi(this.#send), call).catch(() => this.#found);
    this.#isChecking = false;
  }

  /**
   * Throws kubernetes-unexpected if External Secrets can't be used. It doesn't use the code kubernetes-missing, which
   * callers would take to mean that an object was deleted.
   */
  assertSupported(): void {
    const found = this.unsupported();
    if (found === undefined) return;
    throw errorBeforeChange({
      code: 'kubernetes-unexpected',
      activity: 'reading the cluster’s ExternalSecrets',
      problem: `${found.problem}: ${found.evidence}`,
      next: `${found.next} Vault status and seal alerts work without External Secrets.`,
    });
  }

  #isRefused(): boolean {
    return this.#states().some(({ listed, permanent }) => !listed && permanent);
  }
}
