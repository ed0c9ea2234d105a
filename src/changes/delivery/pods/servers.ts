/** Lets the clients of a delivery wait until its servers have restarted. */

import { type ConsumerProgress, formatWorkload, isUnfinished } from '../state.ts';

/** `interrupted` means that an error stopped a server's restart, so that the step has to be repeated. */
export type ServersOutcome = 'switched' | 'stale' | 'interrupted';

export class ServerRestarts {
  readonly #outcomes = new Map<string, PromiseWithResolvers<ServersOutcome>>();

  constructor(consumers: readonly ConsumerProgress[]) {
    for (const server of consumers.filter(({ isServer }) => isServer)) {
      this.#outcomes.set(formatWorkload(server), Promise.withResolvers());
      this.report(server);
    }
  }

  /** A restart by Reloader or Flux can't be delayed, so it is watched from the start. */
  mustWait({ isServer, by }: ConsumerProgress): boolean {
    return this.#outcomes.size > 0 && isServer !== true && by === 'bot';
  }

  /** Takes note of a workload's progress. A server's first outcome is final. */
  report(consumer: ConsumerProgress): void {
    const outcome = outcomeOf(consumer);
    if (outcome !== undefined) this.#outcomes.get(formatWorkload(consumer))?.resolve(outcome);
  }

  interrupt(consumer: ConsumerProgress): void {
    this.#outcomes.get(formatWorkload(consumer))?.resolve('interrupted');
  }

  async outcome(): Promise<ServersOutcome> {
    const all = await Promise.all([...this.#outcomes.values()].map(({ promise }) => promise));
    return (['interrupted', 'stale'] as const).find((each) => all.includes(each)) ?? 'switched';
  }
}

/** The clients don't wait for the settle time, because they are locked out as soon as the new pods serve. */
function outcomeOf(server: ConsumerProgress): ServersOutcome | undefined {
  const { by, state, outdated } = server;
  if (by === 'nobody') return outdated === true ? 'stale' : 'switched';
  if (state === 'gone' || hasSwitched(server)) return 'switched';
  return isUnfinished(server) ? undefined : 'stale';
}

/** Whether a restarted workload's new pods serve, even if they aren't verified yet. */
export function hasSwitched(consumer: ConsumerProgress): boolean {
  if (consumer.state === 'ready') return true;
  return isUnfinished(consumer) ? isServing(consumer) : servesUnverified(consumer);
}

/** Whether the wait ran out although new pods are ready. Those refuse every client that isn't restarted. */
function servesUnverified({ state, reason }: ConsumerProgress): boolean {
  return state === 'late' && (reason?.code === 'still-rolling-out' || reason?.code === 'pods-unreadable');
}

function isServing({ reason }: ConsumerProgress): boolean {
  return reason?.code === 'settling' || (reason?.code === 'old-pod-running' && reason.isTerminating);
}
