/** The cards of an automatic rollback. */

import { enterAction, fixAtServer } from '../../changes/delivery/cards/login-advice.ts';
import { blockingPodLines } from '../../changes/delivery/cards/pods.ts';
import { describeLogins, explainRefusal } from '../../changes/delivery/logins/cards.ts';
import { isHeldBackByLogin, nameServer } from '../../changes/delivery/logins/holders.ts';
import type { LoginCheckProgress } from '../../changes/delivery/logins/state.ts';
import { formatWorkload, hasRecovered, isBroken, isFailingConsumer } from '../../changes/delivery/state.ts';
import { visibilityFor } from '../../changes/delivery/visible-state.ts';
import { withCredentials } from '../../changes/issuers/cards.ts';
import {
  incompleteTitle,
  manualRestoreLines,
  restoreCard,
  restoreDeliveryCard,
} from '../../changes/operations/restore/cards.ts';
import { pauseLines, restoredLeakLines } from '../../changes/operations/restore/effects.ts';
import type { RestoreState } from '../../changes/operations/restore/state.ts';
import { rollBackAction } from '../../changes/operations/version/cards.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import { type Card, sentence, type Text } from '../../core/cards/card.ts';
import { adviceLine } from '../../core/cards/error-card.ts';
import { type Actor, formatObjectName } from '../../core/names/names.ts';
import { describePastFailure } from '../../core/reasons/pods.ts';
import { count, nameKeys, nameOrCount, plural } from '../../core/text.ts';
import { describeDuration } from '../../core/time.ts';
import type { OperationEnd, OperationStatus } from '../../engine/operation.ts';
import { notificationOf } from '../../engine/operation-message.ts';
import { describeObstacle, isBrokenByChange } from './conditions.ts';
import {
  failedForMs,
  mayBeRestored,
  openOrigin,
  type RollbackItem,
  type RollbackState,
  restoredVersionOf,
  resultOfRollback,
} from './state.ts';
import { nameChange, notRolledBackLine, obstacleLines, type RollbackPolicy, withLines } from './trigger.ts';

/** The card is never green: even if every app has recovered, the rotation that was asked for has failed. */
export function rollbackCard(rollback: RollbackState, status: OperationStatus, policy: RollbackPolicy): Card {
  const { origin, state } = openOrigin(rollback, policy.origins);
  const originStatus: OperationStatus = { ...status, phase: 'ended', fault: rollback.origin.fault };
  // An error that ended the whole operation, such as a freeze, is also the error of each item that it cut short.
  const items = rollback.items.map((each) => (each.hasEnded ? each : { ...each, fault: status.fault }));
  const current = items.find(({ hasEnded }) => hasEnded !== true) ?? items.at(-1);
  if (status.phase === 'working' && current !== undefined) return workingCard(current, status);
  const restored = items.filter(mayBeRestored);
  const recovered = origin
    .deliveries(state)
    .flatMap((each) => (each.consumers.some(hasRecovered) && !isBroken(each) ? each.index : []));
  const refused = items.filter((each) => !mayBeRestored(each) && !recovered.includes(each.index));
  const reasons = [
    ...refused.flatMap((each) => notRestoredLines(each, items)),
    ...obstacleLines(origin, state, policy),
  ];
  const cards = restored.flatMap((item) => {
    const { restore, fault } = item;
    const own = { ...status, fault };
    if (restore === undefined) return [];
    const card = withCredentials(restoredCard(item, restore, own, items), restore, own, '');
    return { ...card, lines: [...restoredLeakLines(restore), ...(card.lines ?? [])] };
  });
  const main = cards.find((card) => card.state === 'failure') ?? cards[0];
  if (main === undefined) {
    const card = origin.card(state, originStatus);
    // Someone has since undone or replaced the change, so it no longer matters what kept the bot from that.
    return card.state === 'info' ? card : withLines(card, reasons);
  }
  const rest = origin.describeRest?.(
    state,
    originStatus,
    restored.map(({ index }) => index),
  );
  const parts = [
    main,
    ...cards.filter((each) => each !== main).map(withTitleAsLine),
    { lines: reasons },
    { ...rest },
  ];
  return {
    ...main,
    ...(reasons.length > 0 && { state: 'failure' }),
    lines: parts.flatMap(({ lines = [] }) => lines),
    steps: parts.flatMap(({ steps = [] }: Partial<Card>) => steps),
    actions: parts.flatMap(({ actions = [] }: Partial<Card>) => actions),
  };
}

function withTitleAsLine(card: Card): Card {
  return { ...card, lines: [[...[card.title].flat(), '.'], ...(card.lines ?? [])] };
}

function nameValue({ keys, target }: RollbackItem): string {
  return `${nameKeys(keys)} in ${target}`;
}

function brokenWorkloads(item: RollbackItem, status: OperationStatus): RollbackItem['consumers'] {
  const canSee = visibilityFor(item, status);
  return item.consumers.filter((each) => isBrokenByChange(each) && canSee(each.namespace));
}

function nameBroken(item: RollbackItem, status: OperationStatus): string {
  const names = brokenWorkloads(item, status).map(formatWorkload);
  return names.length === 0 ? 'a workload that you can’t access' : nameOrCount(names, 'workload');
}

function isOnlyRefused({ loginChecks, consumers }: RollbackItem): boolean {
  return loginChecks !== undefined && !consumers.some(isBrokenByChange);
}

/** Follows "the new value". */
function describeHarm(item: RollbackItem, status: OperationStatus): string {
  const [refused] = isOnlyRefused(item) ? (item.loginChecks ?? []) : [];
  if (refused) return `was refused by ${nameServer(refused)}`;
  return `broke ${nameBroken(item, status)}`;
}

/** Says why the workloads failed. */
function describeCauses(item: RollbackItem, status: OperationStatus): readonly string[] {
  const broken = brokenWorkloads(item, status).filter(isFailingConsumer);
  return broken.slice(0, 2).map(({ reason }) => sentence(describePastFailure(reason)));
}

/** Says whether there was an outage. Only the pods are known, not the requests that reached them. */
function describeOutage(item: RollbackItem, status: OperationStatus): readonly string[] {
  const broken = brokenWorkloads(item, status);
  const serving = broken.map(({ reason }) => (reason && 'serving' in reason ? reason.serving : undefined));
  const down = broken.filter((_, index) => serving[index] === 0).map(formatWorkload);
  if (down.length === 0)
    return broken.length === 0 || serving.includes(undefined) ? [] : ['No outage was seen.'];
  const subject = broken.length === 1 ? 'It' : nameOrCount(down, 'workload');
  return [`${subject} ${plural(down.length, 'was', 'were')} down${describeDowntime(item)}.`];
}

function describeDowntime(item: RollbackItem): string {
  const ms = failedForMs(item);
  if (ms === undefined) return '';
  // The time counts from the new pod's failure, but the old pod may have stopped long before, as with `Recreate`.
  return ` for at least ${describeDuration(Math.max(1, Math.floor(ms / 1000)) * 1000)}`;
}

/** For a card whose title doesn't name the broken workloads. */
function describeFailure(item: RollbackItem, status: OperationStatus): string {
  if (isOnlyRefused(item)) return describeEffects(item, status);
  const broke = `Version ${item.version} ${describeHarm(item, status)}.`;
  return `${broke} ${describeEffects(item, status)}`.trim();
}

function describeEffects(item: RollbackItem, status: OperationStatus): string {
  return [
    ...describeOutage(item, status),
    ...describeCauses(item, status),
    ...describeLogins(item.loginChecks),
  ].join(' ');
}

function workingCard(item: RollbackItem, status: OperationStatus): Card {
  const canSee = visibilityFor(item, status);
  const restarted = item.restore?.consumers.filter(({ namespace }) => canSee(namespace)) ?? [];
  return {
    state: 'working',
    title: `Undoing the ${nameChange(item)} of ${nameValue(item)}, because it ${describeHarm(item, status)}`,
    lines: [describeFailure(item, status), ...blockingPodLines(restarted)],
    steps: item.restore && restoreCard(item.restore, status).steps,
  };
}

function notRestoredLines(item: RollbackItem, all: readonly RollbackItem[]): readonly Text[] {
  const { obstacle, fault } = item;
  if (obstacle !== undefined)
    return [notRolledBackLine(item, describeObstacle(obstacle)), ...choiceLines(item)];
  if (fault === undefined) return [];
  const line = notRolledBackLine(item, fault.problem);
  if (fault.code === 'frozen' || fault.code === 'data-lost') return [line, adviceLine(fault)];
  return [line, ...manualLines(item, all)];
}

function choiceLines({ obstacle, target, path, version }: RollbackItem): readonly Text[] {
  if (obstacle !== 'other-changes') return [];
  return [
    [
      'To review those changes and go back to the last version that worked, run ',
      botCommand('secret undo', { target, path }),
      '. To undo only this one, run ',
      botCommand('secret undo', { target, path, version: version - 1 }),
      '.',
    ],
  ];
}

/** A card names only one Vault for its Vault commands, and the same path may hold another secret in the next Vault. */
function manualLines(item: RollbackItem, all: readonly RollbackItem[]): readonly Text[] {
  const { target, mount, path, view, fault } = item;
  const restores = restoredVersionOf(item);
  if (item.hasIssuer)
    return [['To try again, run ', botCommand('secret undo', { target, path, version: restores }), '.']];
  if (all.every((each) => each.view?.vault === view?.vault))
    return manualRestoreLines({ target, mount, path, restores }, fault?.code);
  const code = `chatelaine secret undo ${target} --path ${path} --version ${restores} --own-login`;
  return [['To undo it with your own Vault login, run ', { code }, '.']];
}

function restoredCard(
  item: RollbackItem,
  restore: RestoreState,
  status: OperationStatus,
  all: readonly RollbackItem[],
): Card {
  const { lines = [], ...card } = restoreDeliveryCard(restore, status, pauseLines(restore));
  const failure = describeFailure(item, status);
  if (restore.write.version === undefined)
    return {
      ...card,
      state: 'failure',
      title: `${nameValue(item)} ${describeHarm(item, status)}, and the undo is unconfirmed`,
      lines: [failure, ...lines, ...manualLines(item, all)],
      actions: [rollBackAction(item), ...(card.actions ?? [])],
    };
  const result = resultOfRollback(item);
  if (result === 'recovered') return recoveredCard(item, restore, status, { ...card, lines });
  const incomplete = { ...card, title: incompleteTitle(restore, status) };
  if (result !== 'still-failing')
    return {
      ...incomplete,
      state: item.recoveredAt === undefined ? 'failure' : 'warning',
      lines: [failure, ...lines],
    };
  // If an untested version is the likely cause, the delivery's advice to look elsewhere would mislead.
  const rest = restore.effects.lastHealthy === undefined ? lines : pauseLines(restore);
  return { ...incomplete, state: 'failure', lines: [failure, ...stillFailingLines(restore), ...rest] };
}

/** How the old value was delivered is a detail, unless that left something open. */
function recoveredCard(item: RollbackItem, restore: RestoreState, status: OperationStatus, card: Card): Card {
  const { lines = [], details = [], actions = [] } = card;
  const isVerified = card.state === 'success';
  return {
    ...card,
    state: item.loginChecks?.some((each) => mayRefuseOldValue(item, each)) ? 'failure' : 'warning',
    title: `Undid the ${nameChange(item)} of ${nameValue(item)}, because the new value ${describeHarm(item, status)}`,
    lines: [
      explainHarm(item, status),
      describeRecovery(item, status),
      fixAtServer(item, item.target) ?? '',
      ...(isVerified ? describePause(restore) : lines),
    ].filter((line) => line !== ''),
    actions: [enterAction(item, item.target) ?? [], actions].flat(),
    details: isVerified ? [...lines, ...details] : details,
  };
}

function describePause(restore: RestoreState): readonly string[] {
  return pauseLines(restore).length === 0 ? [] : ['Automatic rotation is paused.'];
}

/** Follows a title that says what the new value did. */
function explainHarm(item: RollbackItem, status: OperationStatus): string {
  const [refused, ...others] = isOnlyRefused(item) ? (item.loginChecks ?? []) : [];
  return refused
    ? [explainPastRefusal(item, refused), ...describeLogins(others)].join(' ').trim()
    : describeEffects(item, status);
}

/** A server that restarts with the new value can refuse both values until the undo has restarted it again. */
function mayRefuseOldValue({ restore }: RollbackItem, { old, key, server }: LoginCheckProgress): boolean {
  const retest = restore?.loginChecks?.find((each) => each.key === key && each.server === server);
  return old === 'refused' && retest?.answer !== 'accepted';
}

function explainPastRefusal(item: RollbackItem, check: LoginCheckProgress): string {
  return check.old === 'refused' && !mayRefuseOldValue(item, check)
    ? 'The server refused both values until the undo, and now accepts the old one again.'
    : explainRefusal(check);
}

function describeUndelivered(item: RollbackItem, status: OperationStatus): string {
  const { syncedMeanwhile = [] } = item;
  if (syncedMeanwhile.length === 0)
    return 'Vault has the old value again. The refused one wasn’t synced, and nothing was restarted.';
  const canSee = visibilityFor(item, status);
  const names = syncedMeanwhile.every(({ namespace }) => canSee(namespace))
    ? nameOrCount(syncedMeanwhile.map(formatObjectName), 'ExternalSecret')
    : count(syncedMeanwhile.length, 'ExternalSecret');
  return `External Secrets refreshed ${names} in between, so the refused value may have been in the cluster briefly. The old value is back everywhere.`;
}

function describeRecovery(item: RollbackItem, status: OperationStatus): string {
  const { keys, consumers } = item;
  if (isHeldBackByLogin(item)) return describeUndelivered(item, status);
  if (isOnlyRefused(item))
    return `The old value is back in use, so ${nameKeys(keys)} still ${plural(keys.length, 'needs', 'need')} to be rotated.`;
  const workloads = plural(consumers.filter(isBrokenByChange).length, 'The workload is', 'The workloads are');
  return `${workloads} healthy again with the old value. Check which values the app accepts, then rotate ${nameKeys(keys)} again.`;
}

function stillFailingLines({ target, path, restores, write, effects }: RestoreState): readonly Text[] {
  if (effects.lastHealthy !== undefined)
    return [
      `Version ${write.version} is a copy of v${restores}, but that didn’t fix the app, which was last seen to work on v${effects.lastHealthy}. Chatelaine won’t revert the other changes since then automatically.`,
      [
        'To review and undo them, run ',
        botCommand('secret undo', { target, path, version: effects.lastHealthy }),
        '.',
      ],
    ];
  return [
    `Version ${write.version} is a copy of v${restores}, but that didn’t fix the app, so the value may not be the cause. Chatelaine won’t undo anything else.`,
    [
      'To try another version, choose one from ',
      botCommand('secret history', { target }),
      ', and run ',
      botCommand('secret undo', { target, path, version: 'N' }),
      '.',
    ],
  ];
}

/** An edit notifies nobody, and nobody watches a scheduled rotation. */
export function rollbackReplies(
  rollback: RollbackState,
  { card, actor }: OperationEnd,
  { mention, origins }: Pick<RollbackPolicy, 'origins'> & { readonly mention: readonly Actor[] },
): readonly Card[] {
  const { origin, state } = openOrigin(rollback, origins);
  const others = origin.deliveries(state).some((each) => each.isScheduled)
    ? mention.filter(({ id }) => id !== actor.id)
    : [];
  return [notificationOf(card, actor, ...others)];
}
