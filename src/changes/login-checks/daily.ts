/** Tests the current values once a day, and the replaced ones that are waiting to be revoked. */

import { type Call, withDeadline } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card } from '../../core/cards/card.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import { utcDate } from '../../core/expiry-date.ts';
import type { Log } from '../../core/log.ts';
import type { LoginCheck, LoginStatus, LoginTask } from '../../core/ports/login-checks.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { appNameOf } from '../../core/presets/app-names.ts';
import { lockoutOf } from '../../core/presets/presets.ts';
import { count } from '../../core/text.ts';
import { dayMs } from '../../core/time.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { CreateFreezeCheck, Fleet, View } from '../../engine/operation.ts';
import { mountViews } from '../../engine/views.ts';
import type { LoginTest } from '../../keys/metadata/login-tests.ts';
import { serverOf } from '../../keys/selection/login-checks.ts';
import type { KeyState } from '../../keys/state/assess.ts';
import { keyStateOf, setupOf } from '../../keys/state/read.ts';
import { recordLoginTests, type TestedLogin } from '../../keys/state/record.ts';
import { touchedByPath } from '../holders/touched-by-path.ts';
import { runLoginJob } from './job.ts';
import { hasOutlastedLock, maxRefusals, recentRefusals } from './lockout.ts';

export interface DailyTestOptions {
  readonly fleet: Fleet;
  readonly createFreezeCheck: (view: View) => CreateFreezeCheck;
  readonly clock: Clock;
  readonly log: Log;
  /** Absent if there is no channel for alerts. */
  readonly alert?: ((card: Card, call: Call) => Promise<unknown>) | undefined;
}

const hourMs = 60 * 60_000;

const maxConcurrentRequests = 16;

/** Returns no loop if no key has a check. */
export function dailyLoginTestLoops(options: DailyTestOptions, isLeader: () => boolean): readonly Loop[] {
  return mountViews(options.fleet)
    .filter(({ worker }) => worker?.logins !== undefined)
    .map((view) => {
      const test = new DailyLoginTest(options, view);
      const task = { name: 'daily login tests', everyMs: hourMs / 4, timeoutMs: hourMs, isLeader };
      return everyWhileLeading(options, { ...task, work: (call) => test.run(call) });
    });
}

interface DueCheck {
  readonly check: LoginCheck;
  readonly metadata: SecretMetadata;
  readonly key: KeyState;
}

/** The daily test of one mount. */
export class DailyLoginTest {
  readonly #options: DailyTestOptions;
  readonly #view: View;
  /** This pod's own results. They keep a refused login from being repeated if it couldn't be recorded. */
  readonly #tested = new Map<LoginCheck, TestedLogin>();

  constructor(options: DailyTestOptions, view: View) {
    this.#options = options;
    this.#view = view;
  }

  /** Tests the checks that are due, with one Job. */
  async run(call: Call): Promise<void> {
    const all = await this.#read(this.#view.worker?.logins?.checks ?? [], call);
    const due = all.filter((each) => this.#isDue(each));
    const current = await this.#test(due, call);
    const refused = current.filter(({ answer }) => answer === 'refused');
    if (refused.length > 0)
      await this.#try(call, () => this.#options.alert?.(this.#alertCard(refused), call));
    await this.#record(current, call);
    for (const each of due)
      if (current.some(({ check, answer }) => check === each.check && answer === 'accepted'))
        await this.#testReplaced(each, call);
  }

  /** Tests these checks without waiting for their turn, and raises no alert. One that can't be tested now gets no answer. */
  async testNow(
    checks: readonly LoginCheck[],
    attempt: string,
    call: Call,
  ): Promise<ReadonlyMap<LoginCheck, LoginStatus>> {
    const all = await this.#read(checks, call);
    const due = all.filter((each) => this.#mayTest(each) && !mayLackValue(each.key));
    const current = await this.#test(due, call, attempt);
    await this.#record(current, call);
    return new Map(current.map(({ check, answer }) => [check, answer]));
  }

  /** Returns the tests that are worth recording. */
  async #test(wanted: readonly DueCheck[], call: Call, attempt?: string): Promise<readonly TestedLogin[]> {
    const { clock, log } = this.#options;
    const { checks = [] } = this.#view.worker?.logins ?? {};
    const due = await this.#withoutFrozen(wanted, call);
    if (due.length === 0) return [];
    const skip = checks.filter((check) => due.every((each) => each.check !== check));
    const { results, error } = await this.#runJob(due, { action: 'test-all', skip }, call, attempt);
    if (error !== undefined) log.warn({ reason: error }, 'daily login test not run');
    const now = clock.now();
    const tests = due.map((each): TestedLogin => {
      const { check, metadata, key } = each;
      const result = results.find(({ path, key: name }) => path === check.path && name === check.key);
      const { answer: given = 'not-run' } = result ?? {};
      // This test tries no made-up value, so it can't show that such a check has been repaired.
      const answer =
        given === 'accepted' && key.test?.answer === 'accepts-anything' ? key.test.answer : given;
      const mayBeLocked =
        lockoutOf(check.type) !== undefined && !hasOutlastedLock(check, this.#lastTest(each), now);
      return {
        check,
        version: metadata.currentVersion,
        answer: answer === 'refused' && mayBeLocked ? 'locked' : answer,
        refusals: recentRefusals(check, key, now) + Number(answer === 'refused'),
        isConfirmed: key.isVendor && answer === 'accepted',
        at: new Date(now).toISOString(),
      };
    });
    for (const test of tests) this.#tested.set(test.check, test);
    const telling = tests.filter(
      ({ answer }, index) => answer === 'accepted' || !mayLackValue(due[index]?.key),
    );
    return this.#withoutChanged(telling, call);
  }

  async #read(checks: readonly LoginCheck[], call: Call): Promise<readonly DueCheck[]> {
    const byPath = [...Map.groupBy(checks, ({ path }) => path)];
    const all = await mapConcurrently(byPath, maxConcurrentRequests, async ([path, own]) => {
      const metadata = await this.#try(call, () => this.#view.vault.metadata(path, call));
      return metadata === undefined
        ? []
        : own.map((check) => ({
            check,
            metadata,
            key: keyStateOf(setupOf(this.#view, path), metadata, check.key),
          }));
    });
    return all.flat();
  }

  #isDue(due: DueCheck): boolean {
    if (!this.#mayTest(due)) return false;
    const now = this.#options.clock.now();
    const last = this.#lastTest(due);
    if (last === undefined || hasOutlastedLock(due.check, last, now)) return true;
    return last.answer !== 'refused' && now - Date.parse(last.at) >= dayMs;
  }

  #mayTest(due: DueCheck): boolean {
    const { check, metadata, key } = due;
    const now = this.#options.clock.now();
    if (recentRefusals(check, key, now) >= maxRefusals) return false;
    if (hasOutlastedLock(check, this.#lastTest(due), now)) return true;
    const writtenAt = Date.parse(metadata.versions.at(-1)?.createdTime ?? '');
    return !(now - writtenAt < hourMs && !key.isDelivered && metadata.currentVersion > 1);
  }

  #lastTest({ check, metadata, key }: DueCheck): LoginTest | undefined {
    const own = this.#tested.get(check);
    return [key.test, own?.version === metadata.currentVersion ? own : undefined]
      .filter((each) => each !== undefined)
      .toSorted((a, b) => Date.parse(b.at) - Date.parse(a.at))[0];
  }

  /** A freeze stops the write of a result, so its keys aren't tested. */
  async #withoutFrozen(due: readonly DueCheck[], call: Call): Promise<readonly DueCheck[]> {
    const view = this.#view;
    const isFrozen = async (checks: readonly DueCheck[]): Promise<boolean> => {
      const touches = (): readonly string[] => checks.flatMap(({ check }) => touchedByPath(view, check.path));
      try {
        await this.#options
          .createFreezeCheck(view)(touches, () => undefined, view)
          .pass(call);
        return false;
      } catch (error) {
        if (!isKnownError(error, 'frozen', 'data-lost')) throw error;
        return true;
      }
    };
    if (due.length === 0 || !(await isFrozen(due))) return due;
    const frozen = await mapConcurrently(due, maxConcurrentRequests, (each) => isFrozen([each]));
    return due.filter((_each, index) => !frozen[index]);
  }

  /** The worker may have read a version that was written meanwhile, and that the server can't have had yet. */
  async #withoutChanged(tests: readonly TestedLogin[], call: Call): Promise<readonly TestedLogin[]> {
    const kept = await mapConcurrently(tests, maxConcurrentRequests, async (test) => {
      if (test.answer !== 'refused') return [test];
      const metadata = await this.#try(call, () => this.#view.vault.metadata(test.check.path, call));
      return (metadata?.currentVersion ?? test.version) === test.version ? [test] : [];
    });
    return kept.flat();
  }

  async #testReplaced(due: DueCheck, call: Call): Promise<void> {
    const { check, metadata } = due;
    const { path, key } = check;
    const version = metadata.currentVersion;
    // Each test costs one refused login, so the values take turns.
    const { awaitingRefusal: all } = due.key;
    const now = this.#options.clock.now();
    const first = Math.floor(now / dayMs) % all.length;
    const today = [...all.slice(first), ...all.slice(0, first)].slice(0, maxRefusals);
    for (const [index, control] of today.entries()) {
      const [result] = (await this.#runJob([due], { action: 'test', path, key, version, control }, call))
        .results;
      if (result?.answer !== 'accepted') return;
      const at = new Date(this.#options.clock.now()).toISOString();
      await this.#record(
        [
          {
            check,
            version,
            answer: result.answer,
            old: result.old,
            oldVersion: control,
            refusals: recentRefusals(check, due.key, now) + index + 1,
            at,
          },
        ],
        call,
      );
    }
  }

  /** A leader that takes over on the same day makes the same request, and so finds the Job's results. */
  #runJob(
    due: readonly DueCheck[],
    request: LoginTask,
    call: Call,
    attempt?: string,
  ): ReturnType<typeof runLoginJob> {
    const { clock } = this.#options;
    const id = [attempt ?? utcDate(clock.now()), ...due.map(identifyTest)].join(' ');
    const within = (milliseconds: number): Call => ({
      ...call,
      signal: withDeadline(call.signal, milliseconds, 'testing logins').signal,
    });
    return runLoginJob({ worker: this.#view.worker, clock, call, within }, { ...request, id });
  }

  async #record(tests: readonly TestedLogin[], call: Call): Promise<void> {
    const { vault, worker } = this.#view;
    const byPath = [...Map.groupBy(tests, ({ check }) => check.path)];
    await mapConcurrently(byPath, maxConcurrentRequests, ([path, own]) =>
      this.#try(call, () => recordLoginTests({ vault, worker, call }, path, own)),
    );
  }

  #alertCard(refused: readonly TestedLogin[]): Card {
    const { mount } = this.#view.vault;
    const more = refused.length - maxAlertLines;
    return {
      state: 'failure',
      title: `The daily login test found ${count(refused.length, 'refused value')}`,
      lines: [
        ...refused
          .slice(0, maxAlertLines)
          .map(
            ({ check }) =>
              `${appNameOf(check.type) ?? serverOf(check)} refuses ${check.key} in ${mount}/${check.path}.`,
          ),
        ...(more > 0 ? [`And ${more} more.`] : []),
        'The value may have been revoked, or changed in the app. It won’t be tested again until you change or sync it.',
      ],
      actions: [{ label: 'Show the to-do list', command: botCommand('secret todo') }],
    };
  }

  /** One path's error doesn't stop the others. */
  #try<T>(call: Call, work: () => Promise<T> | undefined): Promise<T | undefined> {
    return attempt<T | undefined>(call, work).recover((error) => {
      this.#options.log.warn({ code: error.code, reason: error.problem }, 'daily login test incomplete');
      return undefined;
    });
  }
}

const maxAlertLines = 10;

/** Whether the bot's last write hasn't reached the server, as far as the bot knows. A refusal is then no news. */
function mayLackValue(key: KeyState | undefined): boolean {
  return (
    key !== undefined && key.isUnconfirmed && !key.isDelivered && !key.isVendor && key.test === undefined
  );
}

/** An edit of the check, or the test after a lock, needs a Job of its own. */
function identifyTest({ check, metadata, key }: DueCheck): string {
  return [
    metadata.currentVersion,
    check.url,
    check.user,
    check.details,
    key.test?.answer === 'locked',
  ].join();
}
