/** An informer that restarts itself after any failure. */

import { ListWatch } from '@kubernetes/client-node';
import { z } from 'zod';
import { type Backoff, backoff } from '../../../core/async/backoff.ts';
import type { Call } from '../../../core/async/call.ts';
import type { Clock } from '../../../core/clock.ts';
import { describeUnknown, isKnownError } from '../../../core/errors.ts';
import type { Log } from '../../../core/log.ts';
import type { Connection } from './connection.ts';
import { listAll } from './list.ts';
import type { Send } from './request.ts';
import { pathOf, type ResourceKind, resources } from './resources.ts';
import { type SlimObject, SlimWatch } from './slim-watch.ts';

export interface InformerContext {
  readonly connection: Connection;
  readonly send: Send;
  readonly clock: Clock;
  readonly log: Log;
  readonly random: () => number;
  /** Called when the state of an informer may have changed. */
  readonly onChange: () => void;
  /** Without it, the cache has no size limit. */
  readonly limit?: CacheLimit | undefined;
}

export interface CacheLimit {
  /** The most objects of one kind. */
  readonly maxObjects: number;
  /** Called when a kind has more than `maxObjects` objects. It must stop the informer. */
  readonly onExceeded: (kind: ResourceKind) => void;
}

/** Reads and stores the objects of one kind. */
export interface ObjectHandler<T> {
  readonly kind: ResourceKind;
  /** Reduces an object to the summary that is cached. If this throws, the object is reported as a gap. */
  read(object: unknown): T;
  put(summary: T): void;
  remove(name: { readonly namespace: string; readonly name: string }): void;
}

/** For this long after a watch drops, the cache counts as only just interrupted. */
const interruptionMs = 3_000;

const restartBackoff: Backoff = { initialMs: 250, maxMs: 30_000, jitter: [0.5, 1.5] };

/**
 * Mirrors the objects of a kind for as long as the process runs. client-node's informer stops after a
 * connection reset, a failed list or a refused watch. This one is restarted, with a growing delay.
 */
export class SupervisedInformer<T> {
  readonly #context: InformerContext;
  readonly #handler: ObjectHandler<T>;
  readonly #informer: ListWatch<SlimObject<T>>;
  readonly #watch: SlimWatch<T>;
  readonly #stop = new AbortController();
  #listed = false;
  #permanent = false;
  #isDenied = false;
  readonly #unreadable = new Map<string, SlimObject<T>['metadata']>();
  #problem: string | undefined;
  #failures = 0;
  /** When a working watch last failed, on the monotonic clock. */
  #droppedAt = Number.NEGATIVE_INFINITY;
  #size = 0;
  #longestList = 0;
  #gotNoResponse = false;
  /** Aborting it ends the pause before the next attempt. Undefined if the informer isn't pausing. */
  #pause: AbortController | undefined;

  constructor(context: InformerContext, handler: ObjectHandler<T>) {
    this.#context = context;
    this.#handler = handler;
    const slim = (object: unknown) => this.#slim(object);
    this.#watch = new SlimWatch(context.connection, slim, {
      starting: () => this.#recover(true),
      connected: () => this.#recover(false),
      unanswered: () => {
        this.#problem = 'the API server isn’t responding';
      },
    });
    const call: Call = { signal: this.#stop.signal, requestId: 'cache' };
    const list = async () => {
      let count = 0;
      const read = (object: unknown) => {
        this.#longestList = Math.max(this.#longestList, ++count);
        return this.#fits(count) ? slim(object) : undefined;
      };
      const { items, resourceVersion } = await listAll(context.send, handler.kind, read, call);
      return { items, metadata: { resourceVersion } };
    };
    const delayFn = (ms: number): Promise<void> =>
      context.clock.sleep(ms, this.#stop.signal).catch(() => undefined);
    const path = pathOf({ kind: handler.kind });
    this.#informer = new ListWatch(path, this.#watch, list, false, undefined, undefined, { delayFn });
    this.#informer.on('add', (object) => {
      if (this.#fits(++this.#size)) this.#put(object);
    });
    this.#informer.on('update', (object) => this.#put(object));
    this.#informer.on('delete', (object) => {
      this.#size -= 1;
      this.#remove(object);
    });
    this.#informer.on('error', (error: unknown) => this.#fail(error));
  }

  start(): void {
    if (this.#stop.signal.aborted) return;
    this.#informer.start().catch((error: unknown) => this.#fail(error));
  }

  stop(): void {
    this.#stop.abort();
    this.#pause?.abort();
    this.#watch.close();
    void this.#informer.stop();
  }

  /**
   * Skips the pause before the next attempt, unless retrying won't help. Returns a function that tells whether that
   * attempt has ended, or undefined if none was started.
   */
  retryNow(): (() => boolean) | undefined {
    if (this.#pause === undefined || this.#permanent) return undefined;
    const failures = this.#failures;
    this.#pause.abort();
    return () => this.#failures !== failures;
  }

  /** Returns undefined if the cache leaves nothing out. */
  gap(): CacheGap | undefined {
    if (!this.#isDenied && this.#unreadable.size === 0) return undefined;
    return { kind: this.#handler.kind, isDenied: this.#isDenied, unreadable: [...this.#unreadable.values()] };
  }

  state(): InformerState {
    const isStarting = !this.#listed && this.#problem === undefined;
    return {
      kind: this.#handler.kind,
      listed: this.#listed,
      permanent: this.#permanent,
      isStarting,
      received: this.#longestList,
      gotNoResponse: this.#gotNoResponse,
      isInterrupted:
        this.#failures === 1 && this.#context.clock.monotonic() - this.#droppedAt < interruptionMs,
      problem: isStarting ? 'still loading' : this.#problem,
    };
  }

  /**
   * Records progress. `listing` is true when the list has arrived and the watch is about to start, and false when the
   * API server has accepted the watch.
   */
  #recover(listing: boolean): void {
    if (!this.#listed) {
      this.#context.log.info(
        { kind: this.#handler.kind, count: this.#informer.list().length },
        'cache filled',
      );
    }
    this.#listed = true;
    this.#permanent = false;
    if (!listing) {
      this.#failures = 0;
      this.#problem = undefined;
      this.#isDenied = false;
    }
    this.#context.onChange();
  }

  #fits(count: number): boolean {
    const { limit } = this.#context;
    if (limit === undefined || count <= limit.maxObjects) return true;
    if (!this.#stop.signal.aborted) limit.onExceeded(this.#handler.kind);
    return false;
  }

  #slim(object: unknown): SlimObject<T> | undefined {
    const meta = Meta.safeParse(object);
    if (!meta.success) return undefined;
    const { metadata } = meta.data;
    const { name, namespace } = metadata;
    try {
      return { metadata, summary: this.#handler.read(object) };
    } catch (error) {
      this.#context.log.warn(
        { kind: this.#handler.kind, namespace, name, reason: describeUnknown(error) },
        'unreadable object left out of the cache',
      );
      return { metadata };
    }
  }

  /**
   * Passes an object's summary to the handler. Errors are only logged, because an exception in an informer's event
   * handler would become an unhandled rejection.
   */
  #put({ summary, metadata }: SlimObject<T>): void {
    const key = `${metadata.namespace ?? ''}/${metadata.name}`;
    if (summary === undefined) {
      this.#remove({ metadata });
      this.#unreadable.set(key, metadata);
      return;
    }
    if (this.#unreadable.size > 0) this.#unreadable.delete(key);
    this.#logErrors(metadata.name, () => this.#handler.put(summary));
  }

  #remove({ metadata: { name, namespace = '' } }: SlimObject<T>): void {
    this.#unreadable.delete(`${namespace}/${name}`);
    this.#logErrors(name, () => this.#handler.remove({ namespace, name }));
  }

  #logErrors(name: string, work: () => void): void {
    try {
      work();
    } catch (error) {
      const reason = describeUnknown(error);
      this.#context.log.error({ kind: this.#handler.kind, name, reason }, 'object could not be cached');
    }
  }

  #fail(error: unknown): void {
    if (this.#stop.signal.aborted) return;
    const status = statusOf(error);
    if (status === 401) this.#context.connection.forgetToken();
    // Keep `permanent` set during an outage of the API server, because an outage says nothing about whether a missing
    // kind has been installed since.
    const isAnswer = status !== undefined && status !== 429 && status < 500;
    if (isAnswer || !this.#permanent) this.#permanent = status === 403 || status === 404;
    this.#recordFailure(describeProblem(this.#handler.kind, error, status), status);
    this.#gotNoResponse = hasNoResponse(error);
    this.#context.onChange();
    const delayMs = backoff(restartBackoff, this.#failures - 1, this.#context.random);
    const fields = {
      kind: this.#handler.kind,
      attempt: this.#failures,
      status,
      reason: describeUnknown(error),
    };
    // A 404 means that the CRD isn't installed, which is normal for an optional integration such as Flux.
    const firstLevel = status === 404 ? 'info' : 'warn';
    this.#context.log[this.#failures === 1 ? firstLevel : 'debug'](fields, 'watch ended; restarting it');
    void this.#startAfter(delayMs);
  }

  #recordFailure(problem: string, status: number | undefined): void {
    if (status === 403 || status === 404) this.#isDenied = status === 403;
    if (this.#listed && this.#problem === undefined) this.#droppedAt = this.#context.clock.monotonic();
    this.#problem = problem;
    this.#failures += 1;
  }

  async #startAfter(milliseconds: number): Promise<void> {
    // If a restart is already scheduled, don't schedule a second one.
    if (this.#pause !== undefined || this.#stop.signal.aborted) return;
    const pause = new AbortController();
    this.#pause = pause;
    await this.#context.clock.sleep(milliseconds, pause.signal).catch(() => undefined);
    this.#pause = undefined;
    this.start();
  }
}

/** The objects of one kind that are missing from a cache that otherwise works. */
export interface CacheGap {
  readonly kind: ResourceKind;
  /** Whether the bot lacks permission to list or watch the kind. */
  readonly isDenied: boolean;
  readonly unreadable: readonly { readonly namespace?: string; readonly name: string }[];
}

export interface InformerState {
  readonly kind: ResourceKind;
  /** Whether the cache has been filled at least once. */
  readonly listed: boolean;
  /** Whether retrying won't help, because the cluster doesn't have the kind or the bot lacks permission to list it. */
  readonly permanent: boolean;
  /** True until the first list arrives or fails. */
  readonly isStarting: boolean;
  /** The most objects that one list has delivered so far. A list that keeps starting over doesn't raise it. */
  readonly received: number;
  /** Whether the latest failure was a request without a response, such as a refused connection. */
  readonly gotNoResponse: boolean;
  /** Whether the watch worked until a moment ago, and the first attempt to restart it hasn't ended. */
  readonly isInterrupted: boolean;
  /** A description of the current problem, if there is one. */
  readonly problem?: string;
}

const Meta = z.compile(
  z.object({
    metadata: z.object({
      name: z.string(),
      namespace: z.string().optional(),
      resourceVersion: z.string().optional(),
    }),
  }),
);

function statusOf(error: unknown): number | undefined {
  if (isKnownError(error)) return error.status;
  const status = error instanceof Error && 'statusCode' in error ? error.statusCode : undefined;
  return typeof status === 'number' ? status : undefined;
}

function hasNoResponse(error: unknown): boolean {
  return isKnownError(error, 'kubernetes-unreachable') && error.status === undefined;
}

function describeProblem(kind: ResourceKind, error: unknown, status: number | undefined): string {
  if (isKnownError(error)) return error.problem;
  if (status === 403)
    return `the bot’s ServiceAccount doesn’t have permission to watch ${resources[kind].plural}`;
  return status === undefined
    ? 'the connection to the API server was lost'
    : `the API server refused a watch request with HTTP ${status}`;
}
