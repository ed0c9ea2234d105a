/** Generates the completion script for bash. */

import type { FlagSpec } from '../command-spec.ts';
import { quoteForShell } from '../shell-commands.ts';
import { commandArms, commandsPattern, valueArms } from './case-arms.ts';
import type { CompletionNode } from './nodes.ts';
import { takesPath } from './nodes.ts';

export function bashCompletion(nodes: readonly CompletionNode[]): string {
  return `# bash completion for chatelaine
_chatelaine() {
  local current=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD-1]}
  local cmd=chatelaine word subcommands flags
  COMPREPLY=()
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case "$cmd $word" in ${commandsPattern(nodes)}) cmd="$cmd $word" ;; esac
  done
  # bash splits --flag=value into three words.
  if [[ $current == = ]]; then current=; elif [[ $previous == = ]]; then previous=\${COMP_WORDS[COMP_CWORD-2]}; fi
  case "$cmd $previous" in
${valueArms(nodes, completeValue)}
  esac
  case "$cmd" in
${commandArms(nodes, assignCandidates)}
  esac
  if [[ $current == -* ]]; then
    COMPREPLY=($(compgen -W "$flags" -- "$current"))
  else
    COMPREPLY=($(compgen -W "$subcommands" -- "$current"))
  fi
}
complete -F _chatelaine chatelaine
`;
}

function completeValue(flag: FlagSpec): string {
  if (takesPath(flag)) return 'compopt -o default 2>/dev/null';
  return `COMPREPLY=($(compgen -W ${wordList(flag.choices ?? [])} -- "$current"))`;
}

function assignCandidates({ words, flags }: CompletionNode): string {
  const subcommands = wordList(words.map(({ word }) => word));
  return `subcommands=${subcommands}; flags=${wordList(flags.map(({ name }) => `--${name}`))}`;
}

function wordList(words: readonly string[]): string {
  return quoteForShell(words.join(' '));
}
