/** The stored count of short restarts of Vault's nodes, and what to say about a node that keeps restarting. */

import { z } from 'zod';
import type { Text } from '../../core/cards/card.ts';
import { shell } from '../../core/cards/shell-command.ts';
import { podTarget } from '../../core/ports/vault.ts';
import { dayMs } from '../../core/time.ts';
import { incidentFields, timestamp } from './incident.ts';

export const maxRestarts = 100;

/** `at` is when the node went down. */
const Restart = z.strictObject({ node: z.string().max(253), at: timestamp });

export type Restart = z.infer<typeof Restart>;

/** Has the fields of the node's latest restart. */
const RestartLoop = Restart.extend({ ...incidentFields, restarts: z.int() });

export type RestartLoop = z.infer<typeof RestartLoop>;

const RestartState = z.strictObject({
  last: z.int().min(0),
  incidents: z.array(RestartLoop).max(maxRestarts),
  /** The last day's restarts of the nodes that aren't in a loop. */
  restarts: z.array(Restart).max(maxRestarts),
});

export type RestartState = z.infer<typeof RestartState>;

const empty: RestartState = { last: 0, incidents: [], restarts: [] };

export const restartRecord = { name: 'optional-incident-restarts', schema: RestartState, empty };

export function isWithinDay({ at }: Restart, now: number): boolean {
  return Math.abs(now - Date.parse(at)) < dayMs;
}

/** Also checks the time, because nothing ends an incident once the alerts are turned off. */
export function openLoops({ incidents }: RestartState, now: number): readonly RestartLoop[] {
  return incidents.filter((each) => each.endedAt === undefined && isWithinDay(each, now));
}

export function loopLines({ node, restarts, since, at }: RestartLoop, address = ''): readonly Text[] {
  const pod = podTarget(address);
  // kubectl also takes the start of a name, and a Service's pods normally share its first word.
  const name = pod?.name.replace(/^svc\/([^-]+).*/, '$1') ?? '';
  return [
    [
      `${node} was briefly down or sealed ${restarts} times, first `,
      { time: since },
      ' and last ',
      { time: at },
      '.',
    ],
    pod === undefined
      ? 'To see why, check its log, and whether it runs out of memory.'
      : ['To see why, look for “Last State”: ', shell`kubectl describe pod -n ${pod.namespace} ${name}`],
    // The record doesn't say whether the bot could see the pods.
    'If these restarts were planned, such as for upgrades, you can ignore them.',
  ];
}
