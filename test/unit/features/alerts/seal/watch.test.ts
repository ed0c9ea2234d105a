import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { putSigned } from '../../../../support/records.ts';
import { waitFor } from '../../../../support/until.ts';
import { says, startWatchWorld, thread, type WatchWorld } from '../watch-world.ts';

let world: WatchWorld;

beforeEach(async () => {
  world = await startWatchWorld();
});

afterEach(async () => {
  await world.close();
});

const saying = (text: string, message = 0) =>
  waitFor(() => says(world.messages[message]).includes(text), `a message that says ${text}`, 10_000);

const inThread = (text: string) =>
  waitFor(() => thread(world.messages[0]).some((each) => each.includes(text)), `an entry of ${text}`, 10_000);

describe('a seal alert', () => {
  test('stays one message while one node is sealed, then all, and each is unsealed', async () => {
    world.startReplica('first');
    world.vault.seal('vault-1');
    await saying('vault-1 is sealed');
    expect(says(world.messages[0])).toContain(
      'Vault is still serving secrets, but can’t tolerate another node failure.',
    );
    expect(world.messages[0]?.cards[0]?.state).toBe('warning');
    world.vault.seal('vault-0');
    world.vault.seal('vault-2');
    await saying('Vault is sealed and can’t serve secrets');
    expect(says(world.messages[0])).toContain(
      '@ada Unsealing requires 3 keys. Run this command once with each key',
    );
    await inThread('Vault is sealed and can’t serve secrets');
    // Posted once, and visible in the channel.
    expect(world.messages[0]?.thread.filter((each) => JSON.stringify(each).includes('"ada"'))).toHaveLength(
      1,
    );
    expect(world.messages[0]?.thread.filter(({ isLoud }) => isLoud)).toHaveLength(1);
    for (const name of ['vault-2', 'vault-0', 'vault-1']) {
      world.vault.unseal(name);
      await inThread(`${name} was unsealed`);
    }
    await saying('Vault has recovered');
    await inThread('All Vault nodes are up again');
    expect(world.messages).toHaveLength(1);
  });

  test('is posted while its record can’t be read, and is saved only once that record is gone', async () => {
    const { stored } = world.leases.real;
    const lease = putSigned(world.leases.real, 'incident-seals', 'incident-seals', 'another form');
    world.startReplica('first');
    world.vault.seal('vault-1');
    await saying('vault-1 is sealed');
    world.vault.seal('vault-2');
    await inThread('sealed');
    expect(stored.get(lease.name)).toEqual(lease);
    stored.delete(lease.name);
    world.vault.unseal('vault-2');
    await waitFor(() => stored.has(lease.name), 'a new record', 10_000);
    expect(world.messages).toHaveLength(1);
  });

  test('shows the progress of the unseal, without an entry in the thread', async () => {
    world.startReplica('first');
    world.vault.seal('vault-1');
    await saying('3 key holders must each run this');
    const address = world.vault.replicas[1]?.url ?? '';
    const [key] = world.vault.unsealKeys;
    await fetch(`${address}/v1/sys/unseal`, { method: 'PUT', body: JSON.stringify({ key }) });
    await saying('2 key holders must each run this');
    expect(thread(world.messages[0])).toEqual([]);
    expect(JSON.stringify(world.messages)).not.toContain(key);
  });

  test('reports unreachable nodes', async () => {
    world.startReplica('first');
    await waitFor(() => world.leases.real.stored.has('leader'), 'a leader', 5_000);
    world.vault.faults.down = true;
    await saying('Vault can’t be reached');
    world.vault.faults.down = false;
    await saying('Vault has recovered');
    expect(world.messages).toHaveLength(1);
  });

  test('stays one message while a node flaps', async () => {
    world.startReplica('first');
    for (let flap = 0; flap < 15; flap += 1) {
      world.vault.seal('vault-1');
      await saying('vault-1 is sealed');
      world.vault.unseal('vault-1');
      await saying('Vault has recovered');
    }
    expect(world.messages).toHaveLength(1);
    expect(thread(world.messages[0]).length).toBeLessThanOrEqual(9);
    expect(thread(world.messages[0]).at(-1)).toContain('The status keeps changing');
  });

  test('ends once all nodes have stayed healthy, and the next seal opens a new incident', async () => {
    await world.close();
    world = await startWatchWorld({ stableMs: 100 });
    world.startReplica('first');
    world.vault.seal('vault-1');
    await saying('vault-1 is sealed');
    world.vault.unseal('vault-1');
    await saying('Recovery took');
    world.vault.seal('vault-2');
    await saying('vault-2 is sealed', 1);
    expect(says(world.messages[1])).toContain('Incident 2');
  });
});

describe('several bot pods', () => {
  test('post one message, and keep updating it if the leader is killed during the incident', async () => {
    const first = world.startReplica('first');
    await waitFor(() => world.leases.real.stored.get('leader')?.owner === 'first', 'first to lead', 5_000);
    world.startReplica('second');
    world.vault.seal('vault-1');
    await saying('vault-1 is sealed');
    const saved = () => JSON.stringify(world.leases.real.stored.get('incident-seals')) ?? '';
    await waitFor(() => saved().includes('messageRef'), 'the message to be saved', 5_000);
    world.kill(first);
    await waitFor(() => world.leases.real.stored.get('leader')?.owner === 'second', 'second to lead', 10_000);
    world.vault.unseal('vault-1');
    await saying('Vault has recovered');
    expect(says(world.messages[0])).toContain('Incident 1');
    expect(world.messages).toHaveLength(1);
  });

  test('post no duplicate message if Slack responds while the leader shuts down', async () => {
    const first = world.startReplica('first');
    const leader = () => world.leases.real.stored.get('leader');
    await waitFor(() => leader()?.owner === 'first', 'first to lead', 5_000);
    const gate = Promise.withResolvers<void>();
    world.slackGate = gate.promise;
    world.vault.seal('vault-1');
    await waitFor(() => world.slackAsked === 1, 'Slack to be asked', 5_000);
    const closing = first.close();
    for (const round of [1, 2, 3, 4]) {
      const before = leader()?.resourceVersion;
      await waitFor(() => leader()?.resourceVersion !== before, `renewal ${round}`, 5_000);
    }
    gate.resolve();
    await closing;
    world.startReplica('second');
    await waitFor(() => leader()?.owner === 'second', 'second to lead', 5_000);
    world.vault.seal('vault-2');
    await saying('Vault is sealed and can’t serve secrets');
    expect(world.messages).toHaveLength(1);
  });

  test('elect a new leader immediately when the old one shuts down', async () => {
    const first = world.startReplica('first');
    await waitFor(() => world.leases.real.stored.get('leader')?.owner === 'first', 'first to lead', 5_000);
    await first.close();
    expect(world.leases.real.stored.get('leader')?.owner).toBe('');
    world.startReplica('second');
    await waitFor(() => world.leases.real.stored.get('leader')?.owner === 'second', 'second to lead', 5_000);
  });
});

describe('alerting during outages', () => {
  test('without the API server, the last leader continues, and saves the incident later', async () => {
    const watch = world.startReplica('first');
    await waitFor(() => world.leases.real.stored.has('leader'), 'a leader', 5_000);
    world.leases.away = true;
    await waitFor(() => watch.problems().length > 0, 'a problem', 5_000);
    expect(watch.problems().join()).toContain('no leader can be elected');
    world.vault.seal('vault-1');
    await saying('vault-1 is sealed');
    world.leases.away = false;
    const saved = () => JSON.stringify(world.leases.real.stored.get('incident-seals')) ?? '';
    await waitFor(() => saved().includes('messageRef'), 'the incident to be saved', 5_000);
    expect(world.messages).toHaveLength(1);
    await waitFor(() => watch.problems().length === 0, 'no problem', 5_000);
  });

  test('a pod that never reached the API server starts monitoring after a delay', async () => {
    world.leases.away = true;
    world.vault.seal('vault-1');
    const watch = world.startReplica('first', { graceMs: 300 });
    expect(world.messages).toEqual([]);
    await saying('vault-1 is sealed');
    expect(watch.problems().join()).toContain('this pod runs the background tasks anyway');
  });

  test('duplicate messages that two pods posted independently are merged', async () => {
    world.leases.away = true;
    world.vault.seal('vault-1');
    world.startReplica('first', { graceMs: 200 });
    world.startReplica('second', { graceMs: 200 });
    await saying('vault-1 is sealed', 0);
    await saying('vault-1 is sealed', 1);
    world.leases.away = false;
    await waitFor(
      () => world.messages.filter((each) => says(each).includes('Duplicate alert')).length === 1,
      'one of them to refer to the other',
      10_000,
    );
    world.vault.unseal('vault-1');
    await waitFor(
      () => world.messages.filter((each) => says(each).includes('Vault has recovered')).length === 1,
      'the other to be updated',
      10_000,
    );
    expect(world.messages).toHaveLength(2);
  });

  test('after a Slack outage, the alert is posted with its original times', async () => {
    const watch = world.startReplica('first');
    world.slackDown = true;
    const sealedAt = Date.now();
    world.vault.seal('vault-1');
    await waitFor(
      () => watch.problems().join().includes('an alert hasn’t been sent yet'),
      'the alert to wait',
      5_000,
    );
    world.vault.unseal('vault-1');
    world.vault.seal('vault-2');
    const saved = () => JSON.stringify(world.leases.real.stored.get('incident-seals')) ?? '';
    await waitFor(() => saved().includes('vault-2 is now sealed'), 'the change to be seen', 5_000);
    expect(world.messages).toEqual([]);
    world.slackDown = false;
    await inThread('vault-2 is now sealed');
    const since = /began (\S+?)\. /.exec(says(world.messages[0]))?.[1] ?? '';
    expect(Date.parse(since)).toBeLessThan((world.messages[0]?.at ?? 0) - 200);
    expect(Date.parse(since)).toBeGreaterThanOrEqual(sealedAt);
    expect(world.messages).toHaveLength(1);
  });
});
