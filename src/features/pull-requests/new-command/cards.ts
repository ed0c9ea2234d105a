/** The cards with which `secret new` asks where a secret goes. */

import { dirname } from 'node:path/posix';
import { botCommand, type SuggestedArguments } from '../../../core/cards/bot-command.ts';
import type { Card } from '../../../core/cards/card.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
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
