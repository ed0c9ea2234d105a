/** Escapes user input before it is shown on the Git host. */

import { truncate } from '../../../core/text.ts';

const entities: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };

/**
 * Escapes user input as one line of Markdown that renders literally. Threats: images and links that load or lead to
 * other sites, HTML or comments that hide the following text, headings or tables that imitate the bot's own text,
 * line breaks that start any of these, and everything that `defuse` prevents.
 */
export function escapeMarkdown(text: string, maxLength = 300): string {
  return defuse(text, maxLength)
    .replace(/[&<>]/g, (character) => entities[character] ?? character)
    .replace(/[\\`*_{}[\]()#+\-.!|~^$:=]/g, String.raw`\$&`);
}

/**
 * Returns one line of text that triggers nothing on a Git host. Threats: a mention notifies people, keywords like
 * `Closes #1` close issues on merge, and `[skip ci]` disables checks. Inserting a zero-width space disables these
 * without changing how the text looks.
 */
export function defuse(text: string, maxLength = 300): string {
  return truncate(toOneLine(text), maxLength)
    .replace(/[@#[]/g, '$&\u200b')
    .replace(/\b(GH)-(?=\d)/gi, '$1-\u200b')
    .replace(/:\/\//g, ':\u200b//')
    .replace(/\bwww\./gi, (prefix) => `${prefix.slice(0, 3)}\u200b.`);
}

/** Replaces line breaks, control characters and invisible characters with a space. */
export function toOneLine(text: string): string {
  return text.replace(/[\p{C}\p{Zl}\p{Zp}\s]+/gu, ' ').trim();
}

/**
 * Formats a validated name as inline code, so that it isn't interpreted as Markdown. Backticks are replaced, because
 * they would end the code span.
 */
export function inCode(name: string): string {
  return `\`${toOneLine(name).replaceAll('`', "'")}\``;
}
