/**
 * Adapts commands to the user's server. Source code and stored records always spell commands for OpenBao's `bao`.
 * They are translated to HashiCorp's `vault` just before they are shown.
 */

import type { Card, Inline, Text } from './card.ts';
import { codeInWords, rewriteCode, rewriteTexts, rewriteWords } from './shown-code.ts';

export type VaultProduct = 'openbao' | 'hashicorp';

/** `bao` as the program of a shell command. A namespace or path named `bao` doesn't match. */
const program = /(?<=^|\(|(?:&&|[|;]|--) )bao(?= )/g;

/** Translates a shell command. If the product is unknown, the command is left as it is. */
export function commandFor(product: VaultProduct | undefined, command: string): string {
  if (product !== 'hashicorp') return command;
  return command.replace(program, 'vault').replace(/(?<=export )BAO_(?=[A-Z]+=)/g, 'VAULT_');
}

/** Translates the code between backticks, except inside quotations. */
export function wordsFor(product: VaultProduct | undefined, words: string): string {
  return rewriteWords(words, (code) => commandFor(product, code));
}

/** Returns the product of the named Vault (by default the main one), if it is known yet. */
export type KnownProduct = (vault?: string) => VaultProduct | undefined;

/** Translates every command in a card, each for the Vault that it is marked for. Safe to repeat. */
export function cardFor(productOf: KnownProduct, card: Card): Card {
  return rewriteTexts(card, (text) => rewriteCode(text, (code, vault) => commandFor(productOf(vault), code)));
}

/** Whether a text contains a command for the Vault CLI. */
export function hasVaultCommand(text: Text): boolean {
  return JSON.stringify(rewriteCode(text, (code) => commandFor('hashicorp', code))) !== JSON.stringify(text);
}

/**
 * Marks the Vault commands in a text as being for the named Vault, unless they are already marked. One card can then
 * show commands for both products. Returns the text unchanged if `vault` is undefined.
 */
export function textForVault(vault: string | undefined, text: Text): Text {
  if (vault === undefined || !hasVaultCommand(text)) return text;
  return [text]
    .flat()
    .flatMap((part) => (typeof part === 'string' ? splitVaultCommands(part) : [part]))
    .map((part) =>
      typeof part !== 'string' && 'code' in part ? { ...part, vault: part.vault ?? vault } : part,
    );
}

/** Turns the Vault commands between backticks into code parts. */
export function splitVaultCommands(words: string): readonly Inline[] {
  const parts: Inline[] = [];
  let end = 0;
  for (const { 0: found, 1: code, index } of words.matchAll(codeInWords)) {
    if (code === undefined || !hasVaultCommand(found)) continue;
    parts.push(words.slice(end, index), { code });
    end = index + found.length;
  }
  return [...parts, words.slice(end)];
}

/** Tells the reader which of several Vaults a command is for. */
export function vaultHint(vault: string): string {
  return `Before you run the command, point your Vault CLI at the ${vault} Vault.`;
}
