/** The cards for an incident about the API server of the bot's own cluster. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card } from '../../../core/cards/card.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { describeDuration } from '../../../core/time.ts';
import { lateLine, showTodoAction } from '../cards.ts';
import { type ApiServerIncident, apiServerTitles } from './incidents.ts';

/** It shows no incident number, because each pod counts for itself. */
export function apiServerCard(incident: ApiServerIncident, graceMs: number): Card {
  const { since, why, calmSince } = incident;
  const details = lateLine(incident, graceMs);
  if (calmSince === undefined)
    return {
      state: 'warning',
      title: apiServerTitles.warning,
      lines: [
        [
          'Check the control plane, and the network from the bot’s pods to it: ',
          shell`kubectl get --raw /readyz`,
        ],
        ['The first request failed ', { time: since }, ` (${why}).`],
        'Chatelaine can’t change secrets or report failing ExternalSecrets, but it still reports a sealed Vault. Running apps keep their current secrets.',
      ],
      actions: [{ label: 'Run checks', command: botCommand('vault doctor') }],
      details,
    };
  const took = describeDuration(Math.max(0, Date.parse(calmSince) - Date.parse(since)));
  return {
    state: 'success',
    title: apiServerTitles.success,
    lines: [`The problem lasted ${took}.`],
    actions: [showTodoAction],
    details,
  };
}
