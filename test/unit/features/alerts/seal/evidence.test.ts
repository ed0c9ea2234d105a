import { expect, test } from 'vitest';
import { systemClock } from '../../../../../src/core/clock.ts';
import type { VaultFault } from '../../../../../src/core/ports/vault.ts';
import { VaultEvidence } from '../../../../../src/features/alerts/seal/evidence.ts';

const { signal } = new AbortController();

function open(cause: VaultFault['cause']) {
  let now = 0;
  const clock = { ...systemClock, monotonic: () => now };
  const fault = { cause, why: 'it failed' };
  const vault = { fault: async () => fault };
  const evidence = new VaultEvidence({ vault, clock, pollMs: 60_000, confirmMs: 15_000 });
  const at = (seconds: number, isReported = false) => {
    now = seconds * 1000;
    return evidence.read(isReported, signal);
  };
  return { evidence, vault, fault, at };
}

test.each([
  ['requests-failing', 15],
  ['login-refused', 45],
] as const)('%s is reported after %d seconds', async (cause, seconds) => {
  const { at } = open(cause);
  await at(0);
  expect(await at(seconds - 1)).toBe('unknown');
  expect(await at(seconds)).toMatchObject({ cause });
});

test('failures add up across changes of leader, but the time without one doesn’t count', async () => {
  const { evidence, at } = open('writes-failing');
  await at(0);
  await at(10);
  evidence.reset(false);
  expect(await at(30)).toBe('unknown');
  expect(await at(35)).toMatchObject({ cause: 'writes-failing' });
});

// One letter for each leader, whose only check Fails, Outlasts it and fails, or Works.
test.each([
  ['FFF', 10, true],
  ['OOO', 10, true],
  ['FF', 30, false],
  ['FFF', 2, false],
  ['FFWFF', 10, false],
])('the leaders %s, %i seconds apart, are reported: %s', async (leaders, seconds, isReported) => {
  const { evidence, vault, fault, at } = open('requests-failing');
  const seen = [];
  for (const [index, letter] of leaders.split('').entries()) {
    vault.fault = async () => {
      if (letter === 'O') evidence.reset(false);
      return letter === 'W' ? undefined : fault;
    };
    seen.push(await at(index * seconds));
    evidence.reset(false);
  }
  expect(seen.at(-1)).toEqual(isReported ? expect.objectContaining(fault) : 'unknown');
});

test('brief failures of earlier leaders aren’t reported while the next one is being checked', async () => {
  const { evidence, vault, at } = open('requests-failing');
  for (const seconds of [0, 2, 4]) {
    await at(seconds);
    evidence.reset(false);
  }
  const check = Promise.withResolvers();
  vault.fault = () => check.promise;
  const first = at(20);
  expect(await at(22)).toBe('unknown');
  check.resolve(undefined);
  expect(await first).toBe('working');
});

test('leaders that fail briefly during a reported outage don’t confirm another cause', async () => {
  const { evidence, at } = open('requests-failing');
  for (const seconds of [0, 10]) {
    await at(seconds);
    evidence.reset(false);
  }
  expect(await at(20, true)).toBe('unknown');
});

test('the leaders that failed before a reported outage don’t count towards the next one', async () => {
  const { evidence, at } = open('requests-failing');
  await at(0);
  evidence.reset(false);
  await at(10);
  evidence.reset(true);
  expect(await at(600)).toBe('unknown');
});

test('a reported cause is only replaced by one that lasts', async () => {
  const { fault, at } = open('requests-failing');
  await at(0);
  await at(60);
  fault.cause = 'login-refused';
  expect(await at(65)).toMatchObject({ cause: 'requests-failing' });
  expect(await at(80)).toMatchObject({ cause: 'login-refused' });
});
