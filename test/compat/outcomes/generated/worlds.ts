/* Starts the worlds in which generated sequences run. */
import { setTimeout } from 'node:timers/promises';
import { startAppLogins } from '../../../../playground/app-logins.ts';
import { gitHostSeed, otherClusterFiles } from '../../../../playground/git-host/seed.ts';
import { homelabs } from '../../../../playground/homelabs.ts';
import { backupsIssuer } from '../../../../playground/issuers/backups.ts';
import { startGarageStandIn } from '../../../../playground/issuers/garage.ts';
import { homelab } from '../../../../playground/vault/seed.ts';
import { startWorld, type World, type WorldOptions } from '../../../../playground/world.ts';
import { addDatabaseApps } from '../../support/apps.ts';
import { eventually, quickServers } from '../../support/installation.ts';
import { configurationWith } from '../world.ts';
import { addedExternalSecrets, addedObjects, addedVaultSeed } from './added-apps.ts';
import { type Build, workerOf } from './builds.ts';
import type { WorldName } from './subjects.ts';

export async function startNamedWorld(name: WorldName, build: Build): Promise<World> {
  if (name !== 'flux+worker') return startHomelab(name);
  const [logins, garage] = await Promise.all([startAppLogins(), startGarageStandIn()]);
  const world = await startHomelab('flux', {
    runWorker: workerOf(build),
    issuers: [backupsIssuer(garage)],
    checks: [
      logins.checkOf('media/jellyfin', 'media/jellyfin', 'api-key'),
      // Its path starts with the mount's name, as in a `vault kv` command.
      logins.checkOf('media/radarr', 'kv/radarr', 'RADARR_API_KEY'),
      logins.checkOf('forum/forum', 'kv/forum', 'API_TOKEN'),
      logins.checkOf('finance/ledger', 'finance/ledger', 'BANK_TOKEN'),
      logins.checkOf('observability/grafana', 'observability/grafana', 'admin-password'),
    ],
  });
  logins.serve(world.kubernetes);
  // Grafana reads its admin password only at its first start.
  logins.keepValues('observability/grafana', true);
  return {
    ...world,
    close: async () => void (await Promise.all([world, logins, garage].map((each) => each.close()))),
  };
}

async function startHomelab(deployer: 'flux' | 'argocd', options: WorldOptions = {}): Promise<World> {
  const { files, objects } = homelabs[deployer];
  // With Argo CD, the added apps were applied by hand.
  const addedFiles = deployer === 'flux' && otherClusterFiles('kubernetes/apps', addedExternalSecrets);
  const world = await startWorld({
    ...quickServers,
    ...options,
    deployer,
    vaultSeed: [...homelab, ...addedVaultSeed],
    gitSeed: { ...gitHostSeed, files: { ...files(), ...addedFiles } },
    seed: { objects: [...objects(`https://github.com/${gitHostSeed.repository}`), ...addedObjects()] },
    configuration: configurationWith(true, { syncSeconds: 20, rolloutSeconds: 20 }),
  });
  await addDatabaseApps(world);
  await settle(world);
  // The first pods started together with their Secrets, so the bot couldn't tell which values they have.
  for (const { metadata } of world.kubernetes.objects('Pod'))
    if (metadata.ownerReferences?.some(({ kind }) => kind !== 'Job'))
      world.kubernetes.remove('Pod', metadata.namespace, metadata.name);
  await settle(world);
  return world;
}

/** Waits until the controllers are idle and the next second has begun, because Kubernetes times are in whole seconds. */
export async function settle({ kubernetes }: World): Promise<void> {
  await eventually('the cluster to settle', () => kubernetes.settled(200));
  await setTimeout(1020 - (Date.now() % 1000));
}
