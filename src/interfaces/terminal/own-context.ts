/** Makes a printed command select the cluster that the CLI used, because the shell's current context may be another. */

import type { Card } from '../../core/cards/card.ts';
import { changeShellCommands } from '../../core/cards/commands.ts';
import { withClusterFlags } from '../../core/cards/shell-command.ts';
import { quoteForShell } from './shell-commands.ts';

export interface UsedCluster {
  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
}

/** A context's name only has a meaning in its own file. */
export function configuredCluster({ kubeconfig, context }: UsedCluster): UsedCluster {
  return context === undefined ? {} : { kubeconfig, context };
}

/** A command that names a context keeps it. */
export function withOwnContext(card: Card, { kubeconfig, context }: UsedCluster = {}): Card {
  if ((context ?? kubeconfig) === undefined) return card;
  const flag = (name: string, value: string | undefined): string =>
    value === undefined ? '' : ` ${name} ${quoteForShell(value)}`;
  const flags = (name: string): string => flag('--kubeconfig', kubeconfig) + flag(name, context);
  return changeShellCommands(card, (command) =>
    command.cluster ? command : withClusterFlags(command, flags),
  );
}
