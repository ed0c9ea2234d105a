/** When a pairing code works, and when it stops working. */

import { expect, test } from 'vitest';
import { codeLifetimeMs, maxWrongGuesses, Pairing } from '../../../../src/app/try/pairing.ts';
import type { Actor } from '../../../../src/core/names/names.ts';
import { manualClock } from '../../interfaces/slack/manual-clock.ts';

const alice: Actor = { id: 'U1', name: 'alice', surface: 'slack' };
const bob: Actor = { id: 'U2', name: 'bob', surface: 'slack' };

/** The wall clock and the timers move separately, so that a test shows which of them ended a code. */
function setUp() {
  const timers = manualClock();
  const wall = { now: 0 };
  const pairing = new Pairing({ ...timers, now: () => wall.now });
  function offer(signal = new AbortController().signal) {
    let code = '';
    const result = pairing.offerCode((shown) => {
      code = shown;
    }, signal);
    return { code, result };
  }
  function guessWrong(times: number): void {
    for (let guess = 0; guess < times; guess += 1) pairing.guess(bob, 'aaaaaaaa');
  }
  return { timers, wall, pairing, offer, guessWrong };
}

test('a code works once, until its last millisecond', async () => {
  const { timers, wall, pairing, offer } = setUp();
  const { code, result } = offer();
  wall.now = codeLifetimeMs - 1;
  await timers.advance(codeLifetimeMs - 1);
  expect(pairing.guess(alice, code)).toBe('paired');
  expect(pairing.guess(bob, code)).toBe('no-code');
  expect(pairing.person).toBe(alice);
  expect(await result).toBe(alice);
});

test('a code expires by its timer', async () => {
  const { timers, pairing, offer } = setUp();
  const { code, result } = offer();
  await timers.advance(codeLifetimeMs);
  expect(pairing.guess(alice, code)).toBe('no-code');
  expect(await result).toBe('expired');
});

test('a code expires by the wall clock if the laptop slept', async () => {
  const { wall, pairing, offer } = setUp();
  const { code, result } = offer();
  wall.now = codeLifetimeMs;
  expect(pairing.guess(alice, code)).toBe('no-code');
  expect(await result).toBe('expired');
});

test('the right code works below the limit of wrong guesses', () => {
  const { pairing, offer, guessWrong } = setUp();
  const { code } = offer();
  guessWrong(maxWrongGuesses - 1);
  expect(pairing.guess(alice, code)).toBe('paired');
});

test('the limit of wrong guesses ends the pairing, even for the right code', async () => {
  const { pairing, offer, guessWrong } = setUp();
  const { code, result } = offer();
  guessWrong(maxWrongGuesses);
  expect(pairing.guess(alice, code)).toBe('no-code');
  expect(pairing.person).toBeUndefined();
  expect(await result).toBe('too-many-guesses');
});

test('a new code replaces the old one', async () => {
  const { timers, pairing, offer } = setUp();
  const old = offer();
  await timers.advance(codeLifetimeMs);
  const { code } = offer();
  expect(pairing.guess(alice, old.code)).toBe('wrong');
  expect(pairing.guess(alice, code)).toBe('paired');
});

test('a code works in upper case', () => {
  const { pairing, offer } = setUp();
  expect(pairing.guess(alice, offer().code.toUpperCase())).toBe('paired');
});

test('an abort ends the wait and invalidates the code', async () => {
  const { timers, pairing, offer } = setUp();
  const reason = new Error('stopped');
  const stop = new AbortController();
  const { code, result } = offer(stop.signal);
  const outcome = result.catch((error: unknown) => error);
  stop.abort(reason);
  await timers.advance(0);
  expect(pairing.guess(alice, code)).toBe('no-code');
  expect(await outcome).toBe(reason);
});
