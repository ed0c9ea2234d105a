/** Plays the callers who answer no question: scripts, coding agents, `--confirm` and the schedule. */

import pLimit from 'p-limit';
import { pathOf } from '../generate/secret.ts';
import type { App, Homelab } from '../generate/variants.ts';
import { readTruth, type Truth } from '../judge/truth.ts';
import { readWhereabouts, type Whereabouts } from '../judge/whereabouts.ts';
import { haveAccident } from './accidents.ts';
import { post } from './by-hand.ts';
import { Chat } from './chat.ts';
import { settle } from './deploy.ts';
import { type Answer, callTool, runScript } from './terminal.ts';
import { clock, within } from './time.ts';
import { alertsChannel, channelOf, userOf, type World } from './world.ts';

export interface Unanswered {
  /** After the accident. */
  readonly truth: Truth;
  readonly before: Whereabouts;
  readonly answers: readonly Answer[];
  readonly after: Whereabouts;
}

/** Agents may only run the commands that have a tool here. */
interface Request {
  readonly line: string;
  readonly tool?: string;
  readonly args?: object;
}

function requestOf(target: string, { command, key }: App): Request {
  const requests: Record<App['command'], Request> = {
    rotate: { line: `rotate ${target} ${key}`, tool: 'secret_rotate', args: { target, properties: [key] } },
    'rotate both keys': {
      line: `rotate ${target} ${key} WEBHOOK_SECRET`,
      tool: 'secret_rotate',
      args: { target, properties: [key, 'WEBHOOK_SECRET'] },
    },
    'rotate all': { line: `rotate ${target}*` },
    leaked: { line: `leaked ${target} ${key}` },
    sync: { line: `sync ${target}`, tool: 'secret_sync', args: { target } },
    'sync and restart': {
      line: `sync ${target} --restart`,
      tool: 'secret_sync',
      args: { target, restart: true },
    },
  };
  return requests[command];
}

/** Runs once the accident has happened. */
type Call = () => Promise<readonly Answer[]>;

/** The record in which the bot notes that the schedule has run tonight. */
const claim = ['Lease', 'chatelaine', 'auto-rotations'] as const;

const dayMs = 86_400_000;

export class Callers {
  readonly #world: World;
  /** A night covers every homelab, and ends at the first failure, so homelabs take turns. */
  readonly #withSchedule = pLimit(1);

  constructor(world: World) {
    this.#world = world;
  }

  async play(homelabs: readonly Homelab[]): Promise<ReadonlyMap<App, Unanswered>> {
    return new Map((await Promise.all(homelabs.map((each) => this.#playInTurn(each)))).flat());
  }

  async #playInTurn({ namespace, apps }: Homelab): Promise<(readonly [App, Unanswered])[]> {
    const called = apps.filter(({ caller }) => caller !== 'nobody');
    if (called.length === 0) return [];
    const play = () => this.#play(namespace, called);
    return called.some(({ caller }) => caller === 'schedule') ? this.#withSchedule(play) : play();
  }

  async #play(namespace: string, apps: readonly App[]): Promise<(readonly [App, Unanswered])[]> {
    const world = this.#world;
    let night: ReturnType<Call> | undefined;
    const awaitNight: Call = () => (night ??= this.#night(namespace));
    const calls = await Promise.all(apps.map((app) => this.#prepare(namespace, app, awaitNight)));
    await Promise.all(apps.map((app) => haveAccident(world, namespace, app)));
    await settle(world);
    const starts = apps.map((app) => ({
      truth: readTruth(world, namespace, app, {}),
      before: readWhereabouts(world, namespace, app),
    }));
    const answers = await Promise.all(calls.map((call) => call()));
    await settle(world);
    const ends = apps.map((app) => readWhereabouts(world, namespace, app));
    for (const app of apps.filter(({ caller }) => caller === 'schedule'))
      await this.#chatOf(namespace, app).ask(`policy ${pathOf(namespace, app)} ${app.key} --every never`);
    return apps.map((app, at) => [app, { ...starts[at], answers: answers[at], after: ends[at] }]);
  }

  /** Does what the caller does before the accident. */
  async #prepare(namespace: string, app: App, night: Call): Promise<Call> {
    const { terminal } = this.#world;
    const { line, tool, args } = requestOf(pathOf(namespace, app), app);
    // `sync` has no preview to skip.
    const confirm = app.command.startsWith('sync') ? '' : ' --confirm';
    const script =
      (flags: string): Call =>
      async () => [await runScript(terminal, line + flags)];
    switch (app.caller) {
      case 'script with --confirm':
        return script(confirm);
      case 'script with --yes':
        return script(' --yes');
      case 'script with an earlier plan': {
        const { plan } = (await runScript(terminal, `${line} --dry-run`)).result ?? {};
        // The ID of a plan that showed a finding would be an answer.
        return script(plan === undefined || plan.findings?.length ? '' : ` --plan ${plan.id}`);
      }
      case 'agent':
        return async () => [await callTool(terminal, tool, args)];
      case 'agent with its own plan':
        return async () => {
          const first = await callTool(terminal, tool, { ...args, dryRun: true });
          return [first, await callTool(terminal, tool, { ...args, plan: first.result?.plan?.id })];
        };
      case 'Slack with --confirm':
        return async () => [await this.#chatOf(namespace, app).ask(line + confirm)];
      case 'schedule': {
        const scheduled = await this.#schedule(namespace, app);
        return async () => [scheduled, ...(await night())];
      }
      default:
        return script('');
    }
  }

  /** Puts the key on the schedule, and dates its last rotation back. */
  async #schedule(namespace: string, app: App): Promise<Answer> {
    const { vault } = this.#world;
    const path = pathOf(namespace, app);
    await this.#awaitClaim();
    const answer = await this.#chatOf(namespace, app).ask(`policy ${path} ${app.key} --every 90d --auto`);
    const rotated = `${app.key}=${new Date(clock.now() - 200 * dayMs).toISOString()}|${userOf(namespace)}`;
    const custom = { ...vault.custom(path), 'chatelaine-rotated': rotated };
    await post(this.#world, `metadata/${path}`, { custom_metadata: custom });
    return answer;
  }

  /** Makes the bot forget that it has had its night, and returns the messages of the next. */
  async #night(namespace: string): Promise<readonly Answer[]> {
    const { kubernetes, slack } = this.#world;
    const alerts = new Chat(slack, userOf(namespace), alertsChannel);
    const earlier = new Set(alerts.entries().map(({ ts }) => ts));
    const messages = () =>
      alerts
        .entries()
        .filter(({ ts }) => !earlier.has(ts))
        .map((entry) => alerts.read('the schedule', entry))
        .filter(({ text }) => /scheduled/i.test(text) && text.includes(`${namespace}/`));
    kubernetes.remove(...claim);
    await this.#awaitClaim();
    // The schedule is silent if nothing is due, or if an alert has already named the problem.
    await within(40, () => messages().length > 0);
    await within(300, () => messages().every(({ state }) => state !== 'working'));
    return messages();
  }

  async #awaitClaim(): Promise<void> {
    if (!(await within(300, () => this.#world.kubernetes.object(...claim))))
      throw new Error('the schedule didn’t run');
  }

  #chatOf(namespace: string, { name }: App): Chat {
    return new Chat(this.#world.slack, userOf(namespace), channelOf(namespace, name));
  }
}
