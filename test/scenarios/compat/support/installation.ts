/* Runs the current bot on the mock servers, with the configuration and signing keys of a release. */

import { parse } from 'yaml';
import {
  type ClustersWorld,
  type FleetShape,
  startClustersWorld,
} from '../../../../playground/clusters/world.ts';
import { signing } from '../../../../playground/configuration.ts';
import type { Received } from '../../../../playground/http-stand-in.ts';
import type { SimulatedIssuer } from '../../../../playground/issuers/install.ts';
import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { Entry } from '../../../../playground/slack/shapes.ts';
import { startWorld, type World } from '../../../../playground/world.ts';
import { startReplicaOf } from '../../../support/bot-world.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { fetchOnce } from '../../../support/fetch-once.ts';
import { waitFor } from '../../../support/until.ts';
import { addDatabaseApps } from './apps.ts';
import { fillConfiguration, type Ports, reservePorts } from './configuration.ts';
import { increased } from './metrics.ts';
import type { Release, SigningKeys } from './releases.ts';

/** Ada is an admin, Robin may change `media` and `home`, and Sam may only read. */
export const [ada, robin, sam] = ['U0ADA0001', 'U0ROBIN01', 'U0SAM0001'];

export const [channel, alertsChannel] = ['C0PLATFORM', 'C0MEDIA001'];

export interface CommandResult {
  readonly command: string | undefined;
  readonly outcome: string | undefined;
  readonly errorCode: string | undefined;
}

export const quickServers = {
  rateLimits: false,
  timing: { reconcileMs: 20, spreadMs: 10, rolloutMs: 100, reloaderMs: 20 },
};

export class Installation<Servers extends World = World> {
  /** The mock servers, with the release's configuration and environment. */
  readonly world: Servers;
  readonly ports: Ports;
  /** Every request that the mock servers received. */
  readonly requests: readonly Received[];
  #bot: { close(): Promise<void> } | undefined;

  private constructor(world: Servers, ports: Ports, requests: readonly Received[]) {
    this.world = world;
    this.ports = ports;
    this.requests = requests;
  }

  /** Starts the mock servers, but not the bot. */
  static async open(release: Release): Promise<Installation> {
    const requests: Received[] = [];
    const world = await startWorld({
      slackClock: fastClock(1),
      ...quickServers,
      record: (request) => void requests.push(request),
    });
    await addDatabaseApps(world);
    const ports = await reservePorts();
    const configuration = parse(fillConfiguration(release.text('configuration/full.yaml'), world, ports)) as {
      readonly limits?: object;
    };
    const env = {
      ...world.env,
      ...release.read('about').keys,
      WEBHOOK_SECRET: 'a-throw-away-webhook-secret',
    };
    // Each rotation would otherwise wait for its pods, and keep its journal open afterwards.
    const limits = { ...configuration.limits, settleSeconds: 0, watchSeconds: 0 };
    return new Installation({ ...world, configuration: { ...configuration, limits }, env }, ports, requests);
  }

  /** Starts the mock servers of two clusters, but not the bot. */
  static async openClusters(
    keys: SigningKeys,
    shape: FleetShape,
    issuers?: readonly SimulatedIssuer[],
  ): Promise<Installation<ClustersWorld>> {
    const requests: Received[] = [];
    const ports = await reservePorts();
    const world = await startClustersWorld({
      slackClock: fastClock(1),
      ...quickServers,
      shape,
      worker: true,
      issuers,
      record: (request) => void requests.push(request),
      configuration: {
        signing: { ...signing, agentKeys: { env: 'AGENT_KEYS' } },
        web: {
          port: ports.health,
          page: { port: ports.page, publicUrl: `http://127.0.0.1:${ports.page}` },
          metrics: { port: ports.metrics },
        },
        alerts: undefined,
      },
    });
    return new Installation({ ...world, env: { ...world.env, ...keys } }, ports, requests);
  }

  /** With `skipLongWaits`, tasks that run once a minute or once an hour run twice a second. */
  async startBot({ skipLongWaits = false } = {}): Promise<void> {
    const clock = fastClock(5);
    const sleep: typeof clock.sleep = (ms, signal) =>
      clock.sleep(skipLongWaits && ms >= 60_000 ? 2_500 : ms, signal);
    const bot = await startReplicaOf(this.world, { clock: { ...clock, sleep } });
    this.#bot = bot;
    await eventually('the bot to be ready', () => bot.problems().length === 0);
  }

  async close(): Promise<void> {
    await this.#bot?.close();
    await this.world.close();
  }

  url(port: keyof Ports, path = ''): string {
    return `http://127.0.0.1:${this.ports[port]}${path}`;
  }

  async metrics(): Promise<string> {
    return (await fetchOnce(this.url('metrics', '/metrics'))).text();
  }

  leases(): readonly KubeObject[] {
    return this.world.kubernetes.objects('Lease', 'chatelaine');
  }

  /** The bot's messages that Ada can see, in all channels. */
  messages(): readonly Entry[] {
    const { slack } = this.world;
    const all = slack.channelsOf(ada).flatMap(({ id }) => slack.conversation(ada, id));
    return all.filter(({ fromApp }) => fromApp);
  }

  /** Sends a slash command without waiting for it to end. */
  async send(text: string, user = ada): Promise<void> {
    await this.world.slack.say({ user, channel, text });
  }

  /** Sends a slash command and waits for it to end. */
  run(text: string, user = ada): Promise<CommandResult> {
    return this.resultOf(text, () => this.send(text, user));
  }

  /** Sends a slash command whose plan has a finding, and answers its question. */
  async runAnyway(text: string, user = ada): Promise<CommandResult> {
    const planId = (): string | undefined => {
      const last = this.world.slack
        .conversation(user, channel)
        .findLast(({ blocks }) => JSON.stringify(blocks).includes(text.slice(1).split(' --')[0]));
      return /--plan (\w+)/.exec(JSON.stringify(last?.blocks ?? []))?.[1];
    };
    await this.run(text, user);
    await eventually(`the question of ${text}`, () => planId() !== undefined);
    return this.run(`${text} --plan ${planId()}`, user);
  }

  /** Waits for the command that an action starts. No other command may end meanwhile. */
  async resultOf(description: string, action: () => Promise<unknown>): Promise<CommandResult> {
    const before = await this.metrics();
    await action();
    let after = before;
    await eventually(`${description} to end`, async () => {
      after = await this.metrics();
      return increased('chatelaine_commands_total', before, after) !== undefined;
    });
    const labels = increased('chatelaine_commands_total', before, after);
    const errorCode = increased('chatelaine_errors_total', before, after)?.['code'];
    return { command: labels?.['command'], outcome: labels?.['outcome'], errorCode };
  }

  async approveAndMerge(pullRequest: number): Promise<void> {
    const reviewer = this.world.gitHost.as('ada');
    reviewer.review(pullRequest, 'approve');
    await reviewer.merge(pullRequest);
  }

  enterValue(link: string, value: string): Promise<void> {
    return enterValue(this.url('page'), link, value);
  }
}

/** Submits a value on the one-time page. */
export async function enterValue(origin: string, link: string, value: string): Promise<void> {
  const page = await (await fetchOnce(origin + link)).text();
  const field = /<(?:input|textarea)[^>]* name="([^"]+)"/.exec(page)?.[1];
  if (field === undefined) throw new Error('the one-time page has no form');
  const body = new FormData();
  body.set(field, value);
  await (await fetchOnce(origin + link, { method: 'POST', headers: { origin }, body })).text();
}

export function eventually(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  return waitFor(condition, what, 50_000);
}
