/** The cards of `/secret sync`. */

import type { Card } from '../core/card.ts';
import { adviceLine, formatWords, sentence } from '../core/card.ts';
import { formatObjectName } from '../core/names.ts';
import { nameOrCount, plural } from '../core/text.ts';
import { describeDuration } from '../core/time.ts';
import {
  canSync,
  consumerSteps,
  databaseSteps,
  findProblem,
  nextLines,
  readerSteps,
  restartedWords,
  syncAction,
} from '../delivery/cards.ts';
import { isUpToDate } from '../delivery/state.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { SyncState } from './sync-state.ts';

export function syncCard(state: SyncState, { phase, fault, tookMs }: OperationStatus): Card {
  const { target } = state;
  const steps = [
    ...readerSteps(state.readers, 'what Vault holds now'),
    ...databaseSteps(state.databaseUsers),
    ...consumerSteps(state.consumers),
  ];
  if (phase === 'working') return { state: 'working', title: `Syncing ${target}`, steps };
  const details = [`Took ${describeDuration(tookMs)}.`];
  if (fault === undefined) return { ...endedCard(state), steps, details };
  const isFrozen = fault.code === 'frozen';
  const isPartly = state.readers.some(isUpToDate);
  return {
    state: isPartly ? 'warning' : 'failure',
    title: `${target} was ${isPartly ? 'only partly' : 'not'} synced`,
    lines: [
      formatWords(`${sentence(fault.wrong)} ${isFrozen ? '' : fault.state}`.trim()),
      ...(isFrozen ? nextLines(state, target, isFrozen) : [adviceLine(fault)]),
    ],
    steps,
    details,
    actions: [syncAction(target, isFrozen)],
  };
}

function endedCard(state: SyncState): Pick<Card, 'state' | 'title' | 'lines' | 'actions'> {
  const { target, readers, unknown } = state;
  const problem = findProblem(state, 'value');
  if (problem !== undefined) {
    return {
      state: 'warning',
      title: problem.title,
      lines: [problem.why, ...nextLines(state, target)].filter((line) => line !== ''),
      actions: canSync(state) ? [syncAction(target)] : [],
    };
  }
  const has = `${nameOrCount(readers.map(formatObjectName), 'ExternalSecret')} ${plural(readers.length, 'has', 'have')} what Vault holds now.`;
  if (unknown.length === 0) {
    return {
      state: readers.length === 0 ? 'warning' : 'success',
      title: `${target} is up to date`,
      lines: [`${has}${restartedWords(state)}`],
    };
  }
  const names = nameOrCount(unknown, 'workload');
  return {
    state: 'info',
    title: `${target} is synced; ${names} may need a restart`,
    lines: [`${has} Whether ${names} restarted since it was written can’t be told.`],
    actions: state.mayRestart
      ? [{ label: 'Restart', command: `secret sync ${target} --restart`, style: 'primary' }]
      : [],
  };
}
