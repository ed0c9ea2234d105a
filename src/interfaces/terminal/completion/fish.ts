/** Generates the completion script for fish. */

import type { FlagSpec } from '../command-spec.ts';
import { quoteForShell } from '../shell-commands.ts';
import { type CompletionNode, takesPath } from './nodes.ts';

const completeNames = ['-a', '(__chatelaine_names)'];

export function fishCompletion(nodes: readonly CompletionNode[]): string {
  return `# fish completion for chatelaine
function __chatelaine_is
    set -l cmd chatelaine
    for word in (commandline -opc)[2..-1]
        if contains -- "$cmd $word" ${nodes.map(({ command }) => quoteForShell(command)).join(' ')}
            set cmd "$cmd $word"
        end
    end
    test "$cmd" = "$argv"
end
function __chatelaine_names
    set -l current (commandline -ct)
    if not string match -qr -- '^-[^=]*$' "$current"
        chatelaine __complete -- (commandline -opc)[2..-1] "$current" 2>/dev/null </dev/null
    end
end
complete -c chatelaine -f
${nodes.flatMap(linesFor).join('\n')}
`;
}

function linesFor({ command, words, flags }: CompletionNode): readonly string[] {
  const options = [
    ...words.map(({ word, description = '' }) => ['-a', word, '-d', description]),
    ...(flags.some((each) => each.completesNames) ? [completeNames] : []),
    ...flags.map(flagOptions),
  ];
  const start = ['complete', '-c', 'chatelaine', '-n', `__chatelaine_is ${command}`];
  return options.map((each) => [...start, ...each].map(quoteForShell).join(' '));
}

function flagOptions(flag: FlagSpec): readonly string[] {
  const { name, short, description } = flag;
  return [
    '-l',
    name,
    ...(short === undefined ? [] : ['-s', short]),
    '-d',
    description,
    ...valueOptions(flag),
  ];
}

function valueOptions(flag: FlagSpec): readonly string[] {
  if (flag.value === undefined) return [];
  if (flag.completesNames) return ['-x', ...completeNames];
  return takesPath(flag) ? ['-r', '-F'] : ['-x', '-a', (flag.choices ?? []).join(' ')];
}
