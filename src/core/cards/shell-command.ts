/** Defines the shell commands that messages suggest, as data that is rendered for the reader's Vault and cluster. */

import type { ClusterName } from '../names/names.ts';

export type VaultProduct = 'openbao' | 'hashicorp';

/** What a command is for. Each field is only set if several are configured. */
export interface CommandTarget {
  /** Selects the kubeconfig context, which is assumed to have the cluster's name. */
  readonly cluster?: ClusterName | undefined;
  /** Selects `bao` or `vault`. */
  readonly vault?: string | undefined;
}

export interface ShellCommand extends CommandTarget {
  readonly shell: readonly (string | { readonly keyword: Keyword })[];
  /** Set for a `chatelaine write` that copies values. Never printed. */
  readonly copiesFrom?: 'secrets' | 'path' | undefined;
}

/** The words that depend on the target. `--context` means that the command selects a cluster itself. */
type Keyword = 'bao' | 'BAO_TOKEN' | 'kubectl' | 'helm' | 'chatelaine write' | '--context';

/** A program only matches where a command starts, so `-n bao` and `--field-manager=helm` don't. */
const keyword =
  /((?<=^|\(|(?:&&|[|;]|--) )(?:bao|kubectl|helm|chatelaine write)(?= )|(?<=export )BAO_TOKEN|(?<=^| )--context(?= ))/;

/**
 * A template tag that builds a command. Write it for OpenBao, and without a context.
 * Threat: an interpolated name is taken for a program. Only the template's own text is searched for keywords.
 */
export function shell(
  strings: TemplateStringsArray,
  ...values: readonly (string | number | ShellCommand)[]
): ShellCommand {
  return {
    shell: strings.flatMap((text, index) => {
      const value = values[index] ?? '';
      return [...splitKeywords(text), ...(typeof value === 'object' ? value.shell : [String(value)])];
    }),
  };
}

/**
 * Reads a command that was stored as text (src/DESIGN.md#messages). Returns undefined if it is the
 * same for every target.
 */
export function parseShellCommand(stored: string): ShellCommand | undefined {
  const parts = splitKeywords(stored);
  const flag = /^chatelaine write (?:.* )?--from(-secret)? /.exec(stored);
  if (flag !== null) return { shell: parts, copiesFrom: flag[1] ? 'secrets' : 'path' };
  return parts.length > 1 ? { shell: parts } : undefined;
}

function splitKeywords(text: string): ShellCommand['shell'] {
  return text.split(keyword).map((part, index) => (index % 2 === 0 ? part : { keyword: part as Keyword }));
}

/**
 * Returns the line to type. Without a product it is written for OpenBao, which is also how records store it.
 * Threat: without a context, a pasted command changes whichever cluster the user's current context selects.
 */
export function renderShellCommand(command: ShellCommand, product?: VaultProduct): string {
  const cluster = hasKeyword(command, '--context') ? undefined : command.cluster;
  const context = (flag: string): string => (cluster === undefined ? '' : ` ${flag} ${cluster}`);
  const words: Record<Keyword, string> = {
    bao: product === 'hashicorp' ? 'vault' : 'bao',
    BAO_TOKEN: product === 'hashicorp' ? 'VAULT_TOKEN' : 'BAO_TOKEN',
    kubectl: `kubectl${context('--context')}`,
    helm: `helm${context('--kube-context')}`,
    'chatelaine write': 'chatelaine write',
    '--context': '--context',
  };
  const line = command.shell.map((part) => (typeof part === 'string' ? part : words[part.keyword])).join('');
  return command.copiesFrom === 'secrets' ? line + context('--context') : line;
}

/** Earlier releases have no `chatelaine write`. */
export const requiredCli = 'the Chatelaine CLI 0.8.0 or later';

export function isWriteLine(line: string): boolean {
  return line.startsWith('chatelaine write ');
}

/** `chatelaine write` counts too, because it takes its address and login from the Vault CLI's settings. */
export function usesVaultCli(command: ShellCommand): boolean {
  return hasKeyword(command, 'bao') || hasKeyword(command, 'chatelaine write');
}

function hasKeyword({ shell: parts }: ShellCommand, wanted: Keyword): boolean {
  return parts.some((part) => typeof part !== 'string' && part.keyword === wanted);
}

/** Tells the reader which of several Vaults a command is for. */
export function vaultHint(vault: string): string {
  return `Before you run the command, point your Vault CLI at the ${vault} Vault.`;
}
