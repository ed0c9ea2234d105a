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
            `If ${skippedUser.server} already has the new password, restart the workloads: `,
            { command: `/secret sync ${target} --restart` },
          ],
        ]),
    ...(canSync(state)
      ? [
          [
            isFrozen ? 'After the freeze is lifted, run ' : 'Once the cause is fixed, run ',
            { command: `/secret sync ${target}` },
            ' to finish, including any restarts.',
          ],
        ]
      : []),
    ...(isFrozen && state.readers.some(isUnfinished)
      ? ['A freeze doesn’t stop External Secrets, which will sync the new value at its next refresh.']
      : []),
    ...(notReady
      ? ['Check the workload’s pods and their events. They may still be running with the old value.']
      : []),
    ...(restarted.some(isLeftOutdated) ? ['Restart the workload to give it the new value.'] : []),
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
      'To update it now, run ',
      { code: command(consumer) },
      '. To automate this, add ',
      { code: watchLabel },
      ` to spec.target.template.metadata.labels in the ExternalSecret. ${reconciler.deployer} will then upgrade it as soon as the Secret changes.`,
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
