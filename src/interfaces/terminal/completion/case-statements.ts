/** Generates the part of the completion function that bash and zsh have in common. */

import type { FlagSpec } from '../command-spec.ts';
import { quoteForShell } from '../shell-commands.ts';
import { type Candidate, type CompletionNode, spellingsOf, takesPath } from './nodes.ts';

/** The pieces of shell code that differ between the two shells. */
export interface ShellSyntax {
  /** Expands to the arguments before the cursor. */
  readonly typedWords: string;
  readonly completePath: string;
  completeChoices(choices: readonly string[]): string;
  /** Formats the candidates as a shell value that can be assigned to a variable. */
  list(candidates: readonly Candidate[]): string;
}

/**
 * Returns code that finds the command being typed. If `$previous` is a flag that takes a value, the code completes that
 * value and returns. Otherwise it sets `$subcommands` and `$flags`, and `$named` if the command takes names from the
 * cluster. The script must define `_chatelaine_names`, which completes those.
 */
export function caseStatements(nodes: readonly CompletionNode[], syntax: ShellSyntax): string {
  const anyCommand = nodes.map(({ command }) => quoteForShell(command)).join('|');
  return `  local cmd=chatelaine word named=
  for word in ${syntax.typedWords}; do
    case "$cmd $word" in ${anyCommand}) cmd="$cmd $word" ;; esac
  done
  case "$cmd $previous" in
${nodes.flatMap((node) => valueArms(node, syntax)).join('\n')}
  esac
  case "$cmd" in
${nodes.map((node) => commandArm(node, syntax)).join('\n')}
  esac`;
}

function valueArms({ command, flags }: CompletionNode, syntax: ShellSyntax): readonly string[] {
  const complete = (flag: FlagSpec): string => {
    if (flag.completesNames) return '_chatelaine_names';
    return takesPath(flag) ? syntax.completePath : syntax.completeChoices(flag.choices ?? []);
  };
  return flags
    .filter(({ value }) => value !== undefined)
    .map((flag) => {
      const patterns = spellingsOf(flag).map((spelling) => quoteForShell(`${command} ${spelling}`));
      return `    ${patterns.join('|')}) ${complete(flag)}; return ;;`;
    });
}

function commandArm({ command, words, flags }: CompletionNode, syntax: ShellSyntax): string {
  const flagWords = flags.map(({ name, description }) => ({ word: `--${name}`, description }));
  const named = flags.some((each) => each.completesNames) ? 'named=1; ' : '';
  return `    ${quoteForShell(command)}) ${named}subcommands=${syntax.list(words)}; flags=${syntax.list(flagWords)} ;;`;
}
