/** Finds the command that a person at a terminal would otherwise have to type next. */

import { z } from 'zod';
import { describeRestore } from '../../changes/operations/restore/cards.ts';
import { describeKeyChanges, RestoreEffects } from '../../changes/operations/restore/effects.ts';
import { RestoreState } from '../../changes/operations/restore/state.ts';
import { type BotCommand, botCommand } from '../../core/cards/bot-command.ts';
import type { Card, CommandReply, KeyAssumption, Text } from '../../core/cards/card.ts';
import { KeyName } from '../../core/names/names.ts';
import type { RawArguments } from '../../interfaces/dispatcher/arguments/raw.ts';
import type { DispatchRequest } from '../../interfaces/dispatcher/dispatcher-interface.ts';
import { typedCommand } from '../../interfaces/dispatcher/help.ts';
import { assumptionIn } from '../../keys/answer/assumption.ts';
import { isBrokenByValue, withoutLines } from './screen.ts';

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

/** Returns the undo of exactly this write, if an entered value broke an app. `undo` chooses the version. */
export function findUndo(
  { command }: DispatchRequest,
  { operationCard, facts }: CommandReply,
): BotCommand | undefined {
  if (command.name !== 'secret set' || operationCard === undefined || !isBrokenByValue(operationCard))
    return undefined;
  const [first] = operationCard.actions ?? [];
  const [written] = facts?.().paths ?? [];
  if (first === undefined || written === undefined) return undefined;
  return botCommand('secret undo', { ...first.command.args, version: undefined, from: written.version });
}

/** Whether the previewed undo would bring back a leaked, revoked or expired value. */
export function restoresBadValue({ planned }: CommandReply): boolean {
  const { effects } = z.object({ effects: RestoreEffects }).parse(planned?.state);
  return (effects.isLeaked ?? effects.dead) !== undefined;
}

/** The lines of an undo's preview, except those that only say that the failed write is reverted. */
export function findUndoWarnings(
  { card, planned }: CommandReply & { readonly card: Card },
  { facts }: CommandReply,
): readonly Text[] {
  const [written] = facts?.().paths ?? [];
  const reverted = z.array(KeyName).catch([]).parse(written?.keys);
  const expected = describeKeyChanges({ reverted, removed: [], paused: [] }, '', false);
  const { data: state } = RestoreState.safeParse(planned?.state);
  return withoutLines(card, [...expected, ...(state ? [describeRestore(state, {})] : [])]).lines ?? [];
}
