/** The card of an operation that writes a KV version. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import {
  type Action,
  type Card,
  capitalise,
  type Step,
  sentence,
  type Text,
} from '../../../core/cards/card.ts';
import { adviceLine, errorLines } from '../../../core/cards/error-card.ts';
import { isNamedAfter } from '../../../core/names/locate.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { runsPods } from '../../../core/ports/workloads.ts';
import { nameKeys, nameOrCount, plural } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { isValueSuspect } from '../../delivery/blame.ts';
import { adviceLines, canSync, syncAction } from '../../delivery/cards/advice.ts';
import {
  type Conclusion,
  type DeliveryWording,
  deliveryCard,
  reasonLines,
  type StopReason,
} from '../../delivery/cards/delivery.ts';
import { describeFailing } from '../../delivery/cards/failures.ts';
import { describeLockOut } from '../../delivery/cards/lock-out.ts';
import { describeDelivered, partitionByAction } from '../../delivery/cards/workloads.ts';
import { deliveryInventory } from '../../delivery/inventory.ts';
import { isUpToDate } from '../../delivery/state.ts';
import { type Verdict, verdictOf } from '../../verdict/verdict.ts';
import {
  describeDroppedVersion,
  describeKeys,
  describeSubject,
  type VersionState,
} from '../../write/state.ts';

/** The wording that differs between the operations that write a version. */
export interface VersionWording {
  /** `Rotating` */
  readonly gerund: string;
  /** `rotated` */
  readonly done: string;
  /** `rotate` */
  readonly retryVerb: string;
  /** Where the value comes from: `generated: a password of 32 characters`. */
  readonly value: string;
  /** Replaces the write step if someone other than the bot writes the version. */
  readonly write?: Step;
  /**
   * Suppresses the warning that someone else may have written the version. By default, the warning appears if Vault's
   * response was lost.
   */
  readonly isWriterKnown?: boolean;
  /** Set if the version counts as unverified while no ExternalSecret reads its keys. */
  readonly needsReader?: boolean;
  /** Set if the old value can't come back. */
  readonly isFinal?: boolean;
  /** Notes to show both during and after the operation. */
  readonly lines?: readonly Text[];
}

/** The card of an operation that writes a new version and delivers it. */
export function versionCard(fullState: VersionState, status: OperationStatus, wording: VersionWording): Card {
  const { fault } = status;
  if (fullState.replacedBy !== undefined) return replacedCard(fullState, fullState.replacedBy);
  const lines = [...(wording.lines ?? []), ...noWayBackLines(fullState)];
  if (fullState.awaitedKeys !== undefined && status.phase === 'ended' && fault === undefined)
    return savedCard(fullState, fullState.awaitedKeys, wording);
  return deliveryCard(fullState, status, (state) => ({
    working: {
      title: `${wording.gerund} ${describeSubject(state)}`,
      lines: [...databaseLines(state), ...lines],
    },
    writeSteps: [wording.write ?? writeStep(state)],
    newValue: versionName(state),
    noun: describeKeys(state),
    isNewValue: state.restores === undefined && state.before > 0,
    details: detailsOf(state, status, wording),
    isUnchanged: fault !== undefined && state.write.state === 'waiting',
    failure: fault && stoppedCard(state, fault, wording),
    incomplete: {
      explain: (reason) => `${inVault(state)}. ${reason}`,
      rollBack: wording.isFinal ? undefined : rollBackActions(state)[0],
      lines: [...unknownWriterLines(state, wording), ...unsavedMetadataLines(state), ...lines],
    },
    unverified: unknownWriter(state, wording) ?? unread(fullState, wording),
    complete: (verdict) => ({
      title: `${capitalise(wording.done)} ${describeSubject(state)}`,
      lines: [
        deliveredLine(state, verdict),
        ...otherPathLines(state),
        ...unsavedMetadataLines(state),
        ...lines,
      ],
    }),
  }));
}

/** The title names the secret, which says nothing about a path with another name. */
function otherPathLines({ target, mount, path }: VersionState): readonly Text[] {
  return isNamedAfter(target, path) ? [] : [`The value is stored in ${mount}/${path}.`];
}

/** The later change has its own message, with the current state. */
function replacedCard(
  state: VersionState,
  { version, isUndo }: NonNullable<VersionState['replacedBy']>,
): Card {
  return {
    state: 'info',
    title: `The failed change of ${describeSubject(state)} was ${isUndo ? 'undone' : 'replaced'}`,
    lines: [`Version ${state.write.version} didn’t work, and v${version} has been delivered since.`],
  };
}

/** The result of a write that a pull request delivers, together with its other keys. */
function savedCard(state: VersionState, awaited: readonly string[], wording: VersionWording): Card {
  const doubts = unknownWriterLines(state, wording);
  return {
    state: doubts.length === 0 ? 'info' : 'warning',
    title: `Saved ${describeSubject(state)} in Vault`,
    lines: [
      `It is delivered together with ${nameKeys(awaited)}, so the pull request’s message has the result.`,
      ...doubts,
      ...unsavedMetadataLines(state),
      ...(wording.lines ?? []),
    ],
    steps: [wording.write ?? writeStep(state)],
  };
}

/** The button opens the preview of `/secret undo`. The secret keeps its cluster, which may have a value of its own. */
export function rollBackAction(
  { target, path }: Pick<VersionState, 'target' | 'path'>,
  label = 'Undo',
  version?: number,
): Action {
  return { label, command: botCommand('secret undo', { target, path, version }) };
}

function noWayBackLines(state: VersionState): readonly Text[] {
  const isLeaked = state.undoRestoresLeak && state.restores === undefined && isValueSuspect(state);
  const advice = isLeaked ? ['The old value has leaked, so set a working one instead of going back.'] : [];
  const { target, properties } = state;
  const again = botCommand('secret set', { target, properties: properties.map(({ name }) => name) });
  const repair =
    state.undoBreaksSync && isValueSuspect(state)
      ? [
          [
            'The ExternalSecret can’t sync without this key, so don’t undo the change. To correct the value, run ',
            again,
          ],
        ]
      : [];
  return [...advice, ...repair, ...lostVersionLines(state)];
}

function lostVersionLines({ destroysPrevious, dropsWorking, write }: VersionState): readonly Text[] {
  if (dropsWorking && !destroysPrevious) return [`Warning: ${describeDroppedVersion(dropsWorking)}.`];
  return destroysPrevious && write.version !== undefined
    ? ['This change can’t be undone, because Vault keeps only one version of this path.']
    : [];
}

/** Undefined if `undo` can choose the version itself, which needs the record of this write. */
export function versionToUndoTo({ recorded, hasNoDefaultUndo, before }: VersionState): number | undefined {
  return recorded === true && !hasNoDefaultUndo ? undefined : before;
}

function rollBackActions(state: VersionState): readonly Action[] {
  return state.before > 0 &&
    state.restores === undefined &&
    !state.destroysPrevious &&
    !state.undoRestoresLeak &&
    !state.undoBreaksSync
    ? [rollBackAction(state, 'Undo', versionToUndoTo(state))]
    : [];
}

function detailsOf(
  state: VersionState,
  { takenOver }: OperationStatus,
  wording: VersionWording,
): readonly Text[] {
  const { before, lastProvenVersion, restores } = state;
  const previous = restores === undefined ? 'The previous version is' : 'The version before the undo was';
  return [
    `Value: ${wording.value}`,
    ...reasonLines(state),
    ...(state.loginChecks === undefined && state.write.version !== undefined ? ['No login was tested.'] : []),
    ...(before === 0 ? [] : [`${previous} v${before}.`]),
    ...(before === 0 || lastProvenVersion === undefined || lastProvenVersion === before
      ? []
      : [`The last delivered version was v${lastProvenVersion}.`]),
    ...(takenOver === 0
      ? []
      : ['The bot pod that started this operation stopped, so another pod finished it.']),
  ];
}

/** Explains the order of events if a database has to apply the new password. */
function databaseLines({ databaseUsers, consumers, passwordChange }: VersionState): readonly Text[] {
  const [first] = databaseUsers;
  if (first === undefined || passwordChange === 'none') return [];
  const { restarted } = partitionByAction(consumers.filter(({ by }) => by !== 'nobody'));
  if (restarted.length === 0) return [`${first.operator} will set the new password in ${first.server}.`];
  const names = nameOrCount(restarted.map(formatObjectName), 'workload');
  return [
    `${first.operator} will set the new password in ${first.server}, and then ${names} will restart. New database connections may fail for a few seconds.`,
  ];
}

function writeStep(state: VersionState): Step {
  const { write, before, mount, path } = state;
  const took = write.tookMs === undefined ? {} : { tookMs: write.tookMs };
  const what = `${before === 0 ? 'the first' : 'a new'} version to ${mount}/${path}`;
  const was = before === 0 ? '' : `, replacing v${before}`;
  switch (write.state) {
    case 'waiting':
      return { state: 'waiting', text: `write ${what}` };
    case 'intended':
      return { state: 'working', text: `writing ${what}` };
    case 'written':
      return { state: 'done', text: `wrote ${versionName(state)} to Vault${was}`, ...took };
    case 'unknown':
      return {
        state: 'unverifiable',
        text: `Vault has ${versionName(state)}, but someone else may have written it`,
        ...took,
      };
  }
}

function inVault({ write, before }: VersionState): string {
  return `Version ${write.version ?? before + 1} is in Vault`;
}

function versionName({ write, before }: VersionState): string {
  return `v${write.version ?? before + 1}`;
}

function dataLostCard(state: VersionState, fault: StopReason): Conclusion {
  return {
    state: 'warning',
    title: `Stopped changing ${describeSubject(state)}, because ${fault.problem}`,
    lines: [
      `Version ${state.write.version} was written, but may be gone from Vault.`,
      ...[describeLockOut(state) ?? []].flat(),
      adviceLine(fault),
    ],
  };
}

/** Describes a stopped operation. After an error, the most important fact is whether Vault has a new version. */
function stoppedCard(state: VersionState, fault: StopReason, wording: VersionWording): Conclusion {
  const subject = describeSubject(state);
  const status = { label: 'Status', command: botCommand('secret status', { target: state.target }) };
  if (state.write.version !== undefined) {
    if (fault.code === 'data-lost') return { ...dataLostCard(state, fault), actions: [status] };
    const isFrozen = fault.code === 'frozen';
    const failing = describeFailing(state.consumers, describeKeys(state));
    return {
      state: failing === undefined ? 'warning' : 'failure',
      title: failing?.title ?? `${capitalise(wording.done)} ${subject}, but ${missingDelivery(state)}`,
      lines: [
        ...(failing === undefined ? [] : [failing.why]),
        `${inVault(state)}, but the operation stopped before it finished. ${sentence(fault.problem)}`,
        ...[describeLockOut(state) ?? []].flat(),
        ...unknownWriterLines(state, wording),
        ...unsavedMetadataLines(state),
        ...adviceLines(state, state.target, isFrozen),
      ],
      actions: [
        ...(canSync(state) ? [syncAction(state.target, isFrozen)] : []),
        ...rollBackActions(state),
        status,
      ],
    };
  }
  const failure = { lines: errorLines(fault), actions: [status] };
  if (state.write.state === 'intended')
    return { state: 'warning', title: `${subject} may have been ${wording.done}`, ...failure };
  const title = `${subject} ${plural(state.properties.length, 'was', 'were')} not ${wording.done}`;
  return { state: 'failure', title, ...failure };
}

/** Names the part of the delivery that was incomplete when the operation stopped. */
function missingDelivery({ readers, consumers }: VersionState): string {
  const updated = readers.filter(isUpToDate).length;
  if (updated < readers.length)
    return updated === 0
      ? 'the new value hasn’t reached the cluster'
      : 'the new value hasn’t reached every app';
  const isRestarted = consumers.every(({ by, state }) => by === 'nobody' || state === 'ready');
  return isRestarted ? 'couldn’t verify the result' : 'not every app was restarted';
}

function deliveredLine(state: VersionState, verdict: Verdict): string {
  if (state.readers.length === 0)
    return `${inVault(state)}, but Chatelaine didn’t find an ExternalSecret that reads it.`;
  const delivered = `${describeDatabases(state)}${describeDelivered(state, verdict, versionName(state))}`;
  if (state.restores === undefined) return delivered;
  const hasPods = verdict.verifiedWorkloads > 0 && state.consumers.every(({ kind }) => runsPods(kind));
  return `${delivered}${hasPods ? ' The new pods are healthy.' : ''}`;
}

/**
 * If Vault's response to the write was lost, returns a warning that replaces the success message. The bot can't tell
 * whether the new version holds its value or someone else's.
 */
function unknownWriter(state: VersionState, wording: VersionWording): DeliveryWording['unverified'] {
  const unknown = unknownWriterLines(state, wording);
  if (unknown.length === 0) return undefined;
  return {
    holders: [{ type: 'other', name: `${state.mount}/${state.path}`, state: 'unverifiable' }],
    conclusion: {
      state: 'warning',
      title: `${describeSubject(state)} has a new value, but someone else may have written it`,
      lines: [
        deliveredLine(state, verdictOf(deliveryInventory(state))),
        ...unknown,
        ...unsavedMetadataLines(state),
        ...(wording.lines ?? []),
      ],
    },
  };
}

/** A new key's value may be entered before the cluster has the change that reads it. Nothing can be verified then. */
function unread(state: VersionState, wording: VersionWording): DeliveryWording['unverified'] {
  if (wording.needsReader !== true || state.readers.length > 0 || state.restores !== undefined)
    return undefined;
  return {
    holders: [{ type: 'other', name: `${state.mount}/${state.path}`, state: 'unverifiable' }],
    conclusion: {
      state: 'warning',
      title: `Saved ${describeSubject(state)} before any ExternalSecret read it`,
      lines: [
        `${inVault(state)}. If a pull request adds this key, you needn’t do anything: its message has the final result, and this one won’t be updated.`,
        ...unsavedMetadataLines(state),
        ...(wording.lines ?? []),
      ],
    },
  };
}

/** `PostgreSQL accepts the new password for paperless. ` */
function describeDatabases({ databaseUsers, restores, passwordChange }: VersionState): string {
  const [first] = databaseUsers;
  if (first === undefined || passwordChange === 'none') return '';
  const users = nameOrCount(
    databaseUsers.map(({ user }) => user),
    'user',
  );
  return `The ${first.server} password for ${users} was ${restores === undefined ? 'updated' : 'set back'}${passwordChange ? ', if it had changed' : ''}. `;
}

const untrackedReasons = {
  'writer-unknown': 'someone else may have written the version',
  'metadata-full': 'the secret’s custom metadata in Vault is full',
  unsaved: 'the metadata wasn’t saved',
};

function untrackedLines({
  untracked,
  unrecorded,
  recorded,
  issued,
  expiries,
}: VersionState): readonly Text[] {
  const isUnsaved = unrecorded !== undefined && recorded !== true && (issued ?? expiries) !== undefined;
  const reason = untracked ?? (isUnsaved ? 'unsaved' : undefined);
  if (reason === undefined) return [];
  return [
    `Expiry dates and pending revocations weren’t recorded, because ${untrackedReasons[reason]}. Keep track of them yourself.`,
  ];
}

function unsavedMetadataLines(state: VersionState): readonly Text[] {
  if (state.unrecorded === undefined) return untrackedLines(state);
  const missing = state.recorded === true ? 'that it was verified' : 'its author or rotation date';
  return [
    `Couldn’t save the metadata for ${versionName(state)}: ${state.unrecorded}. Vault may not show ${missing}.`,
    ...untrackedLines(state),
  ];
}

function unknownWriterLines(state: VersionState, wording: VersionWording): readonly Text[] {
  if (state.write.state !== 'unknown' || wording.isWriterKnown === true) return [];
  if (state.restores !== undefined)
    return [
      `The undo ended without a result, so Chatelaine can’t confirm that ${versionName(state)} came from this request. If nobody else changed the secret at that time, it is a copy of v${state.restores}.`,
    ];
  return [
    `Vault’s response was lost, so Chatelaine can’t confirm that ${versionName(state)} came from this request. If someone else may have changed the secret at the same time, ${wording.retryVerb} it again. Otherwise, no action is needed.`,
  ];
}
