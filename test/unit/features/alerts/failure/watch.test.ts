import { afterEach, beforeEach, expect, test } from 'vitest';
import type { SyncFailure } from '../../../../../src/core/ports/secret-sync.ts';
import { objectName } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { waitFor } from '../../../../support/until.ts';
import { says, startWatchWorld, thread, type WatchWorld } from '../watch-world.ts';

let world: WatchWorld;
beforeEach(async () => {
  world = await startWatchWorld({ stableMs: 300 });
});
afterEach(() => world.close());

const failing = (name: string, more: Partial<SyncFailure> = {}): SyncFailure => ({
  ...objectName(name),
  group: 'permission denied',
  description: 'permission denied',
  fix: 'the policy',
  bySeal: false,
  noSecret: false,
  since: new Date(Date.now() - 60_000).toISOString(),
  ...more,
});

const saying = (text: string, message = 0) =>
  waitFor(() => says(world.messages[message]).includes(text), `a message that says ${text}`, 10_000);

test('failing ExternalSecrets get one message per cause, which is edited in place until they recover', async () => {
  world.startReplica('first');
  // A merged ExternalSecret that is waiting for its first value is not a failure.
  world.cluster.failed = [failing('media/jellyfin'), failing('media/merged')];
  await saying('media/jellyfin can’t be synced\nPermission denied');
  world.cluster.failed = [failing('media/jellyfin'), failing('home/homarr')];
  await saying('2 ExternalSecrets can’t be synced');
  await waitFor(
    () => thread(world.messages[0]).join().includes('home/homarr is also failing'),
    'the entry',
    5_000,
  );
  world.cluster.failed = [];
  await saying('It lasted');
  expect(world.messages).toHaveLength(1);
});

test('an incident isn’t over while its ExternalSecret fails with another error', async () => {
  world.startReplica('first');
  world.cluster.failed = [failing('media/jellyfin')];
  await saying('can’t be synced');
  world.cluster.failed = [failing('media/jellyfin', { group: 'timeout', description: 'timeout' })];
  await saying('the error has changed');
  expect(world.reports().incidents[0]).toMatchObject({ number: 1, isOver: false });
  world.cluster.failed = [];
  await saying('No longer failing');
  expect(world.reports().incidents.find(({ number }) => number === 1).isOver).toBe(true);
});

test('a value that Vault lacks can be provided from the alert', async () => {
  world.startReplica('first');
  world.cluster.failed = [failing('media/jellyfin', { lacksValue: true })];
  await saying('Vault has no value for api-key, “token”, which media/jellyfin needs');
  expect(world.messages[0]?.cards.at(-1)?.actions?.map(({ command }) => command)).toEqual([
    'secret new media/jellyfin --provide 2617d4e586a4',
    'secret set media/jellyfin api-key token',
    'secret status media/jellyfin',
  ]);
});

test.each([
  ['media/jellyfin', true],
  ['media/plex', false],
])('the alert about a value of %s only warns of an unknown origin', async (name, isWarned) => {
  world.startReplica('first');
  world.cluster.failed = [failing(name, { lacksValue: true })];
  await saying('Vault has no value');
  expect(JSON.stringify(world.messages[0]?.cards.at(-1)).includes('this ExternalSecret matches Git')).toBe(
    isWarned,
  );
});

test('failures that a sealed Vault causes are reported only if they outlast the seal incident', async () => {
  world.startReplica('first');
  for (const name of ['vault-0', 'vault-1', 'vault-2']) world.vault.seal(name);
  await saying('Vault is sealed');
  world.cluster.failed = [
    failing('media/jellyfin', { bySeal: true, group: 'vault' }),
    failing('home/homarr'),
  ];
  await saying('home/homarr can’t be synced', 1);
  expect(world.messages).toHaveLength(2);
  world.cluster.failed = [failing('media/jellyfin', { bySeal: true, group: 'vault' })];
  for (const name of ['vault-0', 'vault-1', 'vault-2']) world.vault.unseal(name);
  await saying('Recovery took');
  await saying('media/jellyfin can’t be synced', 2);
});

test('only the leader reports that it can’t check ExternalSecrets', async () => {
  const watch = world.startReplica('first');
  const unseen = () => watch.problems().join().includes('can’t tell which ExternalSecrets are failing');
  world.cluster.fails.set('failures', fault('kubernetes-unreachable'));
  await waitFor(unseen, 'the problem to be reported', 5_000);
  world.leases.away = true;
  await waitFor(() => !unseen(), 'the problem to be gone', 5_000);
});

test('a lost response to a save causes no duplicate message', async () => {
  // Use a long leader Lease, so that a stall on a busy machine doesn't add a change of leader to this test.
  await world.close();
  world = await startWatchWorld({ stableMs: 300, leaseSeconds: 60 });
  world.startReplica('first');
  const saved = () => JSON.stringify(world.leases.real.stored.get('incident-failures')) ?? '';
  world.leases.losing = 'incident-failures';
  world.cluster.failed = [failing('media/jellyfin')];
  await saying('media/jellyfin can’t be synced');
  await waitFor(() => saved().includes('jellyfin'), 'the incident to be saved', 5_000);
  world.leases.losing = undefined;
  world.cluster.failed = [failing('media/jellyfin'), failing('home/homarr')];
  await waitFor(
    () => saved().includes('homarr') && saved().includes('messageRef'),
    'both to be saved',
    5_000,
  );
  await saying('2 ExternalSecrets can’t be synced');
  expect(world.messages).toHaveLength(1);
});

test('a new leader continues with the same message', async () => {
  const first = world.startReplica('first');
  await waitFor(() => world.leases.real.stored.get('leader')?.owner === 'first', 'first to lead', 5_000);
  world.startReplica('second');
  world.cluster.failed = [failing('media/jellyfin')];
  await saying('media/jellyfin can’t be synced');
  const saved = () => JSON.stringify(world.leases.real.stored.get('incident-failures')) ?? '';
  await waitFor(() => saved().includes('messageRef'), 'the message to be saved', 5_000);
  world.kill(first);
  await waitFor(() => world.leases.real.stored.get('leader')?.owner === 'second', 'second to lead', 9_000);
  world.cluster.failed = [failing('media/jellyfin'), failing('home/homarr')];
  await saying('2 ExternalSecrets can’t be synced');
  expect(world.messages).toHaveLength(1);
});
