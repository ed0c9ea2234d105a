/** Counts the sequential round trips that a client needs. */

import { setImmediate } from 'node:timers/promises';
import type { HttpResponse, Request, Transport } from '../../src/adapters/clients/http.ts';

type Connections = Pick<Transport, 'send' | 'close'>;

interface Waiting {
  readonly request: Request;
  readonly answered: PromiseWithResolvers<HttpResponse>;
}

/**
 * Wraps a transport so that all pending requests are sent together and answered together. The number of rounds shows
 * how often the caller waited for the host, regardless of the machine's speed.
 */
export function sendInRounds(transport: Connections): {
  readonly transport: Connections;
  /** The requests of each round. */
  readonly rounds: (readonly Request[])[];
} {
  const waiting: Waiting[] = [];
  const rounds: Request[][] = [];
  let isRunning = false;

  async function run(): Promise<void> {
    isRunning = true;
    // Wait one turn of the event loop, so that concurrent requests join the same round.
    for (await setImmediate(); waiting.length > 0; await setImmediate()) {
      const round = waiting.splice(0);
      rounds.push(round.map(({ request }) => request));
      const outcomes = await Promise.allSettled(round.map(({ request }) => transport.send(request)));
      outcomes.forEach((outcome, index) => {
        const answered = round[index]?.answered;
        if (outcome.status === 'fulfilled') answered?.resolve(outcome.value);
        else answered?.reject(outcome.reason);
      });
    }
    isRunning = false;
  }

  return {
    transport: {
      send(request) {
        const answered = Promise.withResolvers<HttpResponse>();
        waiting.push({ request, answered });
        if (!isRunning) void run();
        return answered.promise;
      },
      close: () => transport.close(),
    },
    rounds,
  };
}
