/** The card that lists to-do items. */

import type { AppSurvey } from '../../changes/apps/survey.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, Text } from '../../core/cards/card.ts';
import type { Closed } from '../../core/evidence.ts';
import { count, plural } from '../../core/text.ts';
import type { Catalog } from '../../keys/catalog/catalog.ts';
import { comparisonProblemOf } from '../../keys/catalog/path-facts.ts';
import { openedFileLines } from '../bootstrap/leak-wording.ts';
import { nextActions } from './actions.ts';
import type { WorkItem } from './items.ts';
import { distinctProblems } from './problems.ts';
import { describeWork, renewalLinks } from './wording.ts';

export const maxWorkLines = 25;

export function workLines(all: readonly WorkItem[], now: number, maxLines = maxWorkLines): readonly Text[] {
  const items = distinctProblems(all);
  const more = items.length - maxLines;
  // On a phone, wrapped items would otherwise read as one paragraph.
  const bullet = items.length > 1 ? ['• '] : [];
  return [
    ...items
      .slice(0, maxLines)
      .flatMap((each) => [
        [...bullet, ...[describeWork(each, now)].flat()],
        ...(each.object ? openedFileLines(each.object) : []),
      ]),
    ...(more > 0 ? [`And ${more} more.`] : []),
  ];
}

export const showAllWork = { label: 'Show the to-do list', command: botCommand('secret todo') };

export function workCard(all: readonly WorkItem[], now: number): Card {
  const items = distinctProblems(all);
  return {
    state: 'warning',
    title: `${count(items.length, 'item')} ${plural(items.length, 'needs', 'need')} attention`,
    lines: workLines(items, now),
    actions: [...nextActions(items), showAllWork],
    links: renewalLinks(items),
  };
}

export function noWorkCard(closed: Closed | undefined): Card {
  return closed
    ? { state: 'info', title: 'No open items' }
    : { state: 'warning', title: 'Can’t tell whether anything needs attention' };
}

/** A pod that is stuck on a Secret may be among them. */
export function uncheckedPodLines(lists: readonly { readonly survey: AppSurvey }[]): readonly string[] {
  const missed = new Set(lists.flatMap(({ survey }) => survey.unchecked)).size;
  if (missed > 0) return [`Couldn’t check the pods of ${count(missed, 'workload')}.`];
  const namespaces = lists.flatMap(({ survey }) => [...survey.namespaces]);
  const { size } = new Set(namespaces.flatMap(([name, pods]) => ('code' in pods ? name : [])));
  return size === 0 ? [] : [`Couldn’t check the pods in ${count(size, 'namespace')}.`];
}

/** A write may have removed an encryption key from these paths. */
export function uncomparedPathLines(lists: readonly { readonly catalog: Catalog }[]): readonly string[] {
  const problems = lists
    .flatMap(({ catalog }) => catalog.paths.map(comparisonProblemOf))
    .filter((each) => each !== undefined);
  const [why] = problems;
  return why === undefined
    ? []
    : [`Couldn’t check ${count(problems.length, 'Vault path')} for removed keys: ${why}.`];
}

export const nothingChecked =
  'No secrets were checked. Either none exist, or you don’t have permission to see them.';
