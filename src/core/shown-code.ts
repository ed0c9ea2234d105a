/** Rewrites the shell commands in a card, for the modules that adapt them to a Vault or a cluster. */

import type { Card, Inline, Text } from './card.ts';
import { quotation } from './message.ts';

/** Matches a quotation, or else captures the code between backticks. */
export const codeInWords = new RegExp(`${quotation.source}|\`([^\`]+)\``, 'g');

/** Rewrites the code between backticks, except inside quotations. */
export function rewriteWords(words: string, rewrite: (code: string) => string): string {
  return words.replace(codeInWords, (found, code?: string) =>
    code === undefined ? found : `\`${rewrite(code)}\``,
  );
}

/** Rewrites all code in a text. `vault` is the Vault that a command is marked for, if any. */
export function rewriteCode(text: Text, rewrite: (code: string, vault?: string) => string): Text {
  const inline = (part: Inline): Inline => {
    if (typeof part === 'string') return rewriteWords(part, rewrite);
    return 'code' in part ? { ...part, code: rewrite(part.code, part.vault) } : part;
  };
  return typeof text === 'string' ? rewriteWords(text, rewrite) : text.map(inline);
}

/** Rewrites every text of a card that can contain a shell command. */
export function rewriteTexts(card: Card, rewrite: (text: Text) => Text): Card {
  const { lines, fields, steps, details } = card;
  return {
    ...card,
    ...(lines && { lines: lines.map((line) => rewrite(line)) }),
    ...(fields && { fields: fields.map((field) => ({ ...field, value: rewrite(field.value) })) }),
    ...(steps && { steps: steps.map((step) => ({ ...step, text: rewrite(step.text) })) }),
    ...(details && { details: details.map((line) => rewrite(line)) }),
  };
}
