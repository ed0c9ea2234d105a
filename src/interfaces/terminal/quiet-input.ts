/** Keeps a terminal's echo off between questions, so that a value that is pasted too early never appears. */

import { PassThrough } from 'node:stream';
import type { Clock } from '../../core/clock.ts';

const [ctrlC, ctrlZ] = ['\u0003', '\u001a'];

/** After a pause of this length, input no longer belongs to the line that was being discarded. */
const pauseMs = 700;

/** Stands in for the terminal, and discards what no question reads. Node restores the terminal when it exits. */
export class QuietInput extends PassThrough {
  readonly isTTY = true;
  readonly #terminal: NodeJS.ReadStream;
  readonly #clock: Clock;
  readonly #raise: (signal: NodeJS.Signals) => void;
  #isSilenced = false;
  #isAsking = false;
  #discardsUntil = 0;

  /** `raise` sends the signals that a terminal in raw mode no longer sends. */
  constructor(terminal: NodeJS.ReadStream, clock: Clock, raise: (signal: NodeJS.Signals) => void) {
    super();
    this.#terminal = terminal;
    this.#clock = clock;
    this.#raise = raise;
  }

  /** Until this call or the first question, a login plugin can use the terminal. */
  silence(): void {
    if (this.#isSilenced) return;
    this.#isSilenced = true;
    this.#terminal.setRawMode(true);
    this.#terminal.on('data', (chunk: Buffer) => this.#receive(chunk));
    for (const event of ['end', 'error']) this.#terminal.on(event, () => this.end());
  }

  /** Node's readline calls this when a question opens, and when it closes. */
  setRawMode(isAsking: boolean): void {
    this.#isAsking = isAsking;
    this.silence();
  }

  #receive(chunk: Buffer): void {
    const now = this.#clock.now();
    if (chunk.includes(ctrlZ)) this.#suspend();
    else if (this.#isAsking && now >= this.#discardsUntil) this.write(chunk);
    else if (chunk.includes(ctrlC)) this.#raise('SIGINT');
    // If a prompt opens in the middle of a value, it must not take the rest for the whole.
    else this.#discardsUntil = /[\r\n]$/.test(chunk.toString()) ? 0 : now + pauseMs;
  }

  #suspend(): void {
    if (process.platform === 'win32') return;
    this.#terminal.setRawMode(false);
    this.#raise('SIGTSTP');
    this.#terminal.setRawMode(true);
  }
}
