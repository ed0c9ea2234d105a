/** The cards with which `secret new` asks before it opens a pull request. */

import { dirname } from 'node:path/posix';
import { botCommand, type SuggestedArguments } from '../../../core/cards/bot-command.ts';
import type { Card } from '../../../core/cards/card.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import { listKeys, nameKeys, plural } from '../../../core/text.ts';
import type { KeyAnswer } from '../../../keys/answer/answer.ts';
import { describeKeyReason } from '../../../keys/answer/reason.ts';
import type { ProposalProgress } from '../../../workflows/proposals/proposal.ts';
import { describeDoubts, type Guess } from '../plan/doubts.ts';

/** Each button repeats the command with one of the paths. */
export function choosePathCard(
  { candidates = [], problem }: ChatelaineError,
  args: SuggestedArguments<'secret new'>,
): Card {
  const { target = '', properties: keys = [] } = args;
  return {
    state: 'info',
    title: `Which Vault path of ${target} should store ${keys.join(', ')}?`,
    lines: [`${problem}.`, 'Nothing has changed yet.'],
    actions: candidates.slice(0, 5).map((path) => ({
      label: path,
      command: botCommand('secret new', { ...args, path }),
    })),
  };
}

/** For keys that probably can't be random, if the bot can't simply ask for their values after the merge. */
export function chooseSourceCard(
  answers: readonly KeyAnswer[],
  args: SuggestedArguments<'secret new'>,
  mayEnter: boolean,
): Card {
  const keys = answers.map(({ key }) => key);
  const choose = (source: 'enter' | 'generate') =>
    botCommand('secret new', {
      ...args,
      source: [...(args.source ?? []), ...keys.map((key) => `${key}=${source}`)],
    });
  const values = plural(keys.length, 'a value', 'values');
  return {
    state: 'info',
    title: `Should ${listKeys(keys)} in ${args.target} get ${plural(keys.length, 'a random value', 'random values')}?`,
    lines: [
      ...answers.map(({ key, reason }) => describeKeyReason({ key, ...reason })),
      ...(mayEnter ? [] : [`To enter ${values} instead, ask someone who has the \`set\` permission.`]),
      'Nothing has changed yet.',
    ],
    actions: [
      ...(mayEnter
        ? [{ label: `Enter ${values}`, style: 'primary' as const, command: choose('enter') }]
        : []),
      { label: 'Generate anyway', command: choose('generate') },
    ],
  };
}

export function keptValuesCard(
  { target, where, properties: keys }: ProposalProgress,
  kept: readonly string[],
  args: SuggestedArguments<'secret new'>,
): Card {
  const others = keys.filter((key) => !kept.includes(key));
  const [values, them] = [plural(kept.length, 'value', 'values'), plural(kept.length, 'it', 'them')];
  return {
    state: 'info',
    title: `Use the existing ${values} of ${nameKeys(kept)} in ${target}?`,
    lines: [
      `${where} already has ${them}, so the pull request reads ${them} as ${plural(kept.length, 'it is', 'they are')}. You can rotate ${them} after the merge.`,
      `Chatelaine can’t tell whether ${target} has read ${them} before. ${plural(kept.length, 'It', 'They')} may belong to another app.`,
      ...(others.length === 0
        ? []
        : [`Only ${nameKeys(others)} ${plural(others.length, 'gets a new value', 'get new values')}.`]),
      'Nothing has changed yet.',
    ],
    actions: [
      {
        label: 'Open pull request',
        style: 'primary',
        command: botCommand('secret new', { ...args, confirm: true }),
        confirms: true,
      },
    ],
  };
}

const maxStores = 4;

/** Every button sets the path, the directory and a doubtful store, so that there is no second question. */
export function confirmGuessCard(guess: Guess, args: SuggestedArguments<'secret new'>): Card {
  const { path, file, doubt, alternatives, placeDoubt, storeDoubt } = guess;
  const stores = storeDoubt?.alternatives.slice(0, maxStores) ?? [];
  const answer = (
    changed: { readonly path?: typeof path; readonly directory?: string; readonly store?: string } = {},
  ) =>
    botCommand('secret new', {
      ...args,
      path,
      directory: dirname(file),
      ...(storeDoubt && { store: storeDoubt.store }),
      ...changed,
    });
  const directory = placeDoubt?.alternative;
  return {
    state: 'info',
    title: `Is this the right place for ${args.target}?`,
    lines: [...describeDoubts(guess), 'Nothing has changed yet.'],
    fields: [
      { label: 'Vault path', value: [{ code: path }] },
      { label: 'File', value: [{ code: file }] },
    ],
    actions: [
      { label: 'Open pull request', style: 'primary', command: answer() },
      ...(doubt === undefined ? [] : alternatives).map((each) => ({
        label: `Use ${each}`,
        command: answer({ path: each }),
      })),
      ...(directory === undefined ? [] : [{ label: `Use ${directory}/`, command: answer({ directory }) }]),
      ...stores.map((store) => ({ label: `Use store ${store}`, command: answer({ store }) })),
      { label: 'Change…', command: answer(), opensForm: true },
    ],
  };
}
