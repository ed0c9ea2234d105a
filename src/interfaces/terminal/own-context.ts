/** Makes a printed command select the cluster that the CLI used, because the shell's current context may be another. */

import { type Card, type Inline, isShellCommand, plainText } from '../../core/cards/card.ts';
import { mapTexts } from '../../core/cards/commands.ts';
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
export function withOwnContext(card: Card, cluster: UsedCluster = {}): Card {
  if ((cluster.context ?? cluster.kubeconfig) === undefined) return card;
  const adapt = (part: Inline): Inline => {
    if (typeof part === 'string')
      return part.replace(/(?<=`)(?:kubectl|helm) [^`]+(?=`)/g, (line) => addFlags(line, cluster));
    if (!(isShellCommand(part) || 'code' in part)) return part;
    const { copiesFrom } = part;
    const code = addFlags(plainText([part]), cluster, copiesFrom === 'secrets');
    return 'code' in part ? { ...part, code } : { code, copiesFrom };
  };
  return mapTexts(card, (text) => (typeof text === 'string' ? (adapt(text) as string) : text.map(adapt)));
}

function addFlags(line: string, { kubeconfig, context }: UsedCluster, readsSecrets = false): string {
  if (/ --(?:kube-)?context /.test(line)) return line;
  const flag = (name: string, value: string | undefined): string =>
    value === undefined ? '' : ` ${name} ${quoteForShell(value)}`;
  const flags = (program: string): string =>
    flag('--kubeconfig', kubeconfig) + flag(program === 'helm' ? '--kube-context' : '--context', context);
  if (readsSecrets) return line + flags('chatelaine');
  return line.replace(/(?<=^|(?:&&|[|;]) )(?:kubectl|helm)(?= )/g, (program) => program + flags(program));
}
