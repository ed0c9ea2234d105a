/** Has the worker test checks and issuer entries, without changing any value. */

import { DailyLoginTest, type DailyTestOptions } from '../../../changes/login-checks/daily.ts';
import { type Call, within } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { exemptPermit, permitted } from '../../../core/permit.ts';
import type { IssuerEntry, WorkerTaskName } from '../../../core/ports/issuers.ts';
import type { LoginStatus } from '../../../core/ports/login-checks.ts';
import { type WorkerFailure, workerDeadlineMs } from '../../../core/ports/worker.ts';
import type { View } from '../../../engine/operation.ts';
import type { ConfiguredEntry, EntryResult } from './results.ts';

export interface Attempt {
  readonly options: DailyTestOptions;
  /** Differs for each attempt, so that it gets Jobs of its own. */
  readonly id: string;
  readonly call: Call;
}

type Results = readonly (readonly [ConfiguredEntry, EntryResult])[];

const maxConcurrentJobs = 3;

const works: EntryResult = { code: 'works' };

/** Starts with each CronJob's own test, which the doctor reports. `entries` must not be empty. */
export async function testEntries(attempt: Attempt, entries: readonly ConfiguredEntry[]): Promise<Results> {
  const byIssuer = Map.groupBy(entries, ({ entry }) => entry?.issuer);
  const [tested] = await Promise.all([
    mapConcurrently(byIssuer, maxConcurrentJobs, ([issuer, own]) =>
      issuer === undefined ? testChecks(attempt, own) : testIssuer(attempt, issuer, own),
    ),
    selfTest(attempt, entries, { kind: 'restore' }),
  ]);
  return tested.flat();
}

async function testChecks(attempt: Attempt, entries: readonly ConfiguredEntry[]): Promise<Results> {
  const shared = await selfTest(attempt, entries, { kind: 'logins' });
  // A policy may cover some of the paths.
  if (shared.code !== 'works' && reasonOf(shared) !== 'vault-denied')
    return entries.map((each) => [each, shared]);
  const byView = Map.groupBy(entries, ({ view }) => view);
  const results = await mapConcurrently(byView, 1, async ([view, own]) => {
    const checks = own.flatMap(({ check }) => check ?? []);
    const answers = await new DailyLoginTest(attempt.options, view).testNow(checks, attempt.id, attempt.call);
    return mapConcurrently(own, maxConcurrentJobs, async (each) => {
      const answer = each.check && answers.get(each.check);
      return [each, answer === undefined ? await explainUntested(attempt, each) : resultOf(answer)] as const;
    });
  });
  return results.flat();
}

function resultOf(answer: LoginStatus): EntryResult {
  return answer === 'accepted' ? works : { code: 'login', answer };
}

function explainUntested({ call }: Attempt, { view, check, entry }: ConfiguredEntry): Promise<EntryResult> {
  return orError(call, async () => {
    await view.vault.metadata((check ?? entry).path, call);
    return { code: 'postponed' };
  });
}

/** After these, every entry of the issuer would fail in the same way. */
const sharedReasons: readonly (WorkerFailure | undefined)[] = [
  'admin-missing',
  'image-pull',
  'issuer-tls',
  'issuer-unreachable',
  'timed-out',
  'unschedulable',
  'vault-login',
  'vault-sealed',
  'vault-unreachable',
];

/** The issuer's own test stops at the first failure, and may not have a new entry yet. So each entry also gets a Job. */
async function testIssuer(
  attempt: Attempt,
  issuer: string,
  entries: readonly ConfiguredEntry[],
): Promise<Results> {
  const shared = await selfTest(attempt, entries, { kind: 'issuer', issuer });
  const isShared = shared.code === 'error' || sharedReasons.includes(reasonOf(shared));
  return mapConcurrently(entries, 1, async (each) => [
    each,
    isShared || each.entry === undefined ? shared : await testEntry(attempt, each.view, each.entry),
  ]);
}

function testEntry({ id, call }: Attempt, { vault, worker }: View, entry: IssuerEntry): Promise<EntryResult> {
  return orError(call, async () => {
    const { currentVersion: current } = await vault.metadata(entry.path, call);
    const request = { action: 'check', id: `${id} ${entry.path}`, entry, current } as const;
    await worker?.issuers?.start(request, permitted(exemptPermit('issuer-upkeep'), call));
    const outcome = await within(call, workerDeadlineMs, 'testing an issuer', async (limited) =>
      worker?.issuers?.awaitOutcome(request, limited),
    );
    if (outcome?.state === 'done') return works;
    return { code: 'worker', reason: outcome && 'reason' in outcome ? outcome.reason : 'timed-out' };
  });
}

/** Every view has the same CronJobs. */
function selfTest(
  { id, call }: Attempt,
  [first]: readonly ConfiguredEntry[],
  task: WorkerTaskName,
): Promise<EntryResult> {
  return orError(call, async () => {
    const end = await within(call, workerDeadlineMs, 'testing the worker', async (limited) =>
      first?.view.worker?.selfTest?.(task, id, limited),
    );
    return end === 'succeeded' ? works : { code: 'worker', reason: end ?? 'invalid-request' };
  });
}

function reasonOf(result: EntryResult): WorkerFailure | undefined {
  return result.code === 'worker' ? result.reason : undefined;
}

function orError(call: Call, test: () => Promise<EntryResult>): Promise<EntryResult> {
  return attempt(call, test).recover(
    ({ code, problem, next }): EntryResult =>
      code === 'vault-missing' ? { code: 'no-path' } : { code: 'error', problem, next },
  );
}
