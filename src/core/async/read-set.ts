/** Keeps the answers that one plan or verdict has read. See shared-reads.ts. */

import { LRUCache } from 'lru-cache';
import { isTransient } from '../errors.ts';
import { untilAborted } from './promises.ts';

/** Enough for a wave. A plan for a whole cluster would otherwise keep the pods of every namespace in memory. */
const maxReads = 256;

interface Read {
  readonly answer: Promise<unknown>;
  /** The signal of the call that sent it. */
  readonly signal: AbortSignal;
}

export class ReadSet {
  readonly #reads = new LRUCache<string, Read>({ max: maxReads });
  readonly #sources = new Map<unknown, number>();
  #users = 0;

  get isOpen(): boolean {
    return this.#users > 0;
  }

  async during<T>(work: () => Promise<T>): Promise<T> {
    this.#users += 1;
    try {
      return await work();
    } finally {
      this.#users -= 1;
      if (!this.isOpen) this.#reads.clear();
    }
  }

  async get<T>(source: unknown, name: string, signal: AbortSignal, read: () => Promise<T>): Promise<T> {
    if (!this.#sources.has(source)) this.#sources.set(source, this.#sources.size);
    const key = `${this.#sources.get(source)} ${name}`;
    const known = this.#reads.get(key);
    if (known === undefined) return this.#send(key, signal, read);
    const answer = known.answer as Promise<T>;
    if (known.signal === signal) return answer;
    // One caller's deadline mustn't fail another.
    return untilAborted(answer, signal).catch((error: unknown) => {
      if (known.signal.aborted && !signal.aborted) return read();
      throw error;
    });
  }

  async #send<T>(key: string, signal: AbortSignal, read: () => Promise<T>): Promise<T> {
    const answer = read();
    this.#reads.set(key, { answer, signal });
    try {
      return await answer;
    } catch (error) {
      // A retry must reach the server.
      if (signal.aborted || isTransient(error)) this.#reads.delete(key);
      throw error;
    }
  }
}
