/** Runs commands through Slack, the CLI and MCP on one cluster, and measures what each costs. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { text as readText } from 'node:stream/consumers';
import { grants, signing } from '../../../../playground/configuration.ts';
import { freePort } from '../../../../playground/free-port.ts';
import { channels, people } from '../../../../playground/slack/seed.ts';
import { stateOf } from '../../../../playground/text-client.ts';
import { waitFor } from '../../../../playground/wait-for.ts';
import type { World } from '../../../../playground/world.ts';
import { readImage } from '../read-image.ts';
import { type Child, cpuOf, memoryOf, pause } from '../start-child.ts';
import { withBot } from '../with-bot.ts';
import type { Shape } from './shapes.ts';

export interface Cost {
  readonly cpuMs: number;
  readonly vault: number;
  readonly kubernetes: number;
  /** The highest private memory of the bot and the command's own process together. */
  readonly privateMb: number;
  readonly answer: string;
  readonly hasFailed: boolean;
}

export interface Site {
  readonly bot: Child;
  slack(line: string): Promise<Cost>;
  /** Runs as it does in a bot pod. The CPU time includes its start. */
  cli(line: string): Promise<Cost>;
  mcp(tool: string, args: object): Promise<Cost>;
}

type Answer = Pick<Cost, 'answer' | 'hasFailed' | 'cpuMs'>;

const deadlineMs = 3_600_000;

/** The health checks and the election run whatever the command. */
const background = /sys\/(?:health|seal-status|leader|ha-status)|\/leases\/[^?]*(?:leader|replica)/;

export async function withSite<T>(bundle: string, shape: Shape, use: (site: Site) => Promise<T>): Promise<T> {
  const requests = { vault: 0, kubernetes: 0 };
  const [port, page] = [await freePort(), await freePort()];
  const options: Parameters<typeof withBot>[1] = {
    ...shape,
    timing: { reconcileMs: 20, spreadMs: 0, rolloutMs: 1 },
    git: { pollSeconds: 20 },
    record({ server, url }) {
      if ((server === 'vault' || server === 'kubernetes') && !background.test(url)) requests[server] += 1;
    },
    port,
    prepare: ({ kubernetes, env }) => {
      Object.assign(env, { AGENT_KEYS: 'a-key-of-the-test-agent-that-is-long-enough' });
      return kubernetes.settled(300);
    },
    configuration: {
      web: { port, page: { port: page, publicUrl: `http://127.0.0.1:${page}` } },
      alerts: undefined,
      // On a busy machine, the usual Lease may expire while the bot waits for a core.
      operations: { leaseSeconds: 120 },
      limits: { pauseSeconds: 0, rotationsPerDay: 50, syncSeconds: 300, settleSeconds: 0, watchSeconds: 0 },
      signing: { ...signing, agentKeys: { env: 'AGENT_KEYS' } },
      grants: [...grants, { to: ['terminal', 'agent'], may: ['admin'], namespaces: ['*'] }],
    },
  };
  return withBot(bundle, options, async (world, bot) => {
    async function measure(run: () => Promise<Answer>, pid?: number): Promise<Cost> {
      const before = { ...requests };
      let privateMb = 0;
      const sample = (): void => {
        const now = (memoryOf(bot.process.pid, 'RssAnon') ?? 0) + (memoryOf(pid, 'RssAnon') ?? 0);
        privateMb = Math.max(privateMb, now);
      };
      const timer = setInterval(sample, 20);
      const answer = await run().finally(() => clearInterval(timer));
      const [vault, kubernetes] = [requests.vault - before.vault, requests.kubernetes - before.kubernetes];
      return { ...answer, vault, kubernetes, privateMb };
    }
    let agent: ReturnType<typeof startAgent> | undefined;
    try {
      return await use({
        bot,
        slack: (line) => measure(() => askInSlack(world, bot, line)),
        cli(line) {
          const child = launch(bundle, world, line.split(' '));
          return measure(() => awaitCli(child), child.pid);
        },
        mcp(tool, args) {
          const { call, child } = (agent ??= startAgent(launch(bundle, world, ['mcp'])));
          return measure(() => call(tool, args), child.pid);
        },
      });
    } finally {
      agent?.child.kill('SIGKILL');
    }
  });
}

async function askInSlack({ slack }: World, bot: Child, line: string): Promise<Answer> {
  const [user, known, before] = [people.admin, slack.history.length, bot.cpuMs()];
  const texts = (): readonly string[] =>
    slack.history
      .slice(known)
      .flatMap((each) => (each.threadTs || each.deleted ? [] : (each.versions.at(-1)?.text ?? '')));
  await waitFor(() => slack.connections > 0, 'the bot to connect to Slack', deadlineMs);
  await slack.say({ user, channel: channels.platform, text: `/${line}` });
  const hasEnded = (): boolean => texts().length > 0 && texts().every((each) => stateOf(each) !== 'working');
  await waitFor(() => slack.modal(user) !== undefined || hasEnded(), line, deadlineMs);
  if (slack.modal(user) !== undefined) slack.closeView(user);
  // The journal is closed after the last message.
  await pause(200);
  const answer = texts().at(-1) ?? '';
  return { answer, hasFailed: stateOf(answer) === 'failure', cpuMs: bot.cpuMs() - before };
}

const reportCpu = `--import=data:text/javascript,process.on('exit',()=>console.error('CPU',process.cpuUsage().user+process.cpuUsage().system))`;

function launch(bundle: string, { env, config }: World, words: readonly string[]) {
  const image = readImage();
  return spawn(process.execPath, [...image.flags, reportCpu, bundle, ...words, '--config', config], {
    env: { PATH: process.env['PATH'], ...image.env, ...env, KUBERNETES_SERVICE_HOST: '127.0.0.1' },
  });
}

async function awaitCli(child: ReturnType<typeof launch>): Promise<Answer> {
  child.stdin.end();
  const [out, errors] = await Promise.all([
    readText(child.stdout),
    readText(child.stderr),
    once(child, 'close'),
  ]);
  const cpuMs = Number(/CPU (\d+)/.exec(errors)?.[1]) / 1000;
  return { answer: out + errors, hasFailed: child.exitCode !== 0 && child.exitCode !== 3, cpuMs };
}

function startAgent(child: ReturnType<typeof launch>) {
  // The server would block once its log has filled the pipe.
  child.stderr.resume();
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  let id = 0;
  async function request(method: string, params: object): Promise<string> {
    id += 1;
    child.stdin.write(`${JSON.stringify({ jsonrpc: '2.0', id, method, params })}\n`);
    const { value } = await lines.next();
    if (typeof value !== 'string') throw new Error('the MCP server ended');
    return value;
  }
  const clientInfo = { name: 'bench', version: '1' };
  const ready = request('initialize', { protocolVersion: '2025-06-18', capabilities: {}, clientInfo });
  async function call(name: string, args: object): Promise<Answer> {
    await ready;
    const before = cpuOf(child.pid);
    const answer = await request('tools/call', { name, arguments: args });
    const state = JSON.parse(answer).result?.structuredContent?.state ?? 'failure';
    return { answer, hasFailed: state === 'failure', cpuMs: cpuOf(child.pid) - before };
  }
  return { child, call };
}

/** The memory limit of a bot pod. */
export function chartLimitMb(): number {
  const values = readFileSync(new URL('../../../../manifests/chart/values.yaml', import.meta.url), 'utf8');
  return (Number(/^ {2}limits: \{ memory: (\d+)Mi/m.exec(values)?.[1]) * 2 ** 20) / 1e6;
}
