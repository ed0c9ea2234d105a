/** The cards of `/secret sync`. */

import type { Card } from '../core/card.ts';
import { formatWords, sentence } from '../core/card.ts';
import { adviceLine } from '../core/error-card.ts';
import { formatObjectName } from '../core/names.ts';
import { nameOrCount, plural } from '../core/text.ts';
import { adviceLines, syncAction } from '../delivery/advice-cards.ts';
import type { Conclusion, StopReason } from '../delivery/delivery-card.ts';
import { deliveryCard } from '../delivery/delivery-card.ts';
import { isUpToDate } from '../delivery/state.ts';
import { describeRestarts } from '../delivery/workload-cards.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { SyncState } from './sync-state.ts';

export function syncCard(state: SyncState, status: OperationStatus): Card {
  return deliveryCard(state, status, {
    working: { title: `Syncing ${state.target}` },
    newValue: 'what Vault holds now',
    noun: 'value',
    failure: status.fault && stopped(state, status.fault),
    incomplete: { explain: (reason) => reason },
    complete: synced(state),
  });
}

function stopped(state: SyncState, fault: StopReason): Conclusion {
  const { target } = state;
  const isFrozen = fault.code === 'frozen';
  const isPartly = state.readers.some(isUpToDate);
  return {
    state: isPartly ? 'warning' : 'failure',
    title: `${target} was ${isPartly ? 'only partly' : 'not'} synced`,
    lines: [
      formatWords(`${sentence(fault.wrong)} ${isFrozen ? '' : fault.state}`.trim()),
      ...(isFrozen ? adviceLines(state, target, isFrozen) : [adviceLine(fault)]),
    ],
    actions: [syncAction(target, isFrozen)],
  };
}

function synced(state: SyncState): Conclusion {
  const { target, readers, unknown } = state;
  const has = `${nameOrCount(readers.map(formatObjectName), 'ExternalSecret')} ${plural(readers.length, 'has', 'have')} what Vault holds now.`;
  if (unknown.length === 0) {
    return {
      state: readers.length === 0 ? 'warning' : 'success',
      title: `${target} is up to date`,
      lines: [`${has}${describeRestarts(state)}`],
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
