/**
 * Adapts commands to the user's server. Source code and stored records always spell commands for OpenBao's `bao`.
 * They are translated to HashiCorp's `vault` just before they are shown.
 */

import type { Answer, Card, Inline, Text } from './card.ts';
import { quotation } from './message.ts';

export type VaultProduct = 'openbao' | 'hashicorp';

/** `bao` as the program of a shell command. A namespace or path named `bao` doesn't match. */
const program = /(?<=^|\(|(?:&&|\||--) )bao(?= )/g;

/** Translates a shell command. If the product is unknown, the command is left as it is. */
export function commandFor(product: VaultProduct | undefined, command: string): string {
  if (product !== 'hashicorp') return command;
  return command.replace(program, 'vault').replace(/(?<=export )BAO_(?=[A-Z]+=)/g, 'VAULT_');
}

const codeInText = new RegExp(`${quotation.source}|\`([^\`]+)\``, 'g');

/** Translates the code between backticks, except inside quotations. */
export function wordsFor(product: VaultProduct | undefined, words: string): string {
  return words.replace(codeInText, (found, code?: string) =>
    code === undefined ? found : `\`${commandFor(product, code)}\``,
  );
}

export function answerFor(product: VaultProduct | undefined, answer: Answer): Answer {
  return {
    ...answer,
    ...(answer.card && { card: cardFor(product, answer.card) }),
    ...(answer.operationCard && { operationCard: cardFor(product, answer.operationCard) }),
  };
}

/** Translates every command in a card. Safe to repeat. */
export function cardFor(product: VaultProduct | undefined, card: Card): Card {
  if (product !== 'hashicorp') return card;
  const inline = (part: Inline): Inline => {
    if (typeof part === 'string') return wordsFor(product, part);
    return 'code' in part ? { code: commandFor(product, part.code) } : part;
  };
  const text = (each: Text): Text => (typeof each === 'string' ? wordsFor(product, each) : each.map(inline));
  return {
    ...card,
    lines: card.lines?.map(text),
    fields: card.fields?.map((field) => ({ ...field, value: text(field.value) })),
    steps: card.steps?.map((step) => ({ ...step, text: text(step.text) })),
    details: card.details?.map(text),
  };
}
