/** A watch that reduces each object to its summary before it is stored. */

import { Watch } from '@kubernetes/client-node';
import type { Connection } from './connection.ts';

/** An object reduced to its name and the summary that we keep. */
export interface SlimObject<T> {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly resourceVersion?: string;
  };
  /** Absent if the object could not be read. */
  readonly summary?: T;
}

export interface WatchEvents {
  /** The list has arrived, and the watch is about to start. */
  starting(): void;
  /** The API server has started to answer. */
  connected(): void;
  /** The watch request timed out without any response. */
  unanswered(): void;
}

const connectTimeoutMs = 30_000;

/** The API server sends a bookmark about once a minute. TCP keep-alive finds a dead server sooner than this. */
const silenceTimeoutMs = 70_000;

type Callback = (phase: string, object: unknown, event?: unknown) => void;

type Done = (error: unknown) => void;

/**
 * client-node's Watch, which also reduces objects before they are stored, requests bookmarks (so that a quiet
 * kind doesn't have to be listed again), and reports all errors through `done`: an unreadable token file
 * would otherwise cause an unhandled rejection and end the process.
 */
export class SlimWatch<T> extends Watch {
  readonly #slim: (object: unknown) => SlimObject<T> | undefined;
  readonly #events: WatchEvents;
  #closed = false;

  constructor(
    connection: Connection,
    slim: (object: unknown) => SlimObject<T> | undefined,
    events: WatchEvents,
  ) {
    super(connection.config);
    this.#slim = slim;
    this.#events = events;
  }

  /** No watch starts after this. */
  close(): void {
    this.#closed = true;
  }

  override async watch(
    path: string,
    query: Record<string, string | number | boolean | undefined>,
    callback: Callback,
    done: Done,
  ): Promise<AbortController> {
    if (this.#closed) return new AbortController();
    this.#events.starting();
    // client-node has one private timeout. It reads it once before it connects, and then whenever data arrives.
    const first = [connectTimeoutMs];
    Object.defineProperty(this, 'requestTimeoutMs', { get: () => first.pop() ?? silenceTimeoutMs });
    const state = { connected: false, ended: false };
    const end: Done = (error) => {
      state.ended = true;
      if (!state.connected && error instanceof Error && error.name === 'TimeoutError')
        this.#events.unanswered();
      done(error);
    };
    try {
      const forward: Callback = (phase, object) => this.#forward(phase, object, callback);
      const controller = await super.watch(path, { ...query, allowWatchBookmarks: true }, forward, end);
      if (!state.ended) {
        state.connected = true;
        this.#events.connected();
      }
      return controller;
    } catch (error) {
      end(error);
      return new AbortController();
    }
  }

  #forward(phase: string, object: unknown, callback: Callback): void {
    if (phase === 'ERROR' || phase === 'BOOKMARK') {
      callback(phase, object);
      return;
    }
    const slim = this.#slim(object);
    if (slim !== undefined) callback(phase, slim);
  }
}
