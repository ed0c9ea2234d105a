/** The card of an operation that delivers a value. Each operation supplies only its wording. */

import {
  type Action,
  type Card,
  type CardState,
  type Step,
  sentence,
  type Text,
} from '../../../core/cards/card.ts';
import { quoted } from '../../../core/cards/message.ts';
import { isPodReason, isUnrelatedToValue } from '../../../core/reasons/pods.ts';
import { listInProse, plural } from '../../../core/text.ts';
import { describeDuration } from '../../../core/time.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import type { Inventory } from '../../verdict/inventory.ts';
import {
  describeCopies,
  hiddenHolderLines,
  reasonsOf,
  scopeLine,
  unconfirmedLines,
  unusedSecretLines,
} from '../../verdict/inventory-cards.ts';
import { cardStateOf, type Verdict, verdictOf } from '../../verdict/verdict.ts';
import { isUndoFutile, isValueSuspect } from '../blame.ts';
import { deliveryInventory } from '../inventory.ts';
import { describeLogins, describeRetestedLogins, loginSteps, unrecordedLoginLines } from '../logins/cards.ts';
import { unrevokedLogins } from '../logins/holders.ts';
import { isMountOnly, isNeutralDoubt } from '../other-holders.ts';
import { hasFailure, isUnfinished, type TargetedDelivery } from '../state.ts';
import { visibilityFor, visibleState } from '../visible-state.ts';
import { adviceLines, canSync, syncAction } from './advice.ts';
import { clusterLines } from './clusters.ts';
import { leakLines, withKeptVersionActions } from './kept-versions.ts';
import { describeLockOut } from './lock-out.ts';
import { enterAction } from './login-advice.ts';
import { ownValueActions } from './overrides.ts';
import { blockingPodLines, excusedRestartLines } from './pods.ts';
import { type DeliveryProblem, findProblem, openOthers } from './problems.ts';
import { consumerSteps, databaseSteps, otherSteps, readerSteps } from './progress.ts';
import { describeWayBack, wayBackActions } from './way-back.ts';

/** The part of a card that says how an operation ended. */
export interface Conclusion extends Pick<Card, 'title' | 'lines' | 'actions'> {
  /** Excludes `success`: a card may be green only if `verdictOf` finds that the value has arrived everywhere. */
  readonly state: Exclude<CardState, 'success'>;
}

/** The error that stopped an operation. */
export type StopReason = NonNullable<OperationStatus['fault']>;

export interface DeliveryWording {
  readonly working: Pick<Card, 'title' | 'lines'>;
  /** The steps that come before the sync. */
  readonly writeSteps?: readonly Step[];
  /** Describes the value that each ExternalSecret should get, such as `v8` or `the new password`. */
  readonly newValue: string;
  /** Completes "still has the old …", such as `api-key` or `password`. */
  readonly noun: string;
  readonly details?: readonly Text[];
  /** Set if the value is a new one, so that it matters whether the old one was tested. */
  readonly isNewValue?: boolean;
  /** Whether the operation ended before it changed anything. If so, its final card lists no steps. */
  readonly isUnchanged?: boolean;
  /**
   * The conclusion for an operation that failed. If present, the card shows it regardless of the delivery's progress.
   */
  readonly failure: Conclusion | undefined;
  readonly incomplete: IncompleteWording;
  /**
   * Further objects that may hold the value and that only this operation knows about. The card shows `conclusion` if
   * they are all that prevents success.
   */
  readonly unverified?: { readonly holders: Inventory; readonly conclusion: Conclusion } | undefined;
  /** Set if the plan leaves out the workloads that already have the value, so an empty list doesn't mean none exist. */
  readonly omitsUpToDateWorkloads?: true;
  /** Returns the title and text for a delivery that succeeded. */
  complete(verdict: Verdict): Omit<Conclusion, 'state'>;
}

/** The wording for a value that exists but has not reached everything. */
interface IncompleteWording {
  /** Builds the first line from the reason, which is one or more sentences. */
  explain(reason: string): string;
  /** The title if an error stopped the operation and no ExternalSecret, database or workload has a problem. */
  readonly stoppedTitle?: string;
  /** The title for ExternalSecrets that haven't synced, if Vault needn't have a newer value than they do. */
  readonly unsyncedTitle?: (names: string) => string;
  /** Takes the place of the sync button, and of the advice to sync, if a sync would only fail again. */
  readonly insteadOfSync?: { readonly line: Text; readonly action: Action } | undefined;
  /** Extra lines and buttons, shown after the advice and the sync button. */
  readonly lines?: readonly Text[];
  readonly actions?: readonly Action[];
  /** The button that restores the previous value, if that is possible. It is offered if it may help. */
  readonly rollBack?: Action | undefined;
  /** Whether Vault has changed a database password itself, so that the old one no longer works. */
  readonly isPasswordSetByVault?: boolean;
}

/**
 * Builds the card for a delivery. `wordingOf` gets a copy of the state without the objects that the requester may not
 * see.
 */
export function deliveryCard<State extends TargetedDelivery>(
  fullState: State,
  status: OperationStatus,
  wordingOf: (state: State) => DeliveryWording,
): Card {
  const canSee = visibilityFor(fullState, status);
  const state = visibleState(fullState, canSee);
  const wording = wordingOf(state);
  const steps = [
    ...(wording.writeSteps ?? []),
    ...readerSteps(state.readers, wording.newValue),
    ...databaseSteps(state.databaseUsers),
    ...consumerSteps(state.consumers),
    ...loginSteps(state),
    ...otherSteps(state.others),
  ];
  if (status.phase === 'working') return { ...workingCard(fullState, state, wording), steps };
  const took = `Took ${describeDuration(status.tookMs)}.`;
  const details = wording.details ?? [];
  if (wording.failure !== undefined && wording.isUnchanged === true)
    return { ...wording.failure, steps: [], details: [...details, took] };
  const inventory = allHolders(fullState, wording);
  const conclusion = wording.failure ?? conclude({ state, inventory, error: status.fault }, wording);
  return {
    ...conclusion,
    ...withKeptVersionActions(state, conclusion.actions),
    lines: [
      ...(conclusion.lines ?? []),
      ...leakLines(state),
      ...unrecordedLoginLines(state),
      ...excusedRestartLines(state.consumers),
      ...unusedSecretLines(inventory, canSee),
      ...hiddenHolderLines(inventory, canSee),
      ...clusterLines(state, inventory),
    ],
    steps,
    details: [...details, scopeLine(inventory), took],
  };
}

function allHolders(state: TargetedDelivery, { unverified }: DeliveryWording): Inventory {
  return [...deliveryInventory(state), ...unrevokedLogins(state), ...(unverified?.holders ?? [])];
}

/** The card stays in progress until the settle time has passed, so that green always means verified. */
function workingCard(fullState: TargetedDelivery, state: TargetedDelivery, wording: DeliveryWording): Card {
  const { title, lines = [] } = wording.working;
  const { rollBack } = wording.incomplete;
  const isWaitingForPods = fullState.consumers.some(
    ({ state: progress, reason }) =>
      progress === 'working' && isPodReason(reason) && !isUnrelatedToValue(reason),
  );
  const settling = settlingLines(fullState, state);
  return {
    state: 'working',
    title,
    ...(settling.length > 0 && { isMilestone: true }),
    lines: [...settling, ...lines, ...blockingPodLines(state.consumers)],
    ...(isWaitingForPods && rollBack && { actions: [rollBack] }),
  };
}

/** Says that the new pods are running, once the settle time is all that is left. */
function settlingLines(fullState: TargetedDelivery, state: TargetedDelivery): readonly Text[] {
  const open = fullState.consumers.filter(isUnfinished);
  if (open.length === 0 || open.some(({ reason }) => reason?.code !== 'settling')) return [];
  const terminating = state.consumers.flatMap(
    ({ reason }) => (reason?.code === 'settling' && reason.terminating) || [],
  );
  const old = `Old ${plural(terminating.length, 'pod', 'pods')} ${listInProse(terminating.slice(0, 3))} ${plural(terminating.length, 'is', 'are')} still terminating. `;
  return [
    `The new pods are running. ${terminating.length === 0 ? '' : old}Chatelaine will finish once they have kept running for ${describeDuration(state.settleMs)}.`,
  ];
}

interface Ending {
  /** The part of the delivery that the requester may see. */
  readonly state: TargetedDelivery;
  /** Every object that holds the value, including those that the requester may not see. */
  readonly inventory: Inventory;
  readonly error: StopReason | undefined;
}

function conclude({ state, inventory, error }: Ending, wording: DeliveryWording): Card {
  const { noun, incomplete } = wording;
  const verdict = verdictOf(inventory);
  if (verdict.closed && error === undefined) return concludeSuccess(state, inventory, wording);
  const problem = findProblem(state, noun) ?? (error && stopProblem(state.target, error, incomplete));
  const doubt = problem === undefined ? concludeDoubt(state, verdict, wording) : undefined;
  if (doubt !== undefined) return doubt;
  const isFailing = verdict.outcome === 'failing';
  const shown = withCause(problem ?? hiddenProblem(noun, isFailing), error);
  return { ...concludeIncomplete(state, shown, error, incomplete), state: isFailing ? 'failure' : 'warning' };
}

/** The problem if it is in a namespace that the requester may not see. */
function hiddenProblem(noun: string, isFailing: boolean): DeliveryProblem {
  const title = isFailing
    ? `A workload is failing after the change of ${noun}`
    : `Couldn’t fully verify the new ${noun}`;
  return { title, why: '' };
}

/** Objects that an operation never reached have no reason of their own, so use the error that stopped it. */
function withCause(problem: DeliveryProblem, error: StopReason | undefined): DeliveryProblem {
  return problem.why === '' && error !== undefined ? { ...problem, why: sentence(error.problem) } : problem;
}

function concludeSuccess(state: TargetedDelivery, inventory: Inventory, wording: DeliveryWording): Card {
  const verdict = verdictOf(inventory);
  const { lines = [], ...complete } = wording.complete(verdict);
  const noted = deliveryInventory(state).filter(
    (each) =>
      (each.state === 'unaffected' && each.type !== 'login') ||
      isMountOnly(each) ||
      each.reason?.code === 'run-by-reloader',
  );
  const unconfirmed = wording.omitsUpToDateWorkloads ? [] : unconfirmedLines(inventory);
  const logins = (wording.isNewValue ? describeLogins : describeRetestedLogins)(state.loginChecks);
  const copies = noted.filter(isNeutralDoubt);
  return {
    ...complete,
    state: cardStateOf(verdict),
    ...(copies.length > 0 && { state: 'info', title: [complete.title, describeCopies(copies)].flat() }),
    lines: [...lines, ...logins, ...unconfirmed, ...reasonsOf(noted)],
  };
}

function concludeIncomplete(
  state: TargetedDelivery,
  problem: DeliveryProblem,
  error: StopReason | undefined,
  incomplete: IncompleteWording,
): Omit<Card, 'state'> {
  const { target } = state;
  const isFrozen = error?.code === 'frozen';
  const { lines = [], actions = [] } = incomplete;
  const explanation = [
    incomplete.explain(problem.why).trim(),
    describeLockOut(state, incomplete.isPasswordSetByVault),
  ].filter((each): each is string => Boolean(each));
  const { undo, ...remedies } = remediesFor(state, incomplete, isFrozen);
  return {
    title: titleOf(target, problem, incomplete),
    lines: [
      ...explanation,
      ...(problem.isAboutOthers === true ? [] : reasonsOf(openOthers(state))),
      ...remedies.lines,
      ...adviceLines(state, target, isFrozen, incomplete.insteadOfSync?.line),
      ...lines,
    ],
    actions: [...remedies.actions, ...ownValueActions(openOthers(state)), ...actions],
    ...(undo && { undo }),
  };
}

function titleOf(target: string, problem: DeliveryProblem, { unsyncedTitle }: IncompleteWording): string {
  const { title, clause = title, unsynced, isAboutOthers } = problem;
  if (unsynced !== undefined && unsyncedTitle !== undefined) return unsyncedTitle(unsynced);
  return isAboutOthers === true ? `${target}: ${clause}` : title;
}

/** After a bad write outside the bot, a sync would only repeat the failure, and the previous version may be bad too. */
function remediesFor(
  state: TargetedDelivery,
  incomplete: IncompleteWording,
  isFrozen: boolean,
): Required<Pick<Card, 'lines' | 'actions'>> & Pick<Card, 'undo'> {
  const { target, wayBack } = state;
  if (wayBack !== undefined && hasFailure(state))
    return { lines: [describeWayBack(target, wayBack)], actions: wayBackActions(target, wayBack) };
  return usualRemedies(state, incomplete, isFrozen);
}

/** A sync finishes a delivery that got stuck, but doesn't help an app that rejects the value. */
function usualRemedies(
  state: TargetedDelivery,
  { rollBack, insteadOfSync }: IncompleteWording,
  isFrozen: boolean,
): ReturnType<typeof remediesFor> {
  const repair = enterAction(state, state.target) ?? insteadOfSync?.action;
  const sync = repair === undefined ? syncActions(state, isFrozen) : [repair];
  if (rollBack === undefined || !hasFailure(state) || isUndoFutile(state))
    return { lines: [], actions: sync };
  if (!isValueSuspect(state)) return { lines: [], actions: [...sync, rollBack] };
  const line = ['To go back to the previous value, run ', rollBack.command, '.'];
  return { lines: [line], actions: [rollBack, ...sync], undo: rollBack.command };
}

/** An ExternalSecret that was failing before needs a repair first. */
function syncActions(state: TargetedDelivery, isFrozen: boolean): readonly Action[] {
  const wasFailing =
    state.readers.every(({ reason }) => reason?.code === 'still-failing') && state.readers.length > 0;
  return canSync(state) && !wasFailing ? [syncAction(state.target, isFrozen)] : [];
}

function stopProblem(
  target: string,
  error: StopReason,
  { stoppedTitle }: IncompleteWording,
): DeliveryProblem {
  return { title: stoppedTitle ?? `${target} was only partly synced`, why: sentence(error.problem) };
}

/** Returns a detail line with the reason that the user gave, if any. */
export function reasonLines({ reason }: { readonly reason?: string | undefined }): readonly Text[] {
  return reason === undefined ? [] : [`Reason: ${quoted(reason)}`];
}

/** Concludes a delivery that has no problem, if everything that is still open has the same cause. */
function concludeDoubt(
  state: TargetedDelivery,
  verdict: Verdict,
  wording: DeliveryWording,
): Card | undefined {
  const { unverified } = wording;
  if (verdict.open.length === 0) return undefined;
  if (unverified?.holders.length === verdict.open.length) return unverified.conclusion;
  if (unrevokedLogins(state).length !== verdict.open.length) return undefined;
  const { lines = [], title, actions } = wording.complete(verdict);
  return {
    state: 'warning',
    title: [title, ', but the old value still works'].flat(),
    lines: [...lines, ...describeLogins(state.loginChecks)],
    actions,
  };
}
