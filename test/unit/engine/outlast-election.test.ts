import { describe, expect, it } from 'vitest';
import { retryDuringElection } from '../../../src/core/async/retry.ts';
import type { Clock } from '../../../src/core/clock.ts';
import type { ErrorCode } from '../../../src/core/errors.ts';
import { fault } from './world.ts';

/** A clock that only advances when something sleeps. */
function sleepingClock(): Clock {
  let now = 0;
  return {
    now: () => now,
    monotonic: () => now,
    async sleep(milliseconds, signal) {
      signal?.throwIfAborted();
      now += milliseconds;
    },
  };
}

function vaultThatFails(code: ErrorCode, milliseconds: number, clock: Clock) {
  let asked = 0;
  return {
    asked: () => asked,
    async ask(): Promise<string> {
      asked += 1;
      if (clock.monotonic() < milliseconds) throw fault(code);
      return 'done';
    },
  };
}

const call = { requestId: 'r-1', signal: new AbortController().signal };

describe('during a Vault leader election, the bot', () => {
  it.each(['vault-sealed', 'vault-unreachable'] as const)('retries a write after %s', async (code) => {
    const clock = sleepingClock();
    const vault = vaultThatFails(code, 8_000, clock);
    expect(await retryDuringElection({ clock, call }, 'write', vault.ask)).toBe('done');
    expect(vault.asked()).toBeGreaterThan(3);
  });

  it('never retries a write after a lost response', async () => {
    const clock = sleepingClock();
    const vault = vaultThatFails('vault-no-answer', 1_000, clock);
    await expect(retryDuringElection({ clock, call }, 'write', vault.ask)).rejects.toMatchObject({
      code: 'vault-no-answer',
    });
    expect(vault.asked()).toBe(1);
  });

  it('retries a read after a lost response', async () => {
    const clock = sleepingClock();
    const vault = vaultThatFails('vault-no-answer', 1_000, clock);
    expect(await retryDuringElection({ clock, call }, 'read', vault.ask)).toBe('done');
  });

  it('gives up with Vault’s error after 15 seconds without a leader', async () => {
    const clock = sleepingClock();
    const vault = vaultThatFails('vault-sealed', 60_000, clock);
    await expect(retryDuringElection({ clock, call }, 'write', vault.ask)).rejects.toMatchObject({
      code: 'vault-sealed',
    });
    expect(clock.monotonic()).toBe(15_000);
  });

  it('waits no longer than the call’s timeout', async () => {
    const clock = sleepingClock();
    const vault = vaultThatFails('vault-sealed', 60_000, clock);
    const signal = AbortSignal.abort();
    await expect(
      retryDuringElection({ clock, call: { ...call, signal } }, 'write', vault.ask),
    ).rejects.toMatchObject({ code: 'vault-sealed' });
    expect(vault.asked()).toBe(1);
  });
});
