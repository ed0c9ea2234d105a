/** Receives one HTTP response from undici. This avoids the streams that `request` creates. */

import type { Dispatcher } from 'undici';

type Controller = Dispatcher.DispatchController;

interface CollectedResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** Undefined if the body is too long. */
  readonly text: string | undefined;
}

/**
 * The size limit for a response body. For comparison, a hundred GitHub pull requests take about 2 MB, and so do 500
 * ExternalSecrets.
 */
const defaultMaxBytes = 16 * 1024 * 1024;

export class ResponseCollector implements Dispatcher.DispatchHandler {
  /** Whether any part of the request may have reached the server. */
  isSent = false;
  readonly #result = Promise.withResolvers<CollectedResponse>();
  readonly #signal: AbortSignal;
  readonly #maxBytes: number;
  readonly #chunks: Buffer[] = [];
  #size = 0;
  #head: Omit<CollectedResponse, 'text'> = { status: 0, headers: {} };
  #controller: Controller | undefined;
  readonly #abort = (): void => this.#controller?.abort(this.#signal.reason as Error);

  constructor(signal: AbortSignal, maxBytes: number = defaultMaxBytes) {
    this.#maxBytes = maxBytes;
    this.#signal = signal;
  }

  /** Rejects with undici's error or the signal's reason. */
  get response(): Promise<CollectedResponse> {
    return this.#result.promise;
  }

  /** undici calls this once the connection is open, just before it writes the request. */
  onRequestStart(controller: Controller): void {
    this.#controller = controller;
    if (this.#signal.aborted) {
      this.#abort();
      return;
    }
    this.isSent = true;
    this.#signal.addEventListener('abort', this.#abort, { once: true });
  }

  onResponseStart(_controller: Controller, status: number, headers: CollectedResponse['headers']): void {
    this.#head = { status, headers };
  }

  onResponseData(controller: Controller, chunk: Buffer): void {
    this.#size += chunk.byteLength;
    this.#chunks.push(chunk);
    if (this.#size <= this.#maxBytes) return;
    this.#result.resolve({ ...this.#head, text: undefined });
    controller.abort(new Error('the response is too long'));
  }

  onResponseEnd(): void {
    this.#signal.removeEventListener('abort', this.#abort);
    this.#result.resolve({ ...this.#head, text: Buffer.concat(this.#chunks.splice(0)).toString('utf8') });
  }

  onResponseError(_controller: Controller, error: Error): void {
    this.#signal.removeEventListener('abort', this.#abort);
    this.#result.reject(error);
  }
}
