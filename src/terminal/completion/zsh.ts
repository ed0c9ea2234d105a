/** Generates the completion script for zsh. The script can be evaluated, or saved as `_chatelaine` in `$fpath`. */

import type { FlagSpec } from '../command-spec.ts';
import { quoteForShell } from '../shell-commands.ts';
import { commandArms, commandsPattern, valueArms } from './case-arms.ts';
import type { Candidate, CompletionNode } from './nodes.ts';
import { takesPath } from './nodes.ts';

export function zshCompletion(nodes: readonly CompletionNode[]): string {
  return `#compdef chatelaine
_chatelaine() {
  local cmd=chatelaine word previous=\${words[CURRENT-1]}
  local -a subcommands flags
  for word in "\${(@)words[2,CURRENT-1]}"; do
    case "$cmd $word" in ${commandsPattern(nodes)}) cmd="$cmd $word" ;; esac
  done
  if [[ \${words[CURRENT]} == --*=* ]]; then
    previous=\${words[CURRENT]%%=*}
    compset -P 1 '*='
  fi
  case "$cmd $previous" in
${valueArms(nodes, completeValue)}
  esac
  case "$cmd" in
${commandArms(nodes, assignCandidates)}
  esac
  if [[ \${words[CURRENT]} == -* ]]; then _describe flag flags; else _describe command subcommands; fi
}
if [[ \${funcstack[1]} == _chatelaine ]]; then _chatelaine; else compdef _chatelaine chatelaine; fi
`;
}

function completeValue(flag: FlagSpec): string {
  if (takesPath(flag)) return '_files';
  return ['compadd', '--', ...(flag.choices ?? []).map(quoteForShell)].join(' ');
}

function assignCandidates({ words, flags }: CompletionNode): string {
  const flagCandidates = flags.map(({ name, description }) => ({ word: `--${name}`, description }));
  return `subcommands=(${describedList(words)}); flags=(${describedList(flagCandidates)})`;
}

function describedList(candidates: readonly Candidate[]): string {
  return candidates
    .map(({ word, description }) =>
      quoteForShell(description === undefined ? word : `${word}:${description}`),
    )
    .join(' ');
}
