/** Groups the commands by task, for the help overview. */

import type { Command } from './command.ts';

const groups: Readonly<Record<string, readonly string[]>> = {
  'Change values': ['secret rotate', 'secret set', 'secret undo', 'secret sync', 'secret policy'],
  'Add and remove secrets': ['secret new', 'secret adopt', 'secret remove'],
  'Inspect secrets': ['secret list', 'secret status', 'secret uses', 'secret history', 'secret activity'],
  'Get access': ['secret get', 'secret lease'],
  'Respond to an incident': ['secret leaked', 'secret freeze', 'secret thaw'],
  'Operate Vault': ['vault status', 'vault unseal', 'vault doctor'],
  'Prepare for recovery': ['vault snapshot', 'vault readiness', 'vault confirm'],
};

/** Sorts commands by group. Commands that belong to no group come last. */
export function byGroup(commands: readonly Command[]): readonly (Command & { readonly group: string })[] {
  const groupOf = ({ name }: Command): string =>
    Object.entries(groups).find(([, names]) => names.includes(name))?.[0] ?? 'Other';
  return [...Object.keys(groups), 'Other'].flatMap((group) =>
    commands.filter((command) => groupOf(command) === group).map((command) => ({ ...command, group })),
  );
}
