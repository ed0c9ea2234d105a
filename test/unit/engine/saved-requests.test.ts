/** The shortcuts that save requests must never lose a change, or release another operation's lock. */

import { describe, expect, test, vi } from 'vitest';
import type { JournalEntry } from '../../../src/engine/journal/entry.ts';
import { Journal } from '../../../src/engine/journal/journal.ts';
import { acquireLocks, releaseLocks } from '../../../src/engine/locks.ts';
import { FakeLeases } from '../../support/fake-leases.ts';
import { fault } from '../../support/fake-vault.ts';
import { contentOf, recordsIn } from '../../support/records.ts';
import { until } from '../../support/until.ts';
import { manualClock } from '../interfaces/slack/manual-clock.ts';

const entry: JournalEntry = {
  kind: 'rotate',
  requestId: 'r',
  actor: { id: 'U1', name: 'robin', surface: 'slack' },
  replyTo: {},
  startedAt: '2026-01-01T00:00:00Z',
  locks: [{ key: 'vault/media/jellyfin', what: 'rotating media/jellyfin' }],
  step: 0,
  phase: 'working',
  takenOver: 0,
  state: {},
};
const call = { signal: new AbortController().signal, requestId: 'r' };

async function beginJournal() {
  const leases = new FakeLeases();
  const clock = manualClock();
  const options = { records: recordsIn(leases, { clock }), clock, owner: 'a', durationSeconds: 15 };
  const journal = await Journal.begin(options, 'r', entry, call);
  return { leases, options, journal, stored: () => contentOf(leases.stored.get('op-r')!) };
}

describe('saving a journal', () => {
  test('sends the changes that are waiting in one request', async () => {
    const { leases, journal, stored } = await beginJournal();
    const replace = vi.spyOn(leases, 'replace');
    const first = journal.save({ step: 1, tookMs: 5 }, call);
    await journal.save({ step: 2 }, call);
    expect(stored()).toMatchObject({ step: 2, tookMs: 5 });
    await first;
    expect(replace).toHaveBeenCalledOnce();
  });

  test('never adds a change to a request that was already sent', async () => {
    const { leases, journal, stored } = await beginJournal();
    const response = Promise.withResolvers<void>();
    const send = leases.replace.bind(leases);
    const replace = vi.spyOn(leases, 'replace');
    replace.mockImplementationOnce((lease) => response.promise.then(() => send(lease)));
    const first = journal.save({ step: 1 }, call);
    await until('the request is sent', () => replace.mock.calls.length === 1);
    const second = journal.save({ step: 2 }, call);
    journal.updateUnsaved({ tookMs: 5 });
    response.resolve();
    await Promise.all([first, second]);
    expect(stored()).toMatchObject({ step: 2, tookMs: 5 });
  });

  test('isn’t cancelled when the caller of another waiting save gives up', async () => {
    const { leases, journal, stored } = await beginJournal();
    vi.spyOn(leases, 'replace').mockRejectedValueOnce(fault('kubernetes-unreachable'));
    const cancelled = journal.save({ step: 1 }, { ...call, signal: AbortSignal.abort(new Error('gave up')) });
    const saved = journal.save({ tookMs: 5 }, call);
    await expect(cancelled).rejects.toThrow('gave up');
    await saved;
    expect(stored()).toMatchObject({ step: 0, tookMs: 5 });
  });

  test('hides it from the search for abandoned operations only once it is closed', async () => {
    const { options, journal } = await beginJournal();
    await journal.save({ phase: 'ended' }, call);
    expect(await options.records.listActive(call)).toHaveLength(1);
    await journal.save({ phase: 'closed' }, call);
    expect(await options.records.listActive(call)).toEqual([]);
  });

  test('doesn’t overtake the removal of the journal', async () => {
    const { journal } = await beginJournal();
    const earlier = Promise.all([journal.save({ step: 1 }, call), journal.remove(call)]);
    await expect(journal.save({ step: 2 }, call)).rejects.toMatchObject({ code: 'lease-lost' });
    await earlier;
  });
});

describe('releasing a lock without reading it first', () => {
  test.each([
    ['removes it although someone has edited it', 'r', []],
    ['keeps it if another operation has acquired it', 'other', ['other']],
  ])('%s', async (_, owner, remaining) => {
    const { leases, options, journal } = await beginJournal();
    const locks = () => [...leases.stored.values()].filter(({ name }) => name.startsWith('lock-'));
    await acquireLocks(options, journal, call);
    await leases.replace({ ...locks()[0]!, owner });
    await releaseLocks(options, journal, call);
    expect(locks().map((lock) => lock.owner)).toEqual(remaining);
  });
});
