/** Keeps a terminal's echo off between questions, so that a value that is pasted too early never appears. */

import { PassThrough } from 'node:stream';
import { isInForeground } from './foreground.ts';

const [ctrlC, ctrlZ] = ['\u0003', '\u001a'];

/** Doesn't repeat the input, which may be a value. */
export const discardedNotice =
  'Chatelaine discarded input that arrived while no question was open. If it was a command, run it again.\n';

/** Stands in for the terminal, and discards what no question reads. Node restores the terminal when it exits. */
export class QuietInput extends PassThrough {
  readonly isTTY = true;
  readonly #terminal: NodeJS.ReadStream;
  readonly #tell: (text: string) => void;
  readonly #raise: (signal: NodeJS.Signals) => void;
  #isSilenced = false;
  #isAsking = false;
  #isDiscardingLine = false;
  #hasDiscarded = false;

  /** `raise` sends the signals that a terminal in raw mode no longer sends. */
  constructor(
    terminal: NodeJS.ReadStream,
    tell: (text: string) => void,
    raise: (signal: NodeJS.Signals) => void,
  ) {
    super();
    this.#terminal = terminal;
    this.#tell = tell;
    this.#raise = raise;
    terminal.pause().on('data', (chunk: Buffer) => this.#receive(chunk));
    for (const event of ['end', 'error']) terminal.on(event, () => this.end());
  }

  /** A background job leaves the terminal alone until it has a question. */
  silence(): void {
    if (this.#isSilenced) return;
    this.#isSilenced = this.#isAsking || isInForeground();
    if (this.#isSilenced) this.#terminal.setRawMode(true).resume();
  }

  /** Call this before a question and at exit. At any other time, a redrawn message could erase the notice. */
  reportDiscarded(): void {
    if (this.#hasDiscarded) this.#tell(discardedNotice);
    this.#hasDiscarded = false;
  }

  /** Node's readline calls this when a question opens, and when it closes. */
  setRawMode(isAsking: boolean): void {
    this.#isAsking = isAsking;
    this.silence();
  }

  #receive(chunk: Buffer): void {
    if (chunk.includes(ctrlZ)) this.#suspend();
    else if (this.#isAsking && !this.#isDiscardingLine) this.write(chunk);
    else if (chunk.includes(ctrlC)) this.#interrupt();
    else this.#discard(chunk);
  }

  /** If a prompt opens in the middle of a value, it must not take the rest for the whole. */
  #discard(chunk: Buffer): void {
    this.#isDiscardingLine = !/[\r\n]$/.test(chunk.toString());
    if (!this.#isAsking) this.#hasDiscarded ||= chunk.toString().trim() !== '';
    else if (!this.#isDiscardingLine)
      this.#tell('\nThat line began before the question, so it wasn’t used. Enter it again.\n> ');
  }

  /** A second Ctrl-C kills the process, which then can't restore the terminal. */
  #interrupt(): void {
    this.#terminal.setRawMode(false);
    this.#raise('SIGINT');
  }

  #suspend(): void {
    if (process.platform === 'win32') return;
    this.#terminal.pause().setRawMode(false);
    this.#isSilenced = false;
    this.#raise('SIGTSTP');
    this.silence();
  }
}
