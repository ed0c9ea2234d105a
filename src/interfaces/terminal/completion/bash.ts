/** Generates the completion script for bash. */

import { quoteForShell } from '../shell-commands.ts';
import { caseStatements, type ShellSyntax } from './case-statements.ts';
import type { CompletionNode } from './nodes.ts';

const bash: ShellSyntax = {
  typedWords: `"\${COMP_WORDS[@]:1:COMP_CWORD-1}"`,
  completePath: 'compopt -o default 2>/dev/null',
  completeChoices: (choices) => `COMPREPLY=($(compgen -W ${quoteForShell(choices.join(' '))} -- "$current"))`,
  list: (candidates) => quoteForShell(candidates.map(({ word }) => word).join(' ')),
};

export function bashCompletion(nodes: readonly CompletionNode[]): string {
  return `# bash completion for chatelaine
_chatelaine_names() {
  # COMP_WORDS is also split at : and =, so join the parts that have no space between them.
  local rest=$COMP_LINE word name typed=()
  for word in "\${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
    if [[ \${#typed[@]} == 0 || $rest == [[:space:]]* ]]; then typed+=("$word"); else typed[\${#typed[@]}-1]+=$word; fi
    rest=\${rest#*"$word"}
  done
  word=\${typed[\${#typed[@]}-1]}
  while IFS= read -r name; do
    if [[ $word == *:* && $COMP_WORDBREAKS == *:* ]]; then name=\${name#"\${word%:*}:"}; fi
    COMPREPLY+=("$name")
  done < <(chatelaine __complete -- "\${typed[@]:1}" 2>/dev/null </dev/null)
}
_chatelaine() {
  local current=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD-1]} subcommands flags
  COMPREPLY=()
  # bash splits --flag=value into three words.
  if [[ $current == = ]]; then current=; elif [[ $previous == = ]]; then previous=\${COMP_WORDS[COMP_CWORD-2]}; fi
${caseStatements(nodes, bash)}
  if [[ $current == -* ]]; then
    COMPREPLY=($(compgen -W "$flags" -- "$current"))
  elif [[ -n $named ]]; then
    _chatelaine_names
  else
    COMPREPLY=($(compgen -W "$subcommands" -- "$current"))
  fi
}
complete -F _chatelaine chatelaine
`;
}
