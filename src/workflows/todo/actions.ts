/** Builds the button for the next step of a to-do item. */

import { wayBackActions } from '../../changes/delivery/cards/way-back.ts';
import { botCommand, type SuggestedArguments } from '../../core/cards/bot-command.ts';
import type { Action } from '../../core/cards/card.ts';
import { type Actor, formatObjectName, namespaceOf, type VaultPath } from '../../core/names/names.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { Permission, Permissions } from '../../engine/permissions/permissions.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { namespaceOfLeak } from '../../keys/leaks/leaked-objects.ts';
import { isFailingSecret } from '../../keys/selection/missing.ts';
import { fitsOneOffer } from '../new-values/request.ts';
import type { WorkItem } from './items.ts';
import { isFutilePolicy } from './obstacles.ts';
import { distinctProblems } from './problems.ts';
import { workSubject } from './wording.ts';

interface NextStep {
  readonly permission: Permission;
  /** `name` replaces the usual name of the item in the label. */
  action(item: WorkItem, name?: string): Action;
}

/** For a command that only takes the item's secret. The button's label is `verb`, followed by that secret. */
function stepOnSecret(
  permission: Permission,
  verb: string,
  name: 'secret sync' | 'secret status' | 'secret new',
): NextStep {
  return {
    permission,
    action: ({ target }) => ({ label: `${verb} ${target}`, command: botCommand(name, { target }) }),
  };
}

const nextSteps: Readonly<Record<WorkItem['next'], NextStep>> = {
  revoke: {
    permission: 'set',
    action: (item, name) => ({
      label: `I revoked ${name ?? workSubject(item)}`,
      command: botCommand('secret revoked', { ...argumentsOf(item), version: item.version }),
    }),
  },
  set: {
    permission: 'set',
    action: (item, name) => ({
      label: `Set ${name ?? workSubject(item)}`,
      command: botCommand('secret set', argumentsToReplace(item)),
    }),
  },
  rotate: {
    permission: 'rotate',
    action: (item, name) => ({
      label: item.isRetry ? `Review and retry ${name ?? item.target}` : `Rotate ${name ?? item.target}`,
      command: botCommand('secret rotate', argumentsToReplace(item)),
    }),
  },
  sync: stepOnSecret('sync', 'Sync', 'secret sync'),
  delete: {
    permission: 'rotate',
    action: ({ target }) => ({
      label: `Delete the leaked versions of ${target}`,
      command: botCommand('secret sync', { target, deleteLeaked: true }),
    }),
  },
  resume: {
    permission: 'policy',
    action: (item, name) => ({
      label: `${item.caution ? 'Review the schedule of' : 'Resume'} ${name ?? workSubject(item)}`,
      command: botCommand('secret policy', {
        ...argumentsOf(item),
        every: `${item.policy?.days}d`,
        auto: true,
      }),
    }),
  },
  confirm: {
    permission: 'rotate',
    action: ({ target }) => ({
      label: `I replaced ${target}`,
      command: botCommand('secret leaked', { scopes: [target], replaced: true }),
    }),
  },
  inspect: stepOnSecret('read', 'Diagnose', 'secret status'),
};

const revokeAtIssuer: NextStep = {
  permission: 'rotate',
  action: (item, name) => ({
    label: `Revoke the old credential of ${name ?? item.target}`,
    command: botCommand('secret revoke', argumentsOf(item)),
  }),
};

const confirmUnused: NextStep = {
  permission: 'set',
  action: (item, name = workSubject(item)) => ({
    label: item.isCopy ? `I entered a new ${name}` : `Nothing uses the old ${name}`,
    command: botCommand('secret revoked', { ...argumentsOf(item), path: item.path, unused: true }),
  }),
};

const setCopy: NextStep = {
  permission: 'set',
  action: (item) =>
    nextSteps.set.action(item, workSubject({ ...item, idKey: undefined, key: item.dueKeys?.[0] })),
};

/** Now that Vault lists the keys, the report can go on where it stopped. */
const continueReport: NextStep = {
  permission: 'rotate',
  action: ({ target, path = target, date }, name) => ({
    label: `Replace the leaked values of ${name ?? target}`,
    command: botCommand('secret leaked', { scopes: [path], before: date }),
  }),
};

const provideMissing = stepOnSecret('rotate', 'Provide the values of', 'secret new');

const recoverLost = stepOnSecret('read', 'Show how to recover', 'secret status');

const undo: NextStep = {
  permission: 'rotate',
  action: ({ target, path, version, needsUndo, wayBack }, name) => ({
    label: `Undo ${name ?? target}${wayBack ? ` to v${wayBack.version}` : ''}`,
    command: botCommand('secret undo', { target, path, version: needsUndo ? wayBack?.version : version }),
  }),
};

const stopReminder: NextStep = {
  permission: 'policy',
  action: (item, name) => ({
    label: `Stop the reminder for ${name ?? workSubject(item)}`,
    command: botCommand('secret policy', { ...argumentsOf(item), every: 'never' }),
  }),
};

const markEncryptionKey: NextStep = {
  permission: 'policy',
  action: (item) => ({
    label: `Mark ${workSubject({ ...item, key: item.dueKeys?.join(', ') ?? item.key })} as an encryption key`,
    command: botCommand('secret policy', { ...argumentsToReplace(item), location: 'encryption-key' }),
  }),
};

/** For the policies that can't be met. Leaves out one that also covers other keys. */
export function stopReminderActions(items: readonly WorkItem[]): readonly Action[] {
  return distinctProblems(items)
    .filter(({ policy, obstacle, dueKeys }) => policy && obstacle && dueKeys === undefined)
    .slice(0, maxActions)
    .map((item) => stopReminder.action(item));
}

const confirmReview: NextStep = {
  permission: 'policy',
  action: (item) => ({ ...dismissAction(item), label: `I reviewed #${item.pullRequest}…` }),
};

function nextStepOf(item: WorkItem): NextStep {
  if (item.kind === 'unapproved-merge') return confirmReview;
  if (item.loss !== undefined || item.kind === 'key-removed') return recoverLost;
  // Stopping the reminder of a whole secret would also silence its other keys.
  if (item.obstacle?.code === 'suspected-encryption-key' && (item.dueKeys !== undefined || !item.policy))
    return markEncryptionKey;
  if (item.obstacle !== undefined) return isFutilePolicy(item) ? stopReminder : nextSteps.inspect;
  return stepWithoutObstacle(item);
}

function stepWithoutObstacle(item: WorkItem): NextStep {
  if (item.hold?.waitsFor === 'copy') return setCopy;
  if (item.wayBack && wayBackActions(item.target, item.wayBack).length === 0) return nextSteps.inspect;
  if (item.kind === 'leaked' && item.next === 'confirm' && item.key !== undefined) return confirmUnused;
  if (continuesReport(item)) return continueReport;
  return fitsOneOffer(item.missingKeys) ? provideMissing : stepForKind(item);
}

function continuesReport({ isUnlisted, next }: WorkItem): boolean {
  return isUnlisted === true && next === 'rotate';
}

function stepForKind({ kind, next, isByHand, needsUndo }: WorkItem): NextStep {
  if (needsUndo && next === 'sync') return undo;
  if (kind === 'password-not-set' && next === 'inspect') return undo;
  if (kind === 'revocation' && next === 'inspect') return nextSteps.revoke;
  return kind === 'old-credential' && next === 'revoke' && !isByHand ? revokeAtIssuer : nextSteps[next];
}

type KeyArguments = Pick<SuggestedArguments<'secret set'>, 'target' | 'properties' | 'path'>;

function argumentsToReplace(item: WorkItem): KeyArguments {
  return { ...argumentsOf(item), ...(item.dueKeys && { properties: item.dueKeys }) };
}

function argumentsOf(item: WorkItem): KeyArguments {
  const { target, key, idKey, path, role, readers, isOrphaned } = item;
  const needsPath =
    isOrphaned ||
    (path !== undefined && role === undefined && readers.some((each) => pathsOf(each).length > 1));
  // A user pair is rotated as a whole.
  if (role !== undefined && readers.some(({ userPair }) => userPair !== undefined)) return { target };
  return {
    target,
    properties: [idKey, key].filter((each) => each !== undefined),
    path: needsPath ? path : undefined,
  };
}

/** Longer names for an item, to use if its button has the label of one that does something else. */
const longerNames: readonly ((item: WorkItem) => string)[] = [
  (item) => workSubject({ ...item, key: item.dueKeys?.join(', ') ?? item.key }),
  (item) => `${item.version === undefined ? '' : `v${item.version} of `}${workSubject(item)}`,
];

/** `status` can't show what belongs to no secret. A failing ExternalSecret has its own item, and must be repaired before a sync. */
function hasButton(item: WorkItem): boolean {
  const { next, readers, target, isWithheld } = item;
  if (isWithheld) return false;
  if ([nextSteps.sync, nextSteps.delete].includes(nextStepOf(item)))
    return !readers.some((each) => formatObjectName(each) === target && isFailingSecret(each));
  return next !== 'inspect' || readers.length > 0;
}

const changingSteps: ReadonlySet<WorkItem['next']> = new Set(['rotate', 'set', 'sync', 'delete']);

/** An operation that is still checking a path has its lock, so another change would be refused. */
function isUnlockedAmong(items: readonly WorkItem[]): (item: WorkItem) => boolean {
  const busy = new Set(items.filter(({ isBeingChecked }) => isBeingChecked).map(({ path }) => path));
  return ({ next, path }) => !(busy.has(path) && changingSteps.has(next));
}

/** Returns each item's button. Two buttons only have the same label if they run the same command. */
export function buttonsOf(items: readonly WorkItem[]): ReadonlyMap<WorkItem, Action> {
  const offered = items.filter(hasButton).filter(isUnlockedAmong(items));
  const buttons = new Map(offered.map((item) => [item, nextStepOf(item).action(item)]));
  for (const nameOf of longerNames) {
    const groups = [...Map.groupBy(buttons, ([, { label }]) => label).values()];
    const unclear = groups.filter((same) => new Set(same.map(([, { command }]) => command.line)).size > 1);
    for (const [item] of unclear.flat()) buttons.set(item, nextStepOf(item).action(item, nameOf(item)));
  }
  return buttons;
}

const maxActions = 3;

/** Returns the items that can get one of a card's buttons. */
export function itemsWithButtons<Item extends WorkItem>(items: readonly Item[]): readonly Item[] {
  // The bot delivers nothing from a path while its server may lack a password in it.
  const held = new Set(items.filter(({ kind }) => kind === 'password-not-set').map(({ path }) => path));
  return distinctProblems(items)
    .filter(({ kind, path }) => kind === 'password-not-set' || !held.has(path))
    .filter(isUnlockedAmong(items))
    .filter(hasButton);
}

export function nextActions(
  items: readonly WorkItem[],
  { ownCluster }: { readonly ownCluster?: unknown } = {},
): readonly Action[] {
  const actions = [...buttonsOf(itemsWithButtons(items).slice(0, maxActions))].map(([item, action]) =>
    // Without the bot, the only record of a leak is metadata that other tools can erase.
    ownCluster !== undefined && replacesLeak(item)
      ? { ...action, command: action.command.with({ rollback: false, ownLogin: true }) }
      : action,
  );
  return uniqueBy(actions, (each) => each.command.line);
}

function replacesLeak(item: WorkItem): boolean {
  const isReplacement = [nextSteps.set, nextSteps.rotate, setCopy].includes(nextStepOf(item));
  return isReplacement && item.kind === 'leaked' && item.role === undefined;
}

/** Opens the form that asks for the reason. */
export function dismissAction(item: WorkItem): Action {
  return {
    label: 'Dismiss…',
    command: botCommand('secret dismiss', { ...argumentsOf(item), kind: item.kind }),
    opensForm: true,
    inTerminal: botCommand('secret dismiss', { ...argumentsOf(item), kind: item.kind, reason: 'REASON' }),
  };
}

/** Whether the actor has a permission for the item, by default the one that its next step needs. */
export function mayWorkOn(
  { permissions, actor }: { readonly permissions: Permissions; readonly actor: Actor },
  item: WorkItem,
  permission = nextStepOf(item).permission,
): boolean {
  const { path, role, readers, object, target } = item;
  if (object !== undefined)
    return permissions.allows(actor, permission, {
      namespace: namespaceOfLeak(object),
      path: object.path,
    });
  const scope = role === undefined ? { path: path as VaultPath | undefined } : { role };
  if (readers.length === 0)
    return permissions.allows(actor, permission, { namespace: namespaceOf(target), ...scope });
  return readers.some(({ namespace }) => permissions.allows(actor, permission, { namespace, ...scope }));
}
