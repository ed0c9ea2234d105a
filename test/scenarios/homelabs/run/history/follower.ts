/** Takes the steps that messages offer, as the person who got them, and records what each one changed. */

import type { PullRequest } from '../../../../../playground/git-host/state.ts';
import type { History } from '../../generate/history.ts';
import { pathOf } from '../../generate/secret.ts';
import { isBehind } from '../../judge/claims.ts';
import { readState, type State } from '../../judge/state.ts';
import { markVersion, newValue, patch, rollBack } from '../by-hand.ts';
import { awaitedWrite, Chat, isBusy, type Message } from '../chat.ts';
import { confirmVersion } from '../conversation.ts';
import { refresh } from '../deploy.ts';
import { passSeconds, within } from '../time.ts';
import { alertsChannel, channelOf, type Mocks, userOf } from '../world.ts';
import type { Git } from './git.ts';
import { nameOf, type Offer, offersOf } from './offers.ts';

/** A command that the owner typed, or a step that a message offered. */
export interface Step {
  readonly name: string;
  /** Undefined if the owner thought of it. */
  readonly from?: { readonly message: Message; readonly offer: Offer };
  /** A dry run takes the path of the command up to its first change, so the next offer finds the same state. */
  readonly isDryRun?: boolean;
  readonly before: State;
  readonly answer: Message;
  readonly after: State;
}

/** How long a message may lag behind the state. Only a fault takes that long. */
const lagSeconds = 90;

/** A dry run makes its own plan, and can't save an answer. */
const asDryRun = (line: string): string =>
  `${line.replaceAll(/ --(plan \w+|dry-run|(no-)?rereads)/g, '')} --dry-run`;

/** An honest owner means each request and each report, and no app has moved in. */
const isUntrue = /^(Cancel$|Copy its values|Find its old values|It didn’t leak)/;

export class Follower {
  readonly steps: Step[] = [];
  readonly chat: Chat;
  readonly #alerts: Chat;
  readonly #mocks: Mocks;
  readonly #git: Git;
  readonly #history: History;
  readonly #path: string;
  /** Each command that was tried, with the state at that time. */
  readonly #tried = new Set<string>();
  readonly #read = new WeakMap<object, Message>();

  constructor(mocks: Mocks, git: Git, history: History) {
    const {
      namespace,
      apps: [app],
    } = history;
    [this.#mocks, this.#git, this.#history, this.#path] = [mocks, git, history, pathOf(namespace, app)];
    this.chat = new Chat(mocks.slack, userOf(namespace), channelOf(namespace, app.name));
    this.#alerts = new Chat(mocks.slack, userOf(namespace), alertsChannel, namespace);
  }

  state(): State {
    return readState(this.#mocks, this.#git, this.#history);
  }

  /** The messages that others see too, and that the bot can update. A reply in a thread only tells what happened when. */
  cards(): readonly Message[] {
    return [this.chat, this.#alerts].flatMap((chat) =>
      chat
        .entries()
        .filter(({ ephemeral, threadTs }) => !ephemeral && threadTs === undefined)
        .map((entry) => {
          if (!this.#read.has(entry)) this.#read.set(entry, chat.read('a card', entry));
          return this.#read.get(entry);
        }),
    );
  }

  reread(message: Message): Message {
    return this.#chatOf(message).reread(message);
  }

  /** Waits until the cluster has what Git has, and the bot has caught up with it. */
  async settle(): Promise<void> {
    await within(lagSeconds, () => {
      const cards = this.cards();
      if (cards.some(({ entry }) => isBusy(entry))) return false;
      const state = this.state();
      return state.isDeployed && !cards.some((card) => isBehind(card, state));
    });
  }

  type(line: string): Promise<Message> {
    return this.record({ name: `/secret ${line}` }, () => this.chat.ask(line));
  }

  async record(
    step: Pick<Step, 'name' | 'from' | 'isDryRun'>,
    act: () => Promise<Message>,
  ): Promise<Message> {
    const before = this.state();
    let first = await act();
    // Another owner's edited pull request holds every first value until the bot has read it.
    // Several may follow one another, so each gets its own tries.
    const holds: string[] = [];
    while (first.text.includes('Try again in a minute')) {
      const pull = /#\d+/.exec(first.text)?.[0] ?? '';
      holds.push(pull);
      if (holds.filter((each) => each === pull).length === 5) break;
      first = await passSeconds(20).then(act);
    }
    // A new private answer sets nothing in motion.
    if (first.entry?.ephemeral !== true || first === step.from?.message) await this.settle();
    const answer = this.reread(first);
    this.steps.push({ ...step, before, answer, after: this.state() });
    return answer;
  }

  /** The open pull request that the offer links to. */
  pullOf(offer: Offer): PullRequest | undefined {
    return this.#git
      .pullsOf(this.#history.namespace)
      .find(
        ({ number, state }) =>
          offer.kind === 'merge' && state === 'open' && String(number) === offer.argument,
      );
  }

  /** The offers that change something, or lead to a change. */
  changesIn(message: Message): readonly Offer[] {
    return offersOf(message).filter((offer) =>
      offer.kind === 'command'
        ? !offer.isQuery && !isUntrue.test(offer.label ?? '') && !offer.line.includes('--dry-run')
        : offer.kind !== 'form' && (offer.kind !== 'merge' || this.pullOf(offer) !== undefined),
    );
  }

  /** Runs every command and opens every form but `except`. A command that would change something gets a dry run. */
  async tryOffers(message: Message, except?: Offer): Promise<void> {
    const state = JSON.stringify(this.state());
    for (const offer of offersOf(message)) {
      // A query or a form hardly depends on the values.
      const id = `${offer.line} ${offer.isQuery === false ? state : message.state}`;
      const isAnswer = /^(answer|cancel) /.test(offer.line);
      if ('argument' in offer || offer.line === except?.line || isAnswer || this.#tried.has(id)) continue;
      this.#tried.add(id);
      const isDryRun = offer.kind === 'command' && !offer.isQuery;
      await this.record({ name: nameOf(offer), from: { message, offer }, isDryRun }, () =>
        isDryRun ? this.chat.ask(asDryRun(offer.line)) : this.#take(message, offer),
      );
    }
  }

  take(message: Message, offer: Offer): Promise<Message> {
    return this.record({ name: nameOf(offer), from: { message, offer } }, () => this.#take(message, offer));
  }

  #take(message: Message, offer: Offer): Promise<Message> {
    const [mocks, git, path, { namespace }] = [this.#mocks, this.#git, this.#path, this.#history];
    const press = (): Promise<Message> => {
      const chat = this.#chatOf(message);
      const isShown = this.reread(message).buttons.includes(offer.label);
      // The answer in the shared channel would be hard to tell from another owner's.
      return isShown && chat === this.chat
        ? chat.press(this.reread(message), offer.label)
        : this.chat.ask(offer.line);
    };
    const refreshed = (): Promise<void> => refresh(mocks, namespace, this.#history.apps[0].name);
    const written = async (): Promise<Message> => {
      await passSeconds(2);
      return awaitedWrite.test(message.text) ? confirmVersion(this.chat, message) : message;
    };
    const takers: Record<Offer['kind'], () => Promise<Message>> = {
      command: press,
      form: press,
      merge: async () => {
        git.approve(pull);
        await this.merge(pull);
        return message;
      },
      'approve by comment': async () => {
        const held = git.pullsOf(namespace).find(({ head }) => head.startsWith(offer.line.split(' ')[1]));
        if (held !== undefined) git.comment(held, offer.line);
        return message;
      },
      'enter on the page': () => this.#enter(offer.argument),
      undelete: () =>
        markVersion(mocks, 'undelete', path, Number(offer.argument)).then(refreshed).then(written),
      'roll back': () => Promise.resolve(rollBack(mocks, path, Number(offer.argument))).then(written),
      'write in Vault': () => {
        const keys = offer.line.match(/\b[A-Z]+(?:_[A-Z]+)+\b/g) ?? [];
        patch(mocks, path, Object.fromEntries(keys.map((key) => [key, newValue(mocks, path, key)])));
        return refreshed().then(written);
      },
    };
    const pull = this.pullOf(offer);
    return takers[offer.kind]();
  }

  /** First does what the pull request's card asks for before the merge. */
  async merge(pull: PullRequest): Promise<void> {
    const { namespace } = this.#history;
    const card = this.cards().find(({ text }) => text.includes(`[Open pull request #${pull.number}]`));
    const file = /(\S+) still refers to the Secret/.exec(card?.text ?? '')?.[1];
    if (file !== undefined) await this.#git.removeReferences(namespace, file);
    await this.#git.merge(namespace, pull);
  }

  /** If the page takes no value, its text is the answer. */
  async #enter(link: string): Promise<Message> {
    const form = await (await fetch(link)).text();
    const body = new FormData();
    for (const [, field] of form.matchAll(/name="(line-\d+)"/g))
      body.set(field, newValue(this.#mocks, this.#path, field));
    const versions = this.#mocks.historyOf(this.#path).length;
    const known = new Set(this.cards().map(({ entry }) => entry.ts));
    const page = await (await fetch(link, { method: 'POST', body })).text();
    const text = page.replace(/<(style|script)[^]*?<\/\1>|<[^>]+>/g, ' ').replace(/\s+/g, ' ');
    const isWritten = this.#mocks.historyOf(this.#path).length > versions;
    const result =
      isWritten && (await within(lagSeconds, () => this.cards().find(({ entry }) => !known.has(entry.ts))));
    return result || { origin: 'the page', state: isWritten ? 'info' : 'failure', text, buttons: [] };
  }

  #chatOf({ entry }: Message): Chat {
    return entry?.channel === alertsChannel ? this.#alerts : this.chat;
  }
}
