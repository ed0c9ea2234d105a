/** The questions about a key, and the step that follows an answer. Each answer is a command. */

import { type BotCommand, botCommand, type SuggestedArguments } from '../../core/cards/bot-command.ts';
import { type Action, type Card, capitalise } from '../../core/cards/card.ts';
import { creationStep, originLinks, revocationAdvice } from '../../core/products/replacement.ts';
import { listKeys } from '../../core/text.ts';
import { isStricter, type Location, locationLabels } from '../metadata/locations.ts';
import { describeRecipe, type Recipe } from '../values/generate.ts';
import { cautionsOf, type KeyAnswer } from './answer.ts';
import { choiceLabels, choicesAfter, type GuessChoice, likelyChoice, locationOfChoice } from './choices.ts';
import { describeKeyReason, type KeyReason } from './reason.ts';
import { locationWarnings, unknownFormatWarning } from './warnings.ts';

export type NamedKeys = Pick<SuggestedArguments<'secret set'>, 'target' | 'properties' | 'path'>;

export function enterValueAction(keys: NamedKeys): Action {
  return { label: 'Enter a value', command: botCommand('secret set', keys) };
}

export function markAction(keys: NamedKeys, location: Location): Action {
  const label =
    location === 'encryption-key' ? 'Mark as encryption key' : capitalise(locationLabels[location]);
  return { label, command: botCommand('secret policy', { ...keys, location }) };
}

export function otherAction(keys: NamedKeys): Action {
  return {
    label: 'Other…',
    command: botCommand('secret policy', keys),
    opensForm: true,
    inTerminal: botCommand('secret policy', { ...keys, location: 'LOCATION' }),
  };
}

/** A key without a location, and what a rotation would generate for it. */
export interface AskedKey extends KeyAnswer {
  readonly recipe: Recipe;
  /** Whether the kind is only the default: it is neither known nor chosen. */
  readonly isGuessed: boolean;
}

/** More would no longer be read. */
const maxSentences = 5;

function sentencesAbout(answers: readonly KeyAnswer[]): readonly string[] {
  return answers
    .slice(0, maxSentences)
    .map(({ key, appearance }) => describeKeyReason({ key, ...appearance }));
}

function formatLines(keys: readonly AskedKey[]): readonly string[] {
  const groups = Map.groupBy(keys, ({ recipe, isGuessed }) => `${isGuessed} ${describeRecipe(recipe)}`);
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const names = listKeys(group.map(({ key }) => key));
    return first.isGuessed
      ? `${unknownFormatWarning(names, first.recipe)} For another format, add flags such as --kind hex --length 64.`
      : `For ${names}, Chatelaine will generate: ${describeRecipe(first.recipe)}.`;
  });
}

const saved = 'Nothing has changed yet. Your answer will be saved with the secret.';

/** These have no other system, but get the same location, because a person has to supply the value. */
const madeByHand: readonly KeyReason['kind'][] = ['file', 'private-key', 'password-hash', 'beside-hash'];

function withLabel(choice: GuessChoice, action: Omit<Action, 'label'>, index: number): Action {
  return { ...action, label: capitalise(choiceLabels[choice]), ...(index === 0 && { style: 'primary' }) };
}

function naming(named: NamedKeys, answers: readonly KeyAnswer[]) {
  return { ...named, properties: answers.map(({ key }) => key) };
}

/** One command saves one location, so the vendors' keys come first. */
function markElsewhere(named: NamedKeys, answers: readonly KeyAnswer[]): Action {
  const { external, shared = [] } = Object.groupBy(answers, ({ appearance }) =>
    locationOfChoice('elsewhere', appearance.kind),
  );
  return markAction(naming(named, external ?? shared), external ? 'external' : 'shared');
}

/** The answer about one key mustn't mark a vendor's key, a login or a setting that was asked about with it. */
function mayBeData(answers: readonly KeyAnswer[]): readonly KeyAnswer[] {
  const open = answers.filter(({ appearance }) => !['issued', 'login', 'setting'].includes(appearance.kind));
  return open.length > 0 ? open : answers.slice(0, 1);
}

/**
 * Offers the three choices. `rotate` is the command that the user typed. If the guesses differ, the first button records
 * the most cautious one, and only for its own keys.
 */
export function locationQuestion(named: NamedKeys, asked: readonly AskedKey[], rotate: BotCommand): Card {
  const all = naming(named, asked);
  const guess = asked.some((each) => likelyChoice(each) !== 'any') ? 'elsewhere' : 'any';
  const suggestion = asked
    .flatMap((each) => each.suggestion ?? [])
    .reduce<Location>((most, each) => (isStricter(each, most) ? each : most), 'vault-only');
  const suggested = asked.filter((each) =>
    suggestion === 'vault-only' ? likelyChoice(each) === guess : each.suggestion === suggestion,
  );
  const isSetting = suggestion === 'not-secret';
  const commands = {
    any: { command: botCommand('secret rotate', { ...rotate.args, location: 'vault-only' }) },
    elsewhere: markElsewhere(named, isSetting ? asked : suggested),
    data: markAction(naming(named, mayBeData(asked)), 'encryption-key'),
  };
  const choices = choicesAfter(guess).map((choice, index) =>
    withLabel(choice, commands[choice], index + Number(isSetting)),
  );
  const reasons = sentencesAbout([...new Set([...suggested, ...asked])]);
  return {
    state: 'info',
    title: `Before rotating ${listKeys(all.properties)} in ${named.target}: which of these is true?`,
    lines: [
      ...new Set([...reasons, ...asked.flatMap(cautionsOf).map(describeKeyReason)]),
      'If you choose “any new value works”, the rotation goes ahead. A wrong answer can lock the app out or make its data unreadable.',
    ],
    details: [saved, ...locationWarnings, ...formatLines(asked)],
    actions: [
      ...(isSetting
        ? [{ ...markAction(naming(named, suggested), suggestion), style: 'primary' as const }]
        : []),
      ...choices,
      otherAction(all),
    ],
  };
}

interface EncryptionKeyQuestion {
  readonly named: NamedKeys & { readonly properties: readonly string[] };
  readonly answers: readonly KeyAnswer[];
  /** Whether the keys are marked as encryption keys, rather than suspected. */
  readonly isMarked: boolean;
  /** The command that confirms that they are not encryption keys. */
  readonly confirmCommand: BotCommand;
}

function confirmAction(command: BotCommand): Action {
  return { label: 'Confirm that no data depends on it', command, confirms: true };
}

export function encryptionKeyQuestion({
  named,
  answers,
  isMarked,
  confirmCommand,
}: EncryptionKeyQuestion): Card {
  return {
    state: 'warning',
    title: `Does ${named.target} encrypt stored data with ${named.properties.join(', ')}?`,
    lines: [
      `${isMarked ? 'It is marked as' : 'It looks like'} an encryption key, so a new value could make existing data unreadable, even if only the app has it.`,
    ],
    details: [saved],
    // Someone who takes back a mark has already named the new location.
    actions: isMarked
      ? [
          { ...markAction(named, 'encryption-key'), style: 'primary' },
          confirmAction(confirmCommand),
          otherAction(named),
        ]
      : choicesAboutData('data', named, answers, confirmCommand),
  };
}

/**
 * Only a vendor's key is known to protect nothing. An encryption key from an old server also "comes from elsewhere", so
 * that choice has a narrower label here, and a known app's key doesn't get it.
 */
function choicesAboutData(
  guess: GuessChoice,
  named: NamedKeys,
  answers: readonly KeyAnswer[],
  confirm: BotCommand,
): readonly Action[] {
  const isKnown = answers.some(
    ({ appearance }) => appearance.kind === 'data' && appearance.app !== undefined,
  );
  const commands = {
    any: { command: confirm, confirms: true },
    elsewhere: markAction(named, 'external'),
    data: markAction(named, 'encryption-key'),
  } as const;
  return [
    ...choicesAfter(guess).flatMap((choice, index) => {
      const action = withLabel(choice, commands[choice], index);
      if (choice !== 'elsewhere') return action;
      return isKnown ? [] : { ...action, label: 'A vendor issued it' };
    }),
    otherAction(named),
  ];
}

/** For keys that are refused until someone confirms that they protect no data, but that have to be entered anyway. */
export function privateKeyQuestion(
  named: NamedKeys,
  answers: readonly KeyAnswer[],
  confirm: BotCommand,
): Card {
  const card = { state: 'warning', title: `${named.target} was not rotated` } as const;
  if (answers.every(({ appearance }) => appearance.kind === 'issued'))
    return {
      ...card,
      lines: sentencesAbout(answers),
      actions: choicesAboutData('elsewhere', named, answers, confirm),
    };
  return {
    ...card,
    lines: [...sentencesAbout(answers), pairAdvice],
    actions: [{ ...enterValueAction(named), style: 'primary' }, confirmAction(confirm), otherAction(named)],
  };
}

const pairAdvice =
  'Create a new key, and enter it. Also replace any certificate or public key that belongs to it.';

/** Says how to replace keys that the bot won't generate. Returns nothing if it would. */
export function stepsByHand(
  named: NamedKeys,
  answers: readonly KeyAnswer[],
): Pick<Card, 'lines' | 'actions' | 'links'> {
  if (answers.some(({ how, reason }) => how === 'keep' && reason.kind === 'recorded'))
    // This advice has no button, because replacing the key must be deliberate.
    return {
      lines: [
        'If you have to replace it, follow the app’s own procedure, then enter the new key by running the set command with --replace-encryption-key.',
      ],
    };
  const entered = answers.filter(({ how }) => how === 'enter' || how === 'setting' || how === 'ask');
  const [first, another] = entered;
  if (first === undefined) return {};
  const origin = another === undefined ? first.origin : undefined;
  const keys = { ...named, properties: entered.map(({ key }) => key) };
  return {
    lines: stepsFor({ ...first, origin }),
    actions: [enterValueAction(keys)],
    links: originLinks(origin),
  };
}

function stepsFor({
  key,
  how,
  reason,
  appearance,
  origin,
  oldValue,
  objections: [first],
}: KeyAnswer): readonly string[] {
  if (how === 'setting') return ['To change it, enter a new value.'];
  if (['broke-app', 'unreadable'].includes(reason.kind)) return [describeKeyReason({ key, ...reason })];
  if (origin !== undefined || first?.refusal?.code === 'issued-elsewhere')
    return [creationStep(origin ?? {}), '2. Enter it here.', `3. ${revocationAdvice(oldValue)}`];
  return stepsByKind(key, ['recorded', 'database'].includes(reason.kind) ? appearance : reason);
}

function stepsByKind(key: string, { kind, app }: KeyReason): readonly string[] {
  const why = describeKeyReason({ key, kind, app });
  if (kind === 'private-key') return [why, pairAdvice];
  if (madeByHand.includes(kind) || kind === 'structure')
    return [why, 'Prepare the new value, then enter it.'];
  // The app in a login's name may be its client.
  return [
    `Change it in ${(kind === 'first-start' && app) || 'the other system'} first, then enter the new value.`,
  ];
}
