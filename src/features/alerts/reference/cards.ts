/** The card for an incident about a pod that is stuck on a reference. */

import { describeWayBack, wayBackActions } from '../../../changes/delivery/cards/way-back.ts';
import { lackedKeys } from '../../../changes/references/stuck.ts';
import { describeHolder } from '../../../changes/verdict/inventory-cards.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Card, Text } from '../../../core/cards/card.ts';
import { listSomeKeys } from '../../../core/text.ts';
import { alertOffer } from '../../../workflows/new-values/alert.ts';
import type { ReferenceIncident } from './incidents.ts';

export function referenceCard(incident: ReferenceIncident): Card {
  const { secret, workload, reason, since, calmSince } = incident;
  if (reason?.code === 'secret-orphaned') return orphanCard(incident);
  const keys = lackedKeys(reason);
  const lacking = keys.length > 0 ? listSomeKeys(keys) : `Secret ${secret}`;
  if (calmSince !== undefined)
    return { state: 'info', title: `${workload} is no longer waiting for ${lacking}` };
  const isGuess = reason?.code === 'secret-misnamed' && reason.isGuess;
  const { warnings = [], actions } = nextSteps(incident);
  return {
    state: 'failure',
    title: `${workload} ${isGuess ? 'may be waiting for' : 'can’t start a pod without'} ${lacking}`,
    lines: [
      describeHolder({ name: workload, reason }),
      ...warnings,
      ['Waiting since ', { time: since }, '.'],
    ],
    actions,
  };
}

function orphanCard({ secret, workload, reason, since, calmSince }: ReferenceIncident): Card {
  if (calmSince !== undefined)
    return {
      state: 'info',
      title: `${workload} is no longer missing an ExternalSecret`,
      lines: [
        `The ExternalSecret is back, something else makes Secret ${secret}, or the workload no longer uses it or is scaled to zero.`,
      ],
    };
  return {
    state: 'failure',
    title: `${workload} has lost the ExternalSecret for Secret ${secret}`,
    lines: [describeHolder({ name: workload, reason }), ['Gone since ', { time: since }, '.']],
    actions: [{ label: 'To-do list', command: botCommand('secret todo') }],
  };
}

function nextSteps({ reason, isRemoved, isFromGit, wayBack }: ReferenceIncident): {
  readonly warnings?: readonly Text[];
  readonly actions: readonly Action[];
} {
  if (reason === undefined || !('target' in reason) || reason.target === undefined) return { actions: [] };
  const { target } = reason;
  const cause = 'cause' in reason && !isRemoved ? reason.cause : undefined;
  const status = { label: 'Status', command: botCommand('secret status', { target }) };
  if (wayBack !== undefined)
    return {
      warnings: [describeWayBack(target, wayBack)],
      actions: [...wayBackActions(target, wayBack), status],
    };
  if (cause === 'not-synced')
    return {
      actions: [{ label: 'Sync', command: botCommand('secret sync', { target }), style: 'primary' }, status],
    };
  if (cause !== 'not-in-vault') return { actions: [status] };
  const { warnings, actions } = alertOffer(target, lackedKeys(reason), isFromGit);
  return { warnings, actions: [...actions, status] };
}
