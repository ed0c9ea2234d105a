/** The cards of a batch of rotations. */

import { describeFailing } from '../../../changes/delivery/cards/failures.ts';
import { keptVersionActions } from '../../../changes/delivery/cards/kept-versions.ts';
import { wayBackActions } from '../../../changes/delivery/cards/way-back.ts';
import { otherHolder } from '../../../changes/delivery/inventory.ts';
import { describeRefusedLogins } from '../../../changes/delivery/logins/cards.ts';
import { batchChoicesOf } from '../../../changes/delivery/plan/choices.ts';
import type { OtherHolder } from '../../../changes/delivery/state.ts';
import { credentialWarnings, severalCredentialsWarnings } from '../../../changes/issuers/cards.ts';
import { openCredentials } from '../../../changes/issuers/state.ts';
import { rollBackAction, versionToUndoTo } from '../../../changes/operations/version/cards.ts';
import { describeHolder } from '../../../changes/verdict/inventory-cards.ts';
import { cardStateOf, verdictOf } from '../../../changes/verdict/verdict.ts';
import { type BotCommand, botCommand, type SuggestedArguments } from '../../../core/cards/bot-command.ts';
import {
  type Action,
  type Card,
  capitalise,
  formatMarkup,
  type Step,
  type StepState,
  sentence,
  storedMentions,
  type Text,
} from '../../../core/cards/card.ts';
import { targetCommands } from '../../../core/cards/commands.ts';
import { commandExample } from '../../../core/cards/message.ts';
import type { Actor } from '../../../core/names/names.ts';
import { describeReason } from '../../../core/reasons/reason.ts';
import { count, listInProse, listKeys, plural, quoteIfWord } from '../../../core/text.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { locationWarnings, unknownFormatWarning } from '../../../keys/answer/warnings.ts';
import { explainItem } from '../kinds/batch-reasons.ts';
import { kindNamed } from '../kinds/kinds.ts';
import { evidenceCodes, leakEvidence } from '../leaks/evidence.ts';
import {
  inTodoOrder,
  leakFollowUpActions,
  leakFollowUpLines,
  manualStepActions,
} from '../leaks/follow-up.ts';
import { batchInventory } from './inventory.ts';
import {
  describeAwaitedPods,
  failingWorkloads,
  finalItems,
  hasRecoveredWorkload,
  itemsWorthUndoing,
  problemItems,
  refusedLoginsOfBatch,
  stoppedRotations,
  visibleBatch,
} from './progress.ts';
import { kvStateOf, runningRotations } from './running.ts';
import {
  type BatchPlan,
  type BatchState,
  type ItemRotation,
  isRoleItem,
  isScheduled,
  type ManualStep,
} from './state.ts';
import { touchedLines } from './touched.ts';

function describePassword(target: string): string {
  return `the database password for ${target}`;
}

export function passwordLabel(target: string): string {
  return capitalise(describePassword(target));
}

/** Like `describeItem`, for the start of a list item. The name of a key keeps its case. */
export function itemLabel(rotation: ItemRotation): string {
  return isRoleItem(rotation) ? passwordLabel(rotation.target) : describeItem(rotation);
}

/** Builds the command that runs this batch again, with any extra flags. */
function commandFor(
  state: BatchState,
  flags: Pick<SuggestedArguments<'secret leaked'>, 'before' | 'confirm'>,
): BotCommand {
  const { scope, keys, isLeak, location, reason, revokeFirst } = state;
  const scopes = scope.split(', ');
  const { before, confirm } = flags;
  return isLeak
    ? botCommand('secret leaked', {
        scopes,
        key: keys,
        location,
        before,
        confirm,
        revokeFirst: revokeFirst || undefined,
        reason,
      })
    : botCommand('secret rotate', {
        target: scopes.join(','),
        location,
        before,
        confirm,
        ...batchChoicesOf(state),
        reason,
      });
}

/** A preview's buttons pass `--before` on, because without it they would rotate more than the preview lists. */
export function confirmAction(state: BatchState, label: string, before: string | undefined): Action {
  return { label, command: commandFor(state, { before, confirm: true }), confirms: true };
}

const maxWiderActions = 2;

/** Each leads to another preview, with a scope that is wider by one name. */
export function widerScopeActions(
  { state, widerNames }: BatchPlan,
  before: string | undefined,
): readonly Action[] {
  return widerNames.slice(0, maxWiderActions).map((name) => ({
    label: `Include all of ${name}`,
    command: commandFor({ ...state, scope: `${state.scope}, ${name}` }, { before }),
  }));
}

export function markVaultOnlyActions(
  { state, manual }: BatchPlan,
  before: string | undefined,
): readonly Action[] {
  // The button would also have a setting replaced with a random value.
  if (!hasUnknownLocation(manual) || manual.some(({ cause }) => cause === 'likely-setting')) return [];
  const command = commandFor({ ...state, location: 'vault-only' }, { before });
  return [{ label: 'Mark unconfirmed values as Vault-only', command }];
}

function hasUnknownLocation(manual: BatchPlan['manual']): boolean {
  return manual.some(({ cause }) => cause === 'location-unknown');
}

/** Builds the card that previews a bulk rotation and asks for confirmation. */
export function previewCard(plan: BatchPlan, before?: string): Card {
  const { state } = plan;
  const { scope, rotations } = state;
  const open = openLines(state.left, state);
  const values = countValues(rotations);
  if (values === 0) {
    return {
      state: 'info',
      title: `Nothing to rotate ${open.length === 0 ? '' : 'automatically '}in ${describeBatchScope(scope)}`,
      lines:
        open.length === 0
          ? ['There are no values that need to be rotated.']
          : [...open, ...batchWarnings(plan)],
      actions: [...widerScopeActions(plan, before), ...markVaultOnlyActions(plan, before)],
    };
  }
  return {
    state: 'info',
    title: `Rotate ${count(values, 'value')} in ${describeBatchScope(scope)}?`,
    lines: [
      'Nothing has changed yet.',
      ...(state.spansClusters
        ? ['Each value will be delivered to every cluster that reads it, in rollout order.']
        : []),
      ...open,
      ...batchWarnings(plan),
      ...issuerWarnings(plan),
      // These come late, because a phone shows only the lines just above the button.
      ...confirmedLines(state),
    ],
    details: rotations.map(describeItem),
    actions: [
      confirmAction(state, `Rotate ${count(values, 'value')}`, before),
      ...widerScopeActions(plan, before),
      ...markVaultOnlyActions(plan, before),
    ],
  };
}

function confirmedLines({ rotations }: BatchState): readonly Text[] {
  return [
    `If you confirm, Chatelaine will rotate${plural(rotations.length, '', ' these secrets, one at a time')}:`,
    ...rotations.slice(0, maxNamed).map((each) => `• ${describeItem(each)}`),
    ...(rotations.length > maxNamed ? [`… and ${rotations.length - maxNamed} more.`] : []),
  ];
}

export function assumedLocationWarnings({ location, rotations }: BatchState): readonly string[] {
  return location === undefined || rotations.length === 0
    ? []
    : ['Values without a recorded location will be marked as stored only in Vault.', ...locationWarnings];
}

/** The warnings that `secret rotate` gives before it rotates a key for the first time. */
export function batchWarnings({ state, manual, unknownFormats }: BatchPlan): readonly string[] {
  return [
    ...new Set([...assumedLocationWarnings(state), ...(hasUnknownLocation(manual) ? locationWarnings : [])]),
    ...(unknownFormats.length === 0
      ? []
      : [
          `${unknownFormatWarning(listSome(unknownFormats))} If an app needs another format, rotate its key separately with --kind.`,
        ]),
  ];
}

export function issuerWarnings({ state: { isLeak, revokeFirst }, parts }: BatchPlan): readonly string[] {
  const states = parts.flatMap(({ kind, state }) => kindNamed(kind)?.kvState?.(state) ?? []);
  const credentials = states.flatMap((each) => each.credentials ?? []);
  const issuers = new Set(openCredentials({ credentials }, 'issue').map(({ issuer }) => issuer));
  const old = `The old credentials at ${listInProse([...issuers])}`;
  const when = revokeFirst
    ? ''
    : ' They stay valid until the apps have switched, unless you add --revoke-first.';
  const revocation = isLeak
    ? `${old} will be deleted, even if they were made by hand.${when}`
    : `${old} will be revoked once the apps have switched.`;
  const unused = revokeFirst
    ? ['--revoke-first has no effect, because no issuer can revoke these values.']
    : [];
  return [
    ...(issuers.size === 0 ? unused : [revocation]),
    ...states.flatMap(severalCredentialsWarnings),
    ...credentialWarnings({ credentials, revokesFirst: revokeFirst }),
  ];
}

export function describeBatchScope(scope: string): string {
  return listInProse(scope.split(', ').map(quoteIfWord));
}

/** Lists the first few names. The card's details list all of them. */
function listSome(names: readonly string[]): string {
  const more = names.length - maxNamed;
  return `${names.slice(0, maxNamed).join('; ')}${more > 0 ? ` and ${more} more` : ''}`;
}

const maxNamed = 6;

export function countValues(rotations: readonly ItemRotation[]): number {
  return rotations.reduce((sum, each) => sum + (isRoleItem(each) ? 1 : each.properties.length), 0);
}

export function describeItem(rotation: ItemRotation): string {
  const { target } = rotation;
  return isRoleItem(rotation)
    ? describePassword(target)
    : `${listInProse(rotation.properties.map(quoteIfWord))} in ${target}`;
}

export function leakCoverage({ spansClusters, keys }: BatchState): string {
  const limit = keys === undefined ? '' : `The report covers ${listKeys(keys)}, and no other key. `;
  return `${limit}Only ${spansClusters ? 'the configured clusters were' : 'this cluster was'} checked. You still need to review any Secrets that were created by hand or by Helm, and any Vault paths that no ExternalSecret uses. An old value was only tested if its key has a login check or an issuer. Sessions and tokens that were made with it may still work.`;
}

const maxListedLines = 8;

/** A list item, with the Vault that a command in it is for. */
export interface Bullet {
  readonly text: string;
  readonly vault?: string | undefined;
}

function bulletOf({ what, next, vault }: ManualStep): Bullet {
  return { text: formatBullet(what, next), vault };
}

/** The two groups of unfinished work: what a person can finish with the bot, and what the bot can't change. */
export function openGroups(
  manual: readonly ManualStep[],
  { others = [] }: Pick<BatchState, 'others'>,
): readonly { readonly heading: string; readonly items: readonly Bullet[] }[] {
  const unfixable = others.map((each) => ({ text: `• ${describeHolder(otherHolder(each))}` }));
  return [
    { heading: 'Needs manual action', items: manual.map(bulletOf) },
    { heading: 'Can’t be updated or verified', items: unfixable },
  ].filter(({ items }) => items.length > 0);
}

export function openLines(manual: readonly ManualStep[], state: BatchState): readonly Text[] {
  return openGroups(manual, state).flatMap(({ heading, items }) => [`${heading}:`, ...bulletLines(items)]);
}

function bulletLines(items: readonly Bullet[]): readonly Text[] {
  const more = items.length - maxListedLines;
  return [
    ...items
      .slice(0, maxListedLines)
      .map(({ text, vault }) => targetCommands(formatMarkup(text, storedMentions(text)), { vault })),
    ...(more > 0 ? [`… and ${more} more.`] : []),
  ];
}

/** Formats a list item. The label is left out if the text already names the same object. */
export function formatBullet(what: string, text: string): string {
  return `• ${text.startsWith(`${what} `) ? text : `${what}: ${text}`}`;
}

/**
 * A leak's result has to fit on a phone, so it shows the to-do list's first step and leaves the others to that list. It shows them
 * all if a rotation failed, or if they couldn't be put on that list.
 */
function openWork(
  state: BatchState,
  manual: readonly ManualStep[],
): Required<Pick<Card, 'lines' | 'details' | 'actions'>> {
  const all = openLines(manual, state);
  const hasFailure = problemItems(state).size > 0 || state.rotations.some((each) => each.state === 'failed');
  if (!state.isLeak || hasFailure || state.unlisted !== undefined)
    return { lines: all, details: [], actions: [] };
  const others = (state.others ?? []).map((each) => ({
    text: `• ${describeHolder(otherHolder(each))} ${stepForHolder(state, each)}`,
  }));
  const [first, ...rest] = inTodoOrder<Partial<ManualStep> & Bullet>([
    ...manual.map((step) => ({ ...step, ...bulletOf(state.left.includes(step) ? step : withStep(step)) })),
    ...others,
  ]);
  if (first === undefined) return { lines: [], details: [], actions: [] };
  // A value that was written but not verified is never hidden.
  const unverified = state.rotations
    .filter((each) => each.state === 'unverified' && each.target !== first.what)
    .map(describeItem);
  return {
    lines: [
      ...(unverified.length === 0 ? [] : [`Unverified: ${listSome(unverified)} (see Details).`]),
      'Next step:',
      ...bulletLines([first]),
    ],
    details: rest.length === 0 ? [] : all,
    actions: manualStepActions(state, first),
  };
}

/** An item's reasons only say why it is unverified. */
function withStep(step: ManualStep): ManualStep {
  const { what: target, next, todo } = step;
  const advice =
    todo?.next === 'sync'
      ? `Once that is fixed, run ${commandExample('secret sync', { target })}.`
      : `To see what is left to do, run ${commandExample('secret status', { target })}.`;
  return { ...step, next: `${next} ${advice}` };
}

function stepForHolder({ scope }: BatchState, { state }: OtherHolder): string {
  const confirm = commandExample('secret leaked', { scopes: scope.split(', '), replaced: true });
  return state === 'stale' ? `Once you have replaced its values, run ${confirm}.` : 'Check that yourself.';
}

function noteOn(item: ItemRotation, { isLeak }: BatchState): readonly ManualStep[] {
  const reasons = item.reasons?.filter(({ code }) => !isLeak || !evidenceCodes.includes(code));
  const next = explainItem({ ...item, reasons });
  return next ? [{ what: item.target, next }] : [];
}

function supersededNotes({ watched = [], rotations }: BatchState): readonly ManualStep[] {
  return watched.flatMap(({ index, consumers }) => {
    const item = rotations[index];
    const reason = consumers.find((each) => each.reason?.code === 'superseded')?.reason;
    return item && reason ? { what: item.target, next: sentence(describeReason(reason)) } : [];
  });
}

function leakTitle(scope: string, items: readonly ItemRotation[], open: number): string {
  const rotated = countValues(items.filter((each) => each.state === 'rotated'));
  const unverified = countValues(items.filter((each) => each.state === 'unverified'));
  if (rotated === 0) return `The leak in ${scope} is not resolved yet`;
  const replaced = `Replaced ${count(rotated + unverified, 'leaked value')} in ${scope}${unverified === 0 ? '' : ` (${unverified} unverified)`}`;
  return open === 0
    ? replaced
    : `${replaced}; ${count(open, 'item')} still ${plural(open, 'needs', 'need')} attention`;
}

function rotationTitle(state: BatchState, items: readonly ItemRotation[]): string {
  const valuesIn = (wanted: ItemRotation['state']): number =>
    countValues(items.filter((each) => each.state === wanted));
  const [unverified, all] = [valuesIn('unverified'), countValues(items) + state.left.length];
  const written = valuesIn('rotated') + unverified;
  const values = isScheduled(state)
    ? count(all, 'scheduled value')
    : `${count(all, 'value')} in ${describeBatchScope(state.scope)}`;
  // The card's title names the workloads that fail.
  const failing = failingWorkloads(state);
  const open = countValues(items.filter((each, index) => each.state === 'unverified' && !failing.has(index)));
  if (open > 0) return `Rotated ${written} of ${values}, but ${open} couldn’t be verified`;
  return written === all ? `Rotated ${values}` : `Rotated ${written} of ${values}`;
}

/**
 * After a leak, returns a line that says the old versions are deleted, if any KV item is `rotated`. In a batch for a
 * leak, an item gets that state only once Vault's metadata shows that no old version is readable.
 */
export function deletionLines({ isLeak, rotations }: BatchState): readonly string[] {
  const done = rotations.filter((each) => each.state === 'rotated' && !isRoleItem(each));
  if (!isLeak || done.length === 0 || done.some((each) => each.hasUnprovenVersions)) return [];
  return [
    'The old versions of the replaced values were deleted from Vault. They can still be recovered until a Vault admin permanently destroys them.',
  ];
}

const stepStates: Record<ItemRotation['state'], StepState> = {
  waiting: 'waiting',
  rotated: 'done',
  unverified: 'unverifiable',
  failed: 'failed',
};

function itemSteps(rotations: readonly ItemRotation[], running: ReturnType<typeof runningRotations>): Step[] {
  return rotations.map((each, index): Step => {
    const rotation = running.find((other) => other.index === index);
    const why = explainItem(each) ?? (rotation && describeAwaitedPods(rotation));
    const text =
      why === undefined
        ? describeItem(each)
        : formatMarkup(`${describeItem(each)}: ${why}`, storedMentions(why));
    return {
      text: targetCommands(text, { vault: each.view?.vault }),
      state: rotation ? 'working' : stepStates[each.state],
    };
  });
}

function workingTitle(state: BatchState, done: number): string {
  const which = isScheduled(state) ? 'that are due' : `in ${describeBatchScope(state.scope)}`;
  return `Rotating secrets ${which} (${done} of ${state.rotations.length} done)`;
}

export function batchCard(fullState: BatchState, status: OperationStatus): Card {
  const state = visibleBatch(fullState, status);
  if (status.phase !== 'working') return finalCard(fullState, state, status);
  const done = state.rotations.filter((each) => each.state === 'rotated');
  const steps = itemSteps(state.rotations, runningRotations(state));
  return { state: 'working', title: workingTitle(state, done.length), steps };
}

function finalCard(fullState: BatchState, state: BatchState, { fault }: OperationStatus): Card {
  const { scope, isLeak } = state;
  const rotations = finalItems(state);
  const done = rotations.filter((each) => each.state === 'rotated');
  const verdict = verdictOf(batchInventory(fullState));
  const notes = [...done.flatMap((each) => noteOn(each, state)), ...supersededNotes(state)];
  const summary = isLeak
    ? leakTitle(describeBatchScope(scope), rotations, verdict.open.length)
    : rotationTitle(state, rotations);
  const isFailing = verdict.outcome === 'failing';
  const isFinished = verdict.open.length === 0;
  const evidence = leakEvidence(isLeak ? rotations : [], isFinished);
  const open = openWork(state, remainingManualSteps(state, isFailing && isOnlyProblemInTitle(state)));
  const [undo, resume] = [undoActions(fullState), continueActions(state, rotations)];
  return {
    state: cardStateOf(verdict, stateOfIncomplete(fullState, rotations)),
    title: isFailing ? failingTitle(state) : (evidence.title ?? summary),
    lines: [
      ...(isFailing ? [`${summary}.`] : []),
      ...touchedLines(rotations),
      ...evidence.lines,
      ...(isScheduled(state) ? scheduledLines(rotations) : []),
      ...stopLines(state, fault),
      ...bulletLines(notes.map(bulletOf)),
      ...open.lines,
      ...leakFollowUpLines(state),
    ],
    ...(isLeak && { details: [...open.details, ...deletionLines(state), leakCoverage(state)] }),
    steps: itemSteps(rotations, []),
    actions: keptVersionActions(
      done.filter((each) => isFinished && each.hasUnprovenVersions).map(({ target }) => target),
      [
        ...(isFailing ? [...undo, ...resume] : [...resume, ...undo]),
        ...open.actions,
        ...leakFollowUpActions(state),
      ],
    ),
  };
}

/** Describes the other items of a batch in which some were rolled back. */
export function restOfBatch(
  state: BatchState,
  status: OperationStatus,
): Pick<Card, 'lines' | 'steps' | 'actions'> {
  if (state.rotations.length === 1 && state.left.length === 0) return {};
  const { title, lines = [], steps, actions } = batchCard(state, status);
  const waiting = finalItems(state).filter((each) => each.state === 'waiting').length;
  const isExplained = waiting === 0 || stopLines(state, status.fault).length > 0;
  const stop = ` Stopped to avoid affecting other apps, so ${count(waiting, 'secret')} ${plural(waiting, 'wasn’t', 'weren’t')} started.${consequenceOfStop(state)}`;
  return { lines: [[...[title].flat(), `.${isExplained ? '' : stop}`], ...lines], steps, actions };
}

function continueActions(state: BatchState, items: readonly ItemRotation[]): readonly Action[] {
  const hasRest = items.some((each) => each.state === 'waiting' || each.state === 'failed');
  if (isScheduled(state) || !hasRest) return [];
  return [{ label: 'Continue', command: commandFor(state, { before: state.since, confirm: true }) }];
}

function failingTitle(state: BatchState): string {
  return visibleFailure(state) ?? 'A workload is failing after the rotation';
}

function visibleFailure(state: BatchState): string | undefined {
  const failing = [...failingWorkloads(state).values()].flat();
  const refused = describeRefusedLogins({ loginChecks: refusedLoginsOfBatch(state) });
  return (describeFailing(failing, 'value') ?? refused)?.title;
}

function isOnlyProblemInTitle(state: BatchState): boolean {
  return problemItems(state).size === 1 && visibleFailure(state) !== undefined;
}

const maxUndoActions = 3;

/** Offers to restore the KV values whose delivery failed. A leaked value must never come back. */
function undoActions(state: BatchState): readonly Action[] {
  if (state.isLeak) return [];
  const items = itemsWorthUndoing(state).flatMap((item) =>
    isRoleItem(item) || (item.version ?? 0) < 2 ? [] : item,
  );
  const written = stoppedRotations(state).flatMap((each) => kvStateOf(each) ?? []);
  return items.slice(0, maxUndoActions).flatMap((item) => {
    const own = written.find(({ path, target }) => path === item.path && target === item.target);
    if (own?.undoRestoresLeak) return [];
    if (own?.wayBack)
      return wayBackActions(item.target, own.wayBack).map((each) => ({
        ...each,
        label: `Undo ${item.target}`,
      }));
    return rollBackAction(item, `Undo ${item.target}`, own && versionToUndoTo(own));
  });
}

/** Nobody typed the names of a scheduled batch. Those with a problem are listed with their reason instead. */
function scheduledLines(items: readonly ItemRotation[]): readonly string[] {
  return Object.entries({ rotated: 'Rotated', waiting: 'Not started' }).flatMap(([state, label]) => {
    const names = items.filter((each) => each.state === state).map(describeItem);
    return names.length === 0 ? [] : `${label}: ${listSome(names)}.`;
  });
}

/** Says why the batch ended early, and what that means for the secrets that it didn't reach. */
function stopLines(state: BatchState, fault: OperationStatus['fault']): readonly Text[] {
  const stopped = [...problemItems(state).values()].map(({ target }) => target);
  const waiting = finalItems(state).filter((each) => each.state === 'waiting').length;
  const rest =
    waiting === 0
      ? '.'
      : `. ${count(waiting, 'secret')} still ${plural(waiting, 'needs', 'need')} to be rotated.${consequenceOfStop(state)}`;
  if (fault !== undefined)
    return [formatMarkup(`${capitalise(fault.problem)}${rest} ${fault.next}`, storedMentions(fault.next))];
  if (stopped.length === 0 || waiting === 0) return [];
  return [`Stopped after a problem with ${listInProse(stopped)}, to avoid affecting other apps${rest}`];
}

function consequenceOfStop(state: BatchState): string {
  if (state.isLeak) return ' Leaked values stay valid until they are replaced.';
  return isScheduled(state) ? ' The next scheduled run will try again.' : '';
}

/**
 * Returns a reply that mentions these users if a scheduled batch stopped after a write. Nobody watches a scheduled
 * batch, and editing its card notifies nobody in Slack.
 */
export function scheduleAlertCards(state: BatchState, users: readonly Actor[]): readonly Card[] {
  const [stopped] = isScheduled(state) ? problemItems(state).values() : [];
  if (stopped === undefined) return [];
  const unique = uniqueBy(users, (user) => user.id);
  const mentions = unique.flatMap((person) => [{ person }, ' ']);
  return [
    {
      state: 'failure',
      title: `Scheduled rotation stopped: ${stopped.target} needs attention`,
      lines: [
        targetCommands([...mentions, ...formatMarkup(explainItem(stopped) ?? '')], {
          vault: stopped.view?.vault,
        }),
      ],
    },
  ];
}

export function remainingManualSteps(batch: BatchState, isInTitle = false): readonly ManualStep[] {
  // A card lists only the first few, so an app that may be broken comes first.
  const problems = problemItems(batch, isInTitle);
  const others = batch.rotations.filter(
    ({ state }, index) => !problems.has(index) && (state === 'unverified' || state === 'failed'),
  );
  const rest = [...others.map(stepOfItem), ...batch.left];
  return [...[...problems.values()].map(stepOfItem), ...(batch.isLeak ? inTodoOrder(rest) : rest)];
}

function stepOfItem({ target, view, todo, ...item }: ItemRotation): ManualStep {
  const next = explainItem(item) ?? 'Couldn’t verify the new value.';
  return { what: target, next, todo, ...(view && { vault: view.vault }) };
}

function stateOfIncomplete(state: BatchState, items: readonly ItemRotation[]): 'warning' | 'failure' {
  const isPartlyDone = items.some((each) => each.state === 'rotated' || each.isLoginOpen);
  return isPartlyDone || hasRecoveredWorkload(state) ? 'warning' : 'failure';
}
