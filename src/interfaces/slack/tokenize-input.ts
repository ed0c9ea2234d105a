/** Turns the text that a user typed in Slack into the words of a command. */

import { ChatelaineError } from '../../core/errors.ts';
import { doubleQuotes } from '../../core/sanitize.ts';

export type SplitResult =
  | {
      readonly words: readonly string[];
      /** Indexes of the quoted words. */
      readonly quoted: ReadonlySet<number>;
    }
  | { readonly refusal: ChatelaineError };

/** Slack cuts typed messages at 4,000 characters. */
const maxTypedLength = 4_000;

/**
 * Splits the text after a slash command as a shell would, and undoes what phones do to it: curly quotes, two
 * dashes merged into one long dash, no-break spaces. A backslash escapes a quote inside quotes. Never throws.
 */
export function splitMarkup(text: string, maxLength = maxTypedLength): SplitResult {
  if (text.length > maxLength) return { refusal: tooLong(text.length, maxLength) };
  const words: string[] = [];
  const quoted = new Set<number>();
  let at = skipSpace(text, 0);
  while (at < text.length) {
    const inQuotes = readQuoted(text, at);
    const word = inQuotes ?? readPlain(text, at);
    if (word.end === undefined) return { refusal: openQuote(word.text) };
    if (inQuotes !== undefined) quoted.add(words.length);
    words.push(word.text);
    at = skipSpace(text, word.end);
  }
  return { words, quoted };
}

function tooLong(length: number, maxLength: number): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    activity: 'reading the command',
    problem: `the command is ${length} characters long, and the limit is ${maxLength}`,
    state: 'Nothing was run.',
    next: 'Type only the command and the secret name, then enter the rest in the form.',
  });
}

const space = /[\s\u200b]/u;

function skipSpace(text: string, from: number): number {
  let at = from;
  while (at < text.length && space.test(text.charAt(at))) at += 1;
  return at;
}

interface Word {
  readonly text: string;
  /** Absent if the quote is never closed. */
  readonly end?: number;
}

const singleQuotes = "'‘’‚‛";

/**
 * A quote opens at the start of a word, or after the `=` of a flag. Elsewhere (`it’s`) it is an apostrophe.
 */
const opening = new RegExp(`([-–—―‒]+[\\p{L}\\p{N}-]+=)?([${doubleQuotes}${singleQuotes}])`, 'uy');

/** Matches the long dash into which phones turn the two dashes of a flag. */
const phoneDash = /^[–—―‒]+-*(?=\p{L}|$)/u;

/**
 * Reads a quoted word, or returns undefined if none starts here. A closing quote must be of the same kind (single or
 * double), and be followed by a space or the end: `'it's late'` is one word.
 */
function readQuoted(text: string, from: number): Word | undefined {
  opening.lastIndex = from;
  const found = opening.exec(text);
  if (found === null) return undefined;
  const [all, flag = '', quote = ''] = found;
  const family = doubleQuotes.includes(quote) ? doubleQuotes : singleQuotes;
  let content = '';
  for (let at = from + all.length; at < text.length; at += 1) {
    const character = text.charAt(at);
    if (character === '\\' && isEscapable(text.charAt(at + 1))) {
      content += text.charAt(at + 1);
      at += 1;
    } else if (family.includes(character) && endsWord(text, at + 1)) {
      return { text: flag.replace(phoneDash, '--') + content, end: at + 1 };
    } else {
      content += character;
    }
  }
  return { text: quote };
}

function isEscapable(character: string): boolean {
  return character !== '' && (character === '\\' || (doubleQuotes + singleQuotes).includes(character));
}

function endsWord(text: string, at: number): boolean {
  return at >= text.length || space.test(text.charAt(at));
}

function readPlain(text: string, from: number): Word {
  let end = from;
  while (end < text.length && !space.test(text.charAt(end))) end += 1;
  return { text: text.slice(from, end).replace(phoneDash, '--'), end };
}

function openQuote(quote: string): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    activity: 'reading the command',
    problem: `the command has an unmatched quote (${quote})`,
    state: 'Nothing was run.',
    next: 'Add the closing quote, as in `--reason "requested by the owner"`, or remove the opening quote.',
  });
}

const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>' };

/**
 * Restores what a person typed: mentions, channels and links become the words that were typed, and the three
 * entities become characters again. This takes a single pass, so that a typed `&lt;@U1&gt;` stays text. A
 * mention becomes `@U024BE7LH`, because names are not unique. Never throws.
 */
export function readSlackText(text: string): string {
  return text.replace(/<([^<>]*)>|&(amp|lt|gt);/g, (_, inside: string | undefined, entity: string) =>
    inside === undefined ? (entities[entity] ?? '') : unwrap(inside),
  );
}

function unwrap(inside: string): string {
  const bar = inside.indexOf('|');
  const target = decode(bar < 0 ? inside : inside.slice(0, bar));
  const label = decode(bar < 0 ? '' : inside.slice(bar + 1));
  if (target.startsWith('@')) return target;
  if (target.startsWith('#')) return label === '' ? target : `#${label}`;
  if (target.startsWith('!')) return label === '' ? `@${target.slice(1)}` : label;
  return label === '' ? target : label;
}

function decode(text: string): string {
  return text.replace(/&(amp|lt|gt);/g, (_, entity: string) => entities[entity] ?? '');
}
