/** Starts what every reference setup has before anything is deployed: a node, an unsealed Vault, images and Slack. */

import { delimiter, dirname, join } from 'node:path';
import { app, channels } from '../../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../../playground/slack/stand-in.ts';
import { type Apps, openApps } from '../pods/apps.ts';
import { importBotImage } from '../pods/bot-image.ts';
import { filesOf, programPath } from '../servers/locate.ts';
import { applyCrds } from '../servers/manifests.ts';
import { withoutGenerators } from '../servers/operator.ts';
import { imageWith } from '../servers/pods/images.ts';
import { podNetwork } from '../servers/pods/isolate.ts';
import type { PodCluster } from '../servers/pods/pod-cluster.ts';
import { type Machine, provideVolume, startMachine } from './machine.ts';
import { type Credentials, findRoles, initialise, installVault } from './vault.ts';
import type { VaultCa } from './vault-tls.ts';

export interface Base extends Machine, Credentials, PodCluster {
  readonly vaultCa: VaultCa | undefined;
  /** The namespace `apps`. */
  readonly apps: Apps;
  /** The variables of the admin's shell. */
  readonly env: Readonly<Record<string, string>>;
  /** The answers to `init` that don't depend on the deployer. */
  readonly answers: { readonly image: string };
}

export interface Platform extends Base {
  readonly slack: SlackStandIn;
}

/** Everything but Slack. `program` is `bao` for OpenBao. */
export async function startBase(vaultCa?: VaultCa, program = 'vault'): Promise<Base> {
  const machine = await startMachine();
  const [address, image, tools] = await Promise.all([
    installVault(machine, vaultCa, program),
    importBotImage(),
    Promise.all(['kubectl', 'helm', program].map(programPath)),
    programPath('external-secrets').then(imageWith),
    applyCrds(machine.adminApi, join(filesOf('external-secrets'), 'crds.yaml'), withoutGenerators),
    provideVolume(machine, 'vault-snapshots', 'vault-snapshots'),
  ]);
  const credentials = await initialise({ ...machine, vaultCa });
  await findRoles(machine);
  process.env['PATH'] = [...tools.map((tool) => dirname(tool)), process.env['PATH']].join(delimiter);
  const vault = { address, ...credentials, log: '', program: await programPath(program) };
  const cluster = { ...machine, token: machine.adminToken, vault };
  const env = {
    KUBECONFIG: machine.adminFile,
    VAULT_ADDR: address,
    VAULT_TOKEN: credentials.rootToken,
    ...vaultCa?.env,
  };
  const answers = { image: `${image.repository}:${image.tag}`, setUpVault: true, vaultWrite: true };
  return { ...cluster, ...credentials, vaultCa, apps: await openApps(cluster, 'apps'), env, answers };
}

export async function startPlatform(vaultCa?: VaultCa): Promise<Platform> {
  const base = await startBase(vaultCa);
  // The bot's NetworkPolicy only lets it reach Slack on this port.
  const slack = await startSlack({ host: podNetwork.gateway, port: 443, rateLimits: false, timeScale: 20 });
  const env = { ...base.env, SLACK_API_URL: slack.apiUrl, BOT_TOKEN: app.botToken, APP_TOKEN: app.appToken };
  const answers = {
    ...base.answers,
    botToken: { env: 'BOT_TOKEN' },
    appToken: { env: 'APP_TOKEN' },
    administrators: ['ada'],
    alerts: channels.platform,
  };
  return { ...base, slack, env, answers };
}

/** The bot's settings that only a test needs. None of them affects how soon an outage is announced. */
export function testConfig({ slack }: Platform) {
  return {
    slack: { apiUrl: slack.apiUrl },
    alerts: { calmSeconds: 10 },
    limits: { pauseSeconds: 0, rotationsPerDay: 50, settleSeconds: 3 },
  };
}
