import { afterEach, describe, expect, test } from 'vitest';
import {
  appState,
  type FleetWorld,
  type FleetWorldOptions,
  sealVault,
  startFleetWorld,
} from '../../support/fleet-world.ts';
import { manifest, vaultStore } from '../../unit/adapters/cluster.ts';
import { ask, buttonsOf, pressAndSee, runAnyway } from './ask.ts';

let world: FleetWorld;

afterEach(() => world.close());

async function open(options: FleetWorldOptions = {}) {
  world = await startFleetWorld({
    timing: { progressDeadlineMs: 600_000 },
    limits: { rolloutSeconds: 2 },
    ...options,
  });
  const states = () => [appState(world.staging), appState(world.production)];
  return { states, before: states() };
}

/** The servers that received a change to a Deployment or an ExternalSecret, in order and without repeats. */
function changedServers() {
  const changes = world.transcript.filter(
    ({ method, url }) => method === 'PATCH' && url.includes('/namespaces/') && !url.includes('dryRun'),
  );
  return changes.map(({ server }) => server).filter((server, at, all) => server !== all[at - 1]);
}

describe('a path that both clusters read', () => {
  test('is written once, and finished in staging before production starts', async () => {
    const { states, before } = await open();
    const answer = await ask(world, '/secret rotate jellyfin api-key');
    expect(answer.state).toBe('success');
    expect(states()).toEqual(
      before.map(({ version }) => ({ version: version + 1, synced: true, restarts: 1 })),
    );
    expect(changedServers()).toEqual(['kubernetes-staging', 'kubernetes']);
  });

  test('stops at a stuck rollout in staging, and a sync finishes both', async () => {
    const { states } = await open();
    world.staging.kubernetes.faults.stuckRollouts.add('media/jellyfin');
    const stuck = await ask(world, '/secret rotate media/jellyfin api-key');
    expect(stuck.state).toBe('failure');
    expect(changedServers()).toEqual(['kubernetes-staging']);
    expect(stuck.text).toMatch(/^.*Deployment staging:media\/jellyfin is not ready/);
    expect(stuck.text).toContain('they may still pick up the new value at their next refresh');

    expect((await ask(world, '/secret sync media/jellyfin')).state).toBe('failure');
    expect(changedServers()).toEqual(['kubernetes-staging']);

    world.staging.kubernetes.faults.stuckRollouts.clear();
    const synced = await pressAndSee(world, stuck.entry, 'Sync');
    expect(synced.state).toBe('success');
    expect(states()).toMatchObject([{ synced: true }, { synced: true, restarts: 1 }]);
  });

  test('isn’t recorded as verified if staging crashes while production restarts', async () => {
    await open({ limits: { rolloutSeconds: 60 } });
    const { staging, production } = world;
    production.kubernetes.setBehavior('media/jellyfin', { terminationMs: Number.POSITIVE_INFINITY });
    const rotating = ask(world, '/secret rotate media/jellyfin api-key');
    await expect.poll(() => appState(production).restarts).toBe(1);
    staging.kubernetes.setBehavior('media/jellyfin', { crashes: 'always' });
    production.kubernetes.setBehavior('media/jellyfin', {});
    expect((await rotating).text).toContain('🔴 Deployment staging:media/jellyfin crashes');
    expect(world.vault.custom('media/jellyfin')['chatelaine-proven'] ?? '').not.toContain('v8');
  });

  test('is delivered only to the cluster that the target names', async () => {
    const { states } = await open();
    const named = await runAnyway(world, '/secret rotate staging:media/jellyfin api-key');
    expect(named.state).toBe('warning');
    expect(changedServers()).toEqual(['kubernetes-staging']);

    expect((await pressAndSee(world, named.entry, 'Sync')).state).toBe('success');
    expect(states()).toMatchObject([
      { synced: true, restarts: 1 },
      { synced: true, restarts: 1 },
    ]);
  });

  test('stays unverified after a stale read until every cluster has synced again', async () => {
    await open();
    world.vault.write('media/lagging', { 'api-key': 'first-value-0001' }, 'setup');
    for (const { kubernetes } of [world.staging, world.production]) {
      kubernetes.put({ ...vaultStore, metadata: { name: 'any-node' } });
      kubernetes.put(
        manifest('media/lagging', { secretStoreRef: { kind: 'ClusterSecretStore', name: 'any-node' } }),
      );
    }
    const status = async () =>
      (await world.say('/secret status media/lagging')).text.match(/lagging: Ready/g);
    await expect.poll(status).toHaveLength(2);
    world.vault.faults.standbyLag = 1;
    const rotated = await ask(world, '/secret rotate media/lagging api-key --location vault-only --confirm');
    expect(rotated.text).toContain('standby');
    world.vault.faults.standbyLag = 0;
    expect((await ask(world, '/secret sync staging:media/lagging')).state).toBe('warning');
    expect((await ask(world, '/secret sync media/lagging')).state).toBe('success');
  });

  test('is synced in one cluster, and the others are only checked', async () => {
    const { states } = await open();
    await runAnyway(world, '/secret rotate staging:media/jellyfin api-key');
    expect((await ask(world, '/secret sync staging:media/jellyfin')).state).toBe('warning');

    await ask(world, '/secret sync media/jellyfin');
    const synced = await ask(world, '/secret sync staging:media/jellyfin --restart');
    expect(synced.state, synced.text).toBe('success');
    expect(states()).toMatchObject([{ restarts: 2 }, { restarts: 1 }]);
  });
});

describe('a secret with its own value in each cluster', () => {
  test.each(['vault-per-cluster', 'mount-per-cluster'] as const)(
    'is rotated in turn with %s',
    async (shape) => {
      const { states, before } = await open({ shape });
      const answer = await ask(world, '/secret rotate media/jellyfin api-key');
      expect(answer.state).toBe('success');
      expect(states()).toEqual(
        before.map(({ version }) => ({ version: version + 1, synced: true, restarts: 1 })),
      );
      expect(changedServers()).toEqual(['kubernetes-staging', 'kubernetes']);
    },
  );

  test('follows the first cluster of each value, if the clusters that share one aren’t adjacent', async () => {
    await open({ clusters: 3 });
    const { kubernetes } = world.remotes[1];
    world.vault.write('media/own', { 'api-key': 'first' }, 'admin');
    const own = structuredClone(kubernetes.object('ExternalSecret', 'media', 'jellyfin'));
    own.spec.data = [{ secretKey: 'api-key', remoteRef: { key: 'media/own', property: 'api-key' } }];
    kubernetes.put(own);
    const status = async () => (await ask(world, '/secret status media/jellyfin')).text;
    for (const text of ['its own value', 'staging:media/jellyfin'])
      await expect.poll(status, { timeout: 30_000 }).toContain(text);
    const answer = await ask(world, '/secret rotate media/jellyfin api-key --location vault-only');
    expect(answer.state, answer.text).toBe('success');
    expect(changedServers()).toEqual(['kubernetes-staging', 'kubernetes', 'kubernetes-staging-2']);
  });

  test('keeps its value in production if staging fails', async () => {
    const { states, before } = await open({ shape: 'vault-per-cluster' });
    world.staging.kubernetes.faults.stuckRollouts.add('media/jellyfin');
    const stuck = await ask(world, '/secret rotate media/jellyfin api-key');
    expect(stuck.state).toBe('failure');
    expect(states()[1]).toEqual(before[1]);

    expect((await pressAndSee(world, stuck.entry, 'Rotate in production')).state).toBe('success');
    expect(states()[1]).toMatchObject({ version: before[1].version + 1, synced: true });
  });

  test('is restarted in no cluster with --no-restart', async () => {
    const { states, before } = await open({ shape: 'vault-per-cluster' });
    await ask(world, '/secret rotate media/jellyfin api-key --no-restart --confirm');
    expect(states()).toMatchObject(
      before.map(({ version }) => ({ version: version + 1, synced: true, restarts: 0 })),
    );
  });

  test('is not rotated anywhere if a later Vault is sealed', async () => {
    const { before } = await open({ shape: 'vault-per-cluster' });
    sealVault(world.production.vault);
    const answer = await ask(world, '/secret rotate media/jellyfin api-key', { about: 'not rotated' });
    expect(answer.text).toContain('production:media/jellyfin');
    expect(appState(world.staging)).toEqual(before[0]);
  });

  test('gets a button for each cluster from a command that takes one value', async () => {
    await open({ shape: 'vault-per-cluster' });
    const answer = await ask(world, '/secret set media/jellyfin api-key');
    expect(buttonsOf(answer.entry).map(({ text }) => text.text)).toEqual([
      'staging:media/jellyfin',
      'production:media/jellyfin',
      'Cancel',
    ]);
  });
});
