/* Starts the worlds in which generated sequences run. */
import { setTimeout } from 'node:timers/promises';
import { startAppLogins } from '../../../../../playground/app-logins.ts';
import { gitHostSeed, otherClusterFiles } from '../../../../../playground/git-host/seed.ts';
import { homelabs } from '../../../../../playground/homelabs.ts';
import { backupsIssuer } from '../../../../../playground/issuers/backups.ts';
import { startGarageStandIn } from '../../../../../playground/issuers/garage.ts';
import type { Manifest } from '../../../../../playground/kubernetes/api/kube-object.ts';
import { homelab, type VaultSeed } from '../../../../../playground/vault/seed.ts';
import { startWorld, type World, type WorldOptions } from '../../../../../playground/world.ts';
import { addDatabaseApps } from '../../support/apps.ts';
import { eventually, quickServers } from '../../support/installation.ts';
import { configurationWith } from '../world.ts';
import { addedExternalSecrets, addedObjects, addedVaultSeed } from './added-apps.ts';
import { type Build, workerOf } from './builds.ts';
import { checkableObjects, checkableVaultSeed } from './fixed/checkable-apps.ts';
import { keyKindsObjects, keyKindsVaultSeed } from './fixed/key-kinds.ts';
import type { worldNames } from './subjects.ts';

/** Only fixed sequences use the last two. */
export type WorldName = (typeof worldNames)[number] | 'key-kinds' | 'before-init';

const configuration = configurationWith(true, { syncSeconds: 20, rolloutSeconds: 20 });

const repositoryUrl = `https://github.com/${gitHostSeed.repository}`;

export async function startNamedWorld(name: WorldName, build: Build): Promise<World> {
  if (name === 'key-kinds') return startFluxWith(keyKindsVaultSeed, keyKindsObjects);
  if (name === 'before-init') return startFluxWith(checkableVaultSeed, checkableObjects);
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
    seed: { objects: [...objects(repositoryUrl), ...addedObjects()] },
    configuration,
  });
  await addDatabaseApps(world);
  return restartPods(world);
}

async function startFluxWith(secrets: VaultSeed, added: readonly Manifest[]): Promise<World> {
  const seed = { objects: [...homelabs.flux.objects(repositoryUrl), ...added] };
  return restartPods(
    await startWorld({ ...quickServers, vaultSeed: [...homelab, ...secrets], seed, configuration }),
  );
}

/** The first pods started together with their Secrets, so the bot couldn't tell which values they have. */
async function restartPods(world: World): Promise<World> {
  await settle(world);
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
