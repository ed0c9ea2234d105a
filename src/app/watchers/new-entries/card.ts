/** The message that says which new checks and issuer entries work. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Card, formatMarkup, type Text } from '../../../core/cards/card.ts';
import { listSome } from '../../../core/ports/doctor.ts';
import { describeWorkerFailure } from '../../../core/ports/worker.ts';
import { adviceForLogin, adviceForWorker } from '../../../core/ports/worker-advice.ts';
import { describeLoginDoubt } from '../../../core/reasons/login-checks.ts';
import { count } from '../../../core/text.ts';
import { serverOf } from '../../../keys/selection/login-checks.ts';
import { type ConfiguredEntry, type EntryResult, hasFailed, isWorthRetrying } from './results.ts';

const maxProblems = 20;

const maxNames = 10;

export function newEntriesCard(results: ReadonlyMap<ConfiguredEntry, EntryResult>, willRetry: boolean): Card {
  const working = [...results].flatMap(([each, { code }]) => (code === 'works' ? each : []));
  const failing = [...results].filter(([, { code }]) => code !== 'works');
  const problems = [...Map.groupBy(failing, ([each, result]) => describeProblem(each, result))].map(
    ([problem, same]) => `✗ ${namesOf(same.map(([each]) => each))}: ${problem}`,
  );
  const retries = willRetry && failing.some(([, result]) => isWorthRetrying(result));
  const all = `${results.size} new or changed ${results.size === 1 ? 'entry' : 'entries'}`;
  const lines = [
    ...problems.slice(0, maxProblems),
    ...(problems.length > maxProblems
      ? [`And ${count(problems.length - maxProblems, 'more problem')}.`]
      : []),
    ...describeWorking(working),
    `No value was changed.${retries ? ' The bot will test again, and update this message.' : ''}`,
  ];
  return {
    state: failing.length === 0 ? 'info' : 'warning',
    title: `Tested ${all} for the worker: ${describeOutcome(failing.map(([, result]) => result))}`,
    lines: lines.map((line): Text => formatMarkup(line)),
    actions: failing.length === 0 ? [] : [{ label: 'Run the doctor', command: botCommand('vault doctor') }],
  };
}

function describeOutcome(open: readonly EntryResult[]): string {
  const failed = open.filter(hasFailed).length;
  const parts = [
    ...(failed > 0 ? [`${failed} failed`] : []),
    ...(open.length > failed ? [`${open.length - failed} postponed`] : []),
  ];
  return parts.join(', ') || 'no problems';
}

function describeWorking(working: readonly ConfiguredEntry[]): readonly string[] {
  const checks = working.filter(({ check }) => check !== undefined);
  const entries = working.filter(({ entry }) => entry !== undefined);
  return [
    ...(checks.length === 0 ? [] : [`✓ Accepted by the server: ${namesOf(checks)}`]),
    ...(entries.length === 0 ? [] : [`✓ The issuer is ready: ${namesOf(entries)}`]),
  ];
}

function namesOf(entries: readonly ConfiguredEntry[]): string {
  const names = entries.map(
    ({ view, check, entry }) =>
      `\`${check?.key ?? entry?.secretKey}\` in ${view.vault.mount}/${(check ?? entry).path}`,
  );
  return listSome(names, maxNames);
}

/** Entries with the same text share a line. */
function describeProblem({ check, entry }: ConfiguredEntry, result: EntryResult): string {
  const subject = entry === undefined ? 'the check' : `the issuer ${entry.issuer}`;
  const [problem, advice] = explain(result, subject, check && serverOf(check));
  return advice === undefined ? `${problem}.` : `${problem}. ${advice}`;
}

function explain(result: EntryResult, subject: string, server = ''): readonly [string, string | undefined] {
  switch (result.code) {
    case 'login':
      return [
        result.answer === 'refused'
          ? `the check failed, because ${server} refused the value`
          : `the check at ${server} failed, because ${describeLoginDoubt(result.answer)}`,
        adviceForLogin(result.answer),
      ];
    case 'worker':
      return [
        `${subject} failed, because ${describeWorkerFailure(result.reason)}`,
        adviceForWorker(result.reason) ?? 'Look at the failed Job in the worker’s namespace.',
      ];
    case 'error':
      return [`${subject} wasn’t tested, because ${result.problem}`, result.next];
    case 'no-path':
      return [`${subject} has nothing to test, because Vault has no such path`, 'Correct its `path`.'];
    default:
      return [
        `${subject} was postponed, because the key is frozen or may not have been delivered yet, or its account could be locked`,
        undefined,
      ];
  }
}
