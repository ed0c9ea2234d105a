/**
 * Runs the whole bot against several mock clusters. `staging` is remote, and `production` is the bot's own.
 *
 * Both clusters have `media/jellyfin` and `media/radarr` (restarted by Reloader). Only staging has `media/preview`,
 * and only production has the rest of the homelab, including `home/homarr`, which also reads the jellyfin path.
 */

import { expect } from 'vitest';
import type { RemoteCluster } from '../../playground/clusters/remote-cluster.ts';
import {
  type ClustersOptions,
  type ClustersWorld,
  startClustersWorld,
} from '../../playground/clusters/world.ts';
import type { VaultStandIn } from '../../playground/vault/stand-in.ts';
import { type BotWorld, type BotWorldOptions, startBotWith } from './bot-world.ts';
import { until } from './until.ts';

/** A cluster, with the Vault and the mount that it reads. */
export type MockCluster = Pick<RemoteCluster, 'name' | 'kubernetes' | 'vault' | 'mount'>;

/**
 * The faults:
 * - cut a cluster off: `staging.link.cut('refused')` or `cut('silent')`, then `await staging.link.restore()`
 * - expire its token: `staging.expireToken()`, then `staging.renewToken()`
 * - remove its admission policy: `staging.kubernetes.faults.noAdmissionPolicy = true`
 * - stall a rollout: `staging.kubernetes.faults.stuckRollouts.add('media/jellyfin')`
 * - seal one Vault: `sealVault(staging.vault)`, then `unsealVault(staging.vault)`
 * - change the configuration: `await world.restart({ clusters: world.clusterEntries.slice(1) })`
 */
export interface FleetWorld extends BotWorld, ClustersWorld {
  readonly staging: RemoteCluster;
  readonly production: MockCluster;
}

export type FleetWorldOptions = BotWorldOptions & ClustersOptions;

/** Starts the mock servers and the bot. The transcript calls staging's servers `kubernetes-staging` and `vault-staging`. */
export async function startFleetWorld(options: FleetWorldOptions = {}): Promise<FleetWorld> {
  const world = await startBotWith(startClustersWorld, options);
  return Object.assign(world, clustersOf(world));
}

/** Returns the first and the last cluster of a world. */
export function clustersOf(world: ClustersWorld): Pick<FleetWorld, 'staging' | 'production'> {
  const { kubernetes, vault, remotes } = world;
  const [staging] = remotes;
  if (staging === undefined) throw new Error('a fleet needs at least two clusters');
  return { staging, production: { name: 'production', kubernetes, vault, mount: 'kv' } };
}

/** Waits until the bot is ready, and its cache shows `media/jellyfin` with its age in both clusters. */
export async function untilLoaded(world: FleetWorld): Promise<void> {
  await until('the bot to be ready', () => world.bot.problems().length === 0);
  const list = async () => (await world.say('/secret list media')).text;
  for (const cluster of ['staging', 'production'])
    await expect.poll(list, { timeout: 30_000 }).toMatch(new RegExp(`${cluster}:media/jellyfin\\W+\\d+d`));
}

export function sealVault(vault: VaultStandIn): void {
  for (const { name } of vault.replicas) vault.seal(name);
}

export function unsealVault(vault: VaultStandIn): void {
  for (const { name } of vault.replicas) vault.unseal(name);
}

/** The state of an app in `media` whose secret has the key `api-key`. */
export interface AppState {
  /** The newest version of its path in the cluster's Vault. */
  readonly version: number | undefined;
  /** Whether its Secret has the value of that version. */
  readonly synced: boolean;
  /** How often its Deployment has been restarted. */
  readonly restarts: number;
}

export function appState({ kubernetes, vault, mount }: MockCluster, app = 'jellyfin'): AppState {
  const newest = vault.mount(mount).read(`media/${app}`);
  const value = kubernetes.secretValue('media', `${app}-secret`, 'api-key');
  return {
    version: newest?.version,
    synced: value !== undefined && value === newest?.data['api-key'],
    restarts: (kubernetes.object('Deployment', 'media', app)?.metadata.generation ?? 1) - 1,
  };
}
