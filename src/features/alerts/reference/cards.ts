/** The card for an incident about a pod that is stuck on a reference. */

import { lackedKeys } from '../../../changes/references/stuck.ts';
import { describeHolder } from '../../../changes/verdict/inventory-cards.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Card } from '../../../core/cards/card.ts';
import { listKeys } from '../../../core/text.ts';
import { tokenOfKeys } from '../../../workflows/new-values/request.ts';
import type { ReferenceIncident } from './incidents.ts';

export function referenceCard(incident: ReferenceIncident): Card {
  const { secret, workload, reason, since, calmSince } = incident;
  const keys = lackedKeys(reason);
  const lacking = keys.length > 0 ? listKeys(keys) : `Secret ${secret}`;
  if (calmSince !== undefined)
    return { state: 'info', title: `${workload} is no longer waiting for ${lacking}` };
  const isGuess = reason?.code === 'secret-misnamed' && reason.isGuess;
  return {
    state: 'failure',
    title: `${workload} ${isGuess ? 'may be waiting for' : 'can’t start a pod without'} ${lacking}`,
    lines: [describeHolder({ name: workload, reason }), ['Waiting since ', { time: since }, '.']],
    actions: referenceActions(incident),
  };
}

function referenceActions({ reason, isRemoved }: ReferenceIncident): readonly Action[] {
  if (reason === undefined || !('target' in reason) || reason.target === undefined) return [];
  const { target } = reason;
  const steps: Readonly<Record<string, Action>> = {
    'not-in-vault': {
      label: 'Provide the values',
      command: botCommand('secret new', { target, provide: tokenOfKeys(lackedKeys(reason)) }),
    },
    'not-synced': { label: 'Sync', command: botCommand('secret sync', { target }) },
  };
  const step = 'cause' in reason && !isRemoved ? steps[reason.cause] : undefined;
  const status = { label: 'Status', command: botCommand('secret status', { target }) };
  return step === undefined ? [status] : [{ ...step, style: 'primary' }, status];
}
