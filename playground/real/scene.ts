/** Sets up the playground scene for --real, in which only Slack is mocked. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { z } from 'zod';
import { pageOnLoopback, peopleOnHost, signingKeys, usualConfiguration } from '../configuration.ts';
import { issuer } from '../git-host/seed.ts';
import type { Received } from '../http-stand-in.ts';
import { slackPanel, slackSwitches } from '../page/panels.ts';
import type { Scene } from '../scene.ts';
import { app, type SlackSeed } from '../slack/seed.ts';
import { type SlackStandIn, startSlack } from '../slack/stand-in.ts';
import { homelab } from '../vault/seed.ts';
import { Lookout, panelsOf } from './panels.ts';
import {
  applyByFlux,
  homelabObjects,
  isSettled,
  namespacesOf,
  type PlantedRepository,
  plantObjects,
  plantRepository,
  plantSecrets,
} from './seed.ts';
import { bot, type Servers } from './servers.ts';
import { type Kubelet, switchesOf } from './switches.ts';
import { type AskVault, askVault } from './vault.ts';

interface RealSceneOptions {
  /** Records the requests that the mock Slack receives. The real servers keep their own logs. */
  readonly record?: (received: Received) => void;
  readonly slackSeed?: SlackSeed;
  /** Whether to apply Slack rate limits. Default: true. */
  readonly rateLimits?: boolean;
  /** Overrides for the `git` section of the configuration. */
  readonly git?: object;
  /** Prints a progress message. */
  readonly tell: (line: string) => void;
}

/**
 * Seeds the homelab on real servers, using admin access. The bot only gets the access that manifests/ gives its pod.
 * The servers are stopped when the scene is closed or fails to open.
 */
export async function openRealScene(servers: Servers, options: RealSceneOptions): Promise<Scene> {
  const objects = homelabObjects();
  const kubelet = kubeletOf(servers, namespacesOf(objects));
  try {
    options.tell('Seeding the homelab…');
    const ask = askVault(servers.vault);
    kubelet.start();
    const [planted] = await Promise.all([
      plantRepository(servers),
      plantSecrets(ask, homelab, Date.now()),
      plantObjects(servers, objects),
    ]);
    options.tell('Having Flux apply it…');
    await applyByFlux(servers, planted);
    await isSettled(servers);
    const slack = await startSlack({
      record: options.record,
      seed: options.slackSeed,
      rateLimits: options.rateLimits,
    });
    const files = await keepTokens(servers, ask);
    const lookout = new Lookout(servers);
    return {
      slack,
      git: planted.host,
      config: await writeConfiguration({ servers, slack, files, planted, git: options.git }),
      env: { SLACK_BOT_TOKEN: app.botToken, SLACK_APP_TOKEN: app.appToken, ...signingKeys },
      panels: [...panelsOf(lookout, servers.vault), slackPanel(slack)],
      switches: [
        ...slackSwitches(slack),
        ...switchesOf({ servers, ask, kubelet, repository: planted.repository }),
      ],
      async close() {
        files.close();
        try {
          await Promise.all([slack.close(), kubelet.stop(), lookout.settled()]);
        } finally {
          await servers.stop();
        }
      },
    };
  } catch (error) {
    await kubelet.stop().catch(() => undefined);
    await servers.stop();
    throw error;
  }
}

function kubeletOf(servers: Servers, namespaces: readonly string[]): Kubelet {
  let end: (() => Promise<void>) | undefined;
  return {
    start() {
      end ??= servers.startKubelet(namespaces);
    },
    async stop() {
      await end?.();
      end = undefined;
    },
  };
}

interface Written {
  readonly servers: Servers;
  readonly slack: SlackStandIn;
  readonly files: BotFiles;
  readonly planted: PlantedRepository;
  readonly git?: object | undefined;
}

async function writeConfiguration({ servers, slack, files, planted, git: more }: Written): Promise<string> {
  const { folder, url, vault, git } = servers;
  const path = join(folder, 'chatelaine.yaml');
  const configuration = {
    ...usualConfiguration({
      slackApiUrl: slack.apiUrl,
      vault,
      kubernetes: { server: url, tokenFile: files.kubernetesToken, caFile: files.ca },
      vaultTokenFile: files.vaultToken,
    }),
    git: {
      host: 'gitea',
      address: git.address,
      repository: planted.repository,
      pollSeconds: 0.5,
      auth: { token: { file: files.gitToken } },
      people: peopleOnHost,
      ...more,
    },
    gitops: { issuer: { name: issuer } },
    ...(await pageOnLoopback()),
  };
  await writeFile(path, stringify(configuration));
  return path;
}

/** The files that a bot pod would have mounted. */
interface BotFiles {
  readonly kubernetesToken: string;
  readonly vaultToken: string;
  readonly gitToken: string;
  readonly ca: string;
  /** Stops renewing the tokens. */
  close(): void;
}

/** Tokens expire after an hour. Like a kubelet, the playground writes new ones well before that. */
const renewMs = 25 * 60_000;

const Login = z.object({
  data: z.object({ kubernetes_host: z.string(), kubernetes_ca_cert: z.string() }),
});

/** Writes the bot's files. Periodically renews its two tokens, and the token that Vault uses for TokenReviews. */
async function keepTokens(servers: Servers, ask: AskVault): Promise<BotFiles> {
  const { folder, ca } = servers;
  const files = {
    kubernetesToken: join(folder, 'bot-kubernetes-token'),
    vaultToken: join(folder, 'bot-vault-token'),
    gitToken: join(folder, 'bot-git-token'),
    ca: join(folder, 'bot-ca.crt'),
  };
  await writeFile(files.ca, ca);
  await writeFile(files.gitToken, servers.git.bot.token, { mode: 0o600 });
  const write = async (): Promise<void> => {
    await writeFile(files.kubernetesToken, await servers.tokenOf(bot), { mode: 0o600 });
    await writeFile(files.vaultToken, await servers.tokenOf(bot, 'vault'), { mode: 0o600 });
  };
  await write();
  const timer = setInterval(() => {
    // If Vault stays sealed or a server stays down until the tokens expire, logins fail, as they would in a cluster.
    void Promise.allSettled([write(), renewReviewer(servers, ask)]);
  }, renewMs);
  timer.unref();
  return { ...files, close: () => clearInterval(timer) };
}

async function renewReviewer(servers: Servers, ask: AskVault): Promise<void> {
  const token = await servers.tokenOf({ namespace: 'security', name: 'vault' });
  const { data } = Login.parse(await ask('GET', 'auth/kubernetes/config'));
  await ask('POST', 'auth/kubernetes/config', {
    kubernetes_host: data.kubernetes_host,
    kubernetes_ca_cert: data.kubernetes_ca_cert,
    token_reviewer_jwt: token,
    disable_local_ca_jwt: true,
  });
}
