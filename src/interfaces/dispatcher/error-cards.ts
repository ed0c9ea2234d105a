/** Builds the card for a command that failed. */

import { type BotCommand, botCommand } from '../../core/cards/bot-command.ts';
import type { Action, Card } from '../../core/cards/card.ts';
import { errorCard } from '../../core/cards/error-card.ts';
import { commandExample } from '../../core/cards/message.ts';
import { type ChatelaineError, isTransient } from '../../core/errors.ts';
import type { Actor } from '../../core/names/names.ts';
import { quote } from '../../core/sanitize.ts';
import { quoteIfWord } from '../../core/text.ts';
import type { View } from '../../engine/operation.ts';
import { mountViews } from '../../engine/views.ts';
import { similarKeys } from '../../keys/selection/select.ts';
import type { RawArguments } from './arguments/raw.ts';
import { regenerateButton } from './arguments/regenerate.ts';
import { mayHoldValue } from './arguments/typed-values.ts';
import { type Command, type Invocation, isReadOnly } from './command.ts';
import type { DispatchRequest } from './dispatcher-interface.ts';
import { typedCommand } from './help.ts';
import { withName } from './resolve-names.ts';

/** Button labels for the commands that errors suggest. */
const buttonLabels: Readonly<Record<string, string>> = {
  'secret adopt': 'Open a pull request',
  'secret set': 'Enter a value',
  'secret rotate': 'Rotate',
  'secret sync': 'Sync',
  'secret freeze': 'Freeze the namespace',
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
  const retry = { label: 'Try again', command: typedCommand(command, rawArgs) };
  const suggestions = error.suggestions.flatMap((suggestion) => {
    const suggested = options.commands.find(({ name }) => name === suggestion.name);
    if (suggested === undefined) return [];
    return mayRunSomewhere(options, actor, suggested) ? suggestionButton(suggestion, error) : [];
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

export function mayRunSomewhere({ fleet }: View, actor: Actor, { permission }: Command): boolean {
  return mountViews(fleet).some(({ permissions }) => permissions.allows(actor, permission, {}));
}

function suggestionButton(command: BotCommand, { code }: ChatelaineError): readonly Action[] {
  // The form comes first, because the name of a missing key may be a typo.
  if (command.name === 'secret new' && code === 'no-such-property')
    return [{ label: 'Add a key', command, opensForm: true }];
  const label = buttonLabels[command.name];
  return label === undefined ? [] : [{ label, command }];
}

/** Builds an error card whose title says which request failed. */
export function refusedCard(request: Invocation, error: ChatelaineError, requestId: string): Card {
  const { command, rawArgs } = request;
  const target = String(rawArgs['target'] ?? '');
  const name = /^[a-z0-9.*,:/-]{1,80}$/.test(target) ? quoteIfWord(target) : quote(target);
  const outcomeUnknown = error.outcomeUnknown === true && !isReadOnly(command);
  const unknown = `Can’t tell whether ${commandExample(typedCommand(command, {}))} succeeded${target && ` for ${name}`}`;
  const card = errorCard(error, requestId, outcomeUnknown ? unknown : command.notDone(name));
  return { ...card, actions: candidateButtons(request, error) };
}

const maxChoices = 5;

/** Asks which secret an ambiguous name means. Undefined unless each of them can have a button. */
export function secretChoiceCard(request: Invocation, error: ChatelaineError): Card | undefined {
  const actions = candidateButtons(request, error);
  if (actions === undefined || actions.length !== error.candidates?.length) return undefined;
  return {
    state: 'failure',
    isQuiet: true,
    title: 'Which secret do you mean?',
    lines: [
      [`${error.problem}. Choose one to run `, typedCommand(request.command, {}), ' for it.'],
      error.state,
    ],
    actions,
  };
}

/** Returns a button for each secret or key that the user may have meant. */
function candidateButtons(request: Invocation, error: ChatelaineError): Card['actions'] {
  const { command, rawArgs } = request;
  const { candidates = [], code } = error;
  if (candidates.length === 0) return undefined;
  if (code === 'no-such-secret') {
    // For a command that changes something, the buttons only show the suggested secret's status, so that a guess at a
    // misspelled name never leads to a change.
    const [subject = 'target'] = command.positional;
    return candidates
      .slice(0, maxChoices)
      .map((target) =>
        isReadOnly(command)
          ? { label: target, command: typedCommand(command, { [subject]: target }) }
          : { label: `Show ${target}`, command: botCommand('secret status', { target }) },
      );
  }
  if (mayHoldValue(command, rawArgs)) return undefined;
  const choose = choiceOf(request, error);
  if (choose !== undefined)
    return candidates
      .slice(0, maxChoices)
      .map((choice) => ({ label: choice, command: typedCommand(command, choose(choice)) }));
  return keyButtons(request, error);
}

/** Returns a function that puts a chosen name or path into the arguments. Undefined if the choice is among keys. */
function choiceOf(
  request: Invocation,
  { code, argument, namedPath, unknownNames }: ChatelaineError,
): ((choice: string) => RawArguments) | undefined {
  const [word] = unknownNames?.words ?? [];
  if (argument === 'path' || argument === 'target')
    return (choice) => ({ ...(namedPath && { path: namedPath }), ...request.rawArgs, [argument]: choice });
  if (code !== 'ambiguous-secret' || word === undefined) return undefined;
  return (choice) => withName(request, word, choice);
}

/** A message shows no more buttons than this. */
const maxKeyButtons = 10;

/** Lets a user who named no key choose one, or returns a button that corrects a typo. */
function keyButtons({ command, rawArgs }: Invocation, error: ChatelaineError): Card['actions'] {
  const { candidates = [] } = error;
  const isAboutKeys = error.code === 'no-such-property' || error.argument === 'properties';
  if (!isAboutKeys || !command.positional.includes('properties')) return undefined;
  const typed = [rawArgs['properties'] ?? []].flat().map(String);
  if (typed.length > 0)
    return error.code === 'no-such-property'
      ? correctionButton(command, rawArgs, typed, candidates)
      : undefined;
  if (candidates.length > maxKeyButtons)
    return [{ label: 'Choose a key…', command: typedCommand(command, rawArgs), opensForm: true }];
  return candidates.map((each) => ({
    label: each,
    command: typedCommand(command, { ...rawArgs, properties: [each] }),
  }));
}

/** For a command that changes something, the button starts a dry run, because the keys are only a guess. */
function correctionButton(
  command: Command,
  { plan: _plan, ...rawArgs }: RawArguments,
  typed: readonly string[],
  keys: readonly string[],
): readonly Action[] | undefined {
  const matches = similarKeys(typed, keys);
  if (matches === undefined) return undefined;
  const [verb, flags] = isReadOnly(command) ? ['Show', undefined] : ['Preview with', { dryRun: true }];
  const corrected = typedCommand(command, { ...rawArgs, properties: matches, ...flags });
  return [{ label: `${verb} ${matches.join(', ')}`, command: corrected }];
}
