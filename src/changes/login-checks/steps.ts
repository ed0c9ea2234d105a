/** Runs a delivery's login checks. Each function is safe to repeat, and repeats no login. */

import { isRecoverableOrFrozen } from '../../core/async/interruption.ts';
import { poll } from '../../core/async/poll.ts';
import { settleAll } from '../../core/async/promises.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import { locate, noFocus } from '../../core/names/locate.ts';
import { isReconciled } from '../../core/ports/workloads.ts';
import type { SkipCause } from '../../core/reasons/skips.ts';
import type { StepContext } from '../../engine/operation.ts';
import { loginChecksAt } from '../../keys/selection/login-checks.ts';
import { recordLoginTests, type TestedLogin } from '../../keys/state/record.ts';
import { otherHolder } from '../delivery/inventory.ts';
import { isWaived, loginHolder } from '../delivery/logins/holders.ts';
import type { LoginCheckProgress } from '../delivery/logins/state.ts';
import { skipRestart } from '../delivery/plan/restart-decision.ts';
import { type DeliveryState, isUnfinished, isUpToDate } from '../delivery/state.ts';
import { runLoginJob } from './job.ts';
import { maxRefusals, refusalsAfter } from './lockout.ts';

type Context = StepContext<DeliveryState>;

const pollMs = 100;

const recordTimeoutMs = 20_000;

/** Tests the value that is about to be replaced, so that a broken check isn't blamed on the new one. */
export async function testOldValue(context: Context): Promise<void> {
  const isDue = ({ testsBefore, before }: LoginCheckProgress): boolean =>
    testsBefore === true && before === undefined;
  await forEachCheck(context, isDue, async (check) => {
    const { answer = 'not-run' } = await logIn(
      context,
      { ...check, version: check.version - 1, control: undefined },
      'before',
    );
    if (answer !== 'refused') return { before: answer };
    // The new value is tried alone first, because a third refusal would exceed the limit.
    const { control = 'made-up', nextControls = [], isOldUnproven, version } = check;
    const later = [control, ...nextControls].filter(
      (each) => each !== 'made-up' && !(isOldUnproven && each === version - 1),
    );
    return { before: answer, refusals: 1, control: undefined, nextControls: later };
  });
}

/** Tests a value that its server should already have. A refusal skips the whole delivery. */
export async function testBeforeSync(context: Context): Promise<void> {
  await test(context, ({ testsFirst }) => testsFirst === true, 'first');
  const { loginChecks = [] } = context.state;
  if (loginChecks.some(({ testsFirst, answer }) => testsFirst && answer === 'refused'))
    await holdBack(context);
}

/** Tests a value that its server gets from a Secret, without a restart. Skips the clients' restarts unless it works. */
export async function testBeforeRestarts(context: Context): Promise<void> {
  if (!context.state.readers.every(isUpToDate)) return;
  await test(context, ({ holdsClients }) => holdsClients === true, 'synced');
  await forEachCheck(context, mayBeApplied, async (check) => {
    await context.clock.sleep(operatorDelayMs, context.call.signal);
    const { control = 'made-up', nextControls = [] } = check;
    const alone = { ...check, control: undefined, nextControls: [control, ...nextControls] };
    const again = await tryControls(context, alone, 'applied');
    return again.answer === 'accepted' ? again : { refusals: again.refusals };
  });
  const held = context.state.loginChecks?.find(mustHoldClients);
  if (held !== undefined)
    await holdBack(context, held.answer === 'refused' ? 'login-refused' : 'login-unconfirmed');
}

/** Tests the remaining values once their pods are ready, so that the settle time covers the test. Records all results. */
export async function testDuringRestarts(context: Context, restarts: Promise<void>): Promise<void> {
  if (context.state.loginChecks === undefined) return;
  let hasEnded = false;
  const end = (): void => {
    hasEnded = true;
  };
  void restarts.then(end, end);
  await poll(context, { intervalMs: pollMs }, () => hasEnded || isDelivered(context.state) || undefined);
  if (isDelivered(context.state)) await test(context, () => true, 'ready');
  await restarts;
  // A pod without a probe is ready before its server listens. No login was refused, so another try does no harm.
  if (isDelivered(context.state))
    await forEachCheck(context, isUnreached, async () => ({ state: 'waiting' }));
  if (isDelivered(context.state)) await test(context, () => true, 'settled');
  await forEachCheck(context, isUnfinished, async () => ({ state: 'skipped' }));
  await record(context);
}

/** How long an operator that the bot doesn't know gets to give the server the Secret's new value. */
const operatorDelayMs = 10_000;

function mayBeApplied({ holdsClients, answer, refusals = 0, ...check }: LoginCheckProgress): boolean {
  return holdsClients === true && answer === 'refused' && refusals < (check.maxRefusals ?? maxRefusals);
}

/** A sync only holds its restarts after a refusal that counts. Otherwise, a broken check would keep them from ever running. */
function mustHoldClients(check: LoginCheckProgress): boolean {
  if (check.holdsClients !== true || check.answer === 'accepted') return false;
  return check.testsBefore === true || check.isEntered === true || check.old === 'accepted';
}

function isUnreached({ answer, testsFirst }: LoginCheckProgress): boolean {
  return answer === 'unreachable' && testsFirst !== true;
}

/** Whether the server should have the value, as far as the bot delivers it. Until then, a login would be refused. */
function isDelivered({ readers, databaseUsers, consumers }: DeliveryState): boolean {
  return (
    readers.every(isUpToDate) &&
    databaseUsers.every(({ state }) => state === 'set' || state === 'unverifiable') &&
    consumers.every(({ by, state, outdated, reason }) => {
      if (by === 'nobody') return outdated !== true;
      return (
        state === 'ready' ||
        (state === 'working' && reason?.code === 'settling' && !reason.terminating?.length)
      );
    })
  );
}

/** Whether the server may be something whose value the bot can't follow. A Service's name narrows that down. */
function mayBeLoading(state: DeliveryState, { server }: LoginCheckProgress): boolean {
  const { readers, databaseUsers, consumers, others = [] } = state;
  const named = /^[^.]+\.([^.:]+)(?:\.svc\b.*|:\d+)?$/.exec(server)?.[1];
  const isNamed = (namespace: string): boolean => locate(noFocus, { namespace }).namespace === named;
  const isKnown = consumers.some(({ namespace }) => isNamed(namespace));
  return [
    ...[...readers, ...databaseUsers].filter((each) => each.state === 'unverifiable'),
    ...consumers.filter(({ by, uses }) => by === 'nobody' && uses.includes('volume')),
    ...consumers.flatMap(({ kind }) => (isReconciled(kind) ? { namespace: undefined } : [])),
    ...others.filter((each) => otherHolder(each).state !== 'unaffected'),
  ].some(({ namespace }) => !isKnown || namespace === undefined || isNamed(namespace));
}

function test(
  context: Context,
  isDue: (check: LoginCheckProgress) => boolean,
  moment: string,
): Promise<void> {
  return forEachCheck(
    context,
    (check) => isUnfinished(check) && isDue(check),
    async (check, show) => {
      show({ state: 'working' });
      const tested = await tryControls(context, check, moment);
      const isLoading =
        !(check.isExternal ?? check.testsFirst ?? check.holdsClients) && mayBeLoading(context.state, check);
      return {
        ...tested,
        state: 'done',
        testedAt: context.clock.now(),
        ...(isLoading && { mayBeLoading: true }),
      };
    },
  );
}

/** Goes on to the next control while the new value is accepted, and the last control was refused. */
async function tryControls(
  context: Context,
  check: LoginCheckProgress,
  moment: string,
): Promise<LoginCheckProgress> {
  const { control, nextControls: [next, ...nextControls] = [], refusedControls = [] } = check;
  const { answer, old, error } = await logIn(context, check, moment);
  const refusals = (check.refusals ?? 0) + countRefusals({ answer, old, control });
  const tested = { ...check, answer, old, error, refusals };
  if (next === undefined || !mayGoOn(tested)) return tested;
  const refused = typeof control === 'number' ? [...refusedControls, control] : refusedControls;
  return tryControls(context, { ...tested, control: next, nextControls, refusedControls: refused }, moment);
}

function mayGoOn({ answer, old = 'refused', refusals = 0, ...check }: LoginCheckProgress): boolean {
  return answer === 'accepted' && old === 'refused' && refusals < (check.maxRefusals ?? maxRefusals);
}

/** The worker only reports an accepted value once a control, or else a made-up value, was refused. */
function countRefusals({ answer, old, control }: Partial<LoginCheckProgress>): number {
  if (answer === 'accepted') return control === undefined ? 0 : 1;
  if (answer === 'inconsistent') return 2;
  return Number(answer === 'refused') + Number(old === 'refused');
}

async function logIn(
  context: Context,
  { path, key, version, control }: LoginCheckProgress,
  moment: string,
): Promise<Pick<LoginCheckProgress, 'answer' | 'old' | 'error'>> {
  const request = { id: `${context.id} ${moment}`, action: 'test', path, key, version, control } as const;
  const { results, error } = await runLoginJob(context, request);
  return error === undefined ? { answer: results[0]?.answer ?? 'not-run', old: results[0]?.old } : { error };
}

type Change = Partial<LoginCheckProgress>;

async function forEachCheck(
  context: Context,
  isDue: (check: LoginCheckProgress) => boolean,
  work: (check: LoginCheckProgress, show: (change: Change) => void) => Promise<Change>,
): Promise<void> {
  await settleAll(
    (context.state.loginChecks ?? []).map(async (check, index) => {
      const show = (change: Change): void =>
        context.update({
          loginChecks: context.state.loginChecks?.map((each, at) =>
            at === index ? { ...each, ...change } : each,
          ),
        });
      if (isDue(check)) show(await work(check, show));
    }),
  );
}

/** Keeps a value that its server has refused away from the workloads. */
export function holdBack(
  context: Context,
  code: 'login-refused' | 'login-unconfirmed' = 'login-refused',
): Promise<void> {
  const { readers, consumers, databaseUsers } = context.state;
  const cause: SkipCause = { code };
  const skipped = { state: 'skipped', reason: { code: 'sync-skipped', cause } } as const;
  return context.save({
    readers: readers.map((each) => (isUnfinished(each) ? { ...each, ...skipped } : each)),
    databaseUsers: databaseUsers.map((each) => (isUnfinished(each) ? { ...each, ...skipped } : each)),
    consumers: consumers.map((each) => (isUnfinished(each) ? skipRestart(each, cause) : each)),
  });
}

/** After most errors, the daily test records the next result. Full metadata stays full, so the card reports that. */
async function record(context: Context): Promise<void> {
  const { clock, vault, worker, state } = context;
  for (const [path, all] of Map.groupBy(state.loginChecks ?? [], (each) => each.path)) {
    const tests = all.flatMap((each) => testedLogin(context, each) ?? []);
    if (tests.length === 0) continue;
    const call = context.within(recordTimeoutMs);
    try {
      await retryWhileUnavailable(clock, call, () => recordLoginTests({ vault, worker, call }, path, tests));
    } catch (error) {
      if (!isRecoverableOrFrozen(error, context.call)) throw error;
      context.log.warn({ operation: context.id, path, reason: error.problem }, 'login test not recorded');
      if (error.code === 'limit-reached')
        await forEachCheck(
          context,
          (each) => each.path === path,
          async () => ({ isMetadataFull: true }),
        );
    }
  }
}

function testedLogin(context: Context, progress: LoginCheckProgress): TestedLogin | undefined {
  const { path, key, version, control, answer, old, testedAt, refusedControls } = progress;
  const check = loginChecksAt(context, path).find((each) => each.key === key);
  if (!check || !answer || testedAt === undefined || (answer === 'refused' && progress.mayBeLoading))
    return undefined;
  // A recorded failure would make the next test a required one.
  if (isWaived(progress)) return undefined;
  const { state, reason } = loginHolder(progress);
  return {
    check,
    version,
    answer: reason.code === 'login-unknown' ? reason.doubt : answer,
    isAlone: control === undefined,
    old,
    oldVersion: typeof control === 'number' ? control : undefined,
    refusedVersions: refusedControls,
    refusals: refusalsAfter(check, progress),
    isConfirmed: state === 'verified',
    at: new Date(testedAt).toISOString(),
  };
}
