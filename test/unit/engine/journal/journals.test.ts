import { afterEach, describe, expect, it } from 'vitest';
import { sync } from '../../../../src/changes/operations/sync/sync.ts';
import { plainText } from '../../../../src/core/cards/card.ts';
import { silentLog } from '../../../../src/core/log.ts';
import type { ResourceName } from '../../../../src/core/names/names.ts';
import { checkOfJournals, createStoredRecordInspector } from '../../../../src/engine/doctor.ts';
import type { JournalEntry } from '../../../../src/engine/journal/entry.ts';
import { Journal } from '../../../../src/engine/journal/journal.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { fault } from '../../../support/fake-vault.ts';
import { contentOf, recordsIn } from '../../../support/records.ts';
import { manualClock } from '../../interfaces/slack/manual-clock.ts';
import {
  leaveJournal,
  leaveLease,
  phaseOf,
  Replica,
  rotateState,
  startRotation,
  until,
  World,
} from '../world.ts';

const replicas: Replica[] = [];
function replica(...args: ConstructorParameters<typeof Replica>): Replica {
  const made = new Replica(...args);
  replicas.push(made);
  return made;
}
afterEach(async () => {
  await Promise.all(replicas.splice(0).map((each) => each.operations.close()));
});

it('removes abandoned locks, and keeps those of running operations', async () => {
  const world = new World();
  leaveJournal(world, { phase: 'closed' }, 'ended');
  leaveJournal(world, {}, 'working');
  const labels = { 'chatelaine.dev/role': 'lock' };
  const owners = ['ended', 'gone', 'working'];
  for (const owner of owners) leaveLease(world, `lock-${owner}`, {}, { labels, owner });
  // This replica doesn't know the rotation kind, so it leaves that journal alone.
  const a = replica(world, 'a', { kinds: [sync] });
  await until('it has looked twice', () => looks(a) > 2);
  expect([...world.leases.keys()].toSorted()).toEqual(['lock-working', 'op-ended', 'op-working']);
});

/** How often a replica has looked for abandoned operations. */
function looks({ calls }: Replica): number {
  return calls.filter((call) => call === 'lease list').length;
}

it('a journal keeps the fields of a newer release until it is closed', async () => {
  const world = new World();
  const state = rotateState();
  const readers = state.readers.map((each) => ({ ...each, more: each.name }));
  leaveJournal(world, { more: 1, state: { ...state, readers, more: 2 } });
  replica(world, 'a');
  await until('it has ended', () => phaseOf(world) === 'closed');
  expect(world.lastCards().map((card) => card.state)).toEqual(['success']);
  expect(contentOf(world.leases.get('op-request1')!)).toMatchObject({
    more: 1,
    state: { more: 2, readers: readers.map(({ more }) => ({ more, state: 'live' })) },
  });
});

describe('a journal that a pod can’t resume', () => {
  it.each([
    ['long ago', { durationSeconds: 3600, renewTime: '2020-01-01T00:00:00.000000Z' }],
    ['a moment ago', { durationSeconds: 0.05, renewTime: new Date().toISOString() }],
  ])('loses its lock but is kept if it is unsigned and was last renewed %s', async (_, spec) => {
    const world = new World();
    const [lockLease] = await lockOf(world);
    const old = leaveLease(world, 'op-old', { 'chatelaine.dev/journal': '{}' }, spec);
    world.leases.set(lockLease.name, { ...lockLease, owner: 'old' });
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 30, resumes: false }));
    expect(card?.state).toBe('success');
    expect(world.leases.get(old.name)).toEqual(old);
  });

  it('keeps its lock if it is unsigned and an older release renews it', async () => {
    const world = new World();
    const [lockLease] = await lockOf(world);
    const renew = () => leaveLease(world, 'op-old', {}, { renewTime: new Date().toISOString() });
    renew();
    world.leases.set(lockLease.name, { ...lockLease, owner: 'old' });
    const a = replica(world, 'a', { leaseSeconds: 30, resumes: false, hooks: { at: () => void renew() } });
    await expect(startRotation(a)).rejects.toMatchObject({ code: 'record-rejected' });
    expect(world.versions).toHaveLength(7);
  });

  it.each([
    ['working', 'record-rejected'],
    ['ended', 'success'],
  ])('if unreadable in phase %s, makes a rotation end with %s', async (phase, outcome) => {
    const world = new World();
    const [lockLease] = await lockOf(world);
    leaveJournal(world, { phase, takenOver: 'another form' }, 'newer');
    world.leases.set(lockLease.name, { ...lockLease, owner: 'newer' });
    const answer = await startRotation(replica(world, 'a', { leaseSeconds: 30, resumes: false })).then(
      (card) => card?.state,
      (error: { code: string }) => error.code,
    );
    expect(answer).toBe(outcome);
  });

  it('is listed by the doctor', async () => {
    const world = new World();
    leaveJournal(world, {}, 'kind');
    leaveJournal(world, { kind: sync.kind, state: {} }, 'state');
    leaveJournal(world, { phase: 'closed' }, 'closed');
    const inspector = createStoredRecordInspector(recordsIn(world.leasesInCluster), [
      checkOfJournals([sync]),
    ]);
    const [, unreadable] = await inspector.inspect({ signal: new AbortController().signal, requestId: 'r' });
    expect(unreadable?.evidence.match(/op-\w+/g)).toEqual(['op-kind', 'op-state']);
  });

  it('is left to another pod if its kind is unknown', async () => {
    const world = new World();
    leaveJournal(world, {});
    const old = replica(world, 'old', { kinds: [sync] });
    await until('the old one has looked twice', () => looks(old) > 2);
    expect(old.calls.filter((call) => call.startsWith('lease replace'))).toEqual([]);
    replica(world, 'new');
    await until('the new one has ended it', () => phaseOf(world) === 'closed');
    expect(world.lastCards().map(({ state }) => state)).toEqual(['success']);
  });

  it.each([
    ['is no JSON', { 'chatelaine.dev/record': '{' }],
    ['is no journal', { 'chatelaine.dev/record': '{"phase":"working"}' }],
    ['has nothing in it', {}],
    ['unpacks to no end', { 'chatelaine.dev/record': 'gzip:H4sIAAAAAAAAA0vOSCxJzUnMzEsFAH2j4cIKAAAA' }],
  ])('is logged once and blocks no other journal if it %s', async (_, annotations) => {
    const world = new World();
    leaveLease(world, 'op-odd', annotations);
    leaveJournal(world, {});
    const told: unknown[] = [];
    const a = replica(world, 'a', {
      log: { ...silentLog, warn: (fields) => told.push(fields) },
    });
    await until('the other has ended', () => phaseOf(world) === 'closed');
    const before = looks(a);
    await until('it was looked at again', () => looks(a) > before + 2);
    expect(told).toEqual([{ operation: 'op-odd', reason: 'record-rejected' }]);
    expect(world.leases.get('op-odd')?.annotations).toEqual(annotations);
  });

  it('is named in the error if it holds a lock, and the refused request leaves nothing behind', async () => {
    const world = new World();
    const a = replica(world, 'a', { leaseSeconds: 30, resumes: false });
    const [lockLease] = await lockOf(world);
    leaveLease(world, 'op-odd', {}, { durationSeconds: 3600, renewTime: new Date().toISOString() });
    world.leases.set(lockLease.name, { ...lockLease, owner: 'odd' });
    await expect(startRotation(a)).rejects.toMatchObject({
      code: 'record-rejected',
      next: expect.stringContaining('op-odd'),
    });
    expect([...world.leases.keys()].toSorted()).toEqual([lockLease.name, 'op-odd']);
    expect(world.versions).toHaveLength(7);
  });

  it('is named in the error of a request that needs its lock if no pod runs it', async () => {
    const world = new World();
    const [lockLease] = await lockOf(world);
    leaveJournal(world, {}, 'left');
    world.leases.set(lockLease.name, { ...lockLease, owner: 'left' });
    await expect(
      startRotation(replica(world, 'a', { leaseSeconds: 30, resumes: false })),
    ).rejects.toMatchObject({
      code: 'already-at-work',
      next: expect.stringMatching(
        /^The bot pod running that operation has been unresponsive for .* delete the Lease op-left\.$/,
      ),
    });
  });

  it('is not taken from a healthy pod because of a duration of 0', async () => {
    const world = new World();
    leaveJournal(world, {});
    const [journal] = [...world.leases.values()];
    if (journal === undefined) throw new Error('no journal');
    world.leases.set(journal.name, { ...journal, owner: 'somebody', durationSeconds: 0 });
    const a = replica(world, 'a', { leaseSeconds: 3 });
    await until('a has looked', () => looks(a) > 1);
    expect(world.leases.get(journal.name)?.owner).toBe('somebody');
  });
});

/** The lock that a rotation takes. */
async function lockOf(world: World) {
  const other = new World();
  const probe = new Replica(other, 'probe', {
    resumes: false,
    leaseSeconds: 30,
    hooks: {
      at(moment, call) {
        if (moment === 'after' && call.startsWith('lease create lock')) {
          for (const lease of other.leases.values()) {
            if (lease.name.startsWith('lock-')) world.leases.set(lease.name, lease);
          }
        }
      },
    },
  });
  await startRotation(probe);
  await probe.operations.close();
  const [lock] = [...world.leases.values()];
  if (lock === undefined) throw new Error('no lock was taken');
  return [lock] as const;
}

describe('a journal from before a permission was revoked', () => {
  it('is checked again even if it resumes after the permission check', async () => {
    const world = new World();
    leaveJournal(world, { step: 1 });
    replica(world, 'a', { namespaces: ['home'] });
    await until('it was ended', () => phaseOf(world) === 'closed');
    expect(world.lastCards().map(({ title }) => plainText(title))).toEqual([
      'api-key in media/jellyfin was not rotated',
    ]);
    expect(world.versions).toHaveLength(7);
    expect(world.marks.size).toBe(0);
  });

  it('doesn’t continue syncing its ExternalSecrets without the permission', async () => {
    const world = new World();
    leaveJournal(world, {
      kind: 'sync',
      locks: [],
      state: {
        target: 'media/jellyfin',
        readers: [{ namespace: 'home', name: 'homarr', state: 'working' }],
        consumers: [],
        versions: [],
        unknown: [],
        mayRestart: true,
        syncMs: 1_000,
        rolloutMs: 0,
      },
    });
    replica(world, 'a', { namespaces: ['media'] });
    await until('it was ended', () => phaseOf(world) === 'closed');
    expect(world.lastCards().map(({ state }) => state)).toEqual(['failure']);
    expect(world.marks.size).toBe(0);
  });

  it('doesn’t restart workloads in other namespaces', async () => {
    const world = new World();
    const consumer = {
      kind: 'Deployment',
      namespace: 'home',
      name: 'homarr',
      uses: ['env'],
      readers: ['media/jellyfin'],
      by: 'bot',
      state: 'waiting',
    };
    leaveJournal(world, { state: { ...rotateState(), consumers: [consumer] } });
    replica(world, 'a', { namespaces: ['media'] });
    await until('it was ended', () => phaseOf(world) === 'closed');
    expect(world.cluster.restarted).toEqual([]);
    const [card] = world.lastCards();
    expect(card?.state).toBe('warning');
    expect(JSON.stringify(card?.lines)).toContain('in namespaces that you don’t have access to');
  });
});

describe('a journal with very many ExternalSecrets', () => {
  it('stays below the API server’s size limit, and can be continued', async () => {
    const world = new World();
    const readers = Array.from({ length: 1_000 }, (_, index) => ({
      ...rotateState().readers[0],
      namespace: rotateState().readers[0]?.namespace ?? ('media' as never),
      name: `reader-of-a-shared-path-${index}` as ResourceName,
      state: 'waiting' as const,
      reason: { code: 'request-failed', error: 'what External Secrets says about it, '.repeat(6) },
    }));
    let largest = 0;
    let calls = 0;
    const a: Replica = new Replica(world, 'a', {
      resumes: false,
      leaseSeconds: 600,
      hooks: {
        at() {
          const annotations = world.leases.get('op-request1')?.annotations ?? {};
          const size = Object.entries(annotations).reduce(
            (sum, [key, value]) => sum + key.length + value.length,
            0,
          );
          largest = Math.max(largest, size);
          calls += 1;
          if (calls === 60) void a.operations.close();
        },
      },
    });
    await expect(
      startRotation(a, 'request1', { readers, databaseUsers: [], consumers: [] }),
    ).rejects.toMatchObject({
      code: 'stopping',
    });
    replica(world, 'b', { leaseSeconds: 5 });
    await until('b has ended it', () => phaseOf(world) === 'closed');
    // An ExternalSecret that is planned with a reason for doubt is synced, but ends as unverifiable.
    expect(world.lastCards().map(({ state }) => state)).toEqual(['warning']);
    expect(largest).toBeGreaterThan(0);
    expect(largest).toBeLessThan(256 * 1024);
  });
});

describe('a pod’s lease on a journal', () => {
  const entry: JournalEntry = {
    kind: 'rotate',
    requestId: 'r',
    actor: { id: 'U1', name: 'robin', surface: 'slack' },
    replyTo: {},
    startedAt: '2026-01-01T00:00:00Z',
    locks: [],
    step: 0,
    phase: 'working',
    takenOver: 0,
    state: {},
  };
  const call = { signal: new AbortController().signal, requestId: 'r' };

  async function begin() {
    const leases = new FakeLeases();
    const clock = manualClock();
    const options = { records: recordsIn(leases, { clock }), clock, owner: 'a', durationSeconds: 15 };
    return { leases, clock, journal: await Journal.begin(options, 'r', entry, call) };
  }

  it('counts from the successful write, not from its response', async () => {
    const { leases, clock, journal } = await begin();
    const replace = leases.replace.bind(leases);
    leases.replace = async (lease) => {
      leases.replace = replace;
      await replace(lease);
      await clock.sleep(8_000);
      throw fault('kubernetes-unreachable');
    };
    await clock.advance(1_000);
    const saved = journal.save({}, call);
    await clock.advance(8_200);
    await saved;
    expect(journal.isHeld).toBe(true);
    // 11 s of the 15 s lease have passed since the write.
    await clock.advance(2_800);
    expect(journal.isHeld).toBe(false);
  });

  it('is renewed even if someone else changed the Lease', async () => {
    const { leases, clock, journal } = await begin();
    // From here on a renewal changes nothing but the time.
    await journal.save({}, call);
    const [lease] = leases.stored.values();
    await leases.replace({ ...lease!, labels: { ...lease!.labels, team: 'media' } });
    await clock.advance(1_000);
    const saved = journal.save({}, call);
    await clock.advance(200);
    await saved;
    expect(leases.stored.get('op-r')?.renewTime).not.toBe(lease?.renewTime);
  });
});
