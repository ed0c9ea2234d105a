/** The cards for an incident about a cluster that the bot can't watch. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Card } from '../../../core/cards/card.ts';
import { describeDuration } from '../../../core/time.ts';
import { lateLine } from '../cards.ts';
import type { ClusterIncident } from './incidents.ts';

export const doctorAction: Action = { label: 'Run checks', command: botCommand('vault doctor') };

/**
 * Builds the alert for an unavailable cluster. The result must depend only on the arguments, not on the current time,
 * because the Slack message is edited whenever the result changes.
 */
export function clusterCard(incident: ClusterIncident, graceMs: number): Card {
  const details = [`Cluster incident ${incident.number}.`, ...lateLine(incident, graceMs)];
  return { ...currentCard(incident), details };
}

function currentCard({ cluster, why, since, calmSince, removed }: ClusterIncident): Card {
  if (removed === true) {
    return {
      state: 'info',
      title: `Cluster ${cluster} was removed from the configuration`,
      lines: ['Chatelaine no longer syncs, restarts or verifies anything there.'],
    };
  }
  if (calmSince === undefined) {
    return {
      state: 'warning',
      title: `Cluster ${cluster} is unavailable`,
      lines: [
        ['Chatelaine has had no data from this cluster since ', { time: since }, ` (${why}).`],
        'Until the cluster is available again, Chatelaine can’t verify changes or report failing ExternalSecrets there. Scheduled rotations are paused for any Vault mounts that this cluster uses.',
      ],
      actions: [doctorAction],
    };
  }
  const took = describeDuration(Math.max(0, Date.parse(calmSince) - Date.parse(since)));
  return {
    state: 'success',
    title: `Cluster ${cluster} is available again`,
    lines: [
      [
        `It was unavailable for ${took}. If a secret changed during that time, update this cluster by running `,
        botCommand('secret sync', { target: 'NAME' }),
      ],
    ],
    actions: [{ label: 'Show recent changes', command: botCommand('secret activity') }],
  };
}
