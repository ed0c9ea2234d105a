/** Sets up the playground's default environment, in which every server is a mock. */

import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { utcDate } from '../src/core/expiry-date.ts';
import { dayMs } from '../src/core/time.ts';
import { startAppLogins } from './app-logins.ts';
import { remoteSwitches } from './clusters/page.ts';
import { type ClustersOptions, type ClustersWorld, startClustersWorld } from './clusters/world.ts';
import { argoCdConfiguration, grants, pageOnLoopback, playgroundLimits } from './configuration.ts';
import { standInHost } from './git-host/stand-in-website.ts';
import { backupsIssuer } from './issuers/backups.ts';
import { startGarageStandIn } from './issuers/garage.ts';
import { garagePanel, garageSwitches } from './issuers/page.ts';
import { type JsonObject, type Manifest, valueAt } from './kubernetes/api/kube-object.ts';
import { argoCdSwitches } from './kubernetes/argo-cd/page.ts';
import { homelabNetwork } from './kubernetes/network.ts';
import { newAppSwitch } from './new-app.ts';
import type { Scene } from './scene.ts';
import { panelsOf } from './stand-in-panels.ts';
import { createSwitch, switchesOf } from './stand-in-switches.ts';
import { homelab, type VaultSeed } from './vault/seed.ts';
import { startWorld, type World } from './world.ts';

const checkedApp = 'media/sonarr';

const backupsGrant = {
  to: ['media-team'],
  may: ['read', 'rotate', 'set', 'sync', 'policy'],
  namespaces: ['storage'],
  paths: ['storage/**'],
};

/** Gives the list and the to-do list something to show: one rotation is overdue, and one token expires. */
function homelabWithDates(now: number): VaultSeed {
  const dates: Readonly<Record<string, Readonly<Record<string, string>>>> = {
    'home/homarr': { 'chatelaine-every': 'secret-key=14d' },
    'media/jellyfin': { 'chatelaine-every': 'api-key=90d' },
    'media/plex': { 'chatelaine-values': `claim-token=1-1|expires:${utcDate(now + 9 * dayMs)}` },
  };
  return homelab.map((each) => ({ ...each, custom: { ...each.custom, ...dates[each.path] } }));
}

/** Starts all the mocks. Unlike `--real`, this needs no server binaries. */
export async function openStandInScene(options: ClustersOptions): Promise<Scene & Pick<World, 'kubernetes'>> {
  const start = (options.clusters ?? 1) > 1 ? startClustersWorld : startWorld;
  const forDeployer = options.deployer === 'argocd' ? argoCdConfiguration : {};
  const garage = await startGarageStandIn();
  const logins = await startAppLogins();
  const world: World & Partial<ClustersWorld> = await start({
    vaultSeed: homelabWithDates(Date.now()),
    issuers: [backupsIssuer(garage, { lifetime: '90d' })],
    checks: [logins.checkOf(checkedApp, 'sonarr', 'SONARR_API_KEY', 'sonarr')],
    ...options,
    configuration: {
      limits: playgroundLimits,
      ...(await pageOnLoopback()),
      ...forDeployer,
      grants: [...grants, backupsGrant].map((grant) =>
        start === startWorld ? grant : { ...grant, clusters: ['*'] },
      ),
      ...options.configuration,
    },
  });
  logins.serve(world.kubernetes);
  for (const each of homelabNetwork) world.kubernetes.put(each);
  const kubeconfig = join(dirname(world.config), 'admin-kubeconfig');
  await writeFile(kubeconfig, world.kubernetes.kubeconfig(world.kubernetes.adminToken), { mode: 0o600 });
  await addLoginsInTurn(world);
  // wallabag alternates between two database logins, a and b. Write the metadata that the bot would record after a
  // first `/secret sync home/wallabag --restart`: it has verified that every workload uses login a.
  const lastRotation = world.vault.database.credentials('wallabag-a')?.['last_vault_rotation'];
  const known = ['a', '7f3a9c2e', new Date().toISOString(), lastRotation, 'proven'].join('|');
  await setActiveUser(world, 'a', 'home/wallabag', { 'chatelaine-login': known });
  const { slack, gitHost, config, env, remotes = [] } = world;
  return {
    slack,
    kubernetes: world.kubernetes,
    git: standInHost(gitHost),
    config,
    env,
    kubeconfig,
    panels: panelsOf(world, remotes, [garagePanel(garage)]),
    switches: [
      newAppSwitch(world),
      ...remotes.flatMap(remoteSwitches),
      ...argoCdSwitches(world.kubernetes),
      ...switchesOf(world, remotes.length === 0 ? undefined : 'production'),
      createSwitch('first-password', 'Kubernetes', `${checkedApp} keeps its first API key`, {
        get: () => logins.keepsValues(checkedApp),
        set: (isOn) => logins.keepValues(checkedApp, isOn),
      }),
      ...garageSwitches(garage),
    ],
    async close() {
      await Promise.all([world.close(), garage.close(), logins.close()]);
    },
  };
}

/** Adds a ClusterSecretStore for the database engine of the homelab's Vault. */
function addEngineStore({ kubernetes }: Pick<World, 'kubernetes'>): void {
  const kv = kubernetes.object('ClusterSecretStore', undefined, 'vault');
  const vault = valueAt(kv, 'spec', 'provider', 'vault') as JsonObject;
  kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterSecretStore',
    metadata: { name: 'vault-database', labels: kv?.metadata.labels ?? {} },
    spec: { provider: { vault: { ...vault, path: 'database', version: 'v1' } } },
  });
}

interface Stores {
  /** The names of the stores for the Vault database engine and the KV engine. */
  readonly engine: string;
  readonly kv: string;
}

/** Returns an ExternalSecret that provides one of two alternating database users, as described in docs/databases.md. */
export function externalSecretInTurn(
  app: string,
  { engine, kv }: Stores = { engine: 'vault-database', kv: 'vault' },
): Manifest & { readonly metadata: { readonly name: string } } {
  const choose = (one: string, other: string): string =>
    `{{ if eq .active "a" }}${one}{{ else }}${other}{{ end }}`;
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: app, namespace: 'home' },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: engine },
      target: {
        template: {
          data: { username: choose(`${app}_a`, `${app}_b`), password: choose('{{ .a }}', '{{ .b }}') },
        },
      },
      data: [
        { secretKey: 'a', remoteRef: { key: `static-creds/${app}-a`, property: 'password' } },
        { secretKey: 'b', remoteRef: { key: `static-creds/${app}-b`, property: 'password' } },
        {
          secretKey: 'active',
          remoteRef: { key: `home/${app}`, metadataPolicy: 'Fetch', property: 'active' },
          sourceRef: { storeRef: { kind: 'ClusterSecretStore', name: kv } },
        },
      ],
    },
  };
}

const wallabag: Manifest = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'wallabag', namespace: 'home' },
  spec: {
    replicas: 1,
    selector: { matchLabels: { app: 'wallabag' } },
    template: {
      metadata: { labels: { app: 'wallabag' } },
      spec: {
        containers: [
          {
            name: 'app',
            image: 'docker.io/wallabag/wallabag:2.6.14',
            envFrom: [{ secretRef: { name: 'wallabag' } }],
          },
        ],
      },
    },
  },
};

/** Adds an app with two alternating database users, including the setup that a Vault admin would do. */
export async function addLoginsInTurn(world: Pick<World, 'kubernetes' | 'vault'>): Promise<void> {
  const { kubernetes, vault } = world;
  const year = 365 * 86_400;
  for (const each of ['a', 'b']) vault.database.create(`wallabag-${each}`, `wallabag_${each}`, year);
  await setActiveUser(world, 'a');
  addEngineStore(world);
  for (const each of [externalSecretInTurn('wallabag'), wallabag]) kubernetes.put(each);
}

/**
 * Sets which of an app's two alternating database logins (`a` or `b`) its ExternalSecret provides. This writes
 * `active` to the path's custom metadata, as an admin would with `bao kv metadata patch`.
 */
export async function setActiveUser(
  { vault }: Pick<World, 'vault'>,
  active: string,
  path = 'home/wallabag',
  more: Readonly<Record<string, string>> = {},
): Promise<void> {
  const answer = await fetch(`${vault.url}/v1/kv/metadata/${path}`, {
    method: 'POST',
    headers: { 'x-vault-token': vault.rootToken },
    body: JSON.stringify({ custom_metadata: { active, ...more } }),
  });
  if (!answer.ok) throw new Error(`the metadata of ${path}: ${answer.status}`);
}
