import { describe, expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import { startClustersWorld } from '../../../../playground/clusters/world.ts';
import { startNetworkLink } from '../../../../playground/network-link.ts';
import { connectFleet } from '../../../../src/app/connect/fleet.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';
import { call, manifest, until, vaultStore } from '../../adapters/cluster.ts';

const main = { vault: 'vault', mount: 'kv' };

async function startWorld(options = {}) {
  const received = [];
  const world = await startClustersWorld({ ...options, record: (each) => received.push(each) });
  onTestFinished(() => world.close());
  return { ...world, received, staging: world.remotes[0] };
}

async function connect(world, sections = {}) {
  const loaded = readConfiguration(stringify({ ...world.configuration, ...sections }), 'chatelaine.yaml', {
    env: {},
    readFile: () => '',
    terminal: true,
  });
  const fleet = await connectFleet({ loaded, clock: systemClock, log: silentLog, version: '1.2.3' });
  onTestFinished(() => fleet.close());
  fleet.start();
  await fleet.home.ready(call().signal);
  return fleet;
}

function withStaging(world, changes) {
  const [staging, production] = world.clusterEntries;
  return { clusters: [{ ...staging, ...changes }, production] };
}

/** A second URL for a server. */
async function aliasOf(url) {
  const link = await startNetworkLink(Number(new URL(url).port));
  onTestFinished(() => link.close());
  return `http://127.0.0.1:${link.port}`;
}

const problemsOf = (fleet) => fleet.clusterOf('staging', main).cluster.health().problems.join('; ');

test('the mounts of one Vault share a login and each cluster’s informers', async () => {
  const world = await startWorld({ shape: 'mount-per-cluster' });
  world.received.length = 0;
  const fleet = await connect(world);
  const other = { vault: 'vault', mount: 'staging' };
  await fleet.clusterOf('staging', other).ready(call().signal);
  const readers = (mount) => fleet.clusterOf('staging', mount).secretSync.readersOf('media/jellyfin');
  expect([readers(main).length, readers(other).length]).toEqual([0, 1]);
  await Promise.all(
    [main, other].map((mount) => fleet.vaultOf(mount).vault.metadata('media/jellyfin', call())),
  );
  const paths = (server) =>
    world.received.filter((each) => each.server.startsWith(server)).map(({ url }) => url);
  expect(paths('kubernetes-staging').filter((url) => url.includes('/externalsecrets?limit'))).toHaveLength(1);
  expect(paths('vault').filter((url) => url.endsWith('/login'))).toHaveLength(1);
  expect([main, other].map((mount) => fleet.vaultOf(mount).vault.identity)).toEqual(['|kv', '|staging']);
});

test('a store of another configured Vault is not a possible reader, but one of an unknown Vault is', async () => {
  const world = await startWorld({ shape: 'vault-per-cluster' });
  const [entry] = world.configuration.vaults;
  for (const [name, server] of [
    ['known', entry.address],
    ['unknown', 'https://vault.example.org'],
  ]) {
    const provider = { vault: { ...vaultStore.spec.provider.vault, server } };
    world.kubernetes.put({ ...vaultStore, metadata: { name }, spec: { provider } });
    const data = [{ secretKey: 'key', remoteRef: { key: 'media/elsewhere', property: 'key' } }];
    world.kubernetes.put(
      manifest(`media/${name}`, { secretStoreRef: { kind: 'ClusterSecretStore', name }, data }),
    );
  }
  const fleet = await connect(world, {
    vaults: [{ ...entry, knownAs: [] }],
    clusters: [
      world.clusterEntries[0],
      { name: 'production', local: true, vaults: ['production', 'staging'] },
    ],
  });
  const { secretSync } = fleet.home;
  const names = (readers) => readers.map(({ name }) => name);
  expect(names(secretSync.foreignReadersOf({ path: 'media/elsewhere' }))).toEqual(['unknown']);
  expect(names(secretSync.possibleReadersOf('media/elsewhere'))).toEqual(['unknown']);
  const staging = { vault: 'staging', mount: 'kv' };
  expect(names(fleet.clusterOf('production', staging).secretSync.readersOf('media/elsewhere'))).toEqual([
    'known',
  ]);
  expect(fleet.vaultOf(staging).vault.identity).toBe('staging:|kv');
});

describe('the bot’s own cluster keeps working if a remote cluster', () => {
  test.for([
    ['has no token file', { tokenFile: '/missing/token' }, 'credentials can’t be read (ENOENT)'],
    [
      'has no kubeconfig',
      { server: undefined, tokenFile: undefined, kubeconfig: '/missing/kubeconfig' },
      'can’t read the kubeconfig',
    ],
    ['is too large', { maxObjects: 1 }, 'than the bot is configured to cache (1)'],
  ])('%s', async ([, changes, expected]) => {
    const world = await startWorld();
    const fleet = await connect(world, withStaging(world, changes));
    await until(() => problemsOf(fleet).includes(expected), expected);
    expect(() => fleet.clusterOf('staging', main).secretSync.readersOf('media/jellyfin')).toThrow(expected);
    expect(fleet.home.secretSync.readersOf('media/jellyfin')).not.toEqual([]);
  });

  test('grows past its limit', async () => {
    const world = await startWorld();
    const fleet = await connect(world, withStaging(world, { maxObjects: 20 }));
    await fleet.clusterOf('staging', main).ready(call().signal);
    for (let at = 0; at < 20; at++) world.staging.kubernetes.put(manifest(`media/extra-${at}`));
    await until(
      () => problemsOf(fleet).includes('more externalsecrets than the bot is configured to cache (20)'),
      'the limit',
    );
    expect(fleet.home.cluster.health()).toMatchObject({ ready: true, problems: [] });
  });

  test('goes down', async () => {
    const world = await startWorld();
    const fleet = await connect(world);
    const staging = fleet.clusterOf('staging', main);
    await staging.ready(call().signal);
    expect(staging.cluster.health().isDown).toBeUndefined();
    world.staging.link.cut('refused');
    await expect.poll(() => staging.cluster.health().isDown).toBe(true);
    expect(fleet.home.cluster.health()).toMatchObject({ ready: true, problems: [] });
  });

  test('turns out to be the same cluster', async () => {
    const world = await startWorld();
    const { server, tokenFile } = world.configuration.kubernetes;
    const fleet = await connect(world, withStaging(world, { server: await aliasOf(server), tokenFile }));
    const staging = fleet.clusterOf('staging', main);
    const expected =
      'the configured API server is already used for cluster production, so staging is ignored';
    await until(() => problemsOf(fleet) === expected, expected);
    await expect(staging.ready(call().signal)).rejects.toThrow(expected);
    await expect(staging.schemaOf('ExternalSecret', call())).rejects.toThrow(expected);
    expect(fleet.home.cluster.health()).toMatchObject({ ready: true, problems: [] });
  });
});

test('a second entry for the same Vault is refused, with both names', async () => {
  const world = await startWorld({ shape: 'vault-per-cluster' });
  const [entry] = world.configuration.vaults;
  const fleet = await connect(world, { vaults: [{ ...entry, address: await aliasOf(world.vault.url) }] });
  await expect(
    fleet.vaultOf({ vault: 'staging', mount: 'kv' }).vault.metadata('media/jellyfin', call()),
  ).rejects.toThrow('“staging” and “production” are the same server');
  expect(await fleet.main.vault.metadata('media/jellyfin', call())).toBeDefined();
  const clone = { ...entry, address: await aliasOf(world.vault.url), skipDuplicateCheck: true };
  const allowed = await connect(world, { vaults: [clone] });
  await expect(allowed.assertUniqueVault('staging', call().signal)).resolves.toBeUndefined();
});
