/** The card that shows an offer, and the questions that come before its write. */

import { botCommand, type SuggestedArguments } from '../../../core/cards/bot-command.ts';
import {
  type Action,
  type Card,
  type CommandReply,
  capitalise,
  type Text,
} from '../../../core/cards/card.ts';
import { guideLine } from '../../../core/cards/packaged-files.ts';
import { namespaceOf } from '../../../core/names/names.ts';
import { count, listInProse, listKeys, nameKeys, plural } from '../../../core/text.ts';
import { choiceLabels, choicesAfter, locationOfChoice } from '../../../keys/answer/choices.ts';
import { describeSimilarKey } from '../../../keys/selection/missing.ts';
import { unknownOriginWarning } from '../../../workflows/new-values/alert.ts';
import { isUnaskedGuess, needsNewApp, type OfferedKey } from './keys.ts';
import { keysOfOffer, type Offer, type OfferedPath } from './offer.ts';

/** The arguments that every button of an offer repeats. */
export type OfferArguments = SuggestedArguments<'secret new'>;

type MaySee = (namespace: string) => boolean;

const entered: Readonly<Record<OfferedKey['kind'], (app: string | undefined) => string>> = {
  own: () => 'you enter it',
  data: () => 'protects stored data, and you enter it',
  database: () => 'a database’s password, which you enter',
  issued: (app) => `get one from ${app ?? 'the service that issues it'}`,
  login: (app) => `a login for ${app ?? 'another system'}, which you enter`,
  setting: () => 'a setting, which you enter',
  file: () => 'a file, key or hash that can’t be random, which you enter',
  unknown: () => 'Chatelaine doesn’t know this key, so you enter it',
  placeholder: (app) => `gets a placeholder, until you enter a token from ${app}`,
};

export function describeSource(key: OfferedKey): string {
  const { kind, app, recipe, isChosen, hint, pattern } = key;
  if (pattern !== undefined) return `you enter it, in the form ${pattern}`;
  if (recipe === undefined || kind === 'placeholder') return entered[hint === 'weak' ? 'unknown' : kind](app);
  const format =
    isChosen || recipe.kind !== 'password' ? ` (${recipe.kind}, ${recipe.length} characters)` : '';
  return `will be generated${format}${needsNewApp(key) ? ', unless the app has data from before' : ''}`;
}

/** With more keys, those with the same source share a line, so that the whole plan fits into a message. */
const maxSingleLines = 12;

function keyLines(keys: readonly OfferedKey[], isCompact: boolean): readonly string[] {
  const groups = Map.groupBy(keys, (key) => (isCompact ? describeSource(key) : key.id));
  return [...groups.values()].flatMap((group) =>
    group.slice(0, 1).map((key) => `• ${group.map(({ id }) => id).join(', ')}: ${describeSource(key)}`),
  );
}

function pathLines(offer: Offer, { path, keys, isOpenEnded }: OfferedPath): readonly string[] {
  const where = `${offer.mount}/${path}`;
  if (keys.length === 0)
    return [
      `The app reads ${where}, but nothing in the cluster names its keys in a way that Chatelaine can follow.`,
    ];
  return [
    ...(offer.paths.length > 1 ? [`At ${where}:`] : []),
    ...keyLines(keys, keysOfOffer(offer).length > maxSingleLines),
    ...(isOpenEnded ? ['If the app needs more keys, add them first.'] : []),
  ];
}

/** The signs that a path may be someone else's. */
function doubtLines({ mount, paths }: Offer, maySee: MaySee): readonly string[] {
  return paths.flatMap(({ path, otherNamespaces, hasOtherValues }) => {
    const visible = otherNamespaces.filter(maySee);
    const hidden = otherNamespaces.length - visible.length;
    const names = [...visible, ...(hidden > 0 ? [`${count(hidden, 'namespace')} that you can’t see`] : [])];
    return [
      ...(names.length > 0 ? [`${mount}/${path} is also read in ${listInProse(names)}.`] : []),
      ...(hasOtherValues
        ? [`${mount}/${path} already has other values, which won’t change. Check that it is this app’s path.`]
        : []),
    ];
  });
}

export function isDoubtful(offer: Offer): boolean {
  return doubtLines(offer, () => true).length > 0;
}

function titleOf(offer: Offer): string {
  const { target, mount, paths } = offer;
  const { length } = keysOfOffer(offer);
  const where = paths.length === 1 ? `${mount}/${paths[0]?.path}` : `${paths.length} paths in ${mount}`;
  return `${target} needs ${isComplete(offer) ? count(length, 'value') : 'its first values'} at ${where}`;
}

function isComplete({ paths }: Offer): boolean {
  return paths.every(({ keys }) => keys.length > 0);
}

function lacksKeyNames(offer: Offer, { needs = [] }: OfferArguments): boolean {
  return !isComplete(offer) && needs.length === 0;
}

/** Returns undefined if the offer can't be accepted before a question is answered. */
export function offerFacts(offer: Offer, args: OfferArguments): CommandReply['offer'] {
  const { id, unplaced, running, former = [] } = offer;
  if (unplaced !== undefined || lacksKeyNames(offer, args)) return undefined;
  return { id, mayCopy: running !== undefined || former.length > 0 };
}

/** `args.provide` binds the first button to this offer. */
export function offerCard(offer: Offer, args: OfferArguments, maySee: MaySee = () => true): Card {
  const { target, paths, isFromGit, unplaced } = offer;
  if (unplaced !== undefined) return pathQuestion(offer, unplaced, args);
  const doubts = doubtLines(offer, maySee);
  const isShared = paths.some(({ otherNamespaces }) => otherNamespaces.length > 0);
  return {
    state: 'waiting',
    title: titleOf(offer),
    lines: [
      ...youngMountLines(offer),
      ...similarLines(offer),
      ...runningLines(offer),
      ...paths.flatMap((each) => pathLines(offer, each)),
      ...guessLines(offer),
      ...doubts,
      ...(isFromGit ? [] : [unknownOriginWarning]),
    ],
    actions: withCopyButton(offer, args, offerActions(offer, { ...args, target })),
    details: [
      ...(isShared
        ? []
        : [
            `Only the namespace ${namespaceOf(target)} reads ${plural(paths.length, 'this path', 'these paths')}.`,
          ]),
      ...(offer.isMountYoung
        ? [
            [
              'If this is a new installation, an admin can end the reminder about a restore with ',
              botCommand('secret new', { target }),
            ],
          ]
        : []),
      'Nothing is written until someone with permission asks for it.',
      guideLine('first-values.md'),
    ],
  };
}

/** Each button shows the plan for its path. */
function pathQuestion(
  offer: Offer,
  { keys, paths }: NonNullable<Offer['unplaced']>,
  args: OfferArguments,
): Card {
  const { target, mount } = offer;
  const choose = (entry: string): Action['command'] =>
    botCommand('secret new', { ...args, target, provide: undefined, into: [...(args.into ?? []), entry] });
  return {
    state: 'waiting',
    title: `${target} needs ${nameKeys(keys)}. Which path should hold ${plural(keys.length, 'it', 'them')}?`,
    lines: [
      ...youngMountLines(offer),
      ...similarLines(offer),
      ...runningLines(offer),
      `Everything that extracts the path will get ${listKeys(keys)} too, so choose the app’s own unless you mean to share.`,
      ...(keys.length > 1 ? [['To place one key, run ', choose('KEY=PATH')]] : []),
    ],
    actions: withCopyButton(
      offer,
      args,
      paths.map((path) => ({ label: `Use ${mount}/${path}`, command: choose(path) })),
    ),
  };
}

function youngMountLines({ isMountYoung, mount }: Offer): readonly string[] {
  return isMountYoung
    ? [
        `Vault has no value older than a week in ${mount}. If it was rebuilt, restore it first: see docs/runbooks/restore.md.`,
      ]
    : [];
}

function similarLines({ similar = [], target }: Offer): readonly Text[] {
  return similar
    .slice(0, 3)
    .map(({ key, existing }) =>
      existing === undefined
        ? [
            `Vault has a key with a name like ${listKeys([key])}, so this may be a typo. To see it, run `,
            botCommand('secret status', { target }),
          ]
        : describeSimilarKey(key, existing),
    );
}

function runningLines({ running }: Offer): readonly string[] {
  if (running === undefined) return [];
  const { secrets, isPartlyInVault } = running;
  const advice = isPartlyInVault
    ? 'Vault has some of its keys. If it has these too, copy them as well'
    : 'To keep them, copy them into Vault';
  return [
    `Pods have already started with the Secret ${listInProse(secrets)}, so it has values, or had them. ${advice}. Otherwise:`,
  ];
}

export function copyValuesAction(args: OfferArguments): Action {
  return { label: 'Copy its values into Vault', command: botCommand('secret new', { ...args, copy: true }) };
}

/** Copying comes first, unless someone has already copied, or has chosen other values. */
function withCopyButton(
  { target, running }: Offer,
  { provide, into, source = [] }: OfferArguments,
  others: readonly Action[],
): readonly Action[] {
  if (running === undefined) return others;
  const copy = copyValuesAction({ target, provide, into });
  return running.isPartlyInVault || source.length > 0
    ? [...others, copy]
    : [{ ...copy, style: 'primary' }, ...others.map(({ style: _style, ...action }) => action)];
}

function offerActions(offer: Offer, args: OfferArguments): readonly Action[] {
  const { provide: _provide, ...unbound } = args;
  const form = { command: botCommand('secret new', unbound), opensForm: true };
  const name: Action = {
    ...form,
    label: 'Name the keys…',
    style: 'primary',
    inTerminal: botCommand('secret new', { ...unbound, needs: [...(args.needs ?? []), 'KEY'] }),
  };
  if (lacksKeyNames(offer, args)) return [name];
  const inTerminal = botCommand('secret new', { ...unbound, source: [...(args.source ?? []), 'KEY=SOURCE'] });
  return [
    { label: 'Provide the values', command: botCommand('secret new', args), style: 'primary' },
    { ...form, label: 'Change…', inTerminal },
  ];
}

function guessLines(offer: Offer): readonly string[] {
  const keys = keysOfOffer(offer).flatMap((key) => (isUnaskedGuess(key) ? key.id : []));
  return keys.length === 0
    ? []
    : [`If stored data depends on ${listKeys(keys)}, enter the old value instead.`];
}

/** No button is highlighted, because the bot can't tell. Each one continues with the accepted offer. */
export function guessQuestion({ target }: Offer, { id, kind }: OfferedKey, args: OfferArguments): Card {
  return {
    state: 'info',
    title: `Before generating ${listKeys([id])} for ${target}: which of these is true?`,
    lines: ['If it protects stored data, a new value could make that data unreadable.'],
    actions: choicesAfter('any').map((choice) => ({
      label: capitalise(choiceLabels[choice]),
      command: botCommand('secret new', {
        ...args,
        // An earlier answer about old data didn't cover this key.
        ...(choice === 'data' && { oldData: undefined }),
        source: [...(args.source ?? []), `${id}=${locationOfChoice(choice, kind)}`],
      }),
    })),
  };
}

/** `isInCrowd` is set if so many apps began to wait together with this one that Vault may be empty. */
export function ownershipQuestion(
  offer: Offer,
  args: OfferArguments,
  { maySee, isInCrowd }: { readonly maySee: MaySee; readonly isInCrowd: boolean },
): Card {
  const { target } = offer;
  const crowd = `Many apps began to lack values at the same time, so Vault may be empty, or the wrong one. If it should have these values, follow docs/runbooks/restore.md instead. If the app is moving to Vault from another Secret, copy its values.`;
  return {
    state: 'warning',
    title: args.copy
      ? `Should the values of ${target} be copied here?`
      : `Should ${target} get new values here?`,
    lines: [
      ...(isInCrowd ? [crowd] : []),
      ...doubtLines(offer, maySee),
      'Everything that reads a path can get its new values. Nothing has changed yet.',
    ],
    actions: [
      { label: 'Status', command: botCommand('secret status', { target }) },
      ...(isInCrowd ? [copyValuesAction({ target })] : []),
      { label: 'Yes, continue', command: botCommand('secret new', { ...args, checked: true }) },
    ],
  };
}

/** Neither button is highlighted, because the bot can't tell a new app from a restored one. */
export function oldDataQuestion(offer: Offer, args: OfferArguments): Card {
  const keys = keysOfOffer(offer).flatMap((key) => (needsNewApp(key) ? key.id : []));
  const values = plural(keys.length, 'value', 'values');
  return {
    state: 'warning',
    title: `Does ${offer.target} have data from before?`,
    lines: [
      `An existing database, volume or backup only works with the old ${values} of ${listKeys(keys)}.`,
      'Nothing has changed yet.',
    ],
    actions: [
      {
        label: `Yes, enter the old ${values}`,
        command: botCommand('secret new', { ...args, oldData: true }),
      },
      { label: 'No, it is new', command: botCommand('secret new', { ...args, oldData: false }) },
    ],
  };
}
