/** Tells the user how to finish an incomplete delivery. */

import type { Action, Text } from '../core/card.ts';
import { reconcilerOf } from '../ports/workloads.ts';
import type { ConsumerProgress, DeliveryState } from './state.ts';
import { isUnfinished, isUpToDate } from './state.ts';
import { partitionByAction } from './workload-cards.ts';

/** Lists what the user can do next. The card's steps already explain each problem. */
export function adviceLines(state: DeliveryState, target: string, isFrozen = false): readonly Text[] {
  const { restarted, reconciled } = partitionByAction(state.consumers);
  const notReady = restarted.some((each) => each.state === 'failed' || each.state === 'late');
  const isLeftOutdated = (each: ConsumerProgress): boolean => each.by === 'nobody' && each.outdated === true;
  const skippedUser = state.databaseUsers.find(({ state: progress }) => progress === 'skipped');
  return [
    ...(skippedUser === undefined
      ? []
      : [
          [
            `If ${skippedUser.server} has it already, restart the apps: `,
            { command: `/secret sync ${target} --restart` },
          ],
        ]),
    ...(canSync(state)
      ? [
          [
            isFrozen ? 'After the thaw, ' : 'Once the cause is fixed, ',
            { command: `/secret sync ${target}` },
            ' finishes it, restarts included.',
          ],
        ]
      : []),
    ...(isFrozen && state.readers.some(isUnfinished)
      ? ['External Secrets reads it by itself at its next refresh: a freeze doesn’t stop that.']
      : []),
    ...(notReady ? ['Look at its pods and their events: they may still run with the old value.'] : []),
    ...(restarted.some(isLeftOutdated) ? ['It takes the new value when it is restarted.'] : []),
    ...reconciled.filter(isLeftOutdated).flatMap(manualUpdateLines).slice(0, 1),
  ];
}

/** Explains how to update an object that the bot has read-only access to. Returns no lines for other kinds. */
function manualUpdateLines(consumer: ConsumerProgress): readonly Text[] {
  const reconciler = reconcilerOf(consumer.kind);
  if (reconciler?.manualUpdate === undefined) return [];
  const { command, watchLabel } = reconciler.manualUpdate;
  return [
    [
      'To have it now: ',
      { code: command(consumer) },
      '. For the next time, add ',
      { code: watchLabel },
      ` to spec.target.template.metadata.labels of the ExternalSecret: then ${reconciler.deployer} upgrades it at once.`,
    ],
  ];
}

/** Whether another sync could help. Skipped items don't count, because they would be skipped again. */
export function canSync({ readers, databaseUsers, consumers }: DeliveryState): boolean {
  return (
    databaseUsers.some(({ state }) => state === 'late' || state === 'failed') ||
    readers.some((each) => !isUpToDate(each) && each.state !== 'skipped') ||
    consumers.some((each) => each.by !== 'nobody' && each.state !== 'ready')
  );
}

export function syncAction(target: string, isFrozen = false): Action {
  const command = `secret sync ${target}`;
  return isFrozen ? { label: 'Sync after the thaw', command } : { label: 'Sync', command, style: 'primary' };
}
