/** Gets answers to questions, from the terminal or from an answers file. */

import { ChatelaineError } from '../../../core/errors.ts';
import { oneLine, sanitise } from '../../../core/sanitize.ts';
import { SecretValue } from '../../../core/secret-value.ts';
import { count } from '../../../core/text.ts';
import { LineReader, type LineSource } from '../../../interfaces/terminal/line-reader.ts';
import { describeReadError } from '../../../setup/config/checked-file.ts';
import type { SecretSource } from '../../../setup/config/schema/fields.ts';
import type { Answers, SecretKey, TextKey } from './answers.ts';
import { Countdown, type Expectations, type QuestionName } from './countdown.ts';

/** One question. `read` validates the input, and the question is repeated until the input is valid. */
export interface Question<Answer> {
  /** The question's key in an answers file. A question without one may only be asked if `hasPerson` is set. */
  readonly key?: TextKey;
  /** Places a question without a key among the others. */
  readonly name?: QuestionName;
  /** How many questions follow this one that `expect` doesn't know of. */
  readonly followUps?: number;
  readonly ask: string;
  /** Tells the user where to find the answer. */
  readonly hint: string;
  /** The answer used for an empty line. Without a default, an answer is required. */
  readonly default?: string | undefined;
  /**
   * Why an answer is needed. It appears in the error if `--yes` is set and the question has neither an answer nor a
   * default.
   */
  readonly required?: string;
  readonly read: (typed: string) => Checked<Answer> | Promise<Checked<Answer>>;
}

export type Checked<Answer> = { readonly answer: Answer } | { readonly problem: string };

/**
 * A question for a credential, which is verified with its service and then held in a `SecretValue`. An empty line
 * skips it.
 */
export interface SecretQuestion<Answer> extends Omit<Question<Answer>, 'key' | 'read' | 'default'> {
  readonly key: SecretKey;
  /** The user types the path of a file that contains the secret. */
  readonly isInFile?: true;
  readonly read: (typed: () => string) => Promise<Checked<Answer>>;
}

/** Gets answers from the user at the terminal, or from an answers file. */
export interface Prompt {
  readonly say: (...lines: readonly string[]) => void;
  ask<Answer>(question: Question<Answer>): Promise<Answer>;
  /** Whether the answers file has this key. */
  hasAnswer(key: TextKey | SecretKey): boolean;
  /** False with `--yes`, whose defaults must not change anything outside the clone. */
  readonly isInteractive: boolean;
  /** Whether the answers are typed in a terminal. False with `--yes`, and if they come from a pipe. */
  readonly hasPerson: boolean;
  /** Returns undefined if the user skipped the question. */
  askSecret<Answer>(question: SecretQuestion<Answer>): Promise<CheckedSecret<Answer> | undefined>;
  confirm(
    question: Pick<Question<boolean>, 'key' | 'ask' | 'hint'> & { readonly default: boolean },
  ): Promise<boolean>;
  /** Updates the estimate of the questions that are left, which a person sees with each one. */
  expect(questions: Expectations): void;
  close(): void;
}

/**
 * Whether to skip a question that isn't needed to install. A pipe is still asked, because its replies are matched to
 * the questions by their order.
 */
export function skipsOptional(prompt: Prompt, key: TextKey): boolean {
  return prompt.hasPerson && !prompt.hasAnswer(key);
}

export interface PromptOptions extends LineSource {
  readonly answers: Answers;
  /** Never prompts, and uses the default for any question that the answers file omits. */
  readonly yes: boolean;
  readonly readSecret: (source: SecretSource) => string;
}

export function openPrompt(options: PromptOptions): Prompt {
  const { answers, yes, readSecret, write } = options;
  let lines: LineReader | undefined;
  const typed = (how: 'shown' | 'hidden'): Promise<string> => {
    lines ??= new LineReader(options, initInterrupted);
    return lines.next(how);
  };
  const say = (...texts: readonly string[]): void => {
    const lines = texts.flatMap((text) => text.split('\n'));
    write(lines.map((line) => `${sanitise(line)}\n`).join(''));
  };
  const hasPerson = !yes && options.input.isTTY === true;
  const countdown = new Countdown();
  const present = (
    { ask, hint, key, name = key, followUps = 0 }: Question<unknown> | SecretQuestion<unknown>,
    fallback: string | undefined,
  ): void => {
    say('', fallback === undefined || fallback === '' ? ask : `${ask} [${fallback}]`, `  ${hint}`);
    const later = countdown.advance(name)?.filter((each) => !(each in answers.values));
    if (!hasPerson || later === undefined) return;
    const left = later.length + followUps;
    say(left === 0 ? '  (Last question)' : `  (About ${count(left, 'question')} left after this one)`);
  };

  /**
   * Returns the answer from the file, or the default if prompting is disabled. Returns undefined if the user must be
   * asked.
   */
  const prepared = ({
    key,
    default: fallback,
    required = 'it has no default',
  }: Pick<Question<unknown>, 'key' | 'default' | 'required'>): string | undefined => {
    if (key === undefined) return undefined;
    const answer = answers.values[key];
    if (answer !== undefined || !yes) return answer;
    if (fallback !== undefined) return fallback;
    throw answers.invalid(key, `this key is required with --yes, because ${required}`);
  };

  return {
    say,
    isInteractive: !yes,
    hasPerson,
    expect: (questions) => countdown.expect(questions),
    hasAnswer: (key) => answers.values[key] !== undefined,
    async ask(question) {
      const given = prepared(question);
      if (given !== undefined && question.key !== undefined)
        return accept(await question.read(given), question.key, answers);
      present(question, question.default);
      for (;;) {
        const text = (await typed('shown')).trim();
        const checked = await question.read(text === '' ? (question.default ?? '') : text);
        if ('answer' in checked) return checked.answer;
        say(`  ✗ ${checked.problem}`);
      }
    },
    async askSecret(question) {
      const source = answers.values[question.key];
      if (source === '') return undefined;
      if (source !== undefined)
        return accept(await checkSource(question, source, readSecret), question.key, answers);
      if (yes) return undefined;
      present(question, undefined);
      for (;;) {
        const text = (await typed(question.isInFile ? 'shown' : 'hidden')).trim();
        if (text === '') return undefined;
        const checked = await (question.isInFile
          ? checkSource(question, { file: text }, readSecret)
          : checkSecret(question, text));
        if ('answer' in checked) return checked.answer;
        say(`  ✗ ${checked.problem}`);
      }
    },
    async confirm({ default: fallback, ...question }) {
      return this.ask<boolean>({
        ...question,
        default: fallback ? 'yes' : 'no',
        read: (text) => {
          if (/^(?:y|yes|true)$/i.test(text)) return { answer: true };
          return /^(?:n|no|false)$/i.test(text) ? { answer: false } : { problem: 'enter yes or no' };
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

async function checkSource<Answer>(
  question: SecretQuestion<Answer>,
  source: SecretSource,
  readSecret: PromptOptions['readSecret'],
): Promise<Checked<CheckedSecret<Answer>>> {
  const name = 'env' in source ? 'the environment variable' : describePath(source.file);
  let text: string;
  try {
    text = readSecret(source);
  } catch (error) {
    return { problem: `can’t read ${name}: ${describeReadError(error)}` };
  }
  if (text === '') return { problem: `${name} is empty${'env' in source ? ' or not set' : ''}` };
  return checkSecret(question, text);
}

/** Shows a path only if it looks like one, because someone may have put the token in its place. */
function describePath(path: string): string {
  return /^(?:~|\.{0,2})\/|^[\w./-]{1,80}\.[a-z]{3,5}$/.test(path) ? path : 'the file';
}

/** Throws config-invalid if an answer from the file was rejected, because nobody can correct it. */
function accept<Answer>(checked: Checked<Answer>, key: TextKey | SecretKey, answers: Answers): Answer {
  if ('answer' in checked) return checked.answer;
  throw answers.invalid(key, oneLine(checked.problem.replaceAll('’', "'")));
}

function initInterrupted(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    activity: 'waiting for an answer',
    problem: 'the init command was interrupted',
    state: 'Nothing was written.',
    next: 'Run init again to start over.',
  });
}
