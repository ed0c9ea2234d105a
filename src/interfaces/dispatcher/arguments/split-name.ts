/** Suggests `media/sonarr` to a Slack user who typed `media sonarr` or `-n media sonarr`. */

import type { Card } from '../../../core/cards/card.ts';
import { commandExample } from '../../../core/cards/message.ts';
import { formatPlainName } from '../../../core/names/locate.ts';
import { lowerCase } from '../../../core/names/names.ts';
import { type Command, isReadOnly } from '../command.ts';
import type { ParseResult } from '../dispatcher-interface.ts';
import { typedCommand } from '../help.ts';
import { applyNamespaceFlag, argumentAt, subjectOf } from './namespace-flag.ts';
import { commandNamed } from './parse.ts';
import type { RawArguments } from './raw.ts';
import { invitesValue, mayHoldValue, type Requester, visibleSecrets } from './typed-values.ts';

interface Context extends Requester {
  readonly commands: readonly Command[];
  readonly parse: (words: readonly string[]) => ParseResult;
  readonly mayRun: (command: Command) => boolean;
}

/** Undefined unless the line can't work as typed, and is valid once the name is joined. */
export function suggestJoinedName(
  context: Context,
  words: readonly string[],
  typed: ParseResult,
): ParseResult | undefined {
  const command = commandNamed(context.commands, words);
  // The warning about a typed value matters more than a suggestion.
  if (command === undefined || (typed.kind === 'answer' && typed.dependsOnNames)) return undefined;
  const joined = withoutNamespaceFlag(context, words, typed) ?? withJoinedName(context, command, words);
  const meant = joined && context.parse(joined);
  if (meant?.kind !== 'ready' || !context.mayRun(command)) return undefined;
  return { kind: 'answer', card: suggestionCard(command, meant.rawArgs) };
}

function withoutNamespaceFlag(
  { commands }: Context,
  words: readonly string[],
  typed: ParseResult,
): readonly string[] | undefined {
  if (typed.kind !== 'answer') {
    // Anywhere else, `-n` is part of a reason.
    const names = typed.command.positional.flatMap((key) => typed.rawArgs[key] ?? []);
    if (!names.includes('-n')) return undefined;
  }
  const applied = applyNamespaceFlag(commands, words);
  return 'words' in applied && applied.words !== words ? applied.words : undefined;
}

function withJoinedName(
  context: Context,
  command: Command,
  words: readonly string[],
): readonly string[] | undefined {
  if (subjectOf(command) !== 'secret' || command.name === 'secret new') return undefined;
  const at = words.findIndex((_, index) => argumentAt(command, words, index) === 'target');
  const [first, second] = words.slice(at, at + 2).map(lowerCase);
  if (first === undefined || second === undefined || first.includes('/')) return undefined;
  const secrets = visibleSecrets(context);
  if (secrets.some(({ name, targetSecret }) => name === first || targetSecret === first)) return undefined;
  const name = `${first}/${second}`;
  return secrets.some((each) => formatPlainName(each) === name) ? words.toSpliced(at, 2, name) : undefined;
}

/** The name is only a guess, so the button never changes anything. Keys that may be values aren't repeated. */
function suggestionCard(
  command: Command,
  { plan: _plan, confirm: _confirm, ...rawArgs }: RawArguments,
): Card {
  const hidesKeys = invitesValue(command) || mayHoldValue(command, rawArgs);
  const meant = typedCommand(command, hidesKeys ? { ...rawArgs, properties: [] } : rawArgs);
  const preview = hidesKeys
    ? { label: 'Choose the keys…', command: meant, opensForm: true }
    : { label: 'Preview', command: meant.with({ dryRun: true }) };
  return {
    state: 'failure',
    isQuiet: true,
    title: `${commandExample(typedCommand(command, {}))} was not run`,
    lines: [['Did you mean ', meant, '? Nothing was changed.']],
    actions: [isReadOnly(command) ? { label: 'Show', command: meant } : preview],
  };
}
