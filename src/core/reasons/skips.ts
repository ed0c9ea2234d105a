/** Why the bot didn't sync an ExternalSecret or restart a workload that it could otherwise update. */

import { z } from 'zod';
import { shortDuration } from '../time.ts';
import { clauseOf } from './phrase.ts';
import { phraseIn, type ReasonIn, schemaOfReasons, withParameters } from './table.ts';

const cluster = z.string().optional();

const causes = {
  'no-restart-flag': 'this command ran with restarts turned off',
  'last-copies': 'running pods may have the only copy of a value',
  'losses-unreadable': 'Chatelaine couldn’t read its record of lost data',
  'not-permitted': withParameters(
    { namespace: z.string() },
    ({ namespace }) => `you don’t have permission in ${namespace}`,
  ),
  /** `problem` is the result of the admission policy's check. */
  'policy-not-enforced': withParameters({ problem: z.string() }, ({ problem }) => problem),
  'secret-not-synced': { its: 'Secret has not synced the new version' },
  'database-not-updated': { its: 'database may still have the old password' },
  'server-not-restarted': { its: 'server may still have the old value' },
  'budget-used-up': withParameters(
    { workload: z.string() },
    ({ workload }) => `${workload} is down or still restarting, and they share a PodDisruptionBudget`,
  ),
  'restart-would-revert': 'Argo CD’s self-heal would revert the restart',
  /** `key` is absent if the requester may not read its path. */
  'other-key-unapplied': withParameters(
    { key: z.string().optional() },
    ({ key = 'value of another key' }) =>
      `it would also get the new ${key}, which the server doesn’t have yet`,
  ),
  'secret-orphaned': withParameters(
    { secret: z.string() },
    ({ secret }) => `it needs Secret ${secret}, whose ExternalSecret is gone. Restore that in Git first`,
  ),
  'login-refused': 'the new value was refused',
  'login-unconfirmed': 'the server wasn’t seen to accept the new value',
  'earlier-cluster-failed': withParameters(
    { cluster },
    (cause) => `the rollout didn’t finish in cluster ${cause.cluster}, which is updated first`,
  ),
  'other-cluster-named': withParameters(
    { cluster },
    (cause) => `the command was limited to cluster ${cause.cluster}`,
  ),
};

export type SkipCause = ReasonIn<typeof causes>;

const SkipCause = schemaOfReasons(causes);

/** `refreshInterval` is set if External Secrets will sync by itself. */
const Skip = z.object({ cause: SkipCause, refreshInterval: z.string().optional() });

/** Returns the clause that follows "because". */
export function describeSkipCause({ cause, refreshInterval }: z.infer<typeof Skip>): string {
  const refresh =
    refreshInterval === undefined
      ? ''
      : `. External Secrets will still refresh from Vault within ${shortDuration(refreshInterval)}`;
  return `${clauseOf(phraseIn(causes, cause))}${refresh}`;
}

export const skipReasons = {
  'sync-skipped': withParameters(Skip.shape, (reason) => ({
    text: `no sync was requested because ${describeSkipCause(reason)}`,
    named: (names) => `Chatelaine didn’t sync ${names} because ${describeSkipCause(reason)}`,
  })),
  'restart-skipped': withParameters({ cause: SkipCause }, (reason) => ({
    was: `not restarted because ${describeSkipCause(reason)}`,
  })),
  'reconcile-skipped': withParameters({ cause: SkipCause }, (reason) => ({
    was: `not reconciled because ${describeSkipCause(reason)}`,
  })),
};
