/** Plays homelabs side by side with one bot, and records what was true and what the bot said. */

import { pathOf } from '../generate/secret.ts';
import { type App, deletesPath, type Homelab } from '../generate/variants.ts';
import { readTruth, type Truth } from '../judge/truth.ts';
import { type Action, Actor } from './actions.ts';
import { Callers, type Unanswered } from './callers.ts';
import { Chat, type Message, readView } from './chat.ts';
import { makeMistakes, refresh, runCronJobs, settle, startApps } from './deploy.ts';
import { startEvent } from './events.ts';
import { Owner, type Round } from './owner.ts';
import { type Previewed, playPreview } from './previews.ts';
import { passSeconds } from './time.ts';
import { alertsChannel, channelOf, type Mocks, startWorld, userOf } from './world.ts';

/** An app at a quiet moment. */
export interface Look {
  readonly truth: Truth;
  readonly status: Message;
  /** The other views cover the app's namespace. */
  readonly list: Message;
  readonly todo: Message;
  readonly home: Message;
  /** The messages of the alerts channel that name the namespace. */
  readonly alerts: readonly Message[];
}

/** What happened to one app. */
export interface Story {
  readonly homelab: Homelab;
  readonly app: App;
  /** After the mistakes. */
  readonly first: Look;
  readonly action: (Action & { readonly truth: Truth }) | undefined;
  /** After the actions and events. Undefined if the homelab has none. */
  readonly last: Look | undefined;
  /** The action's result as it is at the end, and the replies in its thread. */
  readonly ending: readonly Message[];
  /** The answers to the buttons of its last status, result and alerts. */
  readonly presses: readonly Message[];
  /** How the owner then followed the to-do list. Empty if the homelab has no leak. */
  readonly rounds: readonly Round[];
  /** The last command, which nobody answers. Undefined if the app has no caller. */
  readonly unanswered: Unanswered | undefined;
  /** A preview that the user confirmed after all that. One app of a homelab has it. */
  readonly previewed: Previewed | undefined;
}

/** Longer than the grace periods of a pod that can't start, and of an alert. */
const graceSeconds = 25;

export async function play(homelabs: readonly Homelab[]): Promise<readonly Story[]> {
  const world = await startWorld(homelabs);
  try {
    const players = homelabs.map((homelab) => homelab.apps.map((app) => new Player(world, homelab, app)));
    await startApps(world, homelabs);
    await world.startBot();
    for (const homelab of homelabs) makeMistakes(world, homelab);
    const stories = await Promise.all(players.map((each) => playHomelab(world, each)));
    // A deleted path makes the bot stop every change in that Vault, so the homelabs that have one come last.
    const { first = [], last = [] } = Object.groupBy(homelabs, (each) =>
      deletesPath(each) ? 'last' : 'first',
    );
    const callers = new Callers(world);
    const early = await callers.play(first);
    const previews = new Map(await Promise.all(first.map((each) => playPreview(world, each))));
    const unanswered = new Map([...early, ...(await callers.play(last))]);
    return stories.flat().map((story) => ({
      ...story,
      unanswered: unanswered.get(story.app),
      previewed: previews.get(story.app),
    }));
  } finally {
    await world.close();
  }
}

async function playHomelab(mocks: Mocks, players: readonly Player[]): Promise<Story[]> {
  const { homelab } = players[0];
  const { namespace, apps } = homelab;
  const dropped = apps.filter(({ mistake, timing }) => mistake === 'kv put' && timing === 'after');
  await Promise.all(dropped.map(({ name }) => refresh(mocks, namespace, name)));
  await settle(mocks);
  await passSeconds(graceSeconds);
  const first = await lookAtAll(players);
  const actions = await Promise.all(players.map((each) => each.act()));
  await Promise.all(players.map(({ actor }) => actor.finishUndo()));
  const hasChanged = apps.some(({ action, event }) => action !== 'none' || event !== 'none');
  if (hasChanged) await playEvents(mocks, homelab);
  const last = hasChanged ? await lookAtAll(players) : [];
  const stories = players.map((player, at) => {
    const ending = player.endingOf(actions[at]?.result);
    return {
      homelab,
      app: player.app,
      first: first[at],
      action: actions[at],
      last: last[at],
      ending,
      presses: [],
    };
  });
  for (const [at, story] of stories.entries()) story.presses = await players[at].pressButtons(story);
  const leaks = stories.filter(({ app }) => app.action === 'leaked');
  const leaked = new Map(leaks.map(({ app, action }) => [app, action?.oldValues ?? []]));
  const rounds = leaks.length === 0 ? [] : await new Owner(mocks, players[0].chat, homelab, leaked).follow();
  return stories.map((story) => ({ ...story, rounds }));
}

async function playEvents(mocks: Mocks, homelab: Homelab): Promise<void> {
  const { namespace, apps } = homelab;
  await settle(mocks);
  runCronJobs(mocks, homelab);
  const ends = apps.map((app) => startEvent(mocks.kubernetes, namespace, app));
  const isDelayed = apps.some(({ event }) => event.startsWith('slow'));
  if (isDelayed) await passSeconds(graceSeconds);
  for (const end of ends) end();
  await settle(mocks);
  await passSeconds(graceSeconds);
}

async function lookAtAll(players: readonly Player[]): Promise<readonly Look[]> {
  const shared = await players[0].readNamespace();
  return Promise.all(players.map(async (each) => ({ ...shared, ...(await each.readStatus()) })));
}

/** The user of one app. */
class Player {
  readonly homelab: Homelab;
  readonly app: App;
  readonly chat: Chat;
  readonly actor: Actor;
  readonly #mocks: Mocks;
  readonly #alerts: Chat;
  readonly #firstValues: Readonly<Record<string, unknown>>;

  constructor(mocks: Mocks, homelab: Homelab, app: App) {
    const { namespace } = homelab;
    [this.#mocks, this.homelab, this.app] = [mocks, homelab, app];
    this.chat = new Chat(mocks.slack, userOf(namespace), channelOf(namespace, app.name));
    this.#alerts = new Chat(mocks.slack, userOf(namespace), alertsChannel, namespace);
    this.actor = new Actor(mocks, this.chat, namespace, app);
    this.#firstValues = mocks.vault.read(pathOf(namespace, app))?.data ?? {};
  }

  async readNamespace(): Promise<Omit<Look, 'truth' | 'status'>> {
    const { namespace } = this.homelab;
    const list = await readView(() => this.chat.ask(`list ${namespace}`));
    const todo = await readView(() => this.chat.ask(`todo ${namespace}`));
    const home = await readView(() => this.chat.openHome());
    const own = this.#alerts.entries().filter(({ ephemeral }) => !ephemeral);
    return { list, todo, home, alerts: own.map((entry) => this.#alerts.read('an alert', entry)) };
  }

  /** Without an ExternalSecret, it asks about the Secret that is missing. */
  async readStatus(): Promise<Pick<Look, 'truth' | 'status'>> {
    const truth = this.#readTruth();
    const missing = truth.externalSecret === 'absent' ? truth.lacks[0]?.secret : undefined;
    return {
      truth,
      status: await readView(() =>
        this.chat.ask(`status ${this.homelab.namespace}/${missing ?? this.app.name}`),
      ),
    };
  }

  async act(): Promise<Story['action']> {
    const conversation = await this.actor.act(() => this.#readTruth().isServing);
    return conversation && { ...conversation, truth: this.#readTruth() };
  }

  endingOf(result: Message | undefined): readonly Message[] {
    if (result?.entry === undefined) return [];
    const replies = this.chat.entries().filter(({ threadTs }) => threadTs === result.entry?.ts);
    return [this.chat.reread(result), ...replies.map((each) => this.chat.read('a reply', each))];
  }

  /** A button that changes something outdates the others, so only the first of those is pressed. */
  async pressButtons({ first, last = first, ending }: Story): Promise<readonly Message[]> {
    const own = new RegExp(`${this.homelab.namespace}/${this.app.name}(?!\\S*-backup)`);
    // An alert from before the deletion may offer what has since become impossible.
    const alerts = this.app.earlier === 'kv delete' ? [] : last.alerts;
    const offers = [
      ...alerts.filter(({ text }) => own.test(text.split('\n')[0])).map((each) => [this.#alerts, each]),
      ...[...ending.slice(0, 1), last.status].map((each) => [this.chat, each]),
    ].flatMap(([chat, message]) => message.buttons.map((label) => ({ chat, message, label })));
    const change = offers
      // Nothing is repaired here, so a sync that the message offers for after the repair has to wait.
      .filter(({ label, message }) => label !== 'Sync' || !message.text.includes('After you fix the problem'))
      .find(({ label }) => /^(Sync|Undo|Restart|Provide)/.test(label));
    return change === undefined ? [] : [await change.chat.press(change.message, change.label)];
  }

  #readTruth(): Truth {
    return readTruth(this.#mocks, this.homelab.namespace, this.app, this.#firstValues);
  }
}
