/* Words the result of a comparison. */
import { commandOf, type Difference, describeChange, groupDifferences } from './differences.ts';
import { type Explanation, historyOf } from './explain.ts';
import type { Observation } from './observe.ts';

export function replayLines(build: string, observations: readonly Observation[]): readonly string[] {
  return observations.flatMap(({ log = [], ...rest }, step) => [
    `${build}, step ${step + 1}: ${JSON.stringify(rest)}`,
    ...log,
  ]);
}

export function reportLines({ explained, unexplained }: Explanation): readonly string[] {
  return [
    ...[...explained].map(
      ([{ kind, why }, differences]) => `Explained (${kind}): ${why} Sequences: ${namesOf(differences)}`,
    ),
    ...groupDifferences(unexplained).flatMap(groupLines),
  ];
}

function groupLines(group: readonly Difference[]): readonly string[] {
  const first = group[0] as Difference;
  const changes = Map.groupBy(first.changes, describeChange);
  return [
    '',
    `NO REASON: ${commandOf(first)}. Sequences: ${namesOf(group)}`,
    ...group.slice(0, 3).map((each) => `  ${each.sequence.name}. ${historyOf(each)}`),
    ...[...changes].map(([text, equal]) => {
      const entries = equal.map(({ entry }) => entry).filter((entry) => entry !== '');
      return `    ${text}${entries.length > 0 ? `  (${entries.slice(0, 6).join('; ')})` : ''}`;
    }),
  ];
}

function namesOf(differences: readonly Difference[]): string {
  return [...new Set(differences.map(({ sequence }) => sequence.name))].join(', ');
}
