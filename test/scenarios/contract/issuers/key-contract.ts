/** The cases that the worker has to pass with every issuer of keys, simulated or real. */

import { expect, test } from 'vitest';
import type { Received } from '../../../../playground/http-stand-in.ts';
import { receiptKey } from '../../../../src/core/ports/issuer-job.ts';
import type { S3Key } from '../../../real/servers/s3.ts';
import {
  dropped,
  type Intercept,
  openEntry,
  type RunOptions,
  type TestIssuer,
  type TestVault,
  uniqueName,
} from './entry.ts';

export interface KeyRig {
  readonly vault: TestVault;
  readonly issuer: TestIssuer;
  /** Whether a key can be left behind if the worker dies before it has recorded the key. */
  readonly mayLoseKeys?: true;
  createKey(identity: string): Promise<S3Key> | S3Key;
  /** Whether an app can do its work with the key. */
  accepts(key: S3Key, identity: string): Promise<boolean> | boolean;
  /** Counts the identity's keys, including disabled ones. */
  count(identity: string): Promise<number> | number;
}

/** An entry whose version 1 has a hand-made key. */
export async function openKeyEntry(rig: KeyRig, identity = uniqueName(), fields: object = {}) {
  const idKey = rig.issuer.type === 'cloudflare' ? undefined : 'id';
  const entry = await openEntry(rig.vault, rig.issuer, { identity, idKey, ...fields });
  const first = await rig.createKey(identity);
  await entry.write({ ...first, other: 'kept' });
  return {
    ...entry,
    identity,
    first,
    /** Tests the stored key by default. */
    works: async (key?: S3Key) => rig.accepts(key ?? (await entry.read()), identity),
    count: async () => rig.count(identity),
    ok: async (action: string, options?: RunOptions) =>
      expect(await entry.run(action, options), action).toBe('ok'),
  };
}

export const confirmedFirst = { version: 1, confirmed: true };

export function isVaultWrite({ server, method }: Received): boolean {
  return server === 'vault' && method === 'POST';
}

/** The receipt follows the last step of `issue`, which has succeeded by then. */
export function isReceipt({ body }: Received): boolean {
  return body.includes(receiptKey);
}

export function isCreate({ method, url, body }: Received): boolean {
  return method === 'POST' && (/CreateKey$|tokens$|^create$/.test(url) || body.includes('=CreateAccessKey'));
}

/** Pauses the worker before the first matching call, while something else happens. */
export function before(matches: (call: Received) => boolean, meanwhile: () => unknown): Intercept {
  let isDone = false;
  return async (call, forward) => {
    if (!isDone && matches(call)) {
      isDone = true;
      await meanwhile();
    }
    return forward();
  };
}

/** To the servers this is a crash: the matching call takes effect, and nothing arrives after it. */
export function crashAfter(matches: (call: Received) => boolean): Intercept {
  let isDead = false;
  return async (call, forward) => {
    if (isDead) return dropped;
    const reply = await forward();
    isDead = matches(call);
    return isDead ? dropped : reply;
  };
}

export function keyContract(rig: () => KeyRig): void {
  test('rotates, undoes and revokes', async () => {
    const { run, ok, read, works, first, count } = await openKeyEntry(rig());
    await ok('scheduled');
    await ok('issue');
    const second = await read();
    expect(second).toMatchObject({ other: 'kept', secret: expect.not.stringContaining(first.secret) });
    expect(await run('disable', { version: 1 })).toBe('confirmation-required');
    expect([await works(first), await works(second)]).toEqual([true, true]);
    await ok('disable', confirmedFirst);
    expect(await works(first)).toBe(false);
    await ok('enable', { version: 1 });
    expect(await works(first)).toBe(true);
    await ok('delete', { version: 1, entry: { initialId: first.id } });
    expect(await run('enable', { version: 1 })).toBe('credential-deleted');
    // The worker's own keys need no confirmation.
    await ok('issue');
    await ok('disable', { version: 2 });
    await ok('prune');
    expect([await works(second), await works(), await count()]).toEqual([false, true, 1]);
  });

  test('neither copies nor revokes a key whose ID or value was put into Vault', async () => {
    const { run, write, works, first, count, identity } = await openKeyEntry(rig());
    const owner = uniqueName();
    const [stronger, laptop] = [await rig().createKey(owner), await rig().createKey(identity)];
    await write(stronger);
    expect(await run('issue')).toBe('wrong-identity');
    await write({ id: laptop.id, secret: 'a-guess' });
    expect([await run('issue'), await run('delete', confirmedFirst)]).toEqual([
      'stored-invalid',
      'stored-invalid',
    ]);
    await write(first);
    expect(await run('delete', { version: 2, confirmed: true })).not.toBe('ok');
    await run('delete', { version: 3, confirmed: true });
    expect(await run('delete', confirmedFirst)).toBe('still-in-use');
    expect([await rig().accepts(stronger, owner), await works(laptop), await works(), await count()]).toEqual(
      [true, true, true, 2],
    );
  });

  test('enables an earlier key after the newest version was deleted', async () => {
    const { run, ok, kv, works, first } = await openKeyEntry(rig());
    await ok('issue');
    await ok('disable', confirmedFirst);
    expect(await run('enable', { version: 1, current: 1 })).toBe('conflict');
    await kv('POST', 'delete', { versions: [2] });
    await ok('enable', { version: 1 });
    expect(await works(first)).toBe(true);
  });

  test('reports a wrong admin credential', async () => {
    const { run } = await openKeyEntry(rig());
    const admin = Object.fromEntries(Object.keys(rig().issuer.admin).map((key) => [key, 'wrong']));
    expect(await run('check', { issuer: { admin } })).toBe('issuer-denied');
  });

  test('doesn’t repeat a create whose response was lost', async () => {
    const { run, count, version } = await openKeyEntry(rig());
    let creates = 0;
    const intercept: Intercept = async (call, forward) => {
      const reply = await forward();
      if (!isCreate(call)) return reply;
      creates += 1;
      return dropped;
    };
    expect(await run('issue', { intercept })).toBe('issuer-unreachable');
    expect([creates, await count(), await version()]).toEqual([1, 2, 1]);
  });

  test('doesn’t prune the key that a paused worker is about to store', async () => {
    const { ok, works } = await openKeyEntry(rig());
    await ok('issue', { intercept: before(isVaultWrite, () => ok('prune')) });
    expect(await works()).toBe(true);
  });
}

/** A crash after a read leaves the same state as one after the write before it. */
function isWrite({ method, body }: Received): boolean {
  return method !== 'GET' && !body.includes('=ListAccessKeys');
}

/** Crashes each action after each call that `isStep` selects, and then runs it again. */
export function crashContract(rig: () => KeyRig, isStep = isWrite): void {
  test.each([
    { action: 'issue', earlier: [], firstWorks: true },
    { action: 'disable', earlier: ['issue'], firstWorks: false },
    { action: 'delete', earlier: ['issue'], firstWorks: false },
    { action: 'enable', earlier: ['issue', 'disable'], firstWorks: true },
    { action: 'prune', earlier: ['issue', 'disable'], firstWorks: false },
  ])('survives a crash at each step of $action', async ({ action, earlier, firstWorks }) => {
    for (let step = 1; ; step += 1) {
      const { run, ok, works, first, count, version, clock } = await openKeyEntry(rig());
      for (const each of earlier) await ok(each, confirmedFirst);
      const request = { ...confirmedFirst, current: await version() };
      const steps: Received[] = [];
      const result = await run(action, {
        ...request,
        intercept: crashAfter((call) => isStep(call) && !isReceipt(call) && steps.push(call) === step),
      });
      const last = steps[step - 1];
      if (last === undefined) {
        expect([result, step > 1]).toEqual(['ok', true]);
        return;
      }
      const where = `after step ${step}, ${last.method} ${last.url}`;
      expect(result, where).not.toBe('ok');
      expect(await works(), where).toBe(true);
      if (result !== 'write-unanswered') expect(await version(), where).toBe(request.current);
      let retried = await run(action, request);
      if (retried === 'key-limit') {
        clock.skip(180_000);
        await ok('prune');
        retried = await run(action, request);
      }
      expect([retried, await version(), await works(first)], where).toEqual(['ok', 2, firstWorks]);
      await ok('delete', confirmedFirst);
      const lost = rig().mayLoseKeys && isCreate(last) ? 1 : 0;
      expect([await works(), await count()], where).toEqual([true, 1 + lost]);
    }
  });
}
