/** Asks the person at the terminal what Slack asks with buttons and the one-time page. */

import type { Card } from '../../core/cards/card.ts';
import type { Clock } from '../../core/clock.ts';
import { sanitise } from '../../core/sanitize.ts';
import { LineReader, type LineSource } from './line-reader.ts';
import { discardedNotice, type QuietInput } from './quiet-input.ts';
import { renderCard, type TerminalStyle } from './render-card.ts';

/** No question has a default that changes something, so an early Enter is harmless. */
export interface Questions {
  /** False in a script. Only `show` may be called then. */
  readonly hasPerson: boolean;
  /** Set in a terminal without `--verbose`. */
  readonly isBrief: boolean;
  show(card: Card): void;
  /** `details` are only shown if the person asks for them. */
  confirm(question: string, details?: readonly Card[]): Promise<boolean>;
  /** Returns undefined if the person chooses none. */
  choose<Choice extends { readonly label: string }>(choices: readonly Choice[]): Promise<Choice | undefined>;
  /** Doesn't show what is typed. Returns undefined if that has several lines. */
  askHidden(question: string): Promise<string | undefined>;
}

interface QuestionOptions extends LineSource {
  readonly input: LineSource['input'] & Partial<Pick<QuietInput, 'silence' | 'reportDiscarded'>>;
  readonly hasPerson: boolean;
  readonly style: TerminalStyle;
  readonly clock: Clock;
  /** The error for Ctrl-C and Ctrl-D. */
  readonly interrupted: () => Error;
}

const earlyInputMs = 200;

const answers = /^(?:y|ye|yes|n|no|\?|\d{0,2})$/i;

export function openQuestions(options: QuestionOptions): Questions {
  const { input, write, hasPerson, style, clock, signal } = options;
  let hasAsked = false;
  /** Threat: the next command is already in the terminal's buffer, and is taken for an answer or a value. */
  async function takeTerminal(): Promise<void> {
    if (hasAsked || input.silence === undefined) return;
    hasAsked = true;
    input.silence();
    // Even if the terminal was taken a moment ago, its buffer may not have been read yet.
    await clock.sleep(earlyInputMs);
  }
  /** Gives the terminal back after each answer, so that Ctrl-C reaches an operation that runs in between. */
  async function ask<Typed>(
    lines: readonly string[],
    read: (reader: LineReader) => Promise<Typed>,
  ): Promise<Typed> {
    await takeTerminal();
    signal.throwIfAborted();
    input.reportDiscarded?.();
    const reader = new LineReader(options, options.interrupted);
    try {
      write(`\n${lines.map(sanitise).join('\n')}\n`);
      return await read(reader);
    } finally {
      reader.close();
    }
  }
  async function readAnswer(reader: LineReader): Promise<string> {
    const typed = await reader.nextAnswer(answers);
    if (reader.unreadLength() > 0) write(discardedNotice);
    return typed;
  }
  async function askShown(...lines: readonly string[]): Promise<string> {
    for (;;) {
      const typed = await ask(lines, readAnswer);
      if (answers.test(typed)) return typed;
      write('That isn’t an answer to this question, so it wasn’t shown or used.\n');
    }
  }
  const show = (card: Card): void => write(renderCard(card, style));
  return {
    hasPerson,
    isBrief: style.isBrief === true,
    show,
    async confirm(question, details = []) {
      // Threat: a pasted command brings its own answer on the next line, which is already in the terminal's buffer.
      const early = new LineReader({ ...options, write: () => undefined }, options.interrupted);
      await clock.sleep(earlyInputMs).finally(() => early.close());
      if (early.unreadLength() > 0) write(discardedNotice);
      for (;;) {
        const typed = await askShown(`${question} [y/N${details.length > 0 ? ', or ? for details' : ''}]`);
        if (typed !== '?' || details.length === 0) return /^y(?:es)?$/i.test(typed);
        for (const card of details) show(card);
      }
    },
    async choose(choices) {
      const list = choices.map(({ label }, index) => `  ${index + 1}. ${label}`);
      for (;;) {
        const typed = await askShown('Type a number, or press Enter to stop.', ...list);
        const choice = choices.find((_, index) => String(index + 1) === typed);
        if (choice !== undefined || typed === '') return choice;
      }
    },
    askHidden: (question) => ask([question], (reader) => reader.nextValue(clock)),
  };
}
