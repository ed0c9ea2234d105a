/** Reads the answers to prompts. */

import { createInterface, type Interface } from 'node:readline';
import { Writable } from 'node:stream';
import type { Clock } from '../../core/clock.ts';

export interface LineSource {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly write: (text: string) => void;
  readonly signal: AbortSignal;
}

/** A paste has ended after a pause of this length. One that is refused anyway gets longer, so that none of it reaches the shell. */
const pauseMs = { oneLine: 1_000, severalLines: 3_000 };

/**
 * Reads lines from a terminal or a pipe. Terminal input typed before a question appears is discarded, so that an
 * early Enter can't accept a default that the user hasn't seen.
 */
export class LineReader {
  readonly #reader: Interface;
  readonly #input: LineSource['input'];
  readonly #isTerminal: boolean;
  readonly #buffered: string[] = [];
  readonly #interrupted: () => Error;
  #isHidden = false;
  #discardedLength = 0;
  #isCancelled = false;
  #ended: Error | undefined;
  #pending: { readonly resolve: (line: string) => void; readonly reject: (error: Error) => void } | undefined;

  constructor({ input, write, signal }: LineSource, interrupted: () => Error) {
    this.#input = input;
    this.#interrupted = interrupted;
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
    this.#reader.on('SIGINT', () => {
      this.#isCancelled = true;
      this.#end();
    });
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
    else this.#discardedLength += line.length;
  }

  #end(): void {
    this.#ended ??= this.#interrupted();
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

  /** Shows the line only while it matches `answers`, because anything else may be a value. */
  async nextAnswer(answers: RegExp): Promise<string> {
    let shown = '';
    const show = (line: string): void => {
      const next = answers.test(line) ? line : '';
      if (next !== shown) this.#write('\b \b'.repeat(shown.length) + next);
      shown = next;
    };
    const echo = (): void => this.#pending && show(this.#reader.line);
    this.#write('> ');
    this.#isHidden = true;
    this.#input.on('data', echo);
    try {
      const line = (await this.#line()).trim();
      show(line);
      return line;
    } finally {
      this.#input.off('data', echo);
      this.#write('\n');
    }
  }

  /** Reads a hidden line. Returns undefined if several lines were pasted, so that the first isn't taken for the value. */
  async nextValue(clock: Clock): Promise<string | undefined> {
    this.#write('> ');
    this.#isHidden = true;
    try {
      const line = await this.#line();
      let seen: number;
      do {
        seen = this.unreadLength();
        await clock.sleep(seen === 0 ? pauseMs.oneLine : pauseMs.severalLines);
      } while (seen !== this.unreadLength());
      if (this.#isCancelled) throw this.#interrupted();
      return seen === 0 ? line : undefined;
    } finally {
      this.#write('\n');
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

  /** The length of the input that no prompt has taken, which is lost when the reader closes. */
  unreadLength(): number {
    return this.#discardedLength + (this.#isTerminal ? this.#reader.line.length : 0);
  }

  close(): void {
    this.#reader.close();
  }
}
