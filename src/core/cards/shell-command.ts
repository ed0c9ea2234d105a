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

/** The words that depend on the target. A flag means that the command selects a cluster itself. */
type Keyword = 'bao' | 'BAO_TOKEN' | 'kubectl' | 'helm' | 'chatelaine write' | '--context' | '--kube-context';

type Words = { readonly [Key in Keyword]?: string };

const hashicorpWords: Words = { bao: 'vault', BAO_TOKEN: 'VAULT_TOKEN' };

/** A program only matches where a command starts, so `-n bao` and `--field-manager=helm` don't. */
const keyword =
  /((?<=^|\(|(?:&&|[|;]|--) )(?:bao|kubectl|helm|chatelaine write)(?= )|(?<=export )BAO_TOKEN|(?<=^| )--(?:kube-)?context(?= ))/;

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
  const { cluster } = command;
  const targeted = withClusterFlags(command, (flag) => (cluster ? ` ${flag} ${cluster}` : ''));
  const { shell: parts } = withWords(targeted, product === 'hashicorp' ? hashicorpWords : {});
  return parts.map((part) => (typeof part === 'string' ? part : part.keyword)).join('');
}

/** A command as it is typed, which a terminal can still adapt to its shell. Only the public fields are stored or printed. */
export class RenderedCommand {
  readonly code: string;
  /** For JSON output: the Vault that the command is for. */
  readonly vault: string | undefined;
  readonly #source: ShellCommand;
  readonly #product: VaultProduct | undefined;

  constructor(source: ShellCommand, product: VaultProduct | undefined) {
    this.code = renderShellCommand(source, product);
    this.vault = usesVaultCli(source) ? source.vault : undefined;
    this.#source = source;
    this.#product = product;
  }

  with(change: (command: ShellCommand) => ShellCommand): RenderedCommand {
    return new RenderedCommand(change(this.#source), this.#product);
  }
}

/** Replaces keywords, and appends `end` to the line. */
export function withWords(command: ShellCommand, words: Words, end = ''): ShellCommand {
  const parts = command.shell.map((part) =>
    typeof part === 'string' ? part : (words[part.keyword] ?? part),
  );
  return { ...command, shell: [...parts, end] };
}

/** Adds flags to every program that connects to a cluster. `flags` gets that program's flag for a context. */
export function withClusterFlags(command: ShellCommand, flags: (flag: string) => string): ShellCommand {
  if (hasKeyword(command, '--context', '--kube-context')) return command;
  const words = { kubectl: `kubectl${flags('--context')}`, helm: `helm${flags('--kube-context')}` };
  return withWords(command, words, command.copiesFrom === 'secrets' ? flags('--context') : '');
}

/** `chatelaine write` counts too, because it takes its address and login from the Vault CLI's settings. */
export function usesVaultCli(command: ShellCommand): boolean {
  return hasKeyword(command, 'bao', 'chatelaine write');
}

function hasKeyword({ shell: parts }: ShellCommand, ...wanted: readonly Keyword[]): boolean {
  return parts.some((part) => typeof part !== 'string' && wanted.includes(part.keyword));
}

/** Tells the reader which of several Vaults a command is for. */
export function vaultHint(vault: string): string {
  return `Before you run the command, point your Vault CLI at the ${vault} Vault.`;
}
