import { describe, expect, test, vi } from 'vitest';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { FakeWorker } from '../../../support/fake-worker.ts';
import { admin, canary, clock, type Harness, openHarness, shownText } from '../../../support/harness.ts';
import { addUsersInTurn } from '../../../support/users-in-turn.ts';

function open(pauseSeconds = 0): Harness {
  const harness = openHarness({ worker: new FakeWorker(), settings: { pauseSeconds } });
  addUsersInTurn(harness);
  const role = { mount: 'database', name: 'wiki' };
  harness.cluster.add(externalSecret('home/wiki', [], { staticRoles: [role] }));
  harness.cluster.run(workload('home/wiki'));
  return harness;
}

/** Returns a function that runs a request from Slack, which arrived a moment ago. */
function arrive({ read, dispatcher }: Harness, line: string) {
  const askedAt = clock.now() - 2000;
  const { command, rawArgs } = read(line);
  const request = { command, rawArgs, actor: admin, replyTo: { surface: 'test' }, deliveryId: line, askedAt };
  return async () => {
    const { card, operationCard } = await dispatcher.run({
      ...request,
      signal: new AbortController().signal,
    });
    return card ?? operationCard;
  };
}

const changesOf = ({ vault }: Harness) => structuredClone([vault.secrets, vault.rotations, vault.writes]);

describe.each([
  ['a key', 'media/jellyfin api-key'],
  ['a static role', 'home/wiki'],
  ['a pair of database users', 'home/wallabag'],
])('a rotation of %s', (_kind, target) => {
  test.each([0, 60])(
    'stops without alarm if another has run since it arrived (pause: %i s)',
    async (pause) => {
      const harness = open(pause);
      const run = arrive(harness, `secret rotate ${target}`);
      expect((await harness.ask(`secret rotate ${target}`)).state).toBe('success');
      const before = changesOf(harness);
      const card = await run();
      expect(card.state === 'info' || card.isQuiet, shownText(card)).toBe(true);
      expect(changesOf(harness)).toEqual(before);
    },
  );

  test('runs if no other has', async () => {
    expect((await arrive(open(), `secret rotate ${target}`)()).state).toBe('success');
  });
});

test('a certificate isn’t renewed again if it was requested after the command arrived', async () => {
  const harness = open();
  const ready = { status: 'True', reason: 'ACMEAccountRegistered', message: '' };
  harness.certificates.known.push({
    kind: 'ClusterIssuer',
    group: 'cert-manager.io',
    name: 'letsencrypt',
    ready,
  });
  const run = arrive(harness, 'secret rotate media/web');
  harness.certificates.requestedAt = new Date(clock.now()).toISOString();
  expect((await run()).title).toBe('media/web was not rotated again');
  expect(harness.certificates.renewed).toEqual([]);
});

test.each([
  ['rotate media/jelly* --confirm', 'rotate media/jellyfin', 'isn’t rotated again'],
  ['leaked media/jellyfin api-key --confirm', 'rotate media/jellyfin', 'isn’t rotated again'],
  ['leaked media/jellyfin --confirm', 'leaked media/jellyfin --confirm', 'isn’t rotated again'],
  ['leaked home/wiki --confirm', 'rotate home/wiki', 'isn’t rotated again'],
  ['set media/jellyfin api-key', 'rotate media/jellyfin', 'was not set again'],
  ['sync media/jellyfin --restart', 'rotate media/jellyfin', 'was not synced again'],
  ['undo home/wallabag --overlap', 'rotate home/wallabag', 'Nothing more was undone'],
])('a late “%s” changes no value after “%s”, and says so', async (line, between, says) => {
  const harness = open();
  const written = () => [harness.vault.store.entry('media/jellyfin').current, changesOf(harness)[1]];
  const run = arrive(harness, `secret ${line}`);
  await harness.ask(`secret ${between}`);
  const before = written();
  const card = await run();
  expect(shownText(card).replace(/\s+/g, ' ')).toContain(says);
  expect(written()).toEqual(before);
});

test('a late undo without the worker shows no command', async () => {
  const harness = openHarness();
  const custom = { 'chatelaine-locations': 'api-key=vault-only', 'chatelaine-proven': 'v7' };
  harness.vault.put('media/jellyfin', { 'api-key': canary }, custom);
  const run = arrive(harness, 'secret undo media/jellyfin');
  await harness.ask('secret rotate media/jellyfin api-key');
  expect((await run()).title).toBe('Nothing more was undone in media/jellyfin');
});

test('an undo that was saved late doesn’t undo its retyped copy', async () => {
  const harness = open();
  const custom = { 'chatelaine-locations': 'api-key=vault-only', 'chatelaine-proven': 'v7' };
  harness.vault.put('media/jellyfin', { 'api-key': canary }, custom);
  const line = 'secret undo media/jellyfin --confirm';
  await harness.ask('secret rotate media/jellyfin api-key');
  const run = arrive(harness, line);
  expect((await harness.ask(line)).state).toBe('success');
  const before = changesOf(harness);
  expect((await run()).title).toBe('Nothing more was undone in media/jellyfin');
  expect(changesOf(harness)).toEqual(before);
});

test('an undo that was saved late doesn’t end the wait of a later change', async () => {
  const harness = open();
  const custom = { 'chatelaine-locations': 'api-key=vault-only', 'chatelaine-proven': 'v7' };
  harness.vault.put('media/jellyfin', { 'api-key': canary }, custom);
  const run = arrive(harness, 'secret undo media/jellyfin --confirm');
  const [waiting, ready] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  vi.spyOn(harness.cluster, 'awaitRollout').mockImplementation(async (_baseline, { signal }) => {
    signal.addEventListener('abort', () => ready.reject(signal.reason));
    waiting.resolve();
    await ready.promise;
    return harness.cluster.rollout;
  });
  const rotation = harness.ask('secret rotate media/jellyfin api-key');
  await waiting.promise;
  expect((await run()).title).toBe('Nothing more was undone in media/jellyfin');
  ready.resolve();
  expect((await rotation).state).toBe('success');
});
