/** Presents what an overview knows about apps besides their to-do items. */

import { formatWorkload } from '../../changes/delivery/state.ts';
import { isGuessedGap } from '../../changes/references/stuck.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, Text } from '../../core/cards/card.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { ResultFacts } from '../../core/result/schema.ts';
import { nameOrCount, plural } from '../../core/text.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { Consumer } from '../../engine/permissions/visible-secrets.ts';
import { uncheckedPodLines, uncomparedPathLines } from './cards.ts';
import type { FailingApp, Overview } from './overview.ts';

/** Keeps one entry for each workload. */
export function distinctWorkloads<Entry extends Consumer>(entries: readonly Entry[]): readonly Entry[] {
  return uniqueBy(entries, (each) => formatWorkload(each.workload));
}

/** Leaves out the workloads that lack a key or a Secret, because their items say why they fail. */
export function unexplainedFailures(overviews: readonly Overview[]): readonly FailingApp[] {
  const lacking = new Set(
    overviews
      .flatMap(({ open }) => open.flatMap(({ unmet = [] }) => unmet))
      .filter(({ reason }) => !isGuessedGap(reason))
      .map(({ workload }) => formatWorkload(workload)),
  );
  return distinctWorkloads(overviews.flatMap(({ failing }) => failing)).filter(
    ({ workload }) => !lacking.has(formatWorkload(workload)),
  );
}

/** Counts the outdated workloads, with a button for one of them, and says what wasn't checked. */
export function appNotes(overviews: readonly Overview[]): Required<Pick<Card, 'lines' | 'actions'>> {
  const outdated = overviews.flatMap((each) => each.outdated);
  const names = [...new Set(outdated.map(({ workload }) => formatWorkload(workload)))];
  const [target] = outdated.filter((each) => each.maySync).map(({ reader }) => formatObjectName(reader));
  const verb = plural(names.length, 'is', 'are');
  return {
    lines: [
      ...(names.length === 0
        ? []
        : [`${nameOrCount(names, 'workload')} ${verb} still using an older value.`]),
      ...uncheckedPodLines(overviews),
      ...uncomparedPathLines(overviews),
      ...(overviews.some(({ survey }) => survey.skipped.length > 0) ? [skippedLine()] : []),
    ],
    actions:
      target === undefined
        ? []
        : [{ label: `Sync ${target}`, command: botCommand('secret sync', { target }) }],
  };
}

function skippedLine(): Text {
  return [
    'There are too many pods to check, so workloads that Kubernetes reports as ready were skipped. To check them, run ',
    botCommand('secret list', { namespace: 'NAMESPACE' }),
    ' or ',
    botCommand('secret status', { target: 'NAME' }),
  ];
}

export function outdatedFacts(overviews: readonly Overview[]): ResultFacts {
  if (overviews.some(({ survey }) => survey.depth === 'unready')) return {};
  return {
    outdatedWorkloads: overviews
      .flatMap(({ outdated }) => outdated)
      .map(({ workload, reader }) => ({
        kind: workload.kind,
        name: formatObjectName(workload),
        secret: formatObjectName(reader),
      })),
  };
}
