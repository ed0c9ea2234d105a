/** The cards for a Vault that may have lost data. */

import type { Card, Inline, Text } from '../../../core/cards/card.ts';
import type { Actor } from '../../../core/names/names.ts';
import type { SyncHealth } from '../../../core/ports/sync-health.ts';
import { count, listInProse, plural, quoteIfWord } from '../../../core/text.ts';
import { isoTime } from '../../../workflows/health/incident.ts';
import { lossCard, restartLines } from '../../../workflows/lost-data/cards.ts';
import {
  type DataIncident,
  type DataLoss,
  type DataState,
  type ReturnedLeaks,
  resumedTitle,
} from '../../../workflows/lost-data/record.ts';
import { fullPath } from '../../../workflows/lost-data/versions.ts';
import { lateLine, showTodoAction, vaultStatusAction } from '../cards.ts';

/** Threat: a forged incident names the Deployment to stop. So the commands come from `health`, which isn't stored. */
export function dataCard(
  incident: DataIncident & Pick<DataState, 'lastLoss'>,
  health: readonly SyncHealth[],
  { mention, shownName }: { readonly mention: readonly Actor[]; readonly shownName: string | undefined },
): Card {
  const { loss, number, since, confirmedBy } = incident;
  const details = [[`Incident ${number}, first seen `, { time: since }, '.'], ...lateLine(incident)];
  const effects = [...syncedLines(incident), ...leakLines(incident.leaks)];
  const todo = incident.leaks?.values.length ? [showTodoAction] : [];
  if (confirmedBy !== undefined)
    return {
      state: 'info',
      title: resumedTitle,
      lines: [[{ person: confirmedBy }, ' confirmed Vault’s data.'], ...restartLines(health), ...effects],
      actions: [...todo, vaultStatusAction],
      details: [describeLoss(loss), ...details],
    };
  const card = lossCard(loss, health, shownName);
  const people = mention.flatMap((person): Inline[] => [{ person }, ' ']);
  return {
    ...card,
    isLoud: true,
    lines: [[...people, ...describeLoss(loss)], ...(card.lines ?? []), ...effects],
    actions: [...(card.actions ?? []), ...todo],
    details,
  };
}

const maxListed = 20;

function listSome(names: readonly string[], more = 0): string {
  const rest = more + Math.max(0, names.length - maxListed);
  return listInProse([...names.slice(0, maxListed), ...(rest > 0 ? [`${rest} more`] : [])]);
}

function syncedLines({ lastLoss }: Pick<DataState, 'lastLoss'>): readonly Text[] {
  if (lastLoss === undefined || lastLoss.synced.length === 0) return [];
  const { intactAt, synced, more } = lastLoss;
  const { length } = synced;
  const names = listSome(
    synced.map(({ name }) => name),
    more,
  );
  return [
    [
      'Vault last had all its data ',
      { time: intactAt },
      `. Since then, ${names} ${plural(length, 'has', 'have')} synced, so ${plural(length, 'its', 'their')} running pods may have the only copies. Don’t restart those pods: see docs/runbooks/restore.md#secrets-that-have-already-synced.`,
    ],
  ];
}

function leakLines(leaks: ReturnedLeaks | undefined): readonly Text[] {
  if (leaks === undefined) return [];
  const { values, more, problem, droppedUpTo } = leaks;
  const names = listSome(
    values.map(({ key, path }) => `${quoteIfWord(key)} in ${path}`),
    more,
  );
  const total = values.length + more;
  return [
    total > 0 &&
      `Vault has ${count(total, 'value')} that ${plural(total, 'was', 'were')} reported as leaked or revoked: ${names}. The to-do list has the next steps.`,
    problem !== undefined &&
      `Couldn’t check whether ${total === 0 ? '' : 'other '}leaked or revoked values are back: ${problem}. Unless this clears, repeat the reports that you made after the snapshot.`,
    droppedUpTo !== undefined && [
      'Chatelaine had no room for some reports up to ',
      { time: droppedUpTo },
      '. Repeat those that you made after the snapshot.',
    ],
  ].filter((each) => each !== false);
}

function describeLoss(loss: DataLoss): readonly Inline[] {
  if (loss.code === 'other-cluster') return ['Vault’s cluster ID changed.'];
  const { lost } = loss;
  return [
    `Version ${lost.version} of ${fullPath(lost)}, written `,
    { time: isoTime(lost.at) },
    ', went missing. The likely cause is a restore of an older snapshot.',
  ];
}

/** Takes the place of an outage's all-clear. */
export const noAllClearCard: Card = {
  state: 'warning',
  title: 'Vault is up, but may have lost data',
  lines: ['Chatelaine hasn’t resynced anything. A separate alert says what to do.'],
  actions: [vaultStatusAction],
};
