/** Tells the user how to finish an incomplete delivery. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Text } from '../../../core/cards/card.ts';
import { withoutCluster } from '../../../core/names/cluster-prefix.ts';
import { clusterKind } from '../../../core/ports/other-holders.ts';
import { reconcilerOf } from '../../../core/ports/workloads.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import { isSettled } from '../../verdict/verdict.ts';
import { isUnready } from '../inventory.ts';
import { missingCheckLines } from '../logins/cards.ts';
import { isHeldBackByLogin, loginHolder } from '../logins/holders.ts';
import {
  type ConsumerProgress,
  type DeliveryState,
  hasFailure,
  isHeldForRepair,
  isUnfinished,
  isUpToDate,
} from '../state.ts';
import { fixAtServer } from './login-advice.ts';
import { blockingPodLines } from './pods.ts';
import { partitionByAction } from './workloads.ts';

/** Lists what the user can do next. It doesn't explain the problems, because the card's list of steps already does. */
export function adviceLines(
  state: DeliveryState,
  target: string,
  isFrozen = false,
  insteadOfSync?: Text,
): readonly Text[] {
  const { restarted, reconciled } = partitionByAction(state.consumers);
  const notReady = restarted.some(isUnready);
  const isLeftOutdated = (each: ConsumerProgress): boolean =>
    each.by === 'nobody' && each.outdated === true && !isHeldForRepair(each);
  const skippedUser = state.databaseUsers.find(({ state: progress }) => progress === 'skipped');
  return [
    ...(notReady
      ? ['Some pods may still be using the old value. Check the workload’s pods and events.']
      : []),
    ...blockingPodLines(restarted),
    ...[...new Set(restarted.flatMap(oldPodAdvice))].slice(0, 3),
    ...(skippedUser === undefined
      ? []
      : [
          [
            `If ${skippedUser.server} already has the new password, restart the workloads: `,
            botCommand('secret sync', { target, restart: true }),
          ],
        ]),
    ...missingCheckLines(state.others?.map(({ reason }) => reason) ?? []),
    ...retestLines(state, target),
    ...(shouldSync(state)
      ? [
          insteadOfSync ?? [
            whenToSync(state, isFrozen),
            botCommand('secret sync', { target: withoutCluster(target) }),
            isHeldByBudget(state) ? '.' : ' to finish the update.',
          ],
        ]
      : []),
    ...nextRefreshLines(state, isFrozen),
    ...(restarted.some(isLeftOutdated) ? [restartAdvice(state)] : []),
    ...reconciled.filter(isLeftOutdated).flatMap(manualUpdateLines).slice(0, 1),
  ];
}

function retestLines(state: DeliveryState, target: string): readonly Text[] {
  if (isRefusedByIssuer(state))
    return [
      [
        'External Secrets will pick up the refused value at its next refresh. To replace it, see ',
        botCommand('secret todo'),
        '.',
      ],
    ];
  if (canFinishBySync(state) || !hasOpenLogin(state)) return [];
  const fix = isHeldBackByLogin(state) ? undefined : fixAtServer(state, target);
  if (fix !== undefined) return [fix];
  const command = botCommand('secret sync', { target: withoutCluster(target) });
  return [
    [
      isHeldBackByLogin(state)
        ? 'Nothing was synced or restarted, but External Secrets will pick up the value at its next refresh. If it is right after all, deliver it with '
        : 'To test the login again, run ',
      command,
      '.',
    ],
  ];
}

function isRefusedByIssuer({ others = [] }: DeliveryState): boolean {
  return others.some(({ reason }) => reason?.code === 'login-refused');
}

function hasOpenLogin({ loginChecks = [] }: DeliveryState): boolean {
  return !loginChecks.map(loginHolder).every(isSettled);
}

function oldPodAdvice({ reason, controller, name }: ConsumerProgress): readonly Text[] {
  if (reason?.code === 'update-paused') return [pausedUpdateAdvice];
  if (reason?.code !== 'restart-reverted') return [];
  if (controller === undefined) return [revertedRestartAdvice];
  return [
    `${controller} owns ${name}, and its operator restores the pod template. Delete the old pods yourself, or restart the app through that resource.`,
  ];
}

const pausedUpdateAdvice: Text = [
  'Promote the Rollout to replace its stable pods. To make Reloader restart all pods instead of starting an update, annotate the Rollout with ',
  { code: 'reloader.stakater.com/rollout-strategy: restart' },
  '.',
];

const revertedRestartAdvice: Text = [
  'A GitOps controller restores the pod template. Argo CD’s self-heal does that if the template in Git has an empty ',
  { code: 'annotations:' },
  ' key. Remove that key, or write ',
  { code: 'annotations: {}' },
  '.',
];

function restartAdvice({ readers }: DeliveryState): string {
  return readers.every(isUpToDate)
    ? 'Restart the workload to give it the new value.'
    : 'After the Secret has synced, restart the workload to give it the new value.';
}

/** The reasons that leave nothing to fix. */
const waits: Readonly<Partial<Record<Reason['code'] | 'unknown', string>>> = {
  'old-pod-running': 'When the old pods have stopped, run ',
  'still-rolling-out': 'When the rollout has finished, run ',
  recovered: 'Run ',
  'rollout-replaced': 'When that rollout works, run ',
  'wait-cancelled': 'If the new value stays after all, run ',
};

/** Starts the sentence that suggests a sync. */
export function whenToSync(state: DeliveryState, isFrozen: boolean): string {
  if (isFrozen) return 'After the freeze is lifted, run ';
  if (!hasFailure(state) && state.others?.some(({ kind }) => kind === clusterKind) === true)
    return 'When every cluster is available, run ';
  if (isHeldByBudget(state))
    return 'The other workloads under its PodDisruptionBudget weren’t restarted, because they may fail too. To restart them, run ';
  const open = state.consumers.filter(({ by, state: progress }) => by !== 'nobody' && progress !== 'ready');
  const [code, another] = new Set(open.map(({ reason }) => reason?.code ?? 'unknown'));
  const wait = another === undefined ? waits[code ?? 'unknown'] : undefined;
  if (wait !== undefined) return wait;
  return isOnlyHeldBack(state) ? 'When you are ready, run ' : 'After you fix the problem, run ';
}

function isHeldByBudget({ consumers }: DeliveryState): boolean {
  return consumers.some(
    ({ reason }) => reason?.code === 'restart-skipped' && reason.cause.code === 'budget-used-up',
  );
}

function isOnlyHeldBack(state: DeliveryState): boolean {
  const { readers } = state;
  return !hasFailure(state) && readers.some(isUpToDate) && readers.some(({ isHeldBack }) => isHeldBack);
}

/** Explains how to update an object that the bot has read-only access to. Returns no lines for other kinds. */
function manualUpdateLines(consumer: ConsumerProgress): readonly Text[] {
  const reconciler = reconcilerOf(consumer.kind);
  if (reconciler?.manualUpdate === undefined) return [];
  const { command, watchLabel } = reconciler.manualUpdate;
  return [
    [
      'To update it now, run ',
      command(consumer),
      '. To automate this, add ',
      { code: watchLabel },
      ` to spec.target.template.metadata.labels in the ExternalSecret. ${reconciler.deployer} will then upgrade the release as soon as the Secret changes.`,
    ],
  ];
}

/** Whether running `/secret sync` could finish the delivery. Items that a sync would only skip again are ignored. */
export function canSync(state: DeliveryState): boolean {
  return canFinishBySync(state) || hasOpenLogin(state);
}

function shouldSync(state: DeliveryState): boolean {
  return canFinishBySync(state) && !(state.wayBack && hasFailure(state));
}

function canFinishBySync(delivery: DeliveryState): boolean {
  const { readers, databaseUsers, consumers, others = [] } = delivery;
  if (isHeldBackByLogin(delivery) || isRefusedByIssuer(delivery)) return false;
  return (
    databaseUsers.some(({ state }) => state === 'late' || state === 'failed') ||
    readers.some((each) => !isUpToDate(each) && (each.state !== 'skipped' || each.isHeldBack === true)) ||
    others.some(({ kind }) => kind === clusterKind) ||
    consumers.some((each) => (each.by !== 'nobody' && each.state !== 'ready') || isHeldForRepair(each))
  );
}

/** Builds the Sync button. Its command drops the cluster from the target's name, so that it syncs every cluster. */
export function syncAction(target: string, isFrozen = false): Action {
  const command = botCommand('secret sync', { target: withoutCluster(target) });
  return isFrozen ? { label: 'Sync once unfrozen', command } : { label: 'Sync', command, style: 'primary' };
}

function nextRefreshLines({ readers }: DeliveryState, isFrozen: boolean): readonly Text[] {
  return [
    ...(readers.some(({ isHeldBack }) => isHeldBack)
      ? [
          'Chatelaine hasn’t updated the remaining clusters. They read the same Vault path, so they may still pick up the new value at their next refresh.',
        ]
      : []),
    ...(isFrozen && readers.some(isUnfinished)
      ? ['A freeze doesn’t stop External Secrets, which will sync the new value at its next refresh.']
      : []),
  ];
}
