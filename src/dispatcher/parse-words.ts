/** Parses the words of a command line into named arguments. */

import { closestMatch, quote } from '../core/text.ts';
import type { Command } from './command.ts';
import type { FormField } from './fields.ts';
import { argumentName, fieldsOf } from './fields.ts';
import { findRenamedFlag } from './old-spellings.ts';
import type { RawArguments, RawValue } from './raw-arguments.ts';

/** Arguments by field, and one line for each problem. */
export interface ParsedWords {
  readonly given: RawArguments;
  readonly faults: readonly string[];
}

/** Slack itself limits commands to 4,000 characters. */
const maxWords = 200;

/** Whether the word at an index was in quotes. */
export type IsQuoted = (index: number) => boolean;

/**
 * Parses positional arguments and flags: `--flag value`, `--flag=value`, and `--flag` or `--no-flag` for booleans.
 * After `--`, words that start with a dash are positional. A free-text flag (`--reason`) takes every word up to the
 * next flag, unless its value is quoted. Never throws. The schema checks the types later.
 */
export function parseWords(
  command: Command,
  words: readonly string[],
  isQuoted: IsQuoted = () => false,
): ParsedWords {
  if (words.length > maxWords) return { given: {}, faults: [`more than ${maxWords} words`] };
  const reader = new WordReader(command, (left) => isQuoted(words.length - left.length - 1));
  reader.read(words);
  return { given: reader.given(), faults: reader.faults };
}

class WordReader {
  readonly faults: string[] = [];
  readonly #commandName: string;
  readonly #fields: readonly FormField[];
  readonly #words: readonly string[];
  readonly #keywordFlags: readonly string[];
  readonly #values = new Map<string, RawValue>();
  /** Whether the word just before the remaining words was quoted. */
  readonly #wasQuoted: (left: readonly string[]) => boolean;
  #position = 0;

  constructor(command: Command, wasQuoted: (left: readonly string[]) => boolean) {
    this.#wasQuoted = wasQuoted;
    this.#commandName = command.name;
    this.#fields = fieldsOf(command);
    this.#words = command.positional;
    this.#keywordFlags = command.keywordFlags ?? [];
  }

  read(words: readonly string[]): void {
    const left = [...words];
    let flags = true;
    for (let word = left.shift(); word !== undefined; word = left.shift()) {
      if (flags && word === '--') flags = false;
      else if (flags && word.startsWith('--')) this.#flag(word.slice(2), left);
      else if (this.#isKeywordFlag(word, left)) this.#flag(word, left);
      else this.#positional(word);
    }
  }

  given(): RawArguments {
    return Object.fromEntries(this.#values);
  }

  #flag(text: string, left: string[]): void {
    const at = text.indexOf('=');
    const name = at < 0 ? text : text.slice(0, at);
    const renamed = findRenamedFlag(this.#commandName, name);
    const yes = this.#fields.find((each) => each.flag === (renamed?.name ?? name));
    const no = this.#fields.find((each) => each.kind === 'flag' && `no-${each.flag}` === name);
    const field = yes ?? no;
    if (field === undefined || field.isPositional) {
      const likely = closestMatch(
        name,
        this.#fields.flatMap((each) => each.flag ?? []),
      );
      this.faults.push(
        `there is no flag ${quote(`--${name}`)}${likely === undefined ? '' : `; did you mean --${likely}`}`,
      );
    } else if (field.kind === 'flag') {
      if (at >= 0) this.faults.push(`--${name} takes no value`);
      else this.#set(field, yes !== undefined);
    } else {
      this.#flagWithValue(field, name, { inline: at < 0 ? undefined : text.slice(at + 1), left });
    }
  }

  #flagWithValue(
    field: FormField,
    name: string,
    { inline, left }: { readonly inline: string | undefined; readonly left: string[] },
  ): void {
    const value = inline ?? left.shift();
    if (value === undefined) this.faults.push(`--${name} needs a value`);
    else if (field.isFreeText) this.#set(field, this.#freeText(value, left));
    else this.#set(field, findRenamedFlag(this.#commandName, name)?.values.get(value) ?? value);
  }

  /**
   * Joins the words up to the next flag.
   * Threat: if the second word of `freeze --reason moving vault` became the scope, everything else would stay
   * unfrozen.
   */
  #freeText(first: string, left: string[]): string {
    const words = [first];
    if (this.#wasQuoted(left)) return first;
    // A bare `--` is part of the text. Phones turn two dashes into a long dash, so the tokenizer turns every long
    // dash into two.
    while (left[0] !== undefined && !/^--\p{L}/u.test(left[0])) words.push(left.shift() ?? '');
    return words.join(' ');
  }

  /** A keyword counts as a flag only if a value follows it, and never as the first argument. */
  #isKeywordFlag(word: string, left: readonly string[]): boolean {
    const field = this.#fields.find((each) => each.flag === word && this.#keywordFlags.includes(each.key));
    return field !== undefined && this.#values.size > 0 && left.length > 0;
  }

  #positional(word: string): void {
    const key = this.#words[this.#position];
    const field = this.#fields.find((each) => each.key === key);
    if (field === undefined) {
      this.faults.push(`${quote(word)} is one word too many`);
      return;
    }
    if (!field.isList) this.#position += 1;
    this.#set(field, word);
  }

  #set(field: FormField, value: string | boolean): void {
    const before = this.#values.get(field.key);
    if (field.isList) {
      const list = Array.isArray(before) ? (before as readonly string[]) : [];
      this.#values.set(field.key, [...list, String(value)]);
    } else if (before !== undefined) {
      this.faults.push(`${argumentName(field)} is given twice`);
    } else {
      this.#values.set(field.key, typeof value === 'string' ? parseNumber(field, value) : value);
    }
  }
}

function parseNumber(field: FormField, text: string): RawValue {
  return field.kind === 'number' && /^-?\d{1,15}(\.\d{1,6})?$/.test(text) ? Number(text) : text;
}
