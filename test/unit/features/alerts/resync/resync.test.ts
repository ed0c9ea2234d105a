import { afterEach, describe, expect, test } from 'vitest';
import type { Call } from '../../../../../src/core/async/call.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { formatObjectName, type ObjectName } from '../../../../../src/core/names/names.ts';
import type {
  ReadyCondition,
  Store,
  StoreName,
  SyncOutcome,
  SyncTicket,
} from '../../../../../src/core/ports/secret-sync.ts';
import { everything } from '../../../../../src/engine/permissions/freeze-scope.ts';
import { Freezes } from '../../../../../src/workflows/freeze/store.ts';
import { externalSecret, FakeCluster } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { timeoutSignal } from '../../../../support/fast-clock.ts';
import { recordsIn } from '../../../../support/records.ts';
import { waitFor } from '../../../../support/until.ts';
import { says, startWatchWorld, thread, type WatchWorld } from '../watch-world.ts';

const failed = (since = new Date()): ReadyCondition => ({
  status: 'False',
  reason: 'SecretSyncedError',
  message: 'could not get secret data from provider',
  since: since.toISOString(),
});
const well: ReadyCondition = { status: 'True', reason: 'SecretSynced', message: 'secret synced' };

/** Its stores and ExternalSecrets fail together, and recover when they are asked to revalidate or sync. */
class AilingCluster extends FakeCluster {
  readonly asked: string[] = [];
  /** Outcomes of syncs that don't succeed, by name. */
  readonly outcomes = new Map<string, SyncOutcome>();
  /** Every sync waits for this. */
  gate: Promise<void> = Promise.resolve();
  readonly syncCalls = new Set<Call | undefined>();
  maxRunning = 0;
  #running = 0;

  fail(names: readonly string[], since = new Date()): void {
    this.add(...names.map((name) => externalSecret(name, [`${name}#key`], { ready: failed(since) })));
    this.pointing = [
      {
        kind: 'ClusterSecretStore',
        name: 'vault',
        ready: { status: 'False', reason: 'InvalidProviderConfig', message: 'x', since: since.toISOString() },
      } satisfies Store,
    ];
  }

  override async revalidateStore(store: StoreName, mark: string): Promise<void> {
    await super.revalidateStore(store, mark);
    this.pointing = this.pointing.map((each) => ({ ...each, ready: well }));
  }

  override async forceSync(name: ObjectName, mark: string, call?: Call): Promise<SyncTicket> {
    this.syncCalls.add(call);
    this.#running += 1;
    this.maxRunning = Math.max(this.maxRunning, this.#running);
    this.asked.push(`${formatObjectName(name)} ${mark}`);
    return super.forceSync(name, mark);
  }

  override async awaitSync(ticket: SyncTicket, { signal }: Call): Promise<SyncOutcome> {
    const ended = Promise.withResolvers<never>();
    signal.addEventListener('abort', () => ended.reject(signal.reason as Error), { once: true });
    await Promise.race([this.gate, ended.promise]).finally(() => (this.#running -= 1));
    const name = formatObjectName(ticket.name);
    const outcome = this.outcomes.get(name);
    if (outcome !== undefined) return outcome;
    const secret = this.external.get(name);
    if (secret !== undefined) this.add({ ...secret, ready: well });
    return { state: 'live' };
  }
}

const names = Array.from({ length: 14 }, (_, index) => `media/app-${index}`);
const replicas = ['vault-0', 'vault-1', 'vault-2'];
let world: WatchWorld;
let cluster: AilingCluster;

/** The leader's Lease is long by default. If it expired on a busy machine, running syncs would be requested again. */
async function start(
  options: { readonly stableMs?: number; readonly leaseSeconds?: number } = {},
): Promise<void> {
  cluster = new AilingCluster();
  world = await startWatchWorld({ cluster, leaseSeconds: 60, ...options });
}

afterEach(() => world.close());

const saying = (text: string) =>
  waitFor(() => says(world.messages[0]).includes(text), `a message that says ${text}`, 10_000);

async function sealAll(fails: readonly string[] = names): Promise<void> {
  for (const name of replicas) world.vault.seal(name);
  await saying('Vault is sealed');
  cluster.fail(fails);
}

/** Waits until a pod has saved a healthy state. */
const seenWell = () =>
  waitFor(
    () => JSON.stringify(world.leases.real.stored.get('incident-seals'))?.includes('active') ?? false,
    'the replicas to be seen',
    5_000,
  );

const unsealAll = (): void => {
  for (const name of replicas) world.vault.unseal(name);
};

describe('after an unseal', () => {
  test('a store for another mount is revalidated too', async () => {
    await start();
    cluster.stores = (scope?: string) => (scope === 'any-mount' ? cluster.pointing : []);
    world.startReplica('first');
    await sealAll();
    unsealAll();
    await saying('14 of 14');
    expect(cluster.looked).toHaveLength(1);
  });

  test('an alert about two SecretStores leaves the others to the resync', async () => {
    await start();
    const store = { kind: 'SecretStore', name: 'own' };
    const secretIn = (namespace, ready) => externalSecret(`${namespace}/app`, ['app#key'], { store, ready });
    const broken = ['a', 'b'].map((namespace) => ({ ...store, namespace, ready: failed(new Date(1_000)) }));
    cluster.pointing = broken;
    cluster.outages = broken.map(({ namespace }) => ({
      problem: { code: 'store-not-ready', store: { ...store, namespace }, login: { method: 'token' } },
      secrets: [{ namespace, name: 'app' }],
    }));
    cluster.revalidateStore = async ({ namespace }) => {
      cluster.pointing = cluster.pointing.map((each) =>
        each.namespace === namespace ? { ...each, ready: well } : each,
      );
    };
    world.startReplica('first');
    await saying('and 1 more are not Ready');
    for (const name of replicas) world.vault.seal(name);
    await expect.poll(() => says(world.messages[1])).toContain('Vault is sealed');
    cluster.pointing = [...broken, { ...store, namespace: 'c', ready: failed() }];
    cluster.add(...['a', 'b', 'c'].map((namespace) => secretIn(namespace, failed())));
    unsealAll();
    await expect
      .poll(() => says(world.messages[1]))
      .toMatch(/1 of 1 ExternalSecret recovered.*a\/app and b\/app were still/s);
  });

  test('the all-clear names what began to fail between the resync and the last unseal', async () => {
    await start();
    world.startReplica('first');
    await sealAll([]);
    cluster.pointing = [];
    for (const name of replicas.slice(0, 2)) world.vault.unseal(name);
    await expect.poll(() => thread(world.messages[0])).toContain('No ExternalSecrets needed a resync');
    const denied = externalSecret('home/denied', ['home/denied#key'], { ready: failed() });
    cluster.add(denied);
    cluster.failed = [{ ...denied, group: 'denied', description: 'denied', bySeal: true, noSecret: false }];
    world.vault.unseal('vault-2');
    await saying('Vault has recovered');
    await expect.poll(() => says(world.messages[0])).toContain('home/denied was still failing');
    expect(says(world.messages[0])).not.toContain('needed a resync');
  });

  test('an earlier failure that now reports the seal is retried, but not counted', async () => {
    await start();
    const old = externalSecret('home/old', ['home/old#key'], { ready: failed(new Date(1_000)) });
    cluster.add(old);
    world.startReplica('first');
    await seenWell();
    await sealAll();
    cluster.failed = [
      { ...old, group: 'store', description: 'Vault is sealed', bySeal: true, noSecret: false },
    ];
    unsealAll();
    await saying('14 of 14');
    expect(cluster.asked.at(-1)).toMatch(/^home\/old /);
  });

  test('the store is revalidated, failed ExternalSecrets are synced, and the last entry reports the result', async () => {
    await start({ stableMs: 200 });
    world.startReplica('first');
    await sealAll();
    expect(cluster.looked).toEqual([]);
    unsealAll();
    await saying('14 of 14 ExternalSecrets recovered within ');
    expect(says(world.messages[0])).toMatch(
      /14 of 14 ExternalSecrets recovered within [\d.]+ m?s of Vault’s return\.$/m,
    );
    expect(cluster.looked).toHaveLength(1);
    expect(cluster.looked[0]).toMatch(/^ClusterSecretStore vault seal-1-\w+-1$/);
    expect(cluster.asked.map((each) => each.split(' ')[0] ?? '').toSorted()).toEqual(names.toSorted());
    expect(new Set(cluster.asked.map((each) => each.split(' ')[1])).size).toBe(1);
    await waitFor(
      () => thread(world.messages[0]).at(-1)?.startsWith('14 of 14') ?? false,
      'the proof',
      5_000,
    );
    await saying('Recovery took');
    expect(world.messages).toHaveLength(1);
  });

  test('an ExternalSecret with a generator is skipped, and the message says why', async () => {
    await start();
    world.startReplica('first');
    await sealAll(['media/plain']);
    const generated = [{ by: 'generator', name: 'Password/database' }] as const;
    cluster.add(externalSecret('media/forum', ['media/forum#key'], { ready: failed(), generated }));
    unsealAll();
    await saying('a sync would also replace its generated values');
    expect(cluster.marks).toEqual(['media/plain']);
  });

  test('the message shows the progress, and 16 are synced at a time', async () => {
    await start();
    world.startReplica('first');
    const many = Array.from({ length: 60 }, (_, index) => `media/app-${index}`);
    await sealAll(many);
    const gate = Promise.withResolvers<void>();
    cluster.gate = gate.promise;
    unsealAll();
    await saying('Resyncing 60 ExternalSecrets after the outage (0 Ready so far)');
    await waitFor(() => cluster.asked.length >= 16, 'the first to be asked', 5_000);
    expect(cluster.maxRunning).toBe(16);
    gate.resolve();
    await saying('60 of 60 ExternalSecrets recovered within ');
    expect(cluster.maxRunning).toBe(16);
    expect(cluster.asked).toHaveLength(60);
    // With one `Call`, Vault's standbys are checked only once.
    expect(cluster.syncCalls.size).toBe(1);
  });

  test('an ExternalSecret that recovers while it waits for its turn isn’t synced', async () => {
    await start();
    world.startReplica('first');
    await sealAll(Array.from({ length: 20 }, (_, index) => `media/app-${index + 10}`));
    const gate = Promise.withResolvers<void>();
    cluster.gate = gate.promise;
    unsealAll();
    await waitFor(() => cluster.asked.length >= 16, 'the first syncs', 5_000);
    cluster.add(externalSecret('media/app-29', ['media/app-29#key'], { ready: well }));
    gate.resolve();
    await saying('20 of 20 ExternalSecrets recovered within ');
    expect(cluster.marks).toHaveLength(19);
    expect(cluster.marks).not.toContain('media/app-29');
  });

  test('ExternalSecrets that still fail are listed with the reason, until they recover', async () => {
    await start();
    world.startReplica('first');
    await sealAll();
    const denied = { state: 'failed', reason: { code: 'sync-failed', cause: 'permission-denied' } } as const;
    cluster.outcomes.set('media/app-3', denied);
    unsealAll();
    await saying('13 of 14 ExternalSecrets recovered within ');
    expect(says(world.messages[0])).toContain('media/app-3: permission denied');
    expect(world.messages[0]?.cards.at(-1)?.actions?.[0]?.command.name).toBe('secret status');
    expect(world.messages[0]?.cards.at(-1)?.state).toBe('warning');
    expect(cluster.asked.filter((each) => each.startsWith('media/app-3 ')).length).toBeGreaterThanOrEqual(3);
    expect(cluster.asked.filter((each) => each.startsWith('media/app-2 '))).toHaveLength(1);
    cluster.add(externalSecret('media/app-3', ['media/app-3#key'], { ready: well }));
    await saying('14 of 14 ExternalSecrets recovered within ');
    expect(world.messages[0]?.cards.at(-1)?.state).toBe('success');
  });

  test('a message that is no longer updated doesn’t stay orange', async () => {
    await start({ stableMs: 200 });
    world.startReplica('first');
    await sealAll();
    cluster.outcomes.set('media/app-3', {
      state: 'failed',
      reason: { code: 'sync-failed', cause: 'path-missing' },
    });
    unsealAll();
    await saying('not everything synced again at once');
    expect(world.messages[0]?.cards.at(-1)?.state).toBe('info');
  });

  test('ExternalSecrets that failed long before are left alone', async () => {
    await start();
    world.startReplica('first');
    await seenWell();
    await sealAll(names.slice(1));
    cluster.add(externalSecret('media/app-0', ['x#y'], { ready: failed(new Date(Date.now() - 600_000)) }));
    unsealAll();
    await saying('13 of 13 ExternalSecrets recovered within ');
    expect(cluster.asked.some((each) => each.startsWith('media/app-0 '))).toBe(false);
  });

  test('earlier failures are also resynced if Vault was sealed when the bot started', async () => {
    await start();
    for (const name of replicas) world.vault.seal(name);
    cluster.fail(names, new Date(Date.now() - 600_000));
    world.startReplica('first');
    await saying('Vault is sealed');
    unsealAll();
    await saying('14 of 14 ExternalSecrets recovered within ');
    expect(cluster.looked).toHaveLength(1);
  });

  test('an ExternalSecret that recovers before the resync begins is counted, but not in the next incident', async () => {
    await start({ stableMs: 200 });
    for (const name of replicas) world.vault.seal(name);
    cluster.fail(names);
    world.startReplica('first');
    await saying('Vault is sealed');
    world.vault.unseal('vault-0');
    await waitFor(() => thread(world.messages[0]).join().includes('vault-0 was unsealed'), 'a reply', 10_000);
    cluster.add(externalSecret('media/app-0', ['media/app-0#key'], { ready: well }));
    unsealAll();
    await saying('Recovery took');
    expect(says(world.messages[0])).toContain('14 of 14 ExternalSecrets recovered within ');
    expect(cluster.asked).toHaveLength(13);

    for (const name of replicas) world.vault.seal(name);
    await waitFor(() => world.messages.length === 2, 'another alert', 10_000);
    unsealAll();
    await waitFor(() => says(world.messages[1]).includes('Recovery took'), 'its end', 10_000);
    expect(says(world.messages[1])).toContain('No ExternalSecrets needed a resync');
  });

  test('a deleted ExternalSecret does not count as Ready', async () => {
    await start();
    world.startReplica('first');
    await sealAll();
    const gate = Promise.withResolvers<void>();
    cluster.gate = gate.promise;
    unsealAll();
    await saying('Resyncing 14 ExternalSecrets after the outage (0 Ready so far)');
    cluster.external.delete('media/app-3');
    gate.resolve();
    await saying('13 of 13 ExternalSecrets recovered within ');
  });

  test('a store that can’t be revalidated is named and retried', async () => {
    await start();
    world.startReplica('first');
    await sealAll();
    cluster.fails.set('revalidateStore', fault('policy-not-enforced'));
    unsealAll();
    await saying('Not Ready yet: ClusterSecretStore vault (InvalidProviderConfig; not revalidated:');
    expect(cluster.asked).toEqual([]);
    cluster.fails.delete('revalidateStore');
    await saying('14 of 14 ExternalSecrets recovered within ');
  });

  test('the resync works without Slack', async () => {
    await start();
    world.startReplica('first');
    await sealAll();
    world.slackDown = true;
    unsealAll();
    await waitFor(() => cluster.asked.length === 14, 'all to be asked', 5_000);
    world.slackDown = false;
    await saying('14 of 14 ExternalSecrets recovered within ');
  });

  test('a freeze does not stop the resync, which writes no secret', async () => {
    await start();
    world.startReplica('first');
    const by = { id: 'U0ADA0001', name: 'ada', surface: 'slack' } as const;
    const freeze = { scope: everything, by, since: new Date().toISOString(), reason: 'trouble' };
    const call = { signal: timeoutSignal(5_000), requestId: 'r' };
    await new Freezes({ records: recordsIn(world.leases), clock: systemClock }).freeze(freeze, call);
    await sealAll();
    unsealAll();
    await saying('14 of 14 ExternalSecrets recovered within ');
  });

  test('nothing is synced if nothing failed', async () => {
    await start();
    world.startReplica('first');
    await sealAll([]);
    cluster.pointing = [];
    unsealAll();
    await saying('No ExternalSecrets needed a resync');
    expect([...cluster.looked, ...cluster.asked]).toEqual([]);
  });

  test('the message doesn’t mention a resync if Vault was always available', async () => {
    await start({ stableMs: 200 });
    world.startReplica('first');
    world.vault.seal('vault-1');
    await saying('vault-1 is sealed');
    world.vault.unseal('vault-1');
    await saying('Recovery took');
    expect(says(world.messages[0])).not.toMatch(
      /ExternalSecrets? (?:Ready|failed|needed a resync|recovered)|Resyncing/,
    );
  });
});

describe('a resync', () => {
  test('stops when Vault is sealed again, and starts again after the next unseal', async () => {
    await start();
    world.startReplica('first');
    await sealAll();
    const gate = Promise.withResolvers<void>();
    cluster.gate = gate.promise;
    unsealAll();
    await waitFor(() => cluster.asked.length === 14, 'all to be asked', 5_000);
    for (const name of replicas) world.vault.seal(name);
    await saying('Vault is sealed');
    gate.resolve();
    await waitFor(() => !says(world.messages[0]).includes('Syncing'), 'the healing to stop', 5_000);
    const first = new Set(cluster.asked.map((each) => each.split(' ')[1]));
    cluster.fail(names);
    unsealAll();
    await saying('14 of 14 ExternalSecrets recovered within ');
    const all = new Set(cluster.asked.map((each) => each.split(' ')[1]));
    expect(all.size).toBe(first.size + 1);
  });

  test('continues with the next leader, which repeats no request', async () => {
    await start({ leaseSeconds: 0.4 });
    const first = world.startReplica('first');
    await waitFor(() => world.leases.real.stored.get('leader')?.owner === 'first', 'first to lead', 5_000);
    world.startReplica('second');
    await sealAll();
    const gate = Promise.withResolvers<void>();
    cluster.gate = gate.promise;
    unsealAll();
    await waitFor(() => cluster.asked.length === 14, 'all to be asked', 5_000);
    const saved = () => JSON.stringify(world.leases.real.stored.get('incident-seals')) ?? '';
    await waitFor(() => saved().includes('media/app-13'), 'the healing to be saved', 5_000);
    // Five were synced when the first leader died.
    for (const name of names.slice(0, 5)) {
      const secret = cluster.external.get(name);
      if (secret !== undefined) cluster.add({ ...secret, ready: well });
    }
    world.kill(first);
    await waitFor(() => world.leases.real.stored.get('leader')?.owner === 'second', 'second to lead', 9_000);
    gate.resolve();
    await saying('14 of 14 ExternalSecrets recovered within ');
    const marks = new Set(cluster.asked.map((each) => each.split(' ')[1]));
    expect(marks.size).toBe(1);
    expect(cluster.looked).toHaveLength(1);
    for (const name of names.slice(0, 5)) {
      expect(cluster.asked.filter((each) => each.startsWith(`${name} `))).toHaveLength(1);
    }
    expect(world.messages).toHaveLength(1);
  });
});
