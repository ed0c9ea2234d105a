/** Builds the reference setup, and installs the bot with the values that `init` writes. The worker stays off. */

import { delimiter, dirname, join } from 'node:path';
import { app, channels } from '../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../playground/slack/stand-in.ts';
import { type App, openApps } from '../pods/apps.ts';
import { importBotImage } from '../pods/bot-image.ts';
import { chartUrl, provideShell } from '../pods/tutorial/prerequisites.ts';
import type { NewUser } from '../real/new-user.ts';
import { chart } from '../servers/chart.ts';
import { filesOf, programPath } from '../servers/locate.ts';
import { applyCrds, applyManifests, readManifests } from '../servers/manifests.ts';
import { withoutGenerators } from '../servers/operator.ts';
import { imageWith } from '../servers/pods/images.ts';
import { podNetwork } from '../servers/pods/isolate.ts';
import { type Machine, provideVolume, startMachine } from './machine.ts';
import { type Credentials, findRoles, initialise, installVault, write } from './vault.ts';

export interface Setup extends Machine, Credentials {
  readonly slack: SlackStandIn;
  /** The admin's shell, which is logged in to Vault. Like a laptop, it can't resolve the cluster's names. */
  readonly person: NewUser;
  readonly web: App;
  /** An app whose value never changes. */
  readonly wiki: App;
  readonly initOutput: string;
}

export async function startSetup(): Promise<Setup> {
  const machine = await startMachine();
  const { adminApi, adminFile, processes } = machine;
  const [address, image, slack, tools] = await Promise.all([
    installVault(machine),
    importBotImage(),
    // The bot's NetworkPolicy only lets it reach Slack on this port.
    startSlack({ host: podNetwork.gateway, port: 443, rateLimits: false, timeScale: 20 }),
    Promise.all(['kubectl', 'helm', 'vault'].map(programPath)),
    programPath('external-secrets').then(imageWith),
    applyCrds(adminApi, join(filesOf('external-secrets'), 'crds.yaml'), withoutGenerators),
    provideVolume(machine, 'vault-snapshots', 'vault-snapshots'),
  ]);
  const credentials = await initialise(machine);
  await findRoles(machine);
  await applyManifests(adminApi, await readManifests(join(import.meta.dirname, 'external-secrets.yaml')));
  const vault = { address, ...credentials, log: '', program: await programPath('vault') };
  const apps = await openApps({ ...machine, token: machine.adminToken, vault }, 'apps');
  const [web, wiki] = await Promise.all([
    apps.start({ probe: true, values: { OTHER: 'a key that is never rotated' } }),
    apps.start({ name: 'wiki' }),
  ]);
  // The bot limits a day's rotations to half of a path's history.
  await write(address, credentials.rootToken, `kv/metadata/${web.id}`, { max_versions: 100 });

  process.env['PATH'] = [...tools.map((tool) => dirname(tool)), process.env['PATH']].join(delimiter);
  const { person, commit } = await provideShell(processes.folder, {
    KUBECONFIG: adminFile,
    VAULT_ADDR: address,
    VAULT_TOKEN: credentials.rootToken,
    SLACK_API_URL: slack.apiUrl,
    BOT_TOKEN: app.botToken,
    APP_TOKEN: app.appToken,
  });
  const answers = {
    botToken: { env: 'BOT_TOKEN' },
    appToken: { env: 'APP_TOKEN' },
    administrators: ['ada'],
    alerts: channels.platform,
    chart: chartUrl,
    chartRevision: commit,
    image: `${image.repository}:${image.tag}`,
    createSecret: true,
    setUpVault: true,
    vaultWrite: true,
  };
  await person.write('answers.yaml', JSON.stringify(answers));
  const initOutput = await person.type('chatelaine init --yes --answers answers.yaml');
  await person.type(
    'kubectl label namespace chatelaine --overwrite pod-security.kubernetes.io/enforce=restricted',
  );
  const setup = { ...machine, ...credentials, slack, person, web, wiki, initOutput };
  await deployBot(setup);
  return setup;
}

export async function deployBot({ person, slack }: Setup): Promise<void> {
  // None of these settings affects how soon an outage is announced.
  const config = {
    slack: { apiUrl: slack.apiUrl },
    alerts: { calmSeconds: 10 },
    limits: { pauseSeconds: 0, rotationsPerDay: 50, settleSeconds: 3 },
  };
  await person.type(
    `helm upgrade --install chatelaine '${chart}' -n chatelaine -f chatelaine-values.yaml -f - --wait`,
    JSON.stringify({ config }),
  );
}
