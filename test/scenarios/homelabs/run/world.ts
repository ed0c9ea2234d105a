/** Starts the mocks and one bot for many homelabs. Each homelab has a user who can see no other. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  pageOnLoopback,
  signing,
  signingKeys,
  usualConfiguration,
} from '../../../../playground/configuration.ts';
import type { Values } from '../../../../playground/kubernetes/pods/behavior.ts';
import { type KubernetesStandIn, startKubernetes } from '../../../../playground/kubernetes/stand-in.ts';
import { app, channels, people, homelab as workspace } from '../../../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../../../playground/slack/stand-in.ts';
import type { VaultSeed } from '../../../../playground/vault/seed.ts';
import { startVault, type VaultStandIn } from '../../../../playground/vault/stand-in.ts';
import { accountOf } from '../../../../playground/world.ts';
import { startReplicaOf } from '../../../support/bot-world.ts';
import { fastClock, simulateDeadlines } from '../../../support/fast-clock.ts';
import { waitFor } from '../../../support/until.ts';
import { contentsOf } from '../generate/contents.ts';
import { type Contents, databaseStore, vaultStore } from '../generate/objects.ts';
import type { Repository } from '../generate/repository.ts';
import { otherNamespaceOf, pathOf } from '../generate/secret.ts';
import { type Homelab, variants } from '../generate/variants.ts';
import { post } from './by-hand.ts';
import { type GitOps, startGitOps } from './gitops.ts';
import type { TerminalSetup } from './terminal.ts';
import { clock } from './time.ts';

export interface Mocks {
  readonly kubernetes: KubernetesStandIn;
  readonly vault: VaultStandIn;
  readonly slack: SlackStandIn;
  /** What each version of a path had when it was written, oldest first. */
  historyOf(path: string): readonly Values[];
}

export interface World extends Mocks {
  /** What the CLI and the MCP server start with. */
  readonly terminal: TerminalSetup;
  /** Undefined without a repository. */
  readonly gitOps: GitOps | undefined;
  startBot(): Promise<void>;
  close(): Promise<void>;
}

export const alertsChannel = channels.platform;

/** More than an owner needs for one leak, so that the daily limit never stops them. */
const rotationsPerDay = 12;

const may = ['read', 'rotate', 'set', 'sync', 'policy'];

const server = 'http://vault.security.svc:8200';

export function userOf(namespace: string): string {
  return `U0${namespace.toUpperCase()}`;
}

/** Each app has its own channel, so that every message there is about it. */
export function channelOf(namespace: string, appName: string): string {
  return `C0${namespace}${appName}`.toUpperCase();
}

const mayWithGit = [...may, 'propose', 'remove', 'freeze', 'thaw'];

/** Vault has the homelabs' first paths, and the cluster only the stores. A `repository` decides the contents of both instead. */
export async function startWorld(homelabs: readonly Homelab[], repository?: Repository): Promise<World> {
  simulateDeadlines();
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-homelabs-'));
  const owners = Object.fromEntries(homelabs.map(({ namespace }) => [userOf(namespace), [namespace]]));
  const gitOps = repository && (await startGitOps(repository, owners, folder));
  const vault = await startVault({
    now: clock.now,
    replicas: 1,
    seed: vaultSeedOf(
      repository ? [repository] : homelabs.map((each) => contentsOf(each, 'before')),
      homelabs,
    ),
    reviewToken: async (jwt) => accountOf(kubernetes, jwt),
  });
  // The higher of the two limits applies, so the mount has none.
  await post({ vault }, 'config', { max_versions: 0 });
  for (const path of vault.list())
    await post({ vault }, `metadata/${path}`, { max_versions: 2 * rotationsPerDay });
  const history = new Map(vault.list().map((path) => [path, [vault.read(path)?.data as Values]]));
  vault.onChange(({ path, what }) => {
    if (what === 'written')
      history.set(path, [...(history.get(path) ?? []), vault.read(path)?.data as Values]);
  });
  const kubernetes: KubernetesStandIn = await startKubernetes({
    now: () => new Date(clock.now()),
    vault: vault.forSync,
    seed: { objects: stores },
    deployers: repository ? [repository.deployer] : [],
    trees: gitOps?.trees,
    timing: { reconcileMs: 2, spreadMs: 2, rolloutMs: 100, reloaderMs: 20, progressDeadlineMs: 600_000 },
  });
  const slack = await startSlack({ rateLimits: false, clock: fastClock(1), seed: slackSeedOf(homelabs) });
  const [tokenFile, vaultTokenFile] = [join(folder, 'kubernetes-token'), join(folder, 'vault-token')];
  await writeFile(tokenFile, kubernetes.botToken);
  await writeFile(vaultTokenFile, kubernetes.issueToken('chatelaine', 'chatelaine', ['vault']));
  const configuration = {
    ...usualConfiguration({
      slackApiUrl: slack.apiUrl,
      vault: { address: vault.url, knownAs: [server], replicas: [] },
      kubernetes: { server: kubernetes.url, tokenFile },
      vaultTokenFile,
    }),
    grants: [
      ...homelabs.map(({ namespace }) => ({
        to: [userOf(namespace)],
        may: gitOps ? mayWithGit : may,
        namespaces: [namespace, otherNamespaceOf(namespace)],
        paths: [`${namespace}/**`],
      })),
      { to: ['terminal', 'agent'], may, namespaces: ['*'] },
    ],
    signing: { ...signing, agentKeys: { env: 'AGENT_KEYS' } },
    groups: { 'platform-admins': [people.admin] },
    alerts: { channel: alertsChannel, failingSeconds: 6, pollSeconds: 2, autoRotation: { from: 0, to: 24 } },
    limits: {
      rotationsPerDay,
      pauseSeconds: 0,
      syncSeconds: 30,
      rolloutSeconds: 40,
      settleSeconds: 3,
      watchSeconds: 60,
    },
    operations: { leaseSeconds: 120 },
    ...(gitOps && { ...gitOps.configuration, ...(await pageOnLoopback()) }),
  };
  const env = {
    SLACK_BOT_TOKEN: app.botToken,
    SLACK_APP_TOKEN: app.appToken,
    ...signingKeys,
    AGENT_KEYS: 'e'.repeat(64),
  };
  let bot: Awaited<ReturnType<typeof startReplicaOf>> | undefined;
  return {
    vault,
    kubernetes,
    slack,
    gitOps,
    historyOf: (path) => history.get(path) ?? [],
    terminal: { configuration, env },
    async startBot() {
      const settings = { configuration, env, config: join(folder, 'chatelaine.yaml') };
      bot = await startReplicaOf(settings, { clock, editsPerMinute: 200 });
      await waitFor(() => bot?.problems().length === 0, 'the bot to be ready', 60_000);
    },
    async close() {
      await bot?.close();
      await Promise.all([slack.close(), vault.close(), kubernetes.close(), gitOps?.host.close()]);
      await rm(folder, { recursive: true, force: true });
    },
  };
}

const providers = {
  [vaultStore.name]: {
    vault: {
      server,
      path: 'kv',
      version: 'v2',
      auth: { kubernetes: { mountPath: 'kubernetes', role: 'eso' } },
    },
  },
  [databaseStore.name]: { kubernetes: { remoteNamespace: databaseStore.name } },
};

const stores = Object.entries(providers).map(([name, provider]) => ({
  apiVersion: 'external-secrets.io/v1',
  kind: 'ClusterSecretStore',
  metadata: { name },
  spec: { provider },
}));

/** The mock dates the values some days back. */
function vaultSeedOf(contents: readonly Pick<Contents, 'vault'>[], homelabs: readonly Homelab[]): VaultSeed {
  return contents.flatMap(({ vault }) =>
    Object.entries(vault).map(([path, values]) => ({
      path,
      version: 1,
      keys: Object.fromEntries(Object.keys(values).map((key) => [key, 'hex' as const])),
      values,
      custom: {
        'chatelaine-locations': Object.keys(values)
          .filter((key) => key in variants.key)
          .map(
            (key) =>
              `${key}=${homelabs.some((each) => isFromVendor(each, path, key)) ? 'external' : 'vault-only'}`,
          )
          .join(','),
      },
    })),
  );
}

function isFromVendor({ namespace, apps }: Homelab, path: string, key: string): boolean {
  return apps.some(
    (each) => each.issuer === 'vendor' && each.key === key && pathOf(namespace, each) === path,
  );
}

function slackSeedOf(homelabs: readonly Homelab[]): typeof workspace {
  const users = homelabs.map(({ namespace: name }) => ({
    id: userOf(name),
    name,
    realName: name,
    teamId: workspace.team.id,
    kind: 'member' as const,
  }));
  const own = homelabs.flatMap(({ namespace, apps }) =>
    apps.map(({ name }) => ({
      id: channelOf(namespace, name),
      name: `${namespace}-${name}`,
      purpose: '',
      members: [userOf(namespace), app.botUser],
    })),
  );
  const members = [people.admin, app.botUser, ...users.map(({ id }) => id)];
  return {
    ...workspace,
    users: [...workspace.users, ...users],
    channels: [{ id: alertsChannel, name: 'alerts', purpose: '', members }, ...own],
  };
}
