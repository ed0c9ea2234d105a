/** The cards that show how to copy an app's values into Vault. */

import {
  copyQuestion,
  oneVersionAdvice,
  stoppedWaitCard,
  withAnswerButtons,
  withoutCliLine,
} from '../../../changes/entry/cards.ts';
import { commandHelp, storedWriteWords } from '../../../changes/entry/command.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Card, Text } from '../../../core/cards/card.ts';
import { errorLines } from '../../../core/cards/error-card.ts';
import { parseShellCommand } from '../../../core/cards/shell-command.ts';
import { type Actor, namespaceOf } from '../../../core/names/names.ts';
import { describeRequestNote } from '../../../core/request-notes.ts';
import { count, listInProse, listKeys, plural } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import type { OfferArguments } from '../offer/cards.ts';
import type { Offer } from '../offer/offer.ts';
import type { MoveInState } from './state.ts';

const otherNameAdvice = 'If the old Secret has another name, ask again with `--copy --from-secret OLD`.';

export function moveInCard(state: MoveInState, status: OperationStatus): Card {
  const { fault, phase } = status;
  const stoppedWait = stoppedWaitCard(state, status);
  if (stoppedWait !== undefined) return stoppedWait;
  const { target, missing, until } = state;
  const again = botCommand('secret new', { target });
  if (fault !== undefined)
    return {
      state: 'failure',
      title: `${target} hasn’t finished moving to Vault`,
      lines: errorLines(fault),
      actions: [{ label: 'Status', command: botCommand('secret status', { target }) }],
    };
  if (missing !== undefined)
    return {
      state: 'warning',
      title: `Vault now has some of the values of ${target}`,
      lines: [
        `It still lacks ${listInProse(missing)}. Chatelaine hasn’t generated, synced or restarted anything.`,
      ],
      actions: [{ label: 'Provide the rest', command: again, style: 'primary' }],
    };
  if (phase === 'ended' && state.sync === undefined) return unconfirmedCard(target);
  const card: Card = {
    state: 'working',
    title: `Copy the values of ${target} into Vault`,
    awaitedCopy: storedWriteWords(state.command),
    lines: [
      ...(state.from ? pathInstructions(state, state.from) : instructions(state)),
      `Chatelaine will then sync, restart the app and verify its pods. ${state.from ? 'The old path stays as it is.' : 'Afterwards, stop whatever made the old Secret from updating it.'}`,
      ...(state.from || state.hasOrphan === false
        ? []
        : [
            'With `creationPolicy: Orphan`, removing the old source may delete the Secret. Run `sync` right afterwards.',
          ]),
      ['This request expires ', { time: until }, '.'],
    ],
  };
  return withAnswerButtons(card, state, status, copyQuestion);
}

function unconfirmedCard(target: string): Card {
  return {
    state: 'warning',
    title: `Vault may have only some of the values of ${target}`,
    lines: [
      'The new version has no receipt, and the ExternalSecret doesn’t name every key. Chatelaine hasn’t synced or restarted anything, but External Secrets may sync it by itself.',
      'The pods may have the only copy of a key, so check that Vault has them all before you sync.',
    ],
    actions: [{ label: 'Sync', command: botCommand('secret sync', { target }) }],
  };
}

function instructions({
  command = '',
  cluster,
  secrets,
  isOnlyInPods,
  mount,
  paths,
}: MoveInState): readonly Text[] {
  const source = `the ${plural(secrets.length, 'Secret', 'Secrets')} ${listInProse(secrets)}`;
  const parsed = parseShellCommand(command);
  if (parsed !== undefined)
    return [
      `Run this with your own logins. It copies ${source}, and writes nothing if a value would be changed or dropped. ${commandHelp(command)}`,
      [{ ...parsed, cluster }],
      withoutCliLine(mount, paths),
      `${otherNameAdvice} If it no longer exists, only the pods have the values. Don’t restart them, and copy the values from there by hand.`,
    ];
  return [
    oneVersionAdvice,
    isOnlyInPods
      ? `Only the running pods still have the values of ${source}, so don’t restart them. Copy these from their variables or files:`
      : `The ExternalSecret merges, combines or converts values, or Vault already has some. Compare its spec with ${source}, and copy these by hand:`,
    ...paths.map(
      ({ path, keys }) => `• ${mount}/${path}: ${keys.length === 0 ? 'every key' : listKeys(keys)}`,
    ),
    'Unless it merges, the first sync drops every key that the ExternalSecret doesn’t produce, so check that none is left out.',
  ];
}

export function copiedLeakCard(target: string, person: Actor): Card {
  return {
    state: 'warning',
    title: [{ person }, `, the copy gave ${target} a leaked value, which still has to be replaced`],
    actions: [{ label: 'Status', command: botCommand('secret status', { target }) }],
  };
}

export function leaksUncheckedCard(target: string, person: Actor): Card {
  return {
    state: 'warning',
    title: [{ person }, `, Chatelaine couldn’t check whether the copy gave ${target} a leaked value`],
    lines: [`If the old path has an open leak, report it for ${target} too.`],
  };
}

function otherTeamWarning(where: string): string {
  return `Chatelaine can’t confirm that the same namespace last synced ${where}, so make sure that it isn’t another team’s.`;
}

function pathInstructions(
  { command = '', mount, readers, members, paths }: MoveInState,
  { path, isOwn }: NonNullable<MoveInState['from']>,
): readonly Text[] {
  const others = readers.filter((name) => !members.includes(name)).length;
  const recipients = listInProse([
    ...members,
    ...(others > 0 ? [count(others, 'other ExternalSecret')] : []),
  ]);
  const destinations = listInProse(paths.map((each) => `${mount}/${each.path}`));
  return [
    `${recipients} will get the values.${isOwn ? '' : ` ${otherTeamWarning(`${mount}/${path}`)}`}`,
    `Run this with your own Vault login. It copies from ${mount}/${path} to ${destinations}, and replaces no value. ${commandHelp(command)}`,
    [parseShellCommand(command) ?? { code: command }],
    withoutCliLine(mount, paths),
    'Open leaks, and marks such as “encryption key”, only follow the copy if you run it before this request expires.',
  ];
}

export function oldNameQuestion(target: string, secret: string, command: Action['command']): Card {
  return {
    state: 'info',
    title: `Which Secret has the values of ${target} now?`,
    lines: [`No pod refers to the Secret ${secret}. ${otherNameAdvice}`],
    actions: [{ label: `Copy from ${secret}`, command }],
  };
}

export function sameAppQuestion(target: string, from: string, command: Action['command']): Card {
  return {
    state: 'info',
    title: `Is ${target} the app that read ${from}?`,
    lines: [describeRequestNote('only-keys-match', [])],
    actions: [{ label: 'Yes, copy its values', command }],
  };
}

/** The app's own old path is a better source than a running Secret, which may be gone. */
function beatsSecret(former: NonNullable<Offer['former']>, running: Offer['running']): boolean {
  return running === undefined || former.some(({ isOwn, isByKeys }) => isOwn && !isByKeys);
}

/** Puts the paths that may have the app's values first. */
export function withFormerAdvice(
  card: Card,
  { former, target, mount, running, paths }: Offer,
  { provide, source, needs, into }: OfferArguments,
  audience: 'channel' | 'person' | 'terminal',
): Card {
  if (former === undefined) return card;
  const { lines = [], actions = [] } = card;
  const isShared = paths.some(({ otherNamespaces }) => otherNamespaces.length > 0);
  const recipients = `Apps in the namespace ${namespaceOf(target)}${isShared ? ' and in others' : ''}`;
  const named = former.map(({ path, isOwn, isByKeys }) => {
    const origin = isOwn
      ? 'This namespace was the last to sync it.'
      : `${recipients} would get its values. ${otherTeamWarning('it')}${audience === 'person' ? ' A copy continues in a direct message.' : ''}`;
    return `This app’s values may already be at ${mount}/${path}, which no ExternalSecret reads. ${isByKeys ? `${describeRequestNote('only-keys-match', [])} ` : ''}${origin}`;
  });
  const advice =
    named.length > 0
      ? 'If the app was moved or its path is mistyped, correct the path in its manifest, or copy the values.'
      : 'This app’s values may already be at a path with a similar name or the same key names. Only someone whose grant’s paths cover it can see which.';
  const buttons: Action[] = former.map(({ path: from }) => ({
    label: `Copy from ${mount}/${from}`,
    command: botCommand('secret new', { target, provide, source, needs, into, copy: true, from }),
  }));
  if (audience === 'channel' && named.length === 0)
    buttons.push({ label: 'Find its old values', command: botCommand('secret new', { target }) });
  const isFirst = beatsSecret(former, running);
  return {
    ...card,
    lines: [...named, `${advice} Otherwise:`, ...lines],
    actions: isFirst
      ? [...buttons, ...actions.map(({ style: _style, ...action }) => action)]
      : [...actions, ...buttons],
  };
}
