/** Faults and configuration mistakes in one of several clusters. Each gets a message that names the cluster. */

import { describe, expect, it, onTestFinished } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import { fastClock } from '../../support/fast-clock.ts';
import {
  appState,
  type FleetWorld,
  type FleetWorldOptions,
  sealVault,
  startFleetWorld,
  unsealVault,
} from '../../support/fleet-world.ts';
import { waitFor } from '../../support/until.ts';
import { type Answered, ask, nextCard, runAnyway } from './ask.ts';
import { assertReadable } from './faulty.ts';

const rotate = '/secret rotate media/jellyfin api-key';

const patiently = { timeout: 30_000, interval: 500 };

const untouched = { restarts: 0 };

const delivered = { synced: true, restarts: 1 };

async function start(options: FleetWorldOptions = {}): Promise<FleetWorld> {
  const world = await startFleetWorld({
    ...options,
    timing: { storeRetryMs: 100, backoffMs: 100, progressDeadlineMs: 400 },
    // This shortens the bot's pauses between attempts to reconnect.
    clock: fastClock(15),
    configuration: { operations: { leaseSeconds: 60 } },
    limits: { syncSeconds: 20, rolloutSeconds: 20, ...options.limits },
  });
  onTestFinished(() => world.close());
  await untilSucceeds(world, '/secret uses staging:media/jellyfin');
  return world;
}

/** Starts a world in which `act` runs when the bot's write of a new version reaches Vault. */
async function startWithTrap(
  act: (world: FleetWorld) => void,
  options: FleetWorldOptions = {},
): Promise<FleetWorld> {
  let isArmed = true;
  const gate = (moment: string, { method, url }: Received): void => {
    if (!isArmed || moment !== 'done' || method !== 'PATCH' || !url.includes('/data/')) return;
    isArmed = false;
    act(world);
  };
  const world: FleetWorld = await start({ ...options, gate });
  return world;
}

/** Repeats a command until the bot has noticed that a cluster is back. */
async function untilSucceeds(world: FleetWorld, line: string): Promise<void> {
  await expect.poll(async () => (await ask(world, line)).state, patiently).toMatch(/success|info/);
}

function expectProblem(card: Answered, ...patterns: readonly (RegExp | string)[]): void {
  expect(card.state, card.text).toMatch(/warning|failure/);
  for (const pattern of patterns) expect(card.text).toMatch(pattern);
  assertReadable(card);
}

async function restart(world: FleetWorld, configuration: object): Promise<void> {
  const bot = await world.restart(configuration);
  await waitFor(() => bot.problems().length === 0, 'the bot to be ready', 30_000);
}

/** Checks that `/secret sync` brings the newest version to the workloads of both clusters. */
async function expectSyncToFinish(world: FleetWorld): Promise<void> {
  await untilSucceeds(world, '/secret sync media/jellyfin');
  expect([appState(world.staging), appState(world.production)]).toMatchObject([delivered, delivered]);
}

describe('a token that staging rejects', () => {
  it('is reported when it is wrong from the start, and the bot still starts', async () => {
    const world = await start();
    const [staging, production] = world.clusterEntries;
    const { kubernetes } = world.configuration as { readonly kubernetes: { readonly tokenFile: string } };
    await restart(world, { clusters: [{ ...staging, tokenFile: kubernetes.tokenFile }, production] });
    expectProblem(
      await ask(world, '/secret rotate staging:media/jellyfin api-key --confirm'),
      'In cluster staging, the bot can’t load Kubernetes resources, because the API server rejected the bot’s token',
    );
    expect(appState(world.staging)).toMatchObject({ version: 7, ...untouched });
    expectProblem(await ask(world, '/secret status media/jellyfin'), 'staging');

    expectProblem(await ask(world, rotate), 'staging must be updated before production', 'token');
    expect(appState(world.production)).toMatchObject({ version: 7, ...untouched });
    expectProblem(await runAnyway(world, '/secret rotate production:media/jellyfin api-key'), 'staging');
    expect(appState(world.production)).toMatchObject({ version: 8, restarts: 1 });
  });

  it('is reported when it expires during a rotation, and a new token needs no restart', async () => {
    const world = await startWithTrap(({ staging }) => staging.expireToken());
    expectProblem(await ask(world, rotate), 'staging', /token/, '/secret sync');
    expect(appState(world.production)).toMatchObject(untouched);
    world.staging.renewToken();
    await expectSyncToFinish(world);
  });
});

describe('a cluster that goes away during a rotation', () => {
  it.each(['refused', 'silent'] as const)('stops the rollout, and a sync finishes it: %s', async (outage) => {
    const world = await startWithTrap(({ staging }) => staging.link.cut(outage), {
      limits: { syncSeconds: 3 },
    });
    expectProblem(await ask(world, rotate), 'staging', 'production', '/secret sync');
    expect(appState(world.production)).toMatchObject({ version: 8, ...untouched });
    await world.staging.link.restore();
    await expectSyncToFinish(world);
  });
});

describe('a rollout that is stuck in staging', () => {
  it.each(['shared-vault', 'vault-per-cluster', 'mount-per-cluster'] as const)(
    'leaves production untouched: %s',
    async (shape) => {
      const world = await start({ shape });
      world.staging.kubernetes.faults.stuckRollouts.add('media/jellyfin');
      expectProblem(await ask(world, rotate), 'staging:media/jellyfin', 'production');
      const version = shape === 'shared-vault' ? 8 : 7;
      expect(appState(world.production)).toMatchObject({ version, ...untouched });
    },
  );
});

describe('two entries that are the same cluster', () => {
  it('are reported with both names, and the workload is not restarted twice', async () => {
    const world = await start();
    const [staging, production] = world.clusterEntries;
    // The URLs differ, so only the API server can tell.
    const twin = { ...staging, name: 'preview', server: world.staging.kubernetes.url };
    await restart(world, { clusters: [staging, twin, production] });
    await untilSucceeds(world, '/secret uses staging:media/jellyfin');
    const status = async (): Promise<string> =>
      (await ask(world, '/secret status preview:media/jellyfin')).text;
    await expect
      .poll(status, patiently)
      .toContain('configured API server is already used for cluster staging, so preview is ignored');
    expectProblem(
      await ask(world, rotate),
      'configured API server is already used for cluster staging, so preview is ignored',
    );
    expect(appState(world.staging)).toMatchObject({ version: 7, ...untouched });
    await runAnyway(world, '/secret rotate staging:media/jellyfin api-key');
    expect(appState(world.staging)).toMatchObject(delivered);
  });
});

describe('a cluster that lacks', () => {
  it('External Secrets is reported', async () => {
    const world = await start();
    // With Vault Secrets Operator installed, the bot would soon name that instead.
    for (const group of ['external-secrets.io', 'secrets.hashicorp.com'])
      world.staging.kubernetes.faults.missingGroups.add(group);
    await restart(world, {});
    const status = async (): Promise<string> =>
      (await ask(world, '/secret status staging:media/jellyfin')).text;
    await expect.poll(status, patiently).toMatch(/In cluster staging, .*External Secrets is not installed/);
  });

  it('the admission policy gets no write, and neither does its shared path', async () => {
    const world = await start();
    const { faults } = world.staging.kubernetes;
    faults.noAdmissionPolicy = true;
    await restart(world, {});
    await untilSucceeds(world, '/secret status staging:media/jellyfin');
    expectProblem(await ask(world, rotate), 'staging', 'admission policy');
    const writes = world.transcript.filter(
      ({ server, method, url }) =>
        server === 'kubernetes-staging' && method === 'PATCH' && !url.includes('dryRun'),
    );
    expect(writes).toEqual([]);
    expect(appState(world.production)).toMatchObject({ version: 7, ...untouched });
    faults.noAdmissionPolicy = false;
    await untilSucceeds(world, rotate);
    expect([appState(world.staging), appState(world.production)]).toMatchObject([delivered, delivered]);
  });
});

describe('one sealed Vault', () => {
  it('stops the rotation at its cluster, and the other Vault keeps working', async () => {
    const world = await start({ shape: 'vault-per-cluster' });
    sealVault(world.staging.vault);
    expectProblem(await ask(world, rotate), 'staging', 'sealed');
    expect(appState(world.production)).toMatchObject({ version: 7, ...untouched });
    expect((await ask(world, '/secret rotate production:media/jellyfin api-key --confirm')).state).toBe(
      'success',
    );
    unsealVault(world.staging.vault);
    await untilSucceeds(world, '/secret rotate staging:media/jellyfin api-key --confirm');
    expect([appState(world.staging), appState(world.production)]).toMatchObject([delivered, delivered]);
  });
});

describe('a cluster that is removed from the configuration during a rotation', () => {
  it.each(['shared-vault', 'vault-per-cluster'] as const)('is named in the result: %s', async (shape) => {
    const world = await start({ shape });
    const { kubernetes } = world.staging;
    kubernetes.faults.frozenExternalSecrets.add('media/jellyfin');
    const result = nextCard(world, { about: 'staging' });
    void ask(world, rotate).catch(() => undefined);
    const isAskedToSync = (): boolean =>
      kubernetes.object('ExternalSecret', 'media', 'jellyfin')?.metadata.annotations?.['force-sync'] !==
      undefined;
    await waitFor(isAskedToSync, 'the sync in staging', 30_000);
    await restart(world, { clusters: world.clusterEntries.slice(1), vaults: [] });
    expectProblem(
      await result('the resumed rotation'),
      /section was removed from the configuration while this operation was running in clusters? staging/,
    );
    const locks = (): readonly string[] =>
      world.kubernetes
        .objects('Lease')
        .flatMap(({ metadata: { name } }) => (name.startsWith('lock-') ? name : []));
    await expect.poll(locks).toEqual([]);
    await untilSucceeds(world, '/secret sync media/jellyfin');
    expect(appState(world.production)).toMatchObject({
      synced: true,
      restarts: shape === 'shared-vault' ? 1 : 0,
    });
  });
});

describe('a cluster that does not respond', () => {
  /** The requests that staging was sent, other than those that fill the cache. */
  const requestsTo = ({ staging }: FleetWorld): readonly string[] =>
    (staging.link.dropped().match(/^[A-Z]+ \/\S*/gm) ?? []).filter((line) => !line.includes('watch='));

  it('gets no request from commands for another cluster’s Vault', async () => {
    const world = await start({ shape: 'vault-per-cluster' });
    world.staging.link.cut('silent');
    for (const line of [
      '/secret rotate production:media/jellyfin api-key --confirm',
      '/secret rotate media/prowlarr',
      '/secret sync production:media/sonarr',
      '/secret status production:media/jellyfin',
      '/secret uses production:media/jellyfin',
      '/secret history home/homarr',
      '/secret freeze production:network --reason maintenance',
    ]) {
      const card = await ask(world, line);
      expect(card.state, card.text).toMatch(/success|info/);
      expect(requestsTo(world), line).toEqual([]);
    }
  });

  it('is reported but not waited for, once the bot knows that it is unreachable', async () => {
    const world = await start();
    const { link } = world.staging;
    link.cut('refused');
    const status = async (): Promise<string> => (await ask(world, '/secret status media/prowlarr')).text;
    await expect.poll(status, patiently).toContain('has no current data from cluster staging');
    // Accept connections again, only to see what the bot sends.
    const restored = link.restore();
    link.cut('silent');
    await restored;
    expectProblem(
      await ask(world, '/secret rotate media/prowlarr'),
      'has no current data',
      'cluster staging',
    );
    for (const line of ['/secret list', '/secret status media/prowlarr', '/secret uses media/prowlarr'])
      expect((await ask(world, line)).text).toContain('cluster staging');
    expect(requestsTo(world)).toEqual([]);
  });
});
