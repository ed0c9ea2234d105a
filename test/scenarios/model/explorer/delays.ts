/** Stalls the API server or pauses a pod, starting at one of the first pod's writes. */

import type { Call } from '../../../../src/core/async/call.ts';
import { readTimeoutMs } from '../../../../src/core/async/decision.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { intercept } from '../../../support/crash-injector.ts';
import { fault } from '../../../support/fake-vault.ts';
import { after, clock, outsidePods, pause } from './time.ts';

export type PodName = 'first' | 'successor';
export type PortName = 'leases' | 'cluster' | 'jobs' | 'vault' | 'surface';

export interface PortCall {
  readonly pod: PodName;
  readonly port: PortName;
  readonly method: string;
  readonly given: readonly unknown[];
}

const writes: Readonly<Record<PortName, readonly string[]>> = {
  leases: ['create', 'replace', 'remove'],
  cluster: ['forceSync', 'restart'],
  jobs: ['createJob'],
  vault: ['create', 'patch', 'annotate', 'deleteVersions'],
  surface: ['show', 'update', 'reply'],
};

export const isWrite = ({ port, method }: PortCall): boolean => writes[port].includes(method);

const isToApiServer = ({ port }: PortCall): boolean => port !== 'vault' && port !== 'surface';

/** The requests that each kind of delay holds. */
const kinds = {
  'the API server stalls': isToApiServer,
  'writes stall': (call: PortCall) => isToApiServer(call) && isWrite(call),
  'one pod’s requests stall': (call: PortCall) => isToApiServer(call) && call.pod === 'first',
  'the pod is paused': () => false,
  'the next read is paused': () => false,
};

const isPause = (delay: Delay | undefined): boolean => delay?.kind.endsWith('paused') === true;

/** The shipped default. */
export const leaseSeconds = 15;

/** The first makes a pod give up its journal before its Lease expires. After the second, any pod may take it. */
const lengthsInSeconds = [12, 40];

export interface Delay {
  readonly kind: keyof typeof kinds;
  readonly seconds: number;
  /** Counts from 1. A stall holds this write. A pause begins when its answer, or that of the next read, has arrived. */
  readonly write: number;
}

/** Only a pod that is held up alone, and for longer than its Lease lasts, may lose its work to another. */
export const mayCauseTakeover = (delay: Delay): boolean =>
  delay.seconds > leaseSeconds && (isPause(delay) || delay.kind === 'one pod’s requests stall');

/** A long wait renews the Lease many times. Only the renewals at its start and its end are delayed. */
export function delaysAmong(names: readonly string[]): Delay[] {
  const isInWait = (index: number): boolean =>
    [-3, -2, -1, 0, 1, 2, 3].every((offset) => names[index + offset] === 'leases replace');
  return [...names.keys()]
    .filter((index) => !isInWait(index))
    .flatMap((index) =>
      (Object.keys(kinds) as Delay['kind'][]).flatMap((kind) =>
        lengthsInSeconds.map((seconds) => ({ kind, seconds, write: index + 1 })),
      ),
    );
}

export const describeDelay = ({ kind, seconds, write }: Delay): string =>
  `[${kind} for ${seconds} s at write ${write}]`;

/** Splits the delay off a move's name. */
export function parseDelay(name: string): { readonly move: string; readonly delay?: Delay } {
  const [, move = '', kind = '', seconds, write] =
    /^(.+) \[(.+) for (\d+) s at write (\d+)\]$/.exec(name) ?? [];
  if (!(kind in kinds)) return { move: name };
  return { move, delay: { kind: kind as Delay['kind'], seconds: Number(seconds), write: Number(write) } };
}

/** As in the real client. */
const timeoutMsOf = (call: PortCall): number =>
  isWrite(call) ? 10_000 : readTimeoutMs(call.given.find(isCall) ?? {}, 10_000);

/** The cluster's other methods report a deadline in their result, so they just answer late. */
const singleRequests = ['forceSync', 'restart', 'pods', 'watchRollout', 'seenSecret'];

export interface CallObserver {
  onSent(call: PortCall): void;
  onDone(call: PortCall, answer: unknown): void;
}

/** Carries the calls of both pods during one move. */
export class DelayedCalls {
  /** The first pod's writes so far. */
  readonly writes: string[] = [];
  readonly #delay: Delay | undefined;
  readonly #observer: CallObserver;
  /** The mark of the last restart, by workload. */
  readonly #restartMarks = new Map<string, unknown>();
  #endsAt = 0;
  #end: Promise<void> | undefined;

  constructor(delay: Delay | undefined, observer: CallObserver) {
    this.#delay = delay;
    this.#observer = observer;
  }

  get isOver(): boolean {
    return clock.now() >= this.#endsAt;
  }

  through<Port extends object>(pod: PodName, port: PortName, target: Port): Port {
    return intercept(target, async (method, given, work) => {
      const call = { pod, port, method, given };
      const isRequest = port !== 'cluster' || singleRequests.includes(method);
      const signal = isRequest ? signalOf(call) : undefined;
      signal?.throwIfAborted();
      this.#observer.onSent(call);
      if (pod === 'first' && isWrite(call)) this.writes.push(`${port} ${method}`);
      if (pod === 'first') this.#beginIfDue(call);
      const isHeld = !this.isOver && kinds[this.#delay!.kind](call);
      const arrive = async () => {
        const checkPrecondition = this.#preconditionOf(call);
        if (isHeld) await this.#end;
        checkPrecondition();
        // A request that has arrived takes effect, even if its client has given up.
        const answer = await (isWrite(call) ? withoutAbort(target, call) : work());
        this.#observer.onDone(call, answer);
        return answer;
      };
      const answer = outsidePods(arrive);
      try {
        return await (isHeld && isRequest ? untilGivenUp(answer, call, signal) : answer);
      } finally {
        if (pod === 'first' && isPause(this.#delay) && !this.isOver) await this.#end;
      }
    });
  }

  /** The real client sends a restart with the workload's resourceVersion, so a late one can't replace a newer one. */
  #preconditionOf({ method, given: [workload, mark] }: PortCall): () => void {
    if (method !== 'restart') return () => undefined;
    const key = JSON.stringify(workload);
    const seen = this.#restartMarks.get(key);
    return () => {
      if (![seen, mark].includes(this.#restartMarks.get(key))) throw fault('kubernetes-conflict');
      this.#restartMarks.set(key, mark);
    };
  }

  /** The waiting answers come before the overdue timers, so no timer can warn the pod. */
  #beginIfDue(call: PortCall): void {
    if (this.#end !== undefined || this.writes.length !== this.#delay?.write) return;
    const { kind, seconds } = this.#delay;
    if (kind === 'the next read is paused' && isWrite(call)) return;
    this.#endsAt = clock.now() + seconds * 1000;
    this.#end = outsidePods(() => new Promise((resolve) => after(seconds * 1000, resolve)));
    if (isPause(this.#delay)) pause('first', this.#endsAt);
  }
}

const isCall = (given: unknown): given is Call =>
  (given as { signal?: unknown } | undefined)?.signal instanceof AbortSignal;

const signalOf = ({ given }: PortCall): AbortSignal | undefined => given.find(isCall)?.signal;

function withoutAbort(target: object, { method, given }: PortCall): unknown {
  const { signal } = new AbortController();
  return target[method](...given.map((each) => (isCall(each) ? { ...each, signal } : each)));
}

function untilGivenUp(answer: Promise<unknown>, call: PortCall, signal?: AbortSignal): Promise<unknown> {
  return new Promise((resolve, reject) => {
    answer.then(resolve, reject);
    signal?.addEventListener('abort', () => reject(signal.reason), { once: true });
    after(timeoutMsOf(call), () =>
      reject(
        new ChatelaineError({
          code: 'kubernetes-unreachable',
          activity: 'calling the API server',
          problem: 'the API server didn’t respond in time',
          state: isWrite(call) ? 'The change may have been made.' : 'Nothing was changed.',
          next: 'Try again.',
          outcomeUnknown: isWrite(call),
        }),
      ),
    );
  });
}
