import type { App } from '@slack/bolt';
import { LRUCache } from 'lru-cache';
import type { z } from 'zod';
import { type Call, type Clock, untilAborted, waitAtMost } from '../core/call.ts';
import { type Card, errorCard, internalError } from '../core/card.ts';
import { ChatelaineError, describeUnknown, isKnownError } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import type { Actor } from '../core/names.ts';
import { pastedKeyRefusal } from '../core/pasted-keys.ts';
import type { Command, Dispatcher } from '../dispatcher/command.ts';
import { requestIdOf } from '../dispatcher/dispatcher.ts';
import type { OperationSurface, StoredRequest } from '../ports/surface.ts';
import {
  type Acknowledgement,
  answerAction,
  answerCommand,
  answerKept,
  answerLine,
  answerShortcut,
  answerSubmission,
  findChoices,
  type Interaction,
  isFirstDelivery,
  placeKey,
  Receipt,
  replaceForm,
  replyOnlyToThem,
  type SlackContext,
} from './answer.ts';
import { createCardSurface, elsewhereCard } from './cards.ts';
import { fieldPrefix } from './form.ts';
import {
  createMemberCheck,
  createNotifyPerson,
  createPoster,
  createSlackCall,
  type Fetch,
  toSlackError,
} from './post.ts';
import {
  BlockActions,
  BlockSuggestion,
  createDeliveries,
  createDeliveryId,
  createSlackReceiver,
  createTurnQueue,
  createWorkTracker,
  EventCallback,
  type Message,
  Shortcut,
  type SlackMode,
  SlashCommand,
  ViewSubmission,
  type WorkTracker,
} from './receive.ts';
import {
  detailsAction,
  formActionPrefix,
  linkActionPrefix,
  readSlackText,
  renderHome,
  runActionPrefix,
} from './render.ts';
import { createBoltLogger, createIdentity } from './socket.ts';

export interface SlackOptions {
  readonly mode: SlackMode;
  readonly botToken: string;
  /** The workspace to serve, which the token must belong to. By default the token's own. */
  readonly teamId?: string;
  /** Overrides the address of the Web API, for tests. Response URLs must then have the same origin. */
  readonly slackApiUrl?: string;
  /**
   * Maps a slash command to its first word: `{ '/secret': 'secret' }`. All apps of a workspace share one
   * namespace for slash commands, so the names vary.
   */
  readonly commands: Readonly<Record<string, string>>;
  readonly clock: Clock;
  readonly log: Log;
  /** For all cards together. Slack allows about 50. */
  readonly editsPerMinute?: number;
  /** How long `close` waits for running work before it aborts it. */
  readonly drainTimeoutMs?: number;
  readonly fetch?: Fetch;
  readonly random?: () => number;
}

export interface SlackAdapter {
  readonly surface: OperationSurface;
  /** Starts receiving. Keeps trying while Slack is down. Throws slack-refused if Slack refuses the token. */
  start(dispatcher: Dispatcher): Promise<void>;
  /** Answers a request that was received by a replica that has since died. */
  answer(request: StoredRequest): Promise<void>;
  /** Brings the Home tabs up to date that people have open. Throws what Leases throw. */
  refreshHomes(call: Call): Promise<void>;
  /** Stops receiving, then waits for running work and pending edits. Never throws. */
  close(): Promise<void>;
  health(): SlackHealth;
  /** Resolves with the person if the bot serves them now. Throws not-permitted, slack-unreachable. */
  checkMember(user: string): Promise<Actor>;
}

export interface SlackHealth {
  /** Open connections; with signed HTTP, 1 while listening. */
  readonly connections: number;
  readonly problems: readonly string[];
}

const interactiveTimeoutMs = 3_000;

const postTimeoutMs = 10_000;

const acknowledgeTimeoutMs = 3_000;

const stopTimeoutMs = 2_000;

const flushTimeoutMs = 5_000;

const editBacklogWarning = 50;

/** Slack as a surface: commands, buttons and forms come in, cards go out. Makes no call before `start`. */
export function connectSlack(options: SlackOptions): SlackAdapter {
  const { clock, log, slackApiUrl: apiUrl, fetch = globalThis.fetch } = options;
  const logger = createBoltLogger(log);
  const client = { token: options.botToken, apiUrl, fetch, logger };
  // Two clients, so that calls that a person is waiting for never queue behind posts, and fail fast.
  const interactive = createSlackCall({ ...client, timeoutMs: interactiveTimeoutMs });
  const posting = createSlackCall({ ...client, timeoutMs: postTimeoutMs });
  const poster = createPoster(posting, clock);
  const identity = createIdentity({ call: interactive, expected: options.teamId, clock, log });
  const notify = createNotifyPerson({ call: interactive, poster, clock, fetch, apiUrl, log });
  // Slack's response URLs expire after 30 minutes.
  const responseUrls = new LRUCache<string, string>({ max: 1_000, ttl: 29 * 60_000 });
  const surface = createCardSurface({
    call: posting,
    poster,
    clock,
    log,
    editsPerMinute: options.editsPerMinute ?? 40,
    onElsewhere(asked) {
      const responseUrl = responseUrls.get(placeKey(asked));
      if (responseUrl === undefined) return;
      const card = elsewhereCard(asked, identity.botUserId());
      void work.track(notify({ user: asked.user, responseUrl }, card, shutdown.signal));
    },
  });
  const random = options.random ?? Math.random;
  const receiver = createSlackReceiver({
    mode: options.mode,
    identity,
    apiUrl,
    fetch,
    clock,
    log,
    logger,
    random,
  });
  const shutdown = new AbortController();
  const started = Promise.withResolvers<SlackContext>();
  const unacknowledged = createWorkTracker(clock);
  const work = createWorkTracker(clock);

  function contextFor(dispatcher: Dispatcher): SlackContext {
    return {
      dispatcher,
      members: createMemberCheck({
        call: interactive,
        teamId: () => identity.teamId() ?? options.teamId,
        clock,
      }),
      deliveries: createDeliveries(clock),
      notify,
      call: interactive,
      clock,
      log,
      signal: shutdown.signal,
      responseUrls,
      waitForTurn: createTurnQueue(),
      receipts: new LRUCache({ max: 1_000, ttl: 60_000 }),
      botUserId: () => identity.botUserId(),
      shownHomes: new LRUCache({ max: 100 }),
    };
  }

  return {
    surface,
    async start(dispatcher) {
      await identity.load(shutdown.signal);
      const slackContext = contextFor(dispatcher);
      started.resolve(slackContext);
      listen(receiver.app, {
        slackContext,
        log,
        commands: options.commands,
        unacknowledged,
        work,
      });
      await receiver.start();
    },
    async answer(request) {
      await answerKept(await untilAborted(started.promise, shutdown.signal), request);
    },
    async refreshHomes(call) {
      await refreshHomes(await untilAborted(started.promise, call.signal), call);
    },
    checkMember: async (user) =>
      (await untilAborted(started.promise, shutdown.signal)).members.check({ user }),
    async close() {
      await unacknowledged.waitUntilIdle(acknowledgeTimeoutMs);
      await receiver.stop();
      const ended = await work.waitUntilIdle(options.drainTimeoutMs ?? 10_000);
      shutdown.abort(stopping());
      if (!ended) await work.waitUntilIdle(stopTimeoutMs);
      await waitAtMost(clock, flushTimeoutMs, surface.drained());
    },
    health: () => ({
      connections: receiver.connectionCount(),
      problems: [
        ...[identity.problem()].filter((each) => each !== undefined),
        ...receiver.problems(),
        ...(surface.pending() > editBacklogWarning ? [`${surface.pending()} cards wait for an edit`] : []),
      ],
    }),
  };
}

export interface ListenOptions {
  readonly slackContext: SlackContext;
  readonly log: Log;
  /** Maps a slash command to its first word. */
  readonly commands: Readonly<Record<string, string>>;
  /** Requests that are not acknowledged yet. */
  readonly unacknowledged: WorkTracker;
  readonly work: WorkTracker;
}

/** The arguments of Bolt's listeners that we use. Bodies are parsed by our own schemas. */
interface Request {
  readonly body: unknown;
  readonly context: Record<string, unknown>;
  readonly ack: Acknowledge;
}

type Acknowledge = (response?: unknown) => Promise<void>;

interface HandleOptions {
  /** A card as the acknowledgement's body. */
  readonly render?: (card: Card) => Acknowledgement;
  /** Slack delivers it again until it is acknowledged, and tells nobody: it is never refused as too slow. */
  readonly isRepeated?: boolean;
}

/**
 * After three seconds Slack tells the person that the app didn't respond, and people retype a command that
 * seems to have failed.
 */
const acknowledgeWithinMs = 2_300;

/** Registers the listeners. Each request is acknowledged once it is stored, or refused in time. */
export function listen(app: App, options: ListenOptions): void {
  const { slackContext, log } = options;
  const { clock } = slackContext;

  /** Never throws, because Bolt would log the raw error. */
  function handle<Schema extends z.ZodType>(
    schema: Schema,
    work: (body: z.infer<Schema>, receipt: Receipt) => Promise<void>,
    { render, isRepeated = false }: HandleOptions = {},
  ): (request: Request) => Promise<void> {
    return async ({ body, context, ack }) => {
      const receipt = new Receipt(async (response) => {
        try {
          await (response === undefined ? ack() : ack(response));
        } catch (error) {
          log.warn({ reason: describeUnknown(error) }, 'acknowledgement not sent');
          throw error;
        }
      }, render);
      const read = schema.safeParse(body);
      if (!read.success || context['replayed'] === true) {
        log.warn({ outcome: read.success ? 'replayed' : 'unreadable' }, 'request dropped');
        await receipt.acknowledge();
        return;
      }
      const handled = logErrors(Promise.resolve().then(() => work(read.data, receipt)));
      const tellSlack = async (): Promise<void> => {
        const done = handled.then(() => true);
        if (isRepeated) await done;
        if (isRepeated || (await waitAtMost(clock, acknowledgeWithinMs, done)) === true)
          await receipt.acknowledge();
        else await receipt.refuse(tooSlowCard);
      };
      void options.unacknowledged.track(tellSlack());
      await options.work.track(handled);
    };
  }

  async function logErrors(work: Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      log.error({ reason: describeUnknown(error) }, 'request failed');
    }
  }

  const onCommand = handle(
    SlashCommand,
    (slash, receipt) => {
      const first = options.commands[slash.command] ?? slash.command.replace(/^\//, '');
      return answerCommand(slackContext, slash, first, receipt);
    },
    { render: replyOnlyToThem },
  );
  const onAction = handle(BlockActions, (pressed, receipt) => answerAction(slackContext, pressed, receipt));
  const onSubmission = handle(
    ViewSubmission,
    (sent, receipt) => answerSubmission(slackContext, sent, receipt),
    { render: replaceForm },
  );
  const onShortcut = handle(Shortcut, (used, receipt) => answerShortcut(slackContext, used, receipt));
  const onEvent = handle(
    EventCallback,
    (reported, receipt) => answerEvent(slackContext, reported, options.commands, receipt),
    { isRepeated: true },
  );

  /** Here the acknowledgement is the answer. */
  async function onChoices({ body, context, ack }: Request): Promise<void> {
    const read = BlockSuggestion.safeParse(body);
    const isUsable = read.success && context['replayed'] !== true;
    if (!isUsable) log.warn({ outcome: read.success ? 'replayed' : 'unreadable' }, 'request dropped');
    const answer = async (): Promise<void> =>
      isUsable ? ack(await findChoices(slackContext, read.data)) : ack();
    await options.work.track(logErrors(options.unacknowledged.track(answer())));
  }

  app.command(/.*/, (request) => onCommand(request as Request));
  app.action(
    new RegExp(
      `^(${runActionPrefix}|${formActionPrefix}|${linkActionPrefix}|${detailsAction}$|${fieldPrefix})`,
    ),
    (request) => onAction(request as Request),
  );
  app.options(new RegExp(`^${fieldPrefix}`), (request) => onChoices(request as unknown as Request));
  app.view({ type: 'view_submission' }, (request) => onSubmission(request as unknown as Request));
  app.shortcut(/.*/, (request) => onShortcut(request as unknown as Request));
  app.event(/.*/, ({ body, context }) =>
    onEvent({ body, context, ack: context['acknowledge'] as Acknowledge }),
  );
  app.error(async (error) => {
    log.error({ reason: describeUnknown(error) }, 'Bolt failed to process a request');
  });
}

/** The request was not stored in time, so no part of it may run. */
const tooSlowCard: Card = {
  state: 'failure',
  title: 'Nothing was started: Slack or the cluster is too slow',
  lines: ['Nothing was changed. Ask again in a moment.'],
};

function stopping(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    doing: 'working',
    wrong: 'this replica is shutting down',
    state: 'What it began is saved.',
    next: 'Another replica carries on.',
    outcomeUnknown: true,
  });
}

/*
 * What Slack reports without anybody having used a command or a button: a mention of the bot, a direct message to it, and
 * that somebody opened its Home tab. The bot is told of no other message.
 */

/** `slashCommands` maps a slash command to its first word. */
export async function answerEvent(
  context: SlackContext,
  { event }: EventCallback,
  slashCommands: Readonly<Record<string, string>>,
  receipt: Receipt,
): Promise<void> {
  if (event?.type === 'app_home_opened') await openHome(context, event.user, receipt);
  else if (event !== undefined) await answerMessage(context, event, slashCommands, receipt);
}

async function answerMessage(
  context: SlackContext,
  said: Message,
  slashCommands: Readonly<Record<string, string>>,
  receipt: Receipt,
): Promise<void> {
  const { user, ts } = said;
  // The same in every replica, and however often Slack delivers it.
  const deliveryId = createDeliveryId({ trigger: `${said.channel} ${ts}`, team: '', user });
  if (!(await isFirstDelivery(context, deliveryId, receipt))) return;
  const isDirect = said.type === 'message';
  const interaction: Interaction = {
    claimedUser: { user, team: said.user_team },
    channel: isDirect ? undefined : said.channel,
    thread: said.thread_ts,
    message: isDirect ? undefined : ts,
    triggerId: undefined,
    responseUrl: undefined,
    deliveryId,
    receipt: {
      // It runs also if Slack can't be told: nobody is shown a failure, and copies of it are dropped.
      acknowledge: () => receipt.acknowledge().then(() => true),
      isAnsweredWith(card) {
        // The answer is on its way, which can take longer than Slack waits.
        void receipt.acknowledge();
        return receipt.isAnsweredWith(card);
      },
    },
  };
  const text = readSlackText(said.text);
  if (pastedKeyRefusal(text) !== undefined) return answerLine(context, interaction, [], text);
  const line = isDirect ? text : textAfterMention(text, context.botUserId());
  const { words, rest } = readRequest(context.dispatcher.commands, line, slashCommands);
  return answerLine(context, interaction, words, rest);
}

/** Threat: somebody who tells others about a command (“don’t ask @chatelaine secret remove …”), and runs it. */
function textAfterMention(text: string, botUserId: string | undefined): string {
  const mention = `@${botUserId}`;
  const said = text.trim();
  return said.startsWith(mention) ? said.slice(mention.length).replace(/^[\s:,]+/, '') : '';
}

/** The first words of a command, and the rest of the line. Whatever is none asks for help. */
function readRequest(
  commands: readonly Command[],
  line: string,
  slashCommands: Readonly<Record<string, string>>,
): { readonly words: readonly string[]; readonly rest: string } {
  // Copied from a card, a command comes as code.
  const [, first = '', rest = ''] = /^\/?(\S*)([^]*)$/.exec(line.replaceAll('`', '').trim()) ?? [];
  // Phones begin with a capital.
  const word = first.toLowerCase();
  const family = Object.hasOwn(slashCommands, `/${word}`) ? (slashCommands[`/${word}`] ?? word) : word;
  if (commands.some(({ name }) => name.startsWith(`${family} `))) return { words: [family], rest };
  const command = commands.find(({ name }) => name.split(' ')[1] === word);
  if (command !== undefined) return { words: command.name.split(' '), rest };
  return { words: ['help'], rest: word === 'help' ? rest : '' };
}

/** Saved before it is acknowledged: if this replica dies, the leader makes the page. */
async function openHome(context: SlackContext, person: string, receipt: Receipt): Promise<void> {
  const call: Call = { signal: context.signal, requestId: requestIdOf(person) };
  await context.dispatcher.homes.opened(person, call).catch((error: unknown) => {
    context.log.warn({ reason: describeUnknown(error) }, 'an open home page is not kept up to date');
  });
  await receipt.acknowledge();
  await publishHome(context, { person }, call);
}

/** Makes the pages anew that are open, where something has changed. */
export async function refreshHomes(context: SlackContext, call: Call): Promise<void> {
  for (const home of await context.dispatcher.homes.seenLately(call)) {
    if (!call.signal.aborted) await publishHome(context, home, call);
  }
}

/** `since`: when they opened it. Then an unchanged page isn't sent again, unless another replica may have sent an older one. */
async function publishHome(
  context: SlackContext,
  { person, since }: { readonly person: string; readonly since?: string },
  call: Call,
): Promise<void> {
  const cards = await homeCards(context, person, call);
  const shown = JSON.stringify([since, cards]);
  if (since !== undefined && context.shownHomes.get(person) === shown) return;
  const view = renderHome(cards, new Date(context.clock.now()).toISOString());
  try {
    await context.call('views.publish', { user_id: person, view });
    context.shownHomes.set(person, shown);
  } catch (error) {
    context.log.info({ actor: person, code: toSlackError(error).code }, 'home page not shown');
  }
}

async function homeCards(context: SlackContext, person: string, call: Call): Promise<readonly Card[]> {
  try {
    const actor = await context.members.check({ user: person });
    return await context.dispatcher.homes.cards(actor, { ...call, actor });
  } catch (error) {
    if (!isKnownError(error)) context.log.error({ reason: describeUnknown(error) }, 'home page not made');
    return [errorCard(isKnownError(error) ? error : internalError('making your page'), call.requestId)];
  }
}
