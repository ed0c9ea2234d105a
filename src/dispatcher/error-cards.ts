/** Builds the card for a command that failed. */

import type { Action, Card } from '../core/cards/card.ts';
import { errorCard } from '../core/cards/error-card.ts';
import { commandExample } from '../core/cards/message.ts';
import { ChatelaineError, isKnownError, isTransient } from '../core/errors.ts';
import { quote } from '../core/sanitize.ts';
import { quoteIfWord } from '../core/text.ts';
import type { View } from '../engine/operation.ts';
import { mountViews } from '../engine/views.ts';
import type { RawArguments } from './arguments/raw.ts';
import { regenerateButton } from './arguments/regenerate.ts';
import { mayHoldValue } from './arguments/typed-values.ts';
import { type Command, isReadOnly } from './command.ts';
import type { DispatchRequest } from './dispatcher-interface.ts';
import { typedCommand } from './help.ts';

/** Button labels for the commands that errors suggest. */
const buttonLabels: Readonly<Record<string, string>> = {
  'secret adopt': 'Open a pull request',
  'secret set': 'Enter a value',
  'secret rotate': 'Rotate',
  'secret sync': 'Sync',
  'secret thaw': 'Thaw',
  'secret status': 'Status',
  'secret list': 'All secrets',
  'secret history': 'History',
  'vault status': 'Vault status',
};

/** A button for each suggested command that the user may run, and "Try again" if a retry is safe. */
export function errorButtons(
  options: View & { readonly commands: readonly Command[] },
  { command, rawArgs, actor }: DispatchRequest,
  error: ChatelaineError,
): readonly Action[] | undefined {
  const retry = { label: 'Try again', command: typedCommand(command, rawArgs).slice(1) };
  const suggestions = error.suggestions.flatMap((line) => {
    const suggested = options.commands.find(({ name }) => line === name || line.startsWith(`${name} `));
    const label = buttonLabels[suggested?.name ?? ''];
    const mayUse =
      suggested !== undefined &&
      mountViews(options.fleet).some(({ permissions }) =>
        permissions.allows(actor, suggested.permission, {}),
      );
    return label !== undefined && mayUse ? [{ label, command: line }] : [];
  });
  const actions = [
    ...(isTransient(error) && error.outcomeUnknown !== true && !mayHoldValue(command, rawArgs)
      ? [retry]
      : []),
    ...suggestions,
    ...regenerateButton({ command, rawArgs }, error),
  ];
  return actions.length === 0 ? undefined : actions;
}

/** Builds an error card whose title says which request failed. */
export function refusedCard(
  { command, rawArgs }: Pick<DispatchRequest, 'command' | 'rawArgs'>,
  error: ChatelaineError,
  requestId: string,
): Card {
  const target = String(rawArgs['target'] ?? '');
  const notDone = command.notDone(
    /^[a-z0-9.*,:/-]{1,80}$/.test(target) ? quoteIfWord(target) : quote(target),
  );
  const outcomeUnknown = error.outcomeUnknown === true && !isReadOnly(command);
  const card = errorCard(
    error,
    requestId,
    outcomeUnknown ? `Can’t tell whether ${commandExample(`/${command.name}`)} succeeded` : notDone,
  );
  return { ...card, actions: candidateButtons(command, rawArgs, error) };
}

const maxChoices = 5;

/** Returns a button for each secret or key that the user may have meant. */
function candidateButtons(
  command: Command,
  rawArgs: RawArguments,
  error: ChatelaineError,
): readonly Action[] | undefined {
  const { candidates = [], argument } = error;
  if (candidates.length === 0) return undefined;
  if (isKnownError(error, 'no-such-secret')) {
    // For a command that changes something, the buttons only show the suggested secret's status, so that a guess at a
    // misspelled name never leads to a change.
    const [name, label] = isReadOnly(command) ? [command.name, ''] : ['secret status', 'Show '];
    const likely = candidates.slice(0, maxChoices);
    return likely.map((each) => ({ label: `${label}${each}`, command: `${name} ${each}` }));
  }
  if (mayHoldValue(command, rawArgs)) return undefined;
  if (argument === 'path' || argument === 'target') {
    return candidates.slice(0, maxChoices).map((choice) => ({
      label: choice,
      command: typedCommand(command, { ...rawArgs, [argument]: choice }).slice(1),
    }));
  }
  return keyButtons(command, rawArgs, error);
}

/** If the user named no key and the secret has only a few, returns a button for each. */
function keyButtons(
  command: Command,
  rawArgs: RawArguments,
  error: ChatelaineError,
): readonly Action[] | undefined {
  const { candidates = [] } = error;
  const noneNamed =
    isKnownError(error, 'no-such-property') && [rawArgs['properties'] ?? []].flat().length === 0;
  if (!noneNamed || candidates.length > maxChoices) return undefined;
  return candidates.map((each) => ({
    label: each,
    command: typedCommand(command, { ...rawArgs, properties: [each] }).slice(1),
  }));
}
