/** Renders text for Slack so that user input can't act as markup. */

import { type Inline, plainText, type Text } from '../../../core/cards/card.ts';
import type { Actor } from '../../../core/names/names.ts';

/**
 * Renders text as Slack's mrkdwn, at most `maxLength` characters long, with an ellipsis if it was truncated.
 *
 * Threat: a reason or a name that one user chose is shown to others. It must not notify a channel (`<!channel>`),
 * disguise a link, forge a line of the card (`✓ …` after a line break), reverse the text after it, or change the
 * formatting of the rest.
 */
export function renderText(text: Text, maxLength: number): string {
  const parts = typeof text === 'string' ? [text] : text;
  return joinUpTo(parts.flatMap(renderInline), maxLength);
}

export const ellipsis = '…';

/** Joins pieces up to a length, without cutting any of them in two. */
export function joinUpTo(pieces: readonly string[], maxLength: number): string {
  let joined = '';
  let whole = 0;
  for (const piece of pieces) {
    joined += piece;
    if (joined.length > maxLength) return joined.slice(0, whole).trimEnd() + ellipsis;
    if (joined.length <= maxLength - ellipsis.length) whole = joined.length;
  }
  return joined;
}

function renderInline(part: Inline): readonly string[] {
  if (typeof part === 'string') return renderString(part);
  if ('person' in part) return renderPerson(part.person);
  if ('time' in part) return [renderTime(part.time)];
  return [renderCode(plainText([part]))];
}

function renderString(text: string): readonly string[] {
  return Array.from(neutralise(toOneLine(text))).map(escape);
}

/**
 * Replaces formatting characters with look-alikes, but only where Slack would read them as formatting: at the
 * edge of a word. `snake_case` stays as it is, and can be copied.
 */
function neutralise(text: string): string {
  return text
    .replace(/(?<![\p{L}\p{N}*_~])[*_~]+|[*_~]+(?![\p{L}\p{N}*_~])/gu, (run) =>
      Array.from(run, lookAlike).join(''),
    )
    .replaceAll('`', lookAlike('`'))
    .replace(/:(?=[\w+'-]+:)/g, lookAlike(':'))
    .replace(/^\s*>/, '›');
}

const lookAlikes: Readonly<Record<string, string>> = { '*': '∗', _: 'ˍ', '~': '∼', '`': 'ˋ', ':': '꞉' };

function lookAlike(character: string): string {
  return lookAlikes[character] ?? character;
}

/** Puts a text on one line, and replaces characters that would reverse the text around them. */
export function toOneLine(text: string): string {
  return text
    .toWellFormed()
    .replace(/[\p{Cc}\u2028\u2029]+/gu, ' ')
    .replace(/[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g, '\ufffd');
}

const escapes: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };

/** Escapes the three characters that make up Slack's control sequences. */
export function escape(text: string): string {
  return text.replace(/[&<>]/g, (character) => escapes[character] ?? '');
}

function renderPerson({ id, name, surface }: Actor): readonly string[] {
  return surface === 'slack' && /^[UW][A-Z0-9]{2,30}$/.test(id) ? [`<@${id}>`] : renderString(name);
}

/** Renders a time as Slack's date markup, which each user sees in their own time zone. */
function renderTime(time: string): string {
  const at = Date.parse(time);
  if (!Number.isFinite(at)) return renderString(time).join('');
  const iso = new Date(at).toISOString();
  return `<!date^${Math.floor(at / 1000)}^{date_short_pretty} at {time}|${iso}>`;
}

/** Enough for a command with all its flags. */
const maxCodeLength = 300;

/**
 * Renders text as a code span. The caller treats it as a single piece, so that truncating a message never leaves the
 * span open.
 */
function renderCode(code: string): string {
  const inside = joinUpTo(
    Array.from(toOneLine(code).trim().replaceAll('`', lookAlike('`'))).map(escape),
    maxCodeLength,
  );
  return inside === '' ? '' : `\`${inside}\``;
}

/** Joins pieces into lines, and breaks at a space if possible. The ellipsis keeps a continuation from forging a line. */
export function wrapPieces(pieces: readonly string[], maxLength: number): readonly string[] {
  const lines: string[] = [];
  let [line, space] = ['', 0];
  for (const piece of pieces) {
    if (line.length + piece.length > maxLength) {
      const end = space > maxLength / 2 ? space : line.length;
      lines.push(line.slice(0, end).trimEnd());
      [line, space] = [`${ellipsis} ${line.slice(end)}`, 0];
    }
    line += piece;
    if (piece === ' ') space = line.length;
  }
  return [...lines, line];
}

export const fence = '```';

/** Renders all of a card's line, as several if it is long. Code that is too long for a span gets a block of its own. */
export function renderLine(text: Text, maxLength: number): readonly string[] {
  const parts = [text].flat();
  const codes = parts.map((part) => (isCode(part) ? renderCodeLine(plainText([part])) : ''));
  const at = codes.findIndex(({ length }) => length > maxCodeLength);
  if (at === -1) return wrapPieces(parts.flatMap(renderInline), maxLength);
  return [
    ...renderLine(parts.slice(0, at), maxLength),
    `${fence}${codes[at]}${fence}`,
    ...renderLine(parts.slice(at + 1), maxLength),
  ];
}

function isCode(part: Inline): boolean {
  return typeof part === 'object' && ('code' in part || 'shell' in part || 'command' in part);
}

export const tooLongForSlack = 'This is too long for Slack. To see it, run the command in a terminal.';

/** Renders one line of a code block, with its indentation. The line can't close the block. */
export function renderCodeLine(line: string): string {
  return escape(toOneLine(line).replaceAll('`', lookAlike('`')));
}

/** Renders text for Slack's plain text objects, which have no markup. */
export function renderPlain(text: string, maxLength: number): string {
  return joinUpTo(Array.from(toOneLine(text).trim()), maxLength);
}
