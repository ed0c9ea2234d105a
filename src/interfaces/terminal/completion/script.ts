/** Selects the completion script for a shell. */

import type { Command } from '../../dispatcher/command.ts';
import { commandTree } from '../command-tree.ts';
import { shells } from '../terminal-commands.ts';
import { bashCompletion } from './bash.ts';
import { fishCompletion } from './fish.ts';
import { completionNodes } from './nodes.ts';
import { zshCompletion } from './zsh.ts';

const generators = { bash: bashCompletion, zsh: zshCompletion, fish: fishCompletion };

/** Returns undefined if the shell isn't supported. */
export function completionScript(commands: readonly Command[], name: string): string | undefined {
  const shell = shells.find((each) => each === name);
  return shell && generators[shell](completionNodes(commandTree(commands)));
}
