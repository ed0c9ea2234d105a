/** Generates the completion script for zsh. The script can be evaluated, or saved as `_chatelaine` in `$fpath`. */

import { quoteForShell } from '../shell-commands.ts';
import { caseStatements, type ShellSyntax } from './case-statements.ts';
import type { Candidate, CompletionNode } from './nodes.ts';

const zsh: ShellSyntax = {
  typedWords: `"\${(@)words[2,CURRENT-1]}"`,
  completePath: '_files',
  completeChoices: (choices) => ['compadd', '--', ...choices.map(quoteForShell)].join(' '),
  list: (candidates) => `(${candidates.map(withDescription).join(' ')})`,
};

export function zshCompletion(nodes: readonly CompletionNode[]): string {
  return `#compdef chatelaine
_chatelaine_names() {
  compadd -- \${(f)"$(chatelaine __complete -- "\${(@Q)words[2,CURRENT]}" 2>/dev/null </dev/null)"}
}
_chatelaine() {
  local previous=\${words[CURRENT-1]}
  local -a subcommands flags
  if [[ \${words[CURRENT]} == --*=* ]]; then
    previous=\${words[CURRENT]%%=*}
    compset -P 1 '*='
  fi
${caseStatements(nodes, zsh)}
  if [[ \${words[CURRENT]} == -* ]]; then _describe flag flags
  elif [[ -n $named ]]; then _chatelaine_names
  else _describe command subcommands; fi
}
if [[ \${funcstack[1]} == _chatelaine ]]; then _chatelaine; else compdef _chatelaine chatelaine; fi
`;
}

function withDescription({ word, description }: Candidate): string {
  return quoteForShell(description === undefined ? word : `${word}:${description}`);
}
