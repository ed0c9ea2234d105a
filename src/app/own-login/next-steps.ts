/** Finds the command that a person at a terminal would otherwise have to type next. */

import { z } from 'zod';
import { RestoreEffects } from '../../changes/operations/restore/effects.ts';
import { type BotCommand, botCommand } from '../../core/cards/bot-command.ts';
import type { CommandReply, KeyAssumption } from '../../core/cards/card.ts';
import type { DispatchRequest } from '../../interfaces/dispatcher/dispatcher-interface.ts';
import { typedCommand } from '../../interfaces/dispatcher/help.ts';
import { vendorAssumption } from '../../keys/answer/assumption.ts';
import { RefusalError } from '../../keys/refusals/refusal-error.ts';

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
  if (!Object.keys(rawArgs).every((name) => flagsOfSet.includes(name))) return undefined;
  return { assumption, command: botCommand('secret set', { ...rawArgs, properties: keys }) };
}

function assumptionIn({ assumption, refusal: error }: CommandReply): KeyAssumption | undefined {
  if (!(error instanceof RefusalError) || error.refusal.code !== 'issued-elsewhere') return assumption;
  return vendorAssumption(error.refusal.key, error.refusal.origin);
}

/** Returns the undo of exactly this write, if an entered value broke an app. Its card then has Undo as the first button. */
export function findUndo(
  { command }: DispatchRequest,
  { operationCard, facts }: CommandReply,
): BotCommand | undefined {
  if (command.name !== 'secret set' || operationCard?.state !== 'failure') return undefined;
  const [first] = operationCard.actions ?? [];
  const [written] = facts?.().paths ?? [];
  if (first?.command.name !== 'secret undo' || written === undefined) return undefined;
  return botCommand('secret undo', {
    ...first.command.args,
    version: written.previousVersion,
    from: written.version,
  });
}

/** Whether the previewed undo would bring back a leaked, revoked or expired value. */
export function restoresBadValue({ planned }: CommandReply): boolean {
  const { effects } = z.object({ effects: RestoreEffects }).parse(planned?.state);
  return (effects.isLeaked ?? effects.dead) !== undefined;
}
