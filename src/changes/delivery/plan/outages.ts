/** Tells the requester if External Secrets can't deliver a value right now. */

import type { Call } from '../../../core/async/call.ts';
import { formatObjectName, type ObjectName } from '../../../core/names/names.ts';
import type { SecretSync } from '../../../core/ports/secret-sync.ts';
import { describeSyncProblem, joinOutages, type SyncProblem } from '../../../core/ports/sync-health.ts';
import type { PlanContext } from './context.ts';

type Outages = readonly { readonly problem: SyncProblem; readonly names: ReadonlySet<string> }[];

/** A bulk rotation plans thousands of changes in one call, during which an outage can begin or end. */
const seen = new WeakMap<
  Call,
  { readonly port: SecretSync; readonly second: number; readonly outages: Outages }
>();

export function noteSyncOutages(
  { secretSync, call, clock, addNote }: Pick<PlanContext, 'secretSync' | 'call' | 'clock' | 'addNote'>,
  readers: readonly ObjectName[],
): void {
  if (addNote === undefined) return;
  const known = seen.get(call);
  const second = Math.floor(clock.monotonic() / 1000);
  const outages =
    known?.port === secretSync && known.second === second ? known.outages : readOutages(secretSync);
  seen.set(call, { port: secretSync, second, outages });
  for (const { problem, names } of outages)
    if (readers.some((each) => names.has(formatObjectName(each)))) noteSyncProblem(addNote, problem);
}

export function noteSyncProblem(addNote: PlanContext['addNote'], problem: SyncProblem): void {
  // A late refresh can be a queue or a wrong clock, so a forced sync may still work.
  addNote?.(problem.code === 'overdue' ? 'refreshes-late' : 'undeliverable', describeSyncProblem(problem));
}

function readOutages(secretSync: SecretSync): Outages {
  return joinOutages(secretSync.syncHealth()).map(({ problem, secrets }) => ({
    problem,
    names: new Set(secrets.map(formatObjectName)),
  }));
}
