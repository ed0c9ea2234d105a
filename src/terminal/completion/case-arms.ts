/** Generates the parts of a `case` statement that the bash and zsh completions share. */

import type { FlagSpec } from '../command-spec.ts';
import { quoteForShell } from '../shell-commands.ts';
import type { CompletionNode } from './nodes.ts';
import { spellingsOf } from './nodes.ts';

/** Returns a pattern that matches every command. */
export function commandsPattern(nodes: readonly CompletionNode[]): string {
  return nodes.map(({ command }) => quoteForShell(command)).join('|');
}

/** Returns an arm for each flag that takes a value. It matches the command followed by that flag. */
export function valueArms(nodes: readonly CompletionNode[], complete: (flag: FlagSpec) => string): string {
  const arms = nodes.flatMap(({ command, flags }) =>
    flags
      .filter(({ value }) => value !== undefined)
      .map((flag) => {
        const patterns = spellingsOf(flag).map((spelling) => quoteForShell(`${command} ${spelling}`));
        return `    ${patterns.join('|')}) ${complete(flag)}; return ;;`;
      }),
  );
  return arms.join('\n');
}

/** Returns an arm for each command. */
export function commandArms(
  nodes: readonly CompletionNode[],
  complete: (node: CompletionNode) => string,
): string {
  return nodes.map((node) => `    ${quoteForShell(node.command)}) ${complete(node)} ;;`).join('\n');
}
