/** Starts a complete simulated homelab on loopback, for the playground and for tests. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { peopleOnHost, signingKeys, usualConfiguration } from './configuration.ts';
import { type GitHostSeed, gitHostSeed, issuer } from './git-host/seed.ts';
import { type GitHostStandIn, startGitHost } from './git-host/stand-in.ts';
import { allReady, type HomelabDeployer, homelabs } from './homelabs.ts';
import type { Received, StandInOptions } from './http-stand-in.ts';
import type { SimulatedIssuer } from './issuers/install.ts';
import type { Timing } from './kubernetes/controller.ts';
import type { ReadTree } from './kubernetes/flux/build.ts';
import {
  type KubernetesOptions,
  type KubernetesSeed,
  type KubernetesStandIn,
  startKubernetes,
} from './kubernetes/stand-in.ts';
import { installWorker } from './kubernetes/worker/install.ts';
import type { SlackClock } from './slack/clock.ts';
import { app, type SlackSeed } from './slack/seed.ts';
import { type SlackStandIn, startSlack } from './slack/stand-in.ts';
import type { Release } from './vault/release.ts';
import { homelab, type VaultSeed } from './vault/seed.ts';
import { startVault, type VaultStandIn } from './vault/stand-in.ts';
import { waitFor } from './wait-for.ts';

export interface WorldOptions extends Pick<KubernetesOptions, 'runWorker'> {
  readonly record?: (received: Received) => void;
  readonly gate?: StandInOptions['gate'];
  /** The GitOps tool that deploys the repository. The cluster has no CRDs of the other tools. Default: `flux`. */
  readonly deployer?: HomelabDeployer;
  /** The cluster's initial objects. Default: the homelab. */
  readonly seed?: KubernetesSeed;
  readonly vaultSeed?: VaultSeed;
  /** Further KV v2 mounts, by name, with their initial secrets. */
  readonly otherMounts?: Readonly<Record<string, VaultSeed>>;
  /** Default: the homelab's repository, laid out for the deployer. */
  readonly gitSeed?: GitHostSeed;
  readonly vaultRelease?: Release;
  readonly vaultClusterId?: string;
  readonly slackSeed?: SlackSeed;
  readonly slackClock?: SlackClock;
  readonly timing?: Partial<Timing>;
  /** Whether to apply Slack rate limits. Turn this off in tests that send many messages. */
  readonly rateLimits?: boolean;
  /** Whether to install the worker, like the chart value `worker.enabled`. Default: false. */
  readonly worker?: boolean;
  /** Installs the worker with these issuers, and adds their apps. */
  readonly issuers?: readonly SimulatedIssuer[];
  /** Installs the worker with these items of `worker.checks`. */
  readonly checks?: readonly object[];
  /** Overrides for the `git` section of the configuration. */
  readonly git?: object;
  /** Additional top-level configuration sections, such as limits. */
  readonly configuration?: object;
}

/** The mocks of Slack, Vault, Kubernetes and a Git host, with a bot configuration that points to them. */
export interface World {
  readonly slack: SlackStandIn;
  readonly vault: VaultStandIn;
  readonly kubernetes: KubernetesStandIn;
  readonly gitHost: GitHostStandIn;
  /** The bot's configuration file. */
  readonly config: string;
  /** The same configuration as an object. */
  readonly configuration: object;
  /** The environment variables that the bot needs. */
  readonly env: Readonly<Record<string, string>>;
  close(): Promise<void>;
}

/** Starts the mocks, and writes the bot's configuration and token files to a temporary directory. */
export async function startWorld(options: WorldOptions = {}): Promise<World> {
  const common: StandInOptions = {
    record: options.record,
    gate: options.gate,
  };
  const cluster: { kubernetes?: KubernetesStandIn } = {};
  const vault = await startVault({
    release: options.vaultRelease,
    clusterId: options.vaultClusterId,
    ...common,
    seed: options.vaultSeed ?? homelab,
    otherMounts: options.otherMounts,
    reviewToken: async (jwt) => accountOf(cluster.kubernetes, jwt),
  });
  for (const person of ['robin', 'ada']) vault.access.allow('database/readonly', person);
  const { deployers, files, objects, paths, deployed } = homelabs[options.deployer ?? 'flux'];
  const gitHost = await startGitHost({
    ...common,
    seed: options.gitSeed ?? { ...gitHostSeed, files: files() },
  });
  const kubernetes = await startKubernetes({
    ...common,
    vault: vault.forSync,
    seed: options.seed ?? { objects: objects(repositoryUrl(gitHost)) },
    deployers,
    trees: treesOf(gitHost),
    askPod: async (pod, path) => {
      const replica = vault.replicas.find(({ name }) => name === pod);
      if (replica === undefined) return undefined;
      const answer = await fetch(replica.url + path);
      return { status: answer.status, body: await answer.json() };
    },
    timing: options.timing,
    runWorker: options.runWorker,
  });
  cluster.kubernetes = kubernetes;
  const slack = await startSlack({ ...common, ...slackOptions(options) });
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-playground-'));
  const tokenFile = join(folder, 'kubernetes-token');
  const vaultTokenFile = join(folder, 'vault-token');
  await writeFile(tokenFile, kubernetes.botToken, { mode: 0o600 });
  await writeFile(vaultTokenFile, kubernetes.issueToken('chatelaine', 'chatelaine', ['vault']), {
    mode: 0o600,
  });
  const gitTokenFile = join(folder, 'git-token');
  await writeFile(gitTokenFile, gitHost.botToken, { mode: 0o600 });
  const configuration = {
    ...usualConfiguration({
      slackApiUrl: slack.apiUrl,
      vault: {
        address: vault.url,
        knownAs: ['http://vault.security.svc:8200'],
        replicas: vault.replicas.map(({ name, url }) => ({ name, address: url })),
      },
      kubernetes: { server: kubernetes.url, tokenFile },
      vaultTokenFile,
    }),
    git: { ...gitSection(gitHost, gitTokenFile), ...options.git },
    gitops: { issuer: { name: issuer }, paths },
    ...workerSection(options),
    ...options.configuration,
  };
  const { checks, issuers = checks && [] } = options;
  if (issuers !== undefined) {
    const { prepareIssuers } = await import('./issuers/install.ts');
    await prepareIssuers({ kubernetes, vault }, issuers, configuration);
  }
  installWorker(kubernetes, configuration);
  const config = join(folder, 'chatelaine.yaml');
  await writeFile(config, stringify(configuration));
  await deployed(kubernetes);
  await waitFor(() => allReady(kubernetes, 'Certificate'), 'cert-manager to issue its certificates', 20_000);
  return {
    slack,
    vault,
    kubernetes,
    gitHost,
    config,
    configuration,
    env: { SLACK_BOT_TOKEN: app.botToken, SLACK_APP_TOKEN: app.appToken, ...signingKeys },
    async close() {
      await Promise.all([slack.close(), vault.close(), kubernetes.close(), gitHost.close()]);
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/**
 * Returns the repository URL that Flux and users see. It looks like a GitHub URL, but nothing connects to it: the
 * mock Git host only serves its API, on loopback.
 */
export function repositoryUrl({ repository }: GitHostStandIn): string {
  return `https://github.com/${repository}`;
}

export function treesOf(gitHost: GitHostStandIn): ReadTree {
  return async (url, branch) => {
    if (url !== repositoryUrl(gitHost)) return undefined;
    const { revision, files } = await gitHost.tree(branch);
    return { commit: revision, files };
  };
}

function slackOptions({
  slackSeed,
  slackClock,
  rateLimits = true,
}: WorldOptions): Parameters<typeof startSlack>[0] {
  return { seed: slackSeed, clock: slackClock, rateLimits };
}

function workerSection({ worker, issuers, checks }: WorldOptions): object {
  const lists = {
    ...(issuers && { issuers: issuers.map(({ settings }) => settings) }),
    ...(checks && { checks }),
  };
  return worker === true || Object.keys(lists).length > 0 ? { worker: lists } : {};
}

function gitSection({ url, repository }: GitHostStandIn, tokenFile: string): object {
  return {
    host: 'github',
    address: url,
    repository,
    pollSeconds: 0.5,
    auth: { token: { file: tokenFile } },
    people: peopleOnHost,
  };
}

/** Returns the ServiceAccount of a token that the cluster issued for Vault. */
export function accountOf(
  kubernetes: KubernetesStandIn | undefined,
  jwt: string,
): { readonly namespace: string; readonly name: string } | undefined {
  const username = kubernetes?.reviewToken(jwt, ['vault']).user?.username ?? '';
  const [, namespace, name] = /^system:serviceaccount:([^:]+):([^:]+)$/.exec(username) ?? [];
  return namespace === undefined || name === undefined ? undefined : { namespace, name };
}
