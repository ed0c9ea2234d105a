/** The card of the operation that writes an app's first values. */

import { isValueSuspect } from '../../../changes/delivery/blame.ts';
import {
  type Conclusion,
  type DeliveryWording,
  deliveryCard,
  reasonLines,
  type StopReason,
} from '../../../changes/delivery/cards/delivery.ts';
import { describeRestarts } from '../../../changes/delivery/cards/workloads.ts';
import {
  keysQuestion,
  stoppedWaitCard,
  withAnswerButtons,
  withoutCliLine,
} from '../../../changes/entry/cards.ts';
import { commandHelp } from '../../../changes/entry/command.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Card, Step, Text } from '../../../core/cards/card.ts';
import { errorLines } from '../../../core/cards/error-card.ts';
import { parseShellCommand } from '../../../core/cards/shell-command.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { listKeys, nameKeys, nameOrCount, plural } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { describeSource } from '../offer/cards.ts';
import { isPlaceholder, needsNewApp } from '../offer/keys.ts';
import { keysOfCommand } from './command.ts';
import { enteredKeys, enteredWrites, type FirstValuesState, namesOfKeys, type PathWrite } from './state.ts';

/** `3 values for home/notebook`. */
export function describeFirstValues({ target, paths }: FirstValuesState): string {
  return `${nameKeys(paths.flatMap(({ keys }) => keys.map(({ id }) => id)))} for ${target}`;
}

export function firstValuesCard(state: FirstValuesState, status: OperationStatus): Card {
  const stoppedWait = stoppedWaitCard(state, status);
  if (stoppedWait !== undefined) return stoppedWait;
  const card = progressCard(state, status);
  if (state.byHand === undefined || state.byHand.hasWritten) return card;
  const writes = state.paths
    .filter(({ keys }) => enteredKeys(keys).length > 0)
    .map((each) => ({ path: each.path, keys: keysOfCommand(each).map(({ name }) => name) }));
  const help = [commandHelp(state.byHand.command), withoutCliLine(state.mount, writes)];
  return withAnswerButtons(
    status.phase === 'working' ? { ...card, details: [...help, ...(card.details ?? [])] } : card,
    state,
    status,
    keysQuestion(enteredWrites(state).flatMap(({ keys }) => keys)),
  );
}

function progressCard(full: FirstValuesState, status: OperationStatus): Card {
  const { fault, phase } = status;
  const subject = describeFirstValues(full);
  const notes = [...metadataLines(full), ...full.warnings];
  const card = deliveryCard(full, status, (state) => ({
    working: { title: `Creating ${subject}`, lines: [...commandLines(state), ...notes] },
    writeSteps: state.paths.map((each) => stepOfPath(state, each)),
    newValue: 'the new values',
    noun: 'values',
    details: reasonLines(state),
    isUnchanged: isUnwritten(state),
    failure: fault && stopped(state, fault),
    incomplete: {
      explain: (reason) => `The values are in Vault. ${reason}`,
      lines: [...replacementLines(state), ...notes],
      actions: isValueSuspect(state) ? correctionActions(state) : [],
    },
    unverified: unknownWriter(state, subject) ?? awaitedTokens(state, notes),
    complete: () => ({
      title: `Created ${subject}`,
      lines: [
        `Synced ${nameOrCount(state.readers.map(formatObjectName), 'ExternalSecret')}.${describeRestarts(state)}`,
        ...expiryLines(state),
        ...notes,
      ],
    }),
  }));
  // A delivery's own titles speak of an old value.
  const isIncomplete = phase === 'ended' && fault === undefined && card.state === 'warning';
  const later = namesOfKeys(full.paths.flatMap(({ keys }) => keys.filter(isPlaceholder)));
  const open = later.length > 0 ? `you still have to enter ${nameKeys(later)}` : 'couldn’t verify the result';
  return isIncomplete ? { ...card, title: `Created ${subject}, but ${open}` } : card;
}

function isUnwritten({ paths, byHand }: FirstValuesState): boolean {
  return byHand?.hasWritten !== true && paths.every(({ write }) => write.state === 'waiting');
}

function commandLines(state: FirstValuesState): readonly Text[] {
  const { byHand, paths } = state;
  if (byHand === undefined || byHand.hasWritten) return [];
  const { command, until } = byHand;
  const generated = (isLocal: boolean): readonly string[] =>
    paths
      .filter(({ isGeneratedLocally = false }) => isGeneratedLocally === isLocal)
      .flatMap(({ keys }) => keys.flatMap(({ id, recipe }) => (recipe ? id : [])));
  const [local, later] = [generated(true), generated(false)];
  return [
    'Run this command with your own Vault login:',
    [parseShellCommand(command) ?? { code: command }],
    ...paths.flatMap(({ keys }) => enteredKeys(keys).map((key) => `• ${key.id}: ${describeSource(key)}`)),
    ...(local.length === 0
      ? []
      : [`It also generates ${listKeys(local)}, so that the app gets all its keys at once.`]),
    ...(later.length === 0 ? [] : [`Chatelaine will then generate ${listKeys(later)}.`]),
    ['This request expires ', { time: until }, '.'],
  ];
}

function stepOfPath({ mount, byHand }: FirstValuesState, { path, write, isByHand, keys }: PathWrite): Step {
  const where = `${mount}/${path}`;
  const { state, version, tookMs } = write;
  if (isByHand) return { state: 'done', text: `detected v${version} of ${where}` };
  if (state === 'written') return { state: 'done', text: `wrote v${version} of ${where}`, tookMs };
  if (state === 'unknown')
    return {
      state: 'unverifiable',
      text: `${where} is at v${version}, but someone else may have written it`,
    };
  if (state === 'intended') return { state: 'working', text: `writing ${where}` };
  return byHand !== undefined && !byHand.hasWritten && enteredKeys(keys).length > 0
    ? { state: 'working', text: `waiting for someone to write ${where}` }
    : { state: 'waiting', text: `write ${where}` };
}

function stopped(state: FirstValuesState, fault: StopReason): Conclusion {
  const { target, paths } = state;
  const status = { label: 'Status', command: botCommand('secret status', { target }) };
  const lines = [...errorLines(fault), ...metadataLines(state)];
  if (paths.every(({ write }) => write.version !== undefined)) {
    const sync = { label: 'Sync', command: botCommand('secret sync', { target }) };
    const isOwn = paths.every(({ write }) => write.state === 'written');
    const title = `${isOwn ? 'Wrote' : 'Found'} ${describeFirstValues(state)}, but stopped before the app was verified`;
    return { state: 'warning', title, lines, actions: [sync, status] };
  }
  const actions = [{ label: 'Try again', command: botCommand('secret new', { target }) }, status];
  return isUnwritten(state)
    ? { state: 'failure', title: `${target} didn’t get its values`, lines, actions }
    : { state: 'warning', title: `${target} may have only some of its values`, lines, actions };
}

/** An entered value is the likeliest mistake. */
function correctionActions({ target, paths }: FirstValuesState): readonly Action[] {
  const status = { label: 'Status', command: botCommand('secret status', { target }) };
  const { path, keys = [] } = paths.find((each) => enteredKeys(each.keys).length > 0) ?? {};
  const command = botCommand('secret set', { target, path, properties: namesOfKeys(enteredKeys(keys)) });
  const again = paths.flatMap((each) => {
    const safe = refusedKeys(each).filter((key) => !needsNewApp(key));
    const kind = safe[0]?.recipe?.kind === 'base64' ? 'hex' : 'base64';
    const rotate = botCommand('secret rotate', {
      target,
      path: each.path,
      properties: namesOfKeys(safe),
      kind,
    });
    const which = paths.length > 1 ? ` ${nameKeys(safe.map(({ id }) => id))}` : '';
    return safe.length === 0
      ? []
      : { label: `Generate${which} again in another format…`, command: rotate, opensForm: true };
  });
  return [
    ...(path === undefined ? [] : [{ label: 'Correct a value…', command, opensForm: true }]),
    ...again.slice(0, 3),
    status,
  ];
}

function refusedKeys({ keys, refused = [] }: PathWrite): PathWrite['keys'] {
  return keys.filter(({ name }) => refused.includes(name));
}

/** These get no button, because a migration may already have stored data with them. */
function replacementLines({ target, paths }: FirstValuesState): readonly Text[] {
  return paths.flatMap((each) =>
    refusedKeys(each)
      .filter(needsNewApp)
      .map(({ id, name, recipe, location }) => [
        `${id} was generated (${recipe?.kind}, ${recipe?.length} characters). If the app needs another format, and has stored no data with this value, run `,
        botCommand('secret set', {
          target,
          path: each.path,
          properties: [name],
          replaceEncryptionKey: location === 'encryption-key' || undefined,
        }),
      ]),
  );
}

function unknownWriter({ mount, paths }: FirstValuesState, subject: string): DeliveryWording['unverified'] {
  const names = paths.flatMap(({ path, write, isByHand }) =>
    write.state === 'unknown' && !isByHand ? `${mount}/${path}` : [],
  );
  if (names.length === 0) return undefined;
  return {
    holders: names.map((name) => ({ type: 'other', name, state: 'unverifiable' })),
    conclusion: {
      state: 'warning',
      title: `Created ${subject}`,
      lines: [
        `Vault’s response was lost, so Chatelaine can’t confirm that the newest version of ${names.join(', ')} came from this request. If nobody else wrote there at that time, no action is needed.`,
      ],
    },
  };
}

function awaitedTokens(state: FirstValuesState, notes: readonly Text[]): DeliveryWording['unverified'] {
  const { target, paths } = state;
  const all = paths.flatMap(({ path, keys }) => keys.filter(isPlaceholder).map((key) => ({ ...key, path })));
  if (all.length === 0) return undefined;
  const lines = all.map(
    ({ id, app }) => `${id} is only a placeholder. Create a token in ${app}, then set it.`,
  );
  const actions = all.slice(0, 3).map(({ id, name, path }) => ({
    label: `Set ${id}`,
    command: botCommand('secret set', { target, path, properties: [name] }),
  }));
  return {
    holders: all.map(({ name }) => ({ type: 'other', name, state: 'unverifiable' })),
    conclusion: { state: 'warning', title: describeFirstValues(state), lines: [...lines, ...notes], actions },
  };
}

function metadataLines({ mount, paths }: FirstValuesState): readonly string[] {
  return paths.flatMap(({ path, unrecorded, untracked }) => {
    const reason = unrecorded ?? (untracked && 'it is full, or someone else may have written the version');
    return reason === undefined
      ? []
      : `Couldn’t save the metadata of ${mount}/${path}: ${reason}. Its encryption keys and expiry dates may not be recorded.`;
  });
}

/** The one-time page has already asked for the dates. */
function expiryLines({ target, paths, byHand }: FirstValuesState): readonly Text[] {
  return paths.flatMap(({ keys, expiries = [], untracked, unrecorded }): readonly Text[] => {
    const properties = namesOfKeys(enteredKeys(keys).filter(({ kind }) => kind === 'issued'));
    if (byHand === undefined || properties.length === 0)
      return (untracked ?? unrecorded) ? [] : expiries.map(({ key, date }) => `${key} expires on ${date}.`);
    const command = botCommand('secret policy', { target, properties, expires: 'DATE' });
    return [
      [
        `If ${listKeys(properties)} ${plural(properties.length, 'expires', 'expire')}, run `,
        command,
        ' to be reminded.',
      ],
    ];
  });
}
