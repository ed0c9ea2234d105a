import { describe, expect, it } from 'vitest';
import type { Clock } from '../../src/core/clock.ts';
import type { ErrorCode } from '../../src/core/errors.ts';
import { retryDuringElection } from '../../src/core/retry.ts';
import { fault } from './world.ts';

/** A clock that moves only when somebody sleeps. */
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

describe('a Vault that elects another leader', () => {
  it.each(['vault-sealed', 'vault-unreachable'] as const)('gets the write again after %s', async (code) => {
    const clock = sleepingClock();
    const vault = vaultThatFails(code, 8_000, clock);
    expect(await retryDuringElection({ clock, call }, 'write', vault.ask)).toBe('done');
    expect(vault.asked()).toBeGreaterThan(3);
  });

  it('never gets the write again after a lost answer', async () => {
    const clock = sleepingClock();
    const vault = vaultThatFails('vault-no-answer', 1_000, clock);
    await expect(retryDuringElection({ clock, call }, 'write', vault.ask)).rejects.toMatchObject({
      code: 'vault-no-answer',
    });
    expect(vault.asked()).toBe(1);
  });

  it('gets the read again after a lost answer', async () => {
    const clock = sleepingClock();
    const vault = vaultThatFails('vault-no-answer', 1_000, clock);
    expect(await retryDuringElection({ clock, call }, 'read', vault.ask)).toBe('done');
  });

  it('without a leader for 15 seconds is given up, with its own error', async () => {
    const clock = sleepingClock();
    const vault = vaultThatFails('vault-sealed', 60_000, clock);
    await expect(retryDuringElection({ clock, call }, 'write', vault.ask)).rejects.toMatchObject({
      code: 'vault-sealed',
    });
    expect(clock.monotonic()).toBe(15_000);
  });

  it('is waited for no longer than the call may take', async () => {
    const clock = sleepingClock();
    const vault = vaultThatFails('vault-sealed', 60_000, clock);
    const signal = AbortSignal.abort();
    await expect(
      retryDuringElection({ clock, call: { ...call, signal } }, 'write', vault.ask),
    ).rejects.toMatchObject({ code: 'vault-sealed' });
    expect(vault.asked()).toBe(1);
  });
});
