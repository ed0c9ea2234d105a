import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { readSigningKeys } from '../../../../src/app/signing-keys.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { type Actor, StoredActor } from '../../../../src/core/names/names.ts';
import type { Lease } from '../../../../src/core/ports/leases.ts';
import { checkOf, createStoredRecordInspector } from '../../../../src/engine/doctor.ts';
import type { RecordKind, RecordStoreOptions } from '../../../../src/engine/records/records.ts';
import { isFromTerminal } from '../../../../src/engine/records/signature.ts';
import type { LoadedConfiguration } from '../../../../src/setup/config/load.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { admin, shell } from '../../../support/harness.ts';
import {
  botKeys,
  contentOf,
  putSigned,
  recordsIn,
  signed,
  signedInFormat,
} from '../../../support/records.ts';

const call = { signal: new AbortController().signal, requestId: 'r' };

const Note = z.strictObject({ id: z.string(), text: z.string(), actor: StoredActor });

type Note = z.infer<typeof Note>;

const notes: RecordKind<Note> = {
  name: 'note',
  schema: Note,
  id: ({ id }) => id,
  terminalMaySign: isFromTerminal,
};

const note = (id: string, text = 'ours', actor = admin): Note => ({ id, text, actor });

/** The text of every valid note, as read by a pod or terminal with these keys. */
async function read(
  leases: FakeLeases,
  keys: RecordStoreOptions['keys'] = botKeys,
): Promise<readonly string[]> {
  const all = await recordsIn(leases, { keys }).of(notes).list(call);
  return all.map(({ record }) => record.text);
}

function leaseOf(leases: FakeLeases, name: string): Lease {
  const lease = leases.stored.get(name);
  if (lease === undefined) throw new Error(`there is no ${name}`);
  return lease;
}

describe('a record', () => {
  test.each(['x'.repeat(300_000), '鍵'.repeat(90_000)])(
    'can be read by every pod, even if it is long',
    async (text) => {
      const leases = new FakeLeases();
      await recordsIn(leases).of(notes).keep(note('a', text), call);
      expect(await read(leases)).toEqual([text]);
      expect(Buffer.byteLength(JSON.stringify(leaseOf(leases, 'note-a').annotations))).toBeLessThan(100_000);
    },
  );

  test('is not replaced if someone else changed it after it was read', async () => {
    const records = recordsIn(new FakeLeases()).of(notes);
    const stored = await records.keep(note('a', 'first'), call);
    expect(await records.keep(note('a', 'again'), call)).toBeUndefined();
    expect(await records.change(stored!, note('a', 'second'), call)).toBeDefined();
    expect(await records.change(stored!, note('a', 'third'), call)).toBeUndefined();
    await records.forget(stored!, call);
    expect((await records.get(call, 'a'))?.record?.text).toBe('second');
  });

  const forgeries: readonly (readonly [string, (lease: Lease, other: Lease) => Lease])[] = [
    [
      'has no signature',
      (lease) => ({
        ...lease,
        annotations: { 'chatelaine.dev/record': JSON.stringify(note('a', 'theirs')) },
      }),
    ],
    [
      'has the signature of another text',
      (lease) => ({
        ...lease,
        annotations: { ...lease.annotations, 'chatelaine.dev/record': JSON.stringify(note('a', 'theirs')) },
      }),
    ],
    ['was copied from another Lease', (lease, other) => ({ ...lease, annotations: other.annotations })],
    [
      'was signed for another role',
      (lease) => ({ ...signed(lease, 'memo', note('a', 'theirs')), labels: lease.labels }),
    ],
    ['is in a Lease that was made anew', (lease) => ({ ...lease, uid: 'another' })],
  ];
  test.each(forgeries)('that %s is ignored, logged once, and replaced only on purpose', async (_, forge) => {
    const leases = new FakeLeases();
    const errors: unknown[] = [];
    const records = recordsIn(leases, {
      log: { ...silentLog, error: (fields) => errors.push(fields) },
    }).of(notes);
    await records.keep(note('a'), call);
    await records.keep(note('b', 'other'), call);
    leases.stored.set('note-a', forge(leaseOf(leases, 'note-a'), leaseOf(leases, 'note-b')));
    for (let time = 0; time < 3; time += 1)
      expect((await records.list(call)).map(({ record }) => record.text)).toEqual(['other']);
    expect(errors).toEqual([{ name: 'note-a', reason: expect.any(String) }]);
    const found = await records.get(call, 'a');
    expect(found?.record).toBeUndefined();
    const refusal = {
      code: 'record-rejected',
      next: expect.stringMatching(/signing key.*chatelaine migrate/),
    };
    await expect(records.change(found!, note('a', 'new'), call)).rejects.toMatchObject(refusal);
    await expect(records.forget(found!, call)).rejects.toMatchObject(refusal);
    await records.replaceUnsigned(found!.rejected!, note('a', 'new'), call);
    expect(leaseOf(leases, 'note-a').annotations['chatelaine.dev/replaced-record']).toBe(
      found!.lease.annotations['chatelaine.dev/record'],
    );
    expect(await read(leases)).toEqual(['new', 'other']);
  });

  test('is valid for only minutes if its first version is copied into a new Lease', async () => {
    const leases = new FakeLeases();
    let first: Lease | undefined;
    const { create } = leases;
    leases.create = async (lease) => (first = await create.call(leases, lease));
    await recordsIn(leases).of(notes).keep(note('a'), call);
    const late = new Date(Date.now() + 11 * 60_000).toISOString();
    leases.stored.set('note-a', { ...first!, uid: 'another' });
    expect(await read(leases)).toEqual(['ours']);
    leases.stored.set('note-a', { ...first!, uid: 'another', createdAt: late });
    expect(await read(leases)).toEqual([]);
    leases.stored.set('note-a', { ...first!, uid: 'another', createdAt: late, renewTime: late });
    expect(await read(leases)).toEqual([]);
  });
});

describe('a record from another release', () => {
  test('keeps its unknown fields when it is changed', async () => {
    const leases = new FakeLeases();
    const stored = { ...note('a'), actor: { ...admin, team: 'T1' }, more: [1] };
    putSigned(leases, 'note-a', 'note', stored);
    const records = recordsIn(leases).of(notes);
    const found = await records.get(call, 'a');
    expect(found?.record).toEqual(note('a'));
    await records.change(found!, note('a', 'new'), call);
    expect(contentOf(leaseOf(leases, 'note-a'))).toEqual({ ...stored, text: 'new' });
  });

  test('passes on none of its fields if it is unsigned', async () => {
    const leases = new FakeLeases();
    const lease = putSigned(leases, 'note-a', 'note', { ...note('a'), forged: true });
    leases.stored.set('note-a', { ...lease, uid: 'another' });
    const records = recordsIn(leases).of({ ...notes, replacesUnsigned: true });
    await records.save(await records.get(call, 'a'), note('a', 'new'), call);
    expect(contentOf(leaseOf(leases, 'note-a'))).toEqual(note('a', 'new'));
  });

  test.each<[string, (lease: Lease) => Lease]>([
    ['a newer format', (lease) => signedInFormat(2, lease, 'note', note('a'))],
    ['missing fields', (lease) => signed(lease, 'note', { text: 'theirs' })],
    [
      'an unknown enum value',
      (lease) => signed(lease, 'note', { ...note('a'), actor: { ...admin, surface: 'web' } }),
    ],
  ])('with %s is unreadable, and is never overwritten or deleted', async (_, write) => {
    const leases = new FakeLeases();
    const lease = write(putSigned(leases, 'note-a', 'note', {}));
    leases.stored.set('note-a', lease);
    const records = recordsIn(leases).of({ ...notes, replacesUnsigned: true });
    expect(await records.scan(call)).toMatchObject({ readable: [], rejected: [{ problem: 'unreadable' }] });
    const found = (await records.get(call, 'a'))!;
    const refusal = { code: 'record-rejected', next: expect.stringContaining('Upgrade') };
    await expect(records.save(found, note('a'), call)).rejects.toMatchObject(refusal);
    await expect(records.replaceUnsigned(found.rejected!, note('a'), call)).rejects.toMatchObject(refusal);
    await expect(records.forget(found, call)).rejects.toMatchObject(refusal);
    expect(leaseOf(leases, 'note-a')).toEqual(lease);
  });
});

describe('the format version', () => {
  const newer = { ...notes, formats: { newest: 2, of: ({ text }: Note) => (text === 'new' ? 2 : 1) } };

  test('is written only for records that need it, and is covered by the signature', async () => {
    const leases = new FakeLeases();
    const records = recordsIn(leases).of(newer);
    await records.keep(note('a'), call);
    await records.keep(note('b', 'new'), call);
    expect(contentOf(leaseOf(leases, 'note-a'))).toEqual(note('a'));
    expect(await records.list(call)).toHaveLength(2);
    expect(await read(leases)).toEqual(['ours']);
    const lease = leaseOf(leases, 'note-b');
    const text = JSON.stringify(note('b', 'new'));
    expect(lease.annotations['chatelaine.dev/record']).toBe(`v2:${text}`);
    leases.stored.set('note-b', {
      ...lease,
      annotations: { ...lease.annotations, 'chatelaine.dev/record': text },
    });
    expect((await records.get(call, 'b'))?.rejected?.problem).toBe('unsigned');
  });

  test('is not lowered while the record has unknown fields', async () => {
    const leases = new FakeLeases();
    const lease = putSigned(leases, 'note-a', 'note', {});
    leases.stored.set('note-a', signedInFormat(2, lease, 'note', { ...note('a'), more: 1 }));
    const records = recordsIn(leases).of(newer);
    await records.save(await records.get(call, 'a'), note('a'), call);
    expect(leaseOf(leases, 'note-a').annotations['chatelaine.dev/record']).toMatch(/^v2:/);
  });
});

describe('a key rotation', () => {
  const [old, next] = ['the-old-key', 'the-new-key'];
  const keys = (...bot: readonly string[]) => ({ bot, terminal: [], agent: [] });

  test('in three steps loses nothing', async () => {
    const leases = new FakeLeases();
    await recordsIn(leases, { keys: keys(old) })
      .of(notes)
      .keep(note('a'), call);
    for (const [one, another] of [
      [keys(old), keys(old, next)],
      [keys(old, next), keys(next, old)],
    ] as const) {
      for (const reader of [one, another]) {
        await recordsIn(leases, { keys: another }).renewSignatures(call);
        expect(await read(leases, reader)).toEqual(['ours']);
      }
    }
    expect(await read(leases, keys(next))).toEqual(['ours']);
    expect(await read(leases, keys(old))).toEqual([]);
  });

  test('re-signs only the signed records that need it', async () => {
    const leases = new FakeLeases();
    const store = recordsIn(leases);
    await store.of(notes).keep(note('a'), call);
    await store.of(notes).keep(note('b'), call);
    const before = leaseOf(leases, 'note-a');
    leases.stored.set('note-b', { ...leaseOf(leases, 'note-b'), uid: 'another' });
    await store.renewSignatures(call);
    expect(leaseOf(leases, 'note-a')).toEqual(before);
    expect(await read(leases)).toEqual(['ours']);
  });
});

describe('a terminal', () => {
  const keys = { ...botKeys, bot: [] };

  test('reads the bot’s records, and the bot reads its requests', async () => {
    const leases = new FakeLeases();
    await recordsIn(leases).of(notes).keep(note('a'), call);
    await recordsIn(leases, { keys })
      .of(notes)
      .keep(note('b', 'typed', shell), call);
    expect(await read(leases, keys)).toEqual(['ours', 'typed']);
    expect(await read(leases)).toEqual(['ours', 'typed']);
  });

  test('can’t plant an unreadable record of a kind that only the bot may sign', async () => {
    const leases = new FakeLeases();
    const anything = { name: 'memo', schema: z.unknown(), terminalMaySign: () => true };
    await recordsIn(leases, { keys }).of(anything).keep('another form', call);
    const found = await recordsIn(leases).of({ name: 'memo', schema: Note }).get(call);
    expect(found?.rejected?.problem).toBe('unsigned');
  });

  test('can’t impersonate a Slack user', async () => {
    const leases = new FakeLeases();
    const records = recordsIn(leases, { keys });
    await expect(records.of(notes).keep(note('a'), call)).rejects.toMatchObject({ code: 'record-rejected' });
    const names = { ...admin, surface: 'terminal' as const };
    await expect(records.of(notes).keep(note('a', 'x', names), call)).rejects.toThrow();
    await records.of({ ...notes, terminalMaySign: () => true }).keep(note('a', 'theirs'), call);
    expect(await read(leases)).toEqual([]);
  });
});

describe('an agent', () => {
  const keys = { bot: [], terminal: [], agent: botKeys.agent };
  const agent: Actor = { id: 'agent', name: 'agent of root', surface: 'terminal' };

  test('reads the others’ records, and they read its requests', async () => {
    const leases = new FakeLeases();
    const terminal = { ...botKeys, bot: [] };
    await recordsIn(leases).of(notes).keep(note('a'), call);
    await recordsIn(leases, { keys: terminal })
      .of(notes)
      .keep(note('b', 'typed', shell), call);
    await recordsIn(leases, { keys })
      .of(notes)
      .keep(note('c', 'by an agent', agent), call);
    for (const reader of [botKeys, terminal, keys])
      expect(await read(leases, reader)).toEqual(['ours', 'typed', 'by an agent']);
  });

  test('can’t impersonate the terminal or a Slack user', async () => {
    const leases = new FakeLeases();
    const records = recordsIn(leases, { keys });
    for (const actor of [admin, shell, { ...agent, surface: 'slack' as const }]) {
      await expect(records.of(notes).keep(note('a', 'x', actor), call)).rejects.toThrow();
      await records.of({ ...notes, terminalMaySign: () => true }).keep(note(actor.surface, 'x', actor), call);
    }
    expect(leases.stored.size).toBeGreaterThan(0);
    for (const reader of [botKeys, { ...botKeys, bot: [] }]) expect(await read(leases, reader)).toEqual([]);
  });
});

test('the doctor lists unsigned records', async () => {
  const leases = new FakeLeases();
  const store = recordsIn(leases);
  await store.of(notes).keep(note('a'), call);
  expect(await createStoredRecordInspector(store, [checkOf(notes)]).inspect(call)).toMatchObject([
    { state: 'ok' },
  ]);
  leases.stored.set('note-a', { ...leaseOf(leases, 'note-a'), annotations: {} });
  expect(await createStoredRecordInspector(store, [checkOf(notes)]).inspect(call)).toMatchObject([
    { state: 'error', evidence: 'note-a' },
  ]);
});

test('the doctor lists unreadable signed records separately from unsigned ones', async () => {
  const leases = new FakeLeases();
  leases.stored.set('note-a', { ...putSigned(leases, 'note-a', 'note', note('a')), annotations: {} });
  putSigned(leases, 'note-b', 'note', { text: 1 });
  putSigned(leases, 'note-c', 'note', { ...note('c'), more: 1 });
  putSigned(leases, 'memo', 'memo', {});
  expect(await createStoredRecordInspector(recordsIn(leases), [checkOf(notes)]).inspect(call)).toMatchObject([
    { state: 'error', evidence: 'note-a' },
    { state: 'error', evidence: expect.stringMatching(/^memo contains [^,]+, note-b contains [^,]+$/) },
  ]);
});

describe('an optional record', () => {
  const role = 'optional-memo';
  const statesIn = async (leases: FakeLeases, checks = []) =>
    (await createStoredRecordInspector(recordsIn(leases), checks).inspect(call)).map(({ state }) => state);

  test('only gets a note from a doctor that doesn’t know its kind', async () => {
    const leases = new FakeLeases();
    putSigned(leases, role, role, []);
    expect(await statesIn(leases)).toEqual(['ok', 'note']);
    expect(await statesIn(leases, [checkOf({ ...notes, name: role })])).toEqual(['ok', 'error']);
  });

  test('can’t be made by changing the label of another record', async () => {
    const leases = new FakeLeases();
    const lease = putSigned(leases, 'freeze', 'freeze', {});
    leases.stored.set('freeze', { ...lease, labels: { 'chatelaine.dev/role': role } });
    expect(await statesIn(leases)).toEqual(['error']);
  });
});

test('refuses a bot key that is also a terminal key', () => {
  const keys = {
    bot: 'b'.repeat(64),
    terminal: 't'.repeat(64),
    both: `${'t'.repeat(64)}\n${'b'.repeat(64)}`,
  };
  const read = (terminal: keyof typeof keys) =>
    readSigningKeys(
      {
        configuration: { signing: { keys: { env: 'bot' }, terminalKeys: { env: terminal } } },
        secret: (source) => () => ('env' in source ? keys[source.env as keyof typeof keys] : ''),
      } as LoadedConfiguration,
      'bot',
    );
  expect(read('terminal')).toEqual({ bot: [keys.bot], terminal: [keys.terminal], agent: [] });
  expect(() => read('both')).toThrow('is also in signing.keys');
});
