/** Presents what an overview knows about apps besides their to-do items. */

import type { StalledApp } from '../../changes/apps/stalled.ts';
import { formatWorkload } from '../../changes/delivery/state.ts';
import { isGuessedGap } from '../../changes/references/stuck.ts';
import { reasonsOf } from '../../changes/verdict/inventory-cards.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, Text } from '../../core/cards/card.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { isRereadingUnknown } from '../../core/ports/workloads.ts';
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
  const lacking = lackingWorkloads(overviews.flatMap(({ open }) => open.flatMap(({ unmet = [] }) => unmet)));
  return distinctWorkloads(overviews.flatMap(({ failing }) => failing)).filter(
    ({ workload }) => !lacking.has(formatWorkload(workload)),
  );
}

function lackingWorkloads(unmet: Overview['unmet']): ReadonlySet<string> {
  return new Set(
    unmet.filter(({ reason }) => !isGuessedGap(reason)).map(({ workload }) => formatWorkload(workload)),
  );
}

/** Several mounts may see the same pod, and only one of them may know what it lacks. */
export function stalledApps(overviews: readonly Overview[]): readonly StalledApp[] {
  const lacking = lackingWorkloads(overviews.flatMap(({ unmet }) => unmet).filter(({ isStuck }) => isStuck));
  const all = overviews
    .flatMap(({ waiting }) => waiting)
    .filter(({ workload }) => !lacking.has(formatWorkload(workload)))
    .toSorted((a, b) => b.readers.length - a.readers.length);
  return uniqueBy(all, ({ workload, secret }) => `${formatWorkload(workload)} ${secret}`);
}

/** For a title: `can’t tell whether Deployment media/app can start`. */
export function describeWaiting(overviews: readonly Overview[]): string | undefined {
  const names = new Set(stalledApps(overviews).map(({ workload }) => formatWorkload(workload)));
  return names.size === 0 ? undefined : `can’t tell whether ${nameOrCount([...names], 'workload')} can start`;
}

function isCertain({ workload }: Consumer): boolean {
  return !isRereadingUnknown(workload);
}

function outdatedLines(outdated: readonly Consumer[]): readonly string[] {
  const namesOf = (some: readonly Consumer[]): Set<string> =>
    new Set(some.map(({ workload }) => formatWorkload(workload)));
  const certain = namesOf(outdated.filter(isCertain));
  const possible = namesOf(outdated).difference(certain);
  const say = (names: ReadonlySet<string>, what: string): readonly string[] =>
    names.size === 0 ? [] : [`${nameOrCount([...names], 'workload')} ${what}.`];
  return [
    ...say(certain, `${plural(certain.size, 'is', 'are')} still using an older value`),
    ...say(possible, 'may still be using an older value from a mounted file'),
  ];
}

/** Names the pods that wait, counts the outdated workloads, with a button for one, and says what wasn't checked. */
export function appNotes(overviews: readonly Overview[]): Required<Pick<Card, 'lines' | 'actions'>> {
  const outdated = overviews.flatMap((each) => each.outdated);
  // A sync doesn't restart a Vault server for a mounted file, so the button wouldn't help.
  const [target] = [
    ...outdated.filter(isCertain),
    ...outdated.filter(({ workload }) => !workload.isVaultServer),
  ]
    .filter((each) => each.maySync)
    .map(({ reader }) => formatObjectName(reader));
  return {
    lines: [
      ...reasonsOf(
        stalledApps(overviews).map(({ workload, reason }) => ({ name: formatWorkload(workload), reason })),
      ),
      ...outdatedLines(outdated),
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
      .flatMap(({ outdated }) => outdated.filter(isCertain))
      .map(({ workload, reader }) => ({
        kind: workload.kind,
        name: formatObjectName(workload),
        secret: formatObjectName(reader),
      })),
  };
}
