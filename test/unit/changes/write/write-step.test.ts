import { describe, expect, test } from 'vitest';
import { responseError } from '../../../../src/adapters/clients/vault/errors.ts';
import {
  type WriteOptions,
  type WriteProgress,
  writeValues,
} from '../../../../src/changes/write/write-step.ts';
import type { Clock } from '../../../../src/core/clock.ts';
import { isKnownError } from '../../../../src/core/errors.ts';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import type { Vault } from '../../../../src/core/ports/vault.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { intercept } from '../../../support/crash-injector.ts';
import { FakeVault, fault } from '../../../support/fake-vault.ts';

/*
 * Tests `writeValues` with a crash, a lost response or someone else's write at each of its calls. The next bot pod
 * knows only the saved state.
 */

const path = VaultPath.parse('media/jellyfin');
const name = KeyName.parse('api-key');

const passGate = async () => ({});

interface State {
  readonly write?: WriteProgress | undefined;
}

type Trouble = 'dies before' | 'dies after' | 'loses the answer' | 'is overtaken';

interface InjectedFault {
  /** The number of the call, counting from 1 across all bot pods. */
  readonly call: number;
  readonly trouble: Trouble;
}

class Death extends Error {}

/** A clock that advances only during `sleep`. */
function sleepingClock(): Clock {
  let now = 0;
  return {
    now: () => now,
    monotonic: () => now,
    async sleep(milliseconds) {
      now += milliseconds;
    },
  };
}

interface ScenarioResult {
  readonly calls: readonly string[];
  readonly state: State;
  readonly vault: FakeVault;
  readonly error: unknown;
}

/** Starts bot pods until one finishes the write. Each pod generates its own values: `ours-1`, `ours-2`. */
async function play(
  options: Partial<WriteOptions>,
  {
    blows = [],
    keys = { other: 'x' },
    isEntered = false,
    electingMs = 0,
  }: {
    readonly blows?: readonly InjectedFault[];
    /** The path's initial contents, or undefined if it doesn't exist. */
    readonly keys?: Record<string, string> | undefined;
    /** If set, only the first bot pod has the values. */
    readonly isEntered?: boolean;
    /** The duration of an election, during which standbys answer reads and no write succeeds. */
    readonly electingMs?: number;
  } = {},
): Promise<ScenarioResult> {
  const vault = new FakeVault(Date.now);
  if (Object.keys(keys).length > 0) vault.put(path, keys);
  const clock = sleepingClock();
  const calls: string[] = [];
  let saved: State = {};
  const somebody = (): void => {
    const now = vault.secrets.get(path)?.versions.at(-1) ?? new Map();
    vault.overwrite(path, { ...Object.fromEntries(now), sibling: 'theirs' });
  };
  async function strike<T>(call: string, effect: () => T | Promise<T>): Promise<T> {
    calls.push(call);
    const trouble = blows.find((each) => each.call === calls.length)?.trouble;
    if (trouble === 'dies before') throw new Death();
    if (trouble === 'is overtaken') somebody();
    if (/^(?:patch|create)$/.test(call) && clock.now() < electingMs) throw fault('vault-no-answer');
    const answer = await effect();
    if (trouble === 'dies after') throw new Death();
    if (trouble === 'loses the answer' && call !== 'save') throw fault('vault-no-answer');
    return answer;
  }
  for (let replica = 1; replica < 9; replica += 1) {
    let state = saved;
    const context = {
      get state() {
        return state;
      },
      passGate,
      save: (change: State) =>
        strike('save', () => {
          state = { ...state, ...change };
          saved = state;
        }),
      vault: intercept<Vault>(vault, (method, _given, work) => strike(method, work)),
      call: { signal: new AbortController().signal, requestId: 'r' },
      clock,
    };
    const values = new Map([[name, new SecretValue(`ours-${replica}`)]]);
    try {
      await writeValues(context, isEntered && replica > 1 ? undefined : values, {
        target: 'media/jellyfin',
        path,
        ...options,
      });
      return { calls, state, vault, error: undefined };
    } catch (error) {
      if (!(error instanceof Death)) return { calls, state, vault, error };
    }
  }
  throw new Error('nobody ended it');
}

const troubles: readonly Trouble[] = ['dies before', 'dies after', 'loses the answer', 'is overtaken'];

/** Every way to inject one or two faults into this many calls. */
function blowsWithin(calls: number): readonly (readonly InjectedFault[])[] {
  const single = Array.from({ length: calls }, (_, at) =>
    troubles.map((trouble) => ({ call: at + 1, trouble })),
  ).flat();
  return [
    ...single.map((injectedFault) => [injectedFault]),
    ...single.flatMap((first) =>
      single.filter(({ call }) => call > first.call).map((second) => [first, second]),
    ),
  ];
}

function versionsOf({ vault }: ScenarioResult): readonly ReadonlyMap<string, string>[] {
  return vault.secrets.get(path)?.versions ?? [];
}

function ours(told: ScenarioResult): readonly string[] {
  return told.vault.writes.filter((write) => /^(?:patch|create)/.test(write));
}

const describeBlows = (blows: readonly InjectedFault[]): string =>
  blows.map(({ call, trouble }) => `${trouble} ${call}`).join(', ');

describe('a key change', () => {
  test('is one save, one PATCH and one save', async () => {
    const told = await play({ expected: 7 }, { keys: { 'api-key': 'before' } });
    expect(told.calls).toEqual(['save', 'patch', 'save']);
    expect(told.state.write).toMatchObject({ state: 'written', version: 8 });
  });

  test.each([
    ['ten seconds', 10_000, {}],
    ['five minutes, if there is the patience', 300_000, { timeoutMs: 600_000 }],
  ])('survives an election of %s that only affects its writes', async (_, electingMs, patience) => {
    const told = await play({ expected: 7, ...patience }, { electingMs, keys: { 'api-key': 'before' } });
    expect(told.state.write).toMatchObject({ state: 'written', version: 8 });
  });

  test('creates one version despite any fault, and never claims one that may be someone else’s', async () => {
    for (const blows of blowsWithin(6)) {
      const told = await play({ expected: 7 }, { blows, keys: { 'api-key': 'before' } });
      const context = describeBlows(blows);
      const [state, written] = [told.state.write?.state, ours(told).length];
      expect(written, context).toBeLessThanOrEqual(1);
      if (state === 'written') {
        expect(versionsOf(told)[(told.state.write?.version ?? 0) - 1]?.get('api-key'), context).toMatch(
          'ours',
        );
      } else if (state === 'unknown') {
        expect(told.state.write?.version, context).toBeGreaterThan(7);
      } else {
        // The only acceptable failure is that someone else wrote first.
        expect(isKnownError(told.error, 'vault-conflict'), context).toBe(true);
        expect([state, written], context).toEqual(['waiting', 0]);
      }
    }
  });

  test('that a person entered is written, or reported as lost', async () => {
    for (const blows of blowsWithin(6)) {
      const told = await play({ expected: 7 }, { blows, isEntered: true, keys: { 'api-key': 'before' } });
      const context = describeBlows(blows);
      expect(ours(told).length, context).toBeLessThanOrEqual(1);
      if (told.error === undefined) continue;
      expect(isKnownError(told.error, 'vault-no-answer', 'vault-conflict'), context).toBe(true);
      expect([told.state.write?.state, ours(told).length], context).toEqual(['waiting', 0]);
    }
  });

  test('creates a path that doesn’t exist yet', async () => {
    const told = await play({ expected: 0 }, { keys: {} });
    expect(told.state.write).toMatchObject({ state: 'written', version: 1 });
    expect(told.vault.writes).toEqual(['create media/jellyfin']);
  });
});

describe('a new key', () => {
  test.each([
    ['of a path that is there', { other: 'x' }],
    ['of a path that isn’t', {}],
  ])('%s goes live with the bot’s value despite any fault, and other keys are unchanged', async (_, keys) => {
    for (const blows of blowsWithin(7)) {
      const told = await play({}, { blows, keys });
      const context = describeBlows(blows);
      expect(told.error, context).toBeUndefined();
      expect(told.state.write?.state, context).toBe('written');
      const newest = versionsOf(told).at(-1);
      expect(newest?.get('api-key'), context).toMatch('ours');
      const overtaken = blows.filter(
        ({ trouble, call }) => trouble === 'is overtaken' && call <= told.calls.length,
      );
      expect(newest?.has('sibling'), context).toBe(overtaken.length > 0);
      const doubts = blows.filter(({ trouble }) => trouble !== 'is overtaken').length;
      expect(ours(told).length, context).toBeLessThanOrEqual(1 + doubts);
    }
  });

  test('that would hide a nested key is not written', async () => {
    const vault = new FakeVault(Date.now);
    vault.put(path, { smtp: { password: 'theirs' } });
    const call = { signal: new AbortController().signal, requestId: 'test' };
    const context = { state: {}, passGate, save: async () => undefined, vault, call, clock: sleepingClock() };
    const values = new Map([[KeyName.parse('smtp.password'), new SecretValue('ours')]]);
    await expect(writeValues(context, values, { target: 'media/jellyfin', path })).rejects.toMatchObject({
      code: 'vault-conflict',
    });
    expect(vault.writes).toEqual([]);
  });

  test('that someone else has written in the meantime is left unchanged', async () => {
    const told = await play({}, { keys: { 'api-key': 'theirs' } });
    expect(told.error).toMatchObject({
      code: 'vault-conflict',
      state: expect.stringContaining('was not overwritten'),
    });
    expect(ours(told)).toEqual([]);
  });
});

test('a write that a standby keeps redirecting names the redirect', async () => {
  const info = { activity: 'writing', path, capability: 'patch', writes: true } as const;
  const vault = {
    metadata: async () => ({ currentVersion: 7 }),
    patch: () => Promise.reject(responseError(info, { status: 307 })),
  };
  const call = { signal: new AbortController().signal };
  const state = {};
  const save = async (change) => void Object.assign(state, change);
  const context = { state, save, vault, call, clock: sleepingClock(), passGate };
  await expect(writeValues(context, new Map(), { target: path, path, expected: 7 })).rejects.toMatchObject({
    code: 'vault-no-answer',
    problem: expect.stringContaining('redirect'),
    next: expect.stringMatching(/active node’s URL.*secret status/),
  });
});
