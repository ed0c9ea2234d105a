/** Installs the bot and the worker from the chart into the cluster with real pods. */

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import type { Received } from '../../../playground/http-stand-in.ts';
import { app } from '../../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../../playground/slack/stand-in.ts';
import { chart, runHelm, uninstallChart } from '../servers/chart.ts';
import { bot } from '../servers/cluster.ts';
import { serviceAddress } from '../servers/control-plane.ts';
import { programPath } from '../servers/locate.ts';
import { applyManifests, readManifests } from '../servers/manifests.ts';
import { openPodCluster, type PodCluster } from '../servers/pods/pod-cluster.ts';
import { runtimeProgram } from '../servers/pods/runtime.ts';
import { until } from '../servers/until.ts';
import { importBotImage } from './bot-image.ts';
import { alertSeat, type Chat, openChat, seats, workspace } from './chat.ts';
import { checksOfIssuer, grantIssuer, issuerValues, type TestIssuer } from './issuers/install.ts';
import { grantChecks } from './logins/install.ts';
import { isReady, listPods, type Pod } from './pod.ts';

/** Two bot pods that are connected to a mock Slack in this process. */
export interface Installation {
  readonly cluster: PodCluster;
  readonly slack: SlackStandIn;
  /** Every request that Slack has received from the bot. */
  readonly sentToSlack: readonly Received[];
  /** Returns a user and a channel that no other test has. */
  newChat(): Chat;
  /** Runs the CLI in a bot pod, without a terminal. */
  runScript(line: string, input?: string): Promise<ScriptResult>;
  /** Calls a tool of the MCP server in a bot pod, as a coding agent. */
  callTool(name: string, args: object): Promise<ScriptResult['result']>;
  /** Kills the processes of all bot pods at once, with no chance to clean up. The kubelet restarts them. */
  killBots(): Promise<void>;
  /** Removes the release with Helm, and installs it again. */
  reinstall(): Promise<void>;
  /** Removes `limits.rolloutSeconds`, enables the one-time page, and waits for the bot to restart. Only does so once. */
  reconfigure(): Promise<void>;
  /** Like `reconfigure`, and also lets everyone open pull requests. `git` is that section, without `auth`. */
  connectGitHost(token: string, git: object): Promise<void>;
  close(): Promise<void>;
}

interface ScriptResult {
  readonly code: number;
  readonly stdout: string;
  readonly result: { readonly plan?: { readonly id: string; readonly findings?: readonly string[] } };
}

const replicas = 2;

/** Installs or upgrades the release, and resolves when its pods are ready. */
export async function installBot(
  settleSeconds: number,
  issuers: readonly TestIssuer[] = [],
  ownChecks: readonly object[] = [],
): Promise<Installation> {
  const cluster = openPodCluster();
  const sentToSlack: Received[] = [];
  const record = (received: Received): void => void sentToSlack.push(received);
  // On a busy machine, an acknowledgement can take longer than the three seconds that Slack allows.
  const slack = await startSlack({
    host: serviceAddress,
    seed: workspace,
    rateLimits: false,
    timeScale: 20,
    record,
  });
  const [image] = await Promise.all([importBotImage(), createTokens(cluster)]);
  const config = {
    slack: { apiUrl: slack.apiUrl, editsPerMinute: 200 },
    vault: { address: cluster.vault.address },
    grants: [
      {
        to: [...seats.map(({ user }) => user), 'terminal'],
        may: ['read', 'rotate', 'sync', 'set', 'policy'],
        namespaces: ['*'],
      },
      { to: ['agent'], may: ['read', 'sync'], namespaces: ['*'] },
    ],
    signing: { agentKeys: { file: '/var/run/secrets/signing/agent' } },
    alerts: { channel: alertSeat.channel, autoRotation: { from: 0, to: 24 } },
    // No test lasts as long as these timeouts, so every result comes from what the pods did.
    limits: { pauseSeconds: 0, rotationsPerDay: 50, syncSeconds: 600, rolloutSeconds: 3600, settleSeconds },
  };
  const release = ['chatelaine', chart, '--namespace', bot.namespace, '--kubeconfig', cluster.adminFile];
  const checks = [...ownChecks, ...issuers.flatMap(checksOfIssuer)];
  const worker = { issuers: issuers.map(issuerValues), checks };
  const areReady = async (): Promise<boolean> => {
    const pods = await listPods(cluster, bot.namespace);
    const isCurrent = (pod: Pod): boolean => pod.spec.containers[0]?.image.endsWith(image.tag) === true;
    if (pods.length === replicas && pods.every((pod) => isCurrent(pod) && isReady(pod))) return true;
    throw new Error(JSON.stringify(pods.map(({ status }) => status.containerStatuses ?? status)));
  };
  const install = async (): Promise<void> => {
    await runHelm(['upgrade', '--install', ...release], {
      image,
      replicas,
      config,
      worker: { enabled: true, ...worker },
    });
    await Promise.all(issuers.map((issuer) => grantIssuer(cluster, issuer)));
    await grantChecks(cluster, worker);
    await until(areReady, { what: 'the bot’s pods to be ready', deadlineMs: 90_000 });
  };
  const reconfigure = async (): Promise<void> => {
    const old = (await listPods(cluster, bot.namespace)).map(({ metadata }) => metadata.name);
    Object.assign(config.limits, { rolloutSeconds: undefined });
    Object.assign(config, { web: { page: { publicUrl: 'http://127.0.0.1:8081' } } });
    await install();
    const areReplaced = async (): Promise<boolean> =>
      (await listPods(cluster, bot.namespace)).every(({ metadata }) => !old.includes(metadata.name)) &&
      areReady();
    await until(areReplaced, { what: 'the bot’s pods to be replaced', deadlineMs: 90_000 });
  };
  let reconfigured: Promise<void> | undefined;
  await install();
  const free = seats.filter((seat) => seat !== alertSeat);
  return {
    cluster,
    slack,
    sentToSlack,
    newChat() {
      const seat = free.shift();
      if (seat === undefined) throw new Error('the workspace has no unused channel');
      return openChat(slack, seat);
    },
    runScript: (line, input) => runScript(cluster, line, input),
    callTool: (name, args) => callTool(cluster, name, args),
    killBots: () => killBots(cluster),
    async reinstall() {
      await uninstallChart(cluster.adminApi, cluster.adminFile);
      const areGone = async (): Promise<boolean> => (await listPods(cluster, bot.namespace)).length === 0;
      await until(areGone, { what: 'the bot’s pods to stop', deadlineMs: 90_000 });
      await install();
    },
    reconfigure() {
      reconfigured ??= reconfigure();
      return reconfigured;
    },
    async connectGitHost(token, git) {
      const path = `/api/v1/namespaces/${bot.namespace}/secrets/chatelaine-tokens`;
      const secret = await cluster.adminApi.need('GET', path);
      await cluster.adminApi.need('PUT', path, { ...secret, stringData: { 'git-token': token } });
      Object.assign(config, { git: { ...git, auth: { token: { file: '/var/run/secrets/git/token' } } } });
      for (const grant of config.grants) grant.may.push('propose');
      reconfigured = reconfigure();
      await reconfigured;
    },
    async close() {
      await slack.close();
      await cluster.adminApi.close();
    },
  };
}

/** Creates what the installation guide creates before the chart: the namespace, and the Secret with the tokens. */
async function createTokens({ adminApi }: PodCluster): Promise<void> {
  const { namespace } = bot;
  await applyManifests(adminApi, await readManifests(join(chart, '..', 'flux', 'namespace.yaml')));
  const key = (): string => randomBytes(32).toString('hex');
  const { status } = await adminApi.call('POST', `/api/v1/namespaces/${namespace}/secrets`, {
    metadata: { name: 'chatelaine-tokens' },
    stringData: {
      'bot-token': app.botToken,
      'app-token': app.appToken,
      'signing-keys': key(),
      'terminal-keys': key(),
      'agent-keys': key(),
    },
  });
  // A cluster that is kept between runs keeps its keys, because they have signed its Leases.
  if (status !== 201 && status !== 409) throw new Error(`creating the bot’s Secret: ${status}`);
}

async function runScript({ adminFile }: PodCluster, line: string, input?: string): Promise<ScriptResult> {
  const exec = `exec ${input === undefined ? '' : '-i'} -n ${bot.namespace} deploy/chatelaine -- /nodejs/bin/node /app/chatelaine.js`;
  const words = `${exec} ${line} --output json`.split(/ +/);
  const running = promisify(execFile)(await programPath('kubectl'), ['--kubeconfig', adminFile, ...words]);
  running.child.stdin.end(input);
  const { code = 0, stdout, stderr } = await running.catch((error) => error);
  if (!stdout) throw new Error(`${line} printed no result: ${stderr}`);
  return { code, stdout, result: JSON.parse(stdout).result };
}

async function callTool(
  { adminFile }: PodCluster,
  name: string,
  args: object,
): Promise<ScriptResult['result']> {
  const exec = `exec -i -n ${bot.namespace} deploy/chatelaine -- /nodejs/bin/node /app/chatelaine.js mcp`;
  const client = new Client({ name: 'test', version: '1' });
  await client.connect(
    new StdioClientTransport({
      command: await programPath('kubectl'),
      args: ['--kubeconfig', adminFile, ...exec.split(' ')],
    }),
  );
  try {
    return (await client.callTool({ name, arguments: args })).structuredContent.result;
  } finally {
    await client.close();
  }
}

async function killBots(cluster: PodCluster): Promise<void> {
  const containers = (await listPods(cluster, bot.namespace)).flatMap(
    ({ status }) => status.containerStatuses ?? [],
  );
  const kill = ['--namespace', 'k8s.io', 'tasks', 'kill', '--signal', 'SIGKILL'];
  await Promise.all(
    containers.map(({ containerID = '' }) =>
      promisify(execFile)(runtimeProgram('ctr'), [...kill, containerID.replace('containerd://', '')]),
    ),
  );
}
