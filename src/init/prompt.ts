/** Gets answers to questions, from the terminal or from an answers file. */

import type { Interface } from 'node:readline';
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { z } from 'zod';
import { secretSource } from '../config/schema.ts';
import { ChatelaineError } from '../core/errors.ts';
import { oneLine } from '../core/sanitize.ts';
import { SecretValue } from '../core/secret-value.ts';
import { sanitise } from '../terminal/render-card.ts';

/** One question. `read` validates the input, and the question is repeated until the input is valid. */
export interface Question<Answer> {
  /** The question's key in an answers file. */
  readonly key: string;
  readonly ask: string;
  /** Tells the user where to find the answer. */
  readonly hint: string;
  /** The answer used for an empty line. Without a default, an answer is required. */
  readonly default?: string | undefined;
  readonly read: (typed: string) => Checked<Answer> | Promise<Checked<Answer>>;
}

export type Checked<Answer> = { readonly answer: Answer } | { readonly wrong: string };

/**
 * A question for a credential, which is verified with its issuer and then held in a `SecretValue`. An empty line
 * skips it.
 */
export interface SecretQuestion<Answer> extends Omit<Question<Answer>, 'read' | 'default'> {
  /** The user types the path of a file that contains the secret. */
  readonly isInFile?: true;
  readonly read: (typed: () => string) => Promise<Checked<Answer>>;
}

/** Gets answers from the user at the terminal, or from an answers file. */
export interface Prompt {
  readonly say: (...lines: readonly string[]) => void;
  ask<Answer>(question: Question<Answer>): Promise<Answer>;
  /** Returns undefined if the user skipped the question. */
  askSecret<Answer>(question: SecretQuestion<Answer>): Promise<CheckedSecret<Answer> | undefined>;
  confirm(
    question: Pick<Question<boolean>, 'key' | 'ask' | 'hint'> & { readonly default: boolean },
  ): Promise<boolean>;
  close(): void;
}

/**
 * The answers file, keyed by question. It refers to secrets by file or environment variable, and never contains them.
 */
export const Answers = z.record(
  z.string().regex(/^[a-zA-Z]{1,40}$/, 'is no name of a question'),
  z.union([z.string(), z.boolean(), z.array(z.string()), secretSource]),
);

export type Answers = z.infer<typeof Answers>;

export interface PromptOptions {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly write: (text: string) => void;
  readonly answers: Answers;
  /** Never prompts, and uses the default for any question that the answers file omits. */
  readonly yes: boolean;
  readonly readSecret: (source: z.infer<typeof secretSource>) => string;
  readonly signal: AbortSignal;
}

export function openPrompt(options: PromptOptions): Prompt {
  const { answers, yes, readSecret, write } = options;
  let lines: LineReader | undefined;
  const typed = (how: 'shown' | 'hidden'): Promise<string> => {
    lines ??= new LineReader(options);
    return lines.next(how);
  };
  const say = (...texts: readonly string[]): void => {
    const lines = texts.flatMap((text) => text.split('\n'));
    write(lines.map((line) => `${sanitise(line)}\n`).join(''));
  };
  const present = (
    { ask, hint }: Pick<Question<unknown>, 'ask' | 'hint'>,
    fallback: string | undefined,
  ): void => say('', fallback === undefined || fallback === '' ? ask : `${ask} [${fallback}]`, `  ${hint}`);

  /**
   * Returns the answer from the file, or the default if prompting is disabled. Returns undefined if the user must be
   * asked.
   */
  const prepared = ({
    key,
    default: fallback,
  }: Pick<Question<unknown>, 'key' | 'default'>): string | undefined => {
    const answer = Object.hasOwn(answers, key) ? answers[key] : undefined;
    if (answer !== undefined) return typeof answer === 'object' ? joinList(answer) : String(answer);
    if (!yes) return undefined;
    if (fallback !== undefined) return fallback;
    throw invalidAnswer(key, 'nothing answers it, and it has no default');
  };

  const readFile = (file: string): string | undefined => {
    try {
      return readSecret({ file });
    } catch {
      return undefined;
    }
  };

  return {
    say,
    async ask(question) {
      const given = prepared(question);
      if (given !== undefined) {
        const checked = await question.read(given);
        if ('answer' in checked) return checked.answer;
        throw invalidAnswer(question.key, checked.wrong);
      }
      present(question, question.default);
      for (;;) {
        const text = (await typed('shown')).trim();
        const checked = await question.read(text === '' ? (question.default ?? '') : text);
        if ('answer' in checked) return checked.answer;
        say(`  ✗ ${checked.wrong}`);
      }
    },
    async askSecret(question) {
      const source = Object.hasOwn(answers, question.key) ? answers[question.key] : undefined;
      if (source !== undefined) return readSecretAnswer(question, source, readSecret);
      if (yes) return undefined;
      present(question, undefined);
      for (;;) {
        const text = (await typed(question.isInFile ? 'shown' : 'hidden')).trim();
        if (text === '') return undefined;
        const secret = question.isInFile ? readFile(text) : text;
        const checked =
          secret === undefined ? { wrong: 'this file can’t be read' } : await checkSecret(question, secret);
        if ('answer' in checked) return checked.answer;
        say(`  ✗ ${checked.wrong}`);
      }
    },
    async confirm({ default: fallback, ...question }) {
      return this.ask<boolean>({
        ...question,
        default: fallback ? 'yes' : 'no',
        read: (text) => {
          if (/^(?:y|yes|true)$/i.test(text)) return { answer: true };
          return /^(?:n|no|false)$/i.test(text) ? { answer: false } : { wrong: 'yes or no?' };
        },
      });
    },
    close: () => lines?.close(),
  };
}

interface CheckedSecret<Answer> {
  readonly value: SecretValue;
  readonly answer: Answer;
}

async function checkSecret<Answer>(
  { read }: SecretQuestion<Answer>,
  text: string,
): Promise<Checked<CheckedSecret<Answer>>> {
  const checked = await read(() => text);
  return 'answer' in checked ? { answer: { value: new SecretValue(text), answer: checked.answer } } : checked;
}

/**
 * Reads the secret that the answers file refers to. Throws config-invalid if the file contains the secret itself, or
 * if the secret is invalid.
 */
async function readSecretAnswer<Answer>(
  question: SecretQuestion<Answer>,
  source: Answers[string],
  readSecret: PromptOptions['readSecret'],
): Promise<CheckedSecret<Answer> | undefined> {
  if (source === '') return undefined;
  if (typeof source !== 'object' || !('env' in source || 'file' in source))
    throw invalidAnswer(
      question.key,
      'it has to be `file: /path` or `env: NAME`, and never the secret itself',
    );
  const checked = await checkSecret(question, readSecret(source));
  if ('answer' in checked) return checked.answer;
  throw invalidAnswer(question.key, checked.wrong);
}

function joinList(answer: object): string {
  return Array.isArray(answer) ? answer.join(', ') : '';
}

function invalidAnswer(key: string, wrong: string): ChatelaineError {
  return new ChatelaineError({
    code: 'config-invalid',
    doing: `taking the answer ${key}`,
    wrong: oneLine(wrong),
    state: 'Nothing was written.',
    next: 'Put it into the file that --answers names; docs/install.md lists every question.',
  });
}

/**
 * Reads lines from a terminal or a pipe. Terminal input typed before a question appears is discarded, so that an
 * early Enter can't accept a default that the user hasn't seen.
 */
class LineReader {
  readonly #reader: Interface;
  readonly #isTerminal: boolean;
  readonly #buffered: string[] = [];
  #isHidden = false;
  #ended: Error | undefined;
  #pending: { readonly resolve: (line: string) => void; readonly reject: (error: Error) => void } | undefined;

  constructor({ input, write, signal }: PromptOptions) {
    this.#isTerminal = input.isTTY === true;
    const output = new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        if (!this.#isHidden) write(chunk.toString());
        done();
      },
    });
    this.#reader = createInterface({ input, output, terminal: this.#isTerminal, historySize: 0 });
    this.#reader.on('line', (line) => this.#receive(line));
    // Ctrl-C and Ctrl-D.
    this.#reader.on('SIGINT', () => this.#end());
    this.#reader.on('close', () => this.#end());
    signal.addEventListener('abort', () => this.#end(), { once: true });
    this.#write = write;
  }

  readonly #write: (text: string) => void;

  #receive(line: string): void {
    const pending = this.#pending;
    this.#pending = undefined;
    if (pending !== undefined) pending.resolve(line);
    else if (!this.#isTerminal) this.#buffered.push(line);
  }

  #end(): void {
    this.#ended ??= new ChatelaineError({
      code: 'stopping',
      doing: 'asking',
      wrong: 'it was interrupted',
      state: 'Nothing was written.',
      next: 'Run it again whenever you like.',
    });
    this.#pending?.reject(this.#ended);
    this.#pending = undefined;
  }

  async next(how: 'shown' | 'hidden'): Promise<string> {
    this.#write('> ');
    this.#isHidden = how === 'hidden';
    try {
      return await this.#line();
    } finally {
      // The terminal echoes the line break only for visible input.
      if (this.#isHidden || !this.#isTerminal) this.#write('\n');
      this.#isHidden = false;
    }
  }

  async #line(): Promise<string> {
    const waiting = this.#buffered.shift();
    if (waiting !== undefined) return waiting;
    if (this.#ended !== undefined) throw this.#ended;
    return new Promise((resolve, reject) => {
      this.#pending = { resolve, reject };
    });
  }

  close(): void {
    this.#reader.close();
  }
}
