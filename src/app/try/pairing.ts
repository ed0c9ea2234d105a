/** Finds the one Slack user whom a trial obeys: the person who can read its terminal. */

import { randomInt } from 'node:crypto';
import { untilAborted, waitAtMost } from '../../core/async/promises.ts';
import type { Clock } from '../../core/clock.ts';
import type { Actor } from '../../core/names/names.ts';
import { isEqualInConstantTime } from '../../engine/records/signature.ts';

export const codeLifetimeMs = 10 * 60_000;

export const maxWrongGuesses = 5;

/** No digits, because Slack turns some numbers into links. */
const letters = 'bcdfghjkmnpqrstvwxz';

export type PairingFailure = 'expired' | 'too-many-guesses';

export type GuessResult = 'paired' | 'wrong' | 'no-code';

interface OpenCode {
  readonly code: string;
  /** By the wall clock, which keeps running while a laptop sleeps. */
  readonly expiresAt: number;
  readonly end: (result: Actor | PairingFailure) => void;
  guessesLeft: number;
}

export class Pairing {
  readonly #clock: Clock;
  #open: OpenCode | undefined;
  #person: Actor | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get person(): Actor | undefined {
    return this.#person;
  }

  /** Makes a new code, and waits until someone has typed it, or it no longer works. */
  async offerCode(show: (code: string) => void, signal: AbortSignal): Promise<Actor | PairingFailure> {
    const code = Array.from({ length: 8 }, () => letters[randomInt(letters.length)]).join('');
    const { promise, resolve: end } = Promise.withResolvers<Actor | PairingFailure>();
    this.#open = { code, end, expiresAt: this.#clock.now() + codeLifetimeMs, guessesLeft: maxWrongGuesses };
    show(code);
    try {
      return (await waitAtMost(this.#clock, codeLifetimeMs, untilAborted(promise, signal))) ?? 'expired';
    } finally {
      this.#open = undefined;
    }
  }

  guess(actor: Actor, typed: string): GuessResult {
    if (this.#open !== undefined && this.#clock.now() >= this.#open.expiresAt) this.#close('expired');
    const open = this.#open;
    if (open === undefined) return 'no-code';
    if (isEqualInConstantTime(typed.toLowerCase(), open.code)) {
      this.#person = actor;
      this.#close(actor);
      return 'paired';
    }
    open.guessesLeft -= 1;
    if (open.guessesLeft === 0) this.#close('too-many-guesses');
    return 'wrong';
  }

  #close(result: Actor | PairingFailure): void {
    this.#open?.end(result);
    this.#open = undefined;
  }
}
