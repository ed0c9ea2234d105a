/** Finds the command that a person at a terminal would otherwise have to type next. */

import { type BotCommand, botCommand } from '../../core/cards/bot-command.ts';
import type { CommandReply, KeyAssumption } from '../../core/cards/card.ts';
import type { RawArguments } from '../../interfaces/dispatcher/arguments/raw.ts';
import type { DispatchRequest } from '../../interfaces/dispatcher/dispatcher-interface.ts';
import { typedCommand } from '../../interfaces/dispatcher/help.ts';
import { assumptionIn } from '../../keys/answer/assumption.ts';

/** Any other flag of `rotate` asks for something that `set` wouldn't do. */
const flagsOfSet = ['target', 'properties', 'path', 'restart', 'rereads', 'reason', 'regenerate'];

/** Returns the command that replaces a rotation's question, if it covers the whole request. */
export function findAssumed(
  { command, rawArgs }: DispatchRequest,
  answer: CommandReply,
): { readonly assumption: KeyAssumption; readonly command: BotCommand } | undefined {
  const assumption = assumptionIn(answer);
  if (assumption === undefined || command.name !== 'secret rotate' || 'location' in rawArgs) return undefined;
  if (assumption.how === 'generate')
    return { assumption, command: typedCommand(command, { ...rawArgs, location: 'vault-only' }) };
  const { keys } = assumption;
  if ([rawArgs['properties'] ?? []].flat().length > keys.length) return undefined;
  const args = argumentsOfSet(rawArgs);
  return args && { assumption, command: botCommand('secret set', { ...args, properties: keys }) };
}

/** The conversation itself remembers `--no-rollback`. */
function argumentsOfSet({ rollback, ...args }: RawArguments): RawArguments | undefined {
  return rollback !== true && Object.keys(args).every((name) => flagsOfSet.includes(name)) ? args : undefined;
}
