/** Lists what can be completed after each command, in a form that is the same for every shell. */

import { type CommandSpec, type FlagSpec, namesOf } from '../command-spec.ts';
import { type CommandTree, childrenOf } from '../command-tree.ts';

export interface Candidate {
  readonly word: string;
  readonly description?: string;
}

export interface CompletionNode {
  /** The command as typed so far: `chatelaine secret`. */
  readonly command: string;
  /** Subcommands, and the fixed values of positional arguments. */
  readonly words: readonly Candidate[];
  readonly flags: readonly FlagSpec[];
}

export function completionNodes(tree: CommandTree): readonly CompletionNode[] {
  return [tree.root, ...tree.groups, ...tree.commands].flatMap((spec) =>
    namesOf(spec).map((name) => ({
      command: `chatelaine ${name}`.trim(),
      words: wordsAfter(tree, spec),
      flags: spec.flags.flatMap(withNegation),
    })),
  );
}

function wordsAfter(tree: CommandTree, spec: CommandSpec): readonly Candidate[] {
  return [
    ...childrenOf(tree, spec.name).map(({ name, summary }) => ({
      word: name.slice(name.lastIndexOf(' ') + 1),
      description: summary,
    })),
    ...(spec.arguments ?? []).flatMap(({ choices = [] }) => choices.map((word) => ({ word }))),
  ];
}

function withNegation(flag: FlagSpec): readonly FlagSpec[] {
  if (flag.isNegatable !== true) return [flag];
  return [flag, { name: `no-${flag.name}`, description: `Opposite of --${flag.name}` }];
}

/** Returns `--output` and `-o`. */
export function spellingsOf({ name, short }: FlagSpec): readonly string[] {
  return short === undefined ? [`--${name}`] : [`--${name}`, `-${short}`];
}

export function takesPath({ value }: FlagSpec): boolean {
  return value === 'FILE' || value === 'DIRECTORY';
}
