/** Answers Slack's requests for the options of a select menu. */

import { waitAtMost } from '../../../core/async/promises.ts';
import { describeUnknown } from '../../../core/errors.ts';
import { requestIdOf } from '../../dispatcher/dispatcher.ts';
import type { SlackContext } from '../context.ts';
import { maxOptions, toOption } from '../forms/build.ts';
import { parseFieldKey } from '../forms/read.ts';
import type { BlockSuggestion } from '../payloads.ts';
import { fitsAcknowledgement } from '../receive/acknowledge.ts';
import { commandFromForm } from './form.ts';

/** Slack waits three seconds for the options of a select menu. */
const optionsTimeoutMs = 2_500;

/** Returns the options of a select menu, or none if they can't be found in time. Never throws. */
export async function findChoices(
  context: SlackContext,
  suggestion: BlockSuggestion,
): Promise<{ options: unknown[] }> {
  const none = { options: [] };
  const found = commandFromForm(context, suggestion.view);
  const field = parseFieldKey(suggestion.action_id);
  if (found === undefined || field === undefined) return none;
  const { user } = suggestion;
  const finished = new AbortController();
  const signal = AbortSignal.any([context.signal, finished.signal]);
  const choosing = async (): Promise<{ options: unknown[] }> => {
    const actor = await context.members.check({ user: user.id, team: user.team_id });
    const choices = await context.dispatcher.choices({
      command: found.command,
      field,
      rawArgs: found.rawArgs,
      typed: suggestion.value,
      actor,
      limit: maxOptions,
      call: { signal, requestId: requestIdOf(suggestion.view.id), actor },
    });
    return { options: fitOptions(toOptions(choices)) };
  };
  try {
    return (await waitAtMost(context.clock, optionsTimeoutMs, choosing())) ?? none;
  } catch (error) {
    context.log.info(
      { reason: describeUnknown(error), command: found.command.name },
      'options of a select not found',
    );
    return none;
  } finally {
    finished.abort(new Error('answered'));
  }
}

/**
 * Converts choices to menu options. If some names are too long for Slack, a last option says how many were left out,
 * so that users don't think that they don't exist.
 */
function toOptions(choices: readonly { value: string; label: string }[]): unknown[] {
  const options = choices
    .map(({ value, label }) => toOption(value, label))
    .filter((option) => option !== undefined);
  const left = choices.length - options.length;
  if (left === 0) return options.slice(0, maxOptions);
  const mark = toOption('…', `… ${left} more have names too long for this list. Type them in the command`);
  return [...options.slice(0, maxOptions - 1), mark];
}

function fitOptions(options: unknown[]): unknown[] {
  if (fitsAcknowledgement(options)) return options;
  return fitOptions([...options.slice(0, -2), toOption('…', '… Type more of the name to see the rest')]);
}
