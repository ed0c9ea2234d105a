/** Replays one sequence, and shows everything that happened in each move. */

import { exitCodeOf } from '../../../../src/interfaces/terminal/result.ts';
import { shownText } from '../../../support/harness.ts';
import { parseDelay } from './delays.ts';
import { install } from './installation.ts';
import { judge, type Violation } from './judge.ts';
import { movesIn, withDelay } from './moves.ts';
import { firstState, type Played, play } from './play.ts';
import { findChangedOutcome } from './same-outcome.ts';
import { works } from './servers.ts';
import { allPods, nameOf, readableVersions } from './state.ts';
import { followTheList, userMove } from './user.ts';
import type { World } from './worlds.ts';

/** Returns whether the sequence breaks no rule. */
export async function replay(world: World, names: readonly string[]): Promise<boolean> {
  const installation = install(world);
  let state = await firstState(installation);
  let isCorrect = true;
  for (const name of names) {
    if (name === userMove) {
      const { violations } = await followTheList(installation, state, names, (each) =>
        console.log(describe(each)),
      );
      return report(violations) && isCorrect;
    }
    const moves = movesIn(world, state);
    const { move: plainName, delay } = parseDelay(name);
    const move = moves.find((each) => each.name === plainName);
    if (move === undefined)
      throw new Error(
        `“${name}” isn’t possible here. The moves are:\n${moves.map((each) => each.name).join('\n')}`,
      );
    const plain = delay && (await play(installation, state, withDelay(move, 'none')));
    const played = await play(installation, state, delay ? withDelay(move, delay) : move);
    const violations = [...judge(played), ...(plain ? findChangedOutcome(played, plain) : [])];
    console.log(describe(played));
    isCorrect = report(violations) && isCorrect;
    state = played.after;
  }
  return isCorrect;
}

function report(violations: readonly Violation[]): boolean {
  for (const { rule, kind, about } of violations)
    console.log(`VIOLATION of rule ${rule}: ${kind} (${about})`);
  return violations.length === 0;
}

function describe({ world, move, after, report, messages, jobs, logins, todo, writes }: Played): string {
  const section = (title: string, lines: readonly string[]) =>
    lines.length === 0 ? [] : [`${title}:`, ...lines.map((line) => line.replace(/^/gm, '  '))];
  const names = (data: (typeof after.history)[number]) =>
    world.keys.map(({ name }) => nameOf(after, name, data[name])).join(' ');
  const readable = readableVersions(after);
  const accepted = world.keys.flatMap((key) =>
    after.history.flatMap((data) =>
      key.server && works(after, key, data[key.name]) ? nameOf(after, key.name, data[key.name]) : [],
    ),
  );
  return [
    `\n=== ${move.name}${report === undefined ? '' : ` → ${report.state}, exit code ${exitCodeOf(report)}`}`,
    ...section('Messages', [...new Set([...messages, ...(report ? [report] : [])].map(shownText))]),
    ...section(
      'Writes of the first pod',
      writes.map((each, index) => `${index + 1} ${each}`),
    ),
    ...section(
      'Jobs',
      jobs.map(({ command, parameters, exitCode, message, output }) => {
        const shown = Object.entries(parameters).filter(([name]) => !/_(?:VAULT|MOUNT|PATH)$/.test(name));
        return `${command} ${shown.map((each) => each.join('=')).join(' ')} → ${exitCode} ${message ?? output}`;
      }),
    ),
    ...section(
      'Logins',
      logins.map(
        ({ key, value, isAccepted }) => `${nameOf(after, key, value)} ${isAccepted ? 'accepted' : 'refused'}`,
      ),
    ),
    ...section(
      'Vault',
      after.history.map(
        (data, index) => `v${index + 1} ${names(data)}${readable.includes(index + 1) ? '' : ' (gone)'}`,
      ),
    ),
    ...section(
      'Pods',
      allPods(after).map(({ data, phase }) => `${names(data)} (${phase})`),
    ),
    ...section('The servers accept', [...new Set(accepted)]),
    ...section(
      'Metadata',
      Object.entries(after.vault.custom ?? {}).map((each) => each.join(': ')),
    ),
    ...section(
      'To do',
      (todo?.result.todo ?? []).map(
        ({ kind, key = '', version, next }) =>
          `${kind} ${key}${version ? ` v${version}` : ''}, next: ${next}`,
      ),
    ),
  ].join('\n');
}
