/** Arranges all commands of the CLI in groups. */

import type { Command } from '../dispatcher/command.ts';
import { type CommandSpec, configFlag, helpFlag, outputFlags, specOf } from './command-spec.ts';
import { createShellFormatter } from './shell-commands.ts';
import { terminalCommands } from './terminal-commands.ts';

export interface CommandTree {
  /** The program itself. Its name is empty. */
  readonly root: CommandSpec;
  /** The first words of the bot's commands: `secret` and `vault`. */
  readonly groups: readonly CommandSpec[];
  readonly commands: readonly CommandSpec[];
}

const root: CommandSpec = {
  name: '',
  summary: 'Chatelaine manages the secrets of a GitOps Kubernetes cluster',
  flags: [configFlag, ...outputFlags, helpFlag, { name: 'version', description: 'Print the version' }],
  examples: [
    'chatelaine playground',
    'chatelaine secret rotate media/jellyfin api-key',
    'chatelaine secret list --json',
  ],
};

const groups: readonly CommandSpec[] = [
  { name: 'secret', summary: 'Manage secrets', flags: [helpFlag] },
  { name: 'vault', summary: 'Inspect and maintain Vault', flags: [helpFlag] },
];

export function commandTree(commands: readonly Command[]): CommandTree {
  const format = createShellFormatter(commands);
  return { root, groups, commands: [...commands.map((each) => specOf(each, format)), ...terminalCommands] };
}

/** Returns the commands and groups that are exactly one word longer than `name`. */
export function childrenOf(tree: CommandTree, name: string): readonly CommandSpec[] {
  return [...tree.groups, ...tree.commands].filter((each) => each.name.replace(/ ?\S+$/, '') === name);
}
