/** Starts the mock Slack workspace. */

import {
  type CommonFaults,
  type Received,
  type Reply,
  type StandInOptions,
  startHttpStandIn,
} from '../http-stand-in.ts';
import { realClock, type SlackClock } from './clock.ts';
import { type Delivered, Delivery, type SignedHttp } from './delivery.ts';
import { openHome, sendEvent } from './events.ts';
import { press, type ShortcutInput, useShortcut } from './interact.ts';
import type { PressInput } from './interaction-target.ts';
import { Modals } from './modals.ts';
import { respondByUrl } from './responses.ts';
import { homelab, type SlackSeed } from './seed.ts';
import { type MessageInput, say } from './send-message.ts';
import type { Entry, Fields, OpenView, StoredMessage } from './shapes.ts';
import { ShortLivedIds } from './short-lived-ids.ts';
import { type DisconnectReason, Sockets } from './sockets.ts';
import { type SubmitInput, submit } from './submit-view.ts';
import { type SuggestInput, type SuggestResult, suggest } from './suggestions.ts';
import type { ActionOutcome, UserActionContext } from './user-action.ts';
import { type ApiFaults, makeWebApi } from './web-api.ts';
import { type Change, Workspace } from './workspace.ts';

export interface SlackOptions extends StandInOptions {
  readonly seed?: SlackSeed;
  /**
   * A factor for Slack's time limits. Values below 1 shorten the 3 seconds to acknowledge, the 30 minutes of a
   * response_url, and the rate limit windows.
   */
  readonly timeScale?: number;
  /** Times acknowledgements over Socket Mode, trigger IDs and response URLs. Default: real time. */
  readonly clock?: SlackClock | undefined;
  /** Whether to apply Slack's rate limits. Default: true. */
  readonly rateLimits?: boolean;
}

/** Faults that can be switched on and off at runtime. */
interface SlackFaults extends CommonFaults, ApiFaults {
  /** Each envelope is delivered twice, over the same connection or another one. */
  duplicate: false | 'same' | 'other';
}

/** A workspace with users, channels and one app. It speaks Slack's real protocols on loopback. */
export interface SlackStandIn {
  readonly url: string;
  /** For `clientOptions.slackApiUrl`. */
  readonly apiUrl: string;
  readonly port: number;
  readonly seed: SlackSeed;
  readonly faults: SlackFaults;
  /** All messages with all their versions. */
  readonly history: readonly StoredMessage[];
  /** The number of Socket Mode connections that have received a hello. */
  readonly connections: number;
  say(input: MessageInput): Promise<ActionOutcome>;
  press(input: PressInput): Promise<ActionOutcome>;
  submit(input: SubmitInput): Promise<ActionOutcome>;
  suggest(input: SuggestInput): Promise<SuggestResult>;
  shortcut(using: ShortcutInput): Promise<ActionOutcome>;
  /** Simulates a user opening the app's Home tab. */
  openHome(user: string): void;
  /** Returns the Home tab that the app has published for a user. */
  home(user: string): OpenView | undefined;
  /** Closes the modal that a user has open. */
  closeView(user: string): void;
  /** Delivers an event of the Events API, if the app is subscribed to it. */
  event(event: Fields & { readonly type: string }): Promise<Delivered | undefined>;
  /** Returns the messages that a user sees in a channel, including ephemeral ones, oldest first. */
  conversation(user: string, channel: string): readonly Entry[];
  /** Returns a user's channels. The direct message channel with the app comes last. */
  channelsOf(user: string): readonly {
    readonly id: string;
    readonly name: string;
    readonly direct: boolean;
    readonly purpose: string;
  }[];
  /** Returns the modal that a user has open. */
  modal(user: string): OpenView | undefined;
  setMember(channel: string, user: string, isMember: boolean): void;
  onChange(listener: (change: Change) => void): () => void;
  /**
   * Resolves with the result of `condition` as soon as it is neither undefined nor false. After `deadlineMs`
   * (default: 40 seconds), rejects with an error that mentions `what`.
   */
  until<T>(condition: () => T | undefined | false, what: string, deadlineMs?: number): Promise<T>;
  /**
   * Resolves with the app's last message that a user sees in a channel, once there is one newer than the ts `after`
   * and none of them is in progress (🔄). Rejects after `deadlineMs` (default: 40 seconds).
   */
  settled(
    where: { readonly user: string; readonly channel: string; readonly after?: string },
    deadlineMs?: number,
  ): Promise<Entry>;
  /** From now on, delivers signed HTTP requests instead of using Socket Mode. Undefined switches back. */
  deliverTo(http: SignedHttp | undefined): void;
  /** Tells connections to disconnect, as Slack does every few hours. */
  disconnect(reason: DisconnectReason, which?: 'one' | 'all'): void;
  /** Cuts the WebSockets without a close frame. */
  dropSockets(): void;
  close(): Promise<void>;
}

/** Starts the mock on 127.0.0.1. */
export async function startSlack(options: SlackOptions = {}): Promise<SlackStandIn> {
  const { timeScale: scale = 1, clock = realClock } = options;
  const workspace = new Workspace(options.seed ?? homelab);
  const route = (received: Received): Reply => answer(received);
  const http = await startHttpStandIn('slack', route, options);
  const apiFaults: ApiFaults = {
    rateLimited: 0,
    retryAfter: 1,
    loseAnswer: 0,
    refuseOpen: false,
    failing: {},
  };
  const faults: SlackFaults = Object.assign(http.faults, apiFaults, { duplicate: false as const });
  const sockets = new Sockets(http.server, {
    appId: workspace.seed.app.id,
    record: (received) => options.record?.(received),
    refused: () => faults.down,
    acknowledged: (id, payload) => delivery.acknowledged(id, payload),
    changed: () => workspace.changed({ kind: 'connections' }),
  });
  let target: SignedHttp | undefined;
  const delivery = new Delivery({
    sockets,
    scale,
    clock,
    duplicate: () => faults.duplicate,
    http: () => target,
  });
  const context: UserActionContext = {
    workspace,
    modals: new Modals(workspace),
    shortLivedIds: new ShortLivedIds(scale, clock),
    sockets,
    delivery,
    scale,
    socketBase: () => http.url.replace('http', 'ws'),
    url: () => http.url,
  };
  const api = makeWebApi(context, faults, { scale, limits: options.rateLimits ?? true });

  function answer(received: Received): Reply {
    if (received.url.startsWith('/api/')) return api.answer(received);
    if (/^\/(commands|actions)\//.test(received.url)) return respondByUrl(context, received);
    return { status: 404, body: 'not found' };
  }

  return {
    url: http.url,
    apiUrl: `${http.url}/api/`,
    port: http.port,
    seed: workspace.seed,
    faults,
    get history() {
      return workspace.history;
    },
    get connections() {
      return sockets.count;
    },
    say: (input) => say(context, input),
    press: (input) => press(context, input),
    submit: (input) => submit(context, input),
    suggest: (input) => suggest(context, input),
    shortcut: (using) => useShortcut(context, using),
    openHome: (user) => openHome(context, user),
    home: (user) => context.modals.home(user),
    closeView: (user) => context.modals.close(user),
    event: (event) => sendEvent(context, event),
    conversation: (user, channel) => workspace.conversation(user, channel),
    channelsOf: (user) => channelsOf(workspace, user),
    modal: (user) => context.modals.of(user),
    setMember: (channel, user, isMember) => workspace.setMember(channel, user, isMember),
    onChange: (listener) => workspace.onChange(listener),
    until: (condition, what, deadlineMs) =>
      waitUntil(workspace, condition, { what, deadlineMs: deadlineMs ?? 40_000 }),
    settled: (where, deadlineMs = 40_000) =>
      waitUntil(workspace, () => lastSettled(workspace, where), { what: 'a card that is final', deadlineMs }),
    deliverTo(http) {
      target = http;
    },
    disconnect: (reason, which) => sockets.disconnect(reason, which),
    dropSockets: () => sockets.drop(),
    async close() {
      await sockets.close();
      await http.close();
    },
  };
}

function lastSettled(
  workspace: Workspace,
  { user, channel, after = '' }: Parameters<SlackStandIn['settled']>[0],
): Entry | undefined {
  const said = workspace.conversation(user, channel).filter((entry) => entry.fromApp && entry.ts > after);
  return said.some((entry) => entry.text.startsWith('🔄')) ? undefined : said.at(-1);
}

function channelsOf(workspace: Workspace, user: string): ReturnType<SlackStandIn['channelsOf']> {
  const kind = workspace.users.get(user)?.kind;
  if (kind === 'member' || kind === 'guest') workspace.direct(user);
  return workspace.channels
    .filter((channel) => channel.members.includes(user))
    .map((channel) => ({
      id: channel.id,
      name: channel.directWith === undefined ? channel.name : 'Chatelaine',
      direct: channel.directWith !== undefined,
      purpose: channel.purpose,
    }));
}

/**
 * Checks a condition after every change in the workspace until it holds. The timeout error includes the last
 * messages, so that a failing test shows what happened instead.
 */
async function waitUntil<T>(
  workspace: Workspace,
  condition: () => T | undefined | false,
  { what, deadlineMs }: { readonly what: string; readonly deadlineMs: number },
): Promise<T> {
  const now = condition();
  if (now !== undefined && now !== false) return now;
  return new Promise((resolve, reject) => {
    const stop = workspace.onChange(() => {
      const found = condition();
      if (found === undefined || found === false) return;
      stop();
      clearTimeout(timer);
      resolve(found);
    });
    const timer = setTimeout(() => {
      stop();
      reject(new Error(`waited ${deadlineMs} ms for ${what}; the last messages: ${lastMessages(workspace)}`));
    }, deadlineMs);
  });
}

function lastMessages(workspace: Workspace): string {
  const last = workspace.history.slice(-5).map((message) => message.versions.at(-1)?.text ?? '');
  return last.length === 0 ? 'none' : last.map((text) => JSON.stringify(text)).join(', ');
}
