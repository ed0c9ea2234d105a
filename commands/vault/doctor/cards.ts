/** The card of `vault doctor`. */

import { botCommand } from '../../../src/core/cards/bot-command.ts';
import { type Card, formatMarkup, type Text } from '../../../src/core/cards/card.ts';
import { areas, type Finding } from '../../../src/core/ports/doctor.ts';
import { count } from '../../../src/core/text.ts';

const marks = { error: '✗', warning: '▲', unknown: '?', note: 'ℹ', ok: '✓' } as const;

/** Lists the findings, worst first. With `all`, it also lists every check that passed. */
export function doctorCard(found: readonly Finding[], all: boolean, showsDetails = false): Card {
  const of = (state: Finding['state']): readonly Finding[] => found.filter((each) => each.state === state);
  const [errors, warnings, passed] = [of('error'), of('warning'), of('ok')];
  const notRun = of('unknown').filter(({ isNotRun }) => isNotRun);
  const manual = of('unknown').filter(({ isNotRun }) => !isNotRun);
  const problems = [...errors, ...warnings, ...notRun];
  const rest = [...manual.flatMap(linesOf), ...(all ? passed.flatMap(linesOf) : passedLines(passed))];
  return {
    state: stateOf(problems),
    title: titleOf(errors.length, warnings.length, notRun.length),
    lines: [
      ...[...problems, ...of('note')].flatMap(linesOf),
      ...(all ? rest : uncheckedLine(manual.length, showsDetails)),
    ],
    ...(all ? {} : { details: rest }),
  };
}

/** A check that couldn't run may hide an error, so it counts as a warning, unless the bot was denied the permission. */
function stateOf(problems: readonly Finding[]): Card['state'] {
  if (problems.length === 0) return 'success';
  if (problems.some(({ state }) => state === 'error')) return 'failure';
  return problems.every(({ isDenied }) => isDenied) ? 'info' : 'warning';
}

function titleOf(errors: number, warnings: number, notRun: number): string {
  if (errors + warnings === 0)
    return notRun === 0
      ? 'No problems found in this installation'
      : `Can’t tell yet whether this installation works: ${count(notRun, 'check')} had no result`;
  const parts = [
    ...(errors > 0 ? [count(errors, 'error')] : []),
    ...(warnings > 0 ? [count(warnings, 'warning')] : []),
  ];
  return `This installation has ${parts.join(' and ')}`;
}

/**
 * Gives only the number of checks that the bot couldn't run, because a Slack modal may not have room for all of them.
 * A terminal prints the card's details, so there the checks follow this line.
 */
function uncheckedLine(amount: number, showsDetails: boolean): readonly Text[] {
  if (amount === 0) return [];
  const unseen = `${count(amount, 'check')} couldn’t be run automatically`;
  return [
    showsDetails
      ? `${unseen}:`
      : [`${unseen}. For manual instructions, run `, botCommand('vault doctor', { all: true })],
  ];
}

function linesOf(finding: Finding): readonly Text[] {
  const { state, what, evidence, fix } = finding;
  const first = `${marks[state]} ${subjectOf(finding)}${state === 'unknown' ? ' (not checked)' : ''}: ${what}`;
  if (state === 'ok') return [`${first} (${evidence})`];
  return [first, `   Details: ${evidence}`, ...(fix === undefined ? [] : [withArrow(fix, finding)])];
}

/** For example `Kubernetes`, `Kubernetes in staging` or `Vault staging`. */
function subjectOf({ area, cluster, vault }: Finding): string {
  if (cluster !== undefined) return `${area} in ${cluster}`;
  return vault === undefined ? area : `${area} ${vault}`;
}

const clusterAdvice =
  'Check that the bot can reach the API server, and reapply the RBAC roles and admission policies from the Helm chart.';

/** Many errors advise running the doctor. The doctor itself gives this advice instead. */
const ownAdvice: Partial<Record<Finding['area'], string>> = {
  Git: 'Check that the bot can reach git.address, that git.repository exists, and that the token has the permissions in docs/git-host.md.',
  'External Secrets': `Fix the problems with the secret stores in this report first. ${clusterAdvice}`,
};

function withArrow(fix: Text, { area }: Finding): Text {
  const parts = [fix].flat().flatMap((part) => (typeof part === 'string' ? formatMarkup(part) : [part]));
  const isCircular = parts.some(
    (part) =>
      typeof part !== 'string' && 'command' in part && part.command === botCommand('vault doctor').command,
  );
  return ['   → ', ...(isCircular ? [ownAdvice[area] ?? clusterAdvice] : parts)];
}

/** Summarises the passed checks in one line, so that the reader can see what was checked. */
function passedLines(passed: readonly Finding[]): readonly Text[] {
  const parts = areas
    .map((area) => ({ area, amount: passed.filter((each) => each.area === area).length }))
    .filter(({ amount }) => amount > 0)
    .map(({ area, amount }) => `${area} (${amount})`);
  if (parts.length === 0) return [];
  return [
    [
      `${marks.ok} Checks passed: ${parts.join(', ')}. To list every check, run `,
      botCommand('vault doctor', { all: true }),
    ],
  ];
}
