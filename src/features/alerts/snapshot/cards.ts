/** The cards for an incident about missing Vault snapshots. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Card, Text } from '../../../core/cards/card.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { resumeCommand } from '../../../core/ports/cluster.ts';
import { describeDuration } from '../../../core/time.ts';
import { lateLine } from '../cards.ts';
import { SnapshotIncident, SnapshotProblem, type SnapshotRules } from './incidents.ts';

/**
 * Builds the alert for missing snapshots. The result must depend only on the arguments, not on the current time,
 * because the Slack message is edited whenever the result changes.
 */
export function snapshotCard(
  incident: SnapshotIncident,
  cronJob: string,
  { graceMs }: Pick<SnapshotRules, 'graceMs'>,
): Card {
  const card =
    incident.endedAt === undefined ? openCard(incident, cronJob) : endedCard(incident, incident.endedAt);
  return { ...card, details: [...(card.details ?? []), ...lateLine(incident, graceMs)] };
}

export const readinessAction: Action = { label: 'Show checklist', command: botCommand('vault readiness') };

const snapshotAction: Action = { label: 'Take a snapshot', command: botCommand('vault snapshot') };

function openCard(incident: SnapshotIncident, cronJob: string): Card {
  const { problem, lastGood, since } = incident;
  return {
    state: 'warning',
    title: titleOf(incident),
    lines: [
      lastGood === undefined
        ? 'If the cluster is lost, Vault can’t be restored, unless it has other backups.'
        : [
            'If the cluster is lost, you will likely lose everything written to Vault since ',
            { time: lastGood },
            '.',
          ],
      helpLine(problem, cronJob),
    ],
    // The bot can't take a snapshot without the CronJob.
    actions: [...(problem === 'missing' ? [] : [snapshotAction]), readinessAction],
    details: [['Detected ', { time: since }, '.']],
  };
}

function titleOf({ problem, lastGood }: SnapshotIncident): string {
  if (problem === 'missing') return 'Vault isn’t being backed up: the snapshot CronJob is missing';
  if (problem === 'suspended') return 'Vault snapshots are suspended';
  return lastGood === undefined ? 'No Vault snapshot has been taken yet' : 'Vault snapshots have stopped';
}

function helpLine(problem: SnapshotProblem, cronJob: string): Text {
  const [namespace = '', name = ''] = cronJob.split('/');
  switch (problem) {
    case 'missing':
      return [
        'Set ',
        { code: 'snapshots.enabled' },
        ' in the chart values, or name your own CronJob in ',
        { code: 'config.recovery.snapshots' },
        '.',
      ];
    case 'suspended':
      return ['Resume the CronJob: ', resumeCommand('cronjob', { namespace, name })];
    case 'late':
      return [
        'The Jobs likely failed or didn’t start. Find out why: ',
        shell`kubectl describe jobs -n ${namespace}`,
      ];
  }
}

function endedCard({ since, lastGood }: SnapshotIncident, endedAt: string): Card {
  const took = describeDuration(Date.parse(endedAt) - Date.parse(since));
  return {
    state: 'success',
    title: 'Vault snapshots have resumed',
    lines: lastGood === undefined ? [] : [['Last successful snapshot: ', { time: lastGood }, '.']],
    actions: [readinessAction],
    details: [`Resolved ${took} after it was detected.`],
  };
}
