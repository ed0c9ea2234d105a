/** Plays histories side by side with one bot, and records each step. */

import type { PullRequest } from '../../../../../playground/git-host/state.ts';
import { type History, type Move, reviewersKey } from '../../generate/history.ts';
import { repositoryOf } from '../../generate/repository.ts';
import { pathOf } from '../../generate/secret.ts';
import { falseCardsIn } from '../../judge/advice.ts';
import { isExcused } from '../../judge/excuses.ts';
import type { State } from '../../judge/state.ts';
import { isEmpty } from '../../judge/text.ts';
import { type Message, readView } from '../chat.ts';
import { settle } from '../deploy.ts';
import { passSeconds, within } from '../time.ts';
import { type Mocks, startWorld } from '../world.ts';
import { Follower, type Step } from './follower.ts';
import { type Files, Git, withKey } from './git.ts';
import { nameOf, type Offer } from './offers.ts';

/** A move's command, and the steps that followed from it. */
export interface Request {
  readonly move: Move;
  readonly steps: readonly Step[];
  /** The state once the bot had caught up with the last of them. */
  readonly after: State;
  /** Whether the owner stopped before the end, or took the change back, because of the move's twist. */
  readonly isGivenUp: boolean;
  /** The list after the first confirmation of a leak that was interrupted. */
  readonly todo?: Message;
  /** The step that the owner took after the result, and those that followed from it. */
  readonly afterwards: readonly Step[];
}

/** What happened in one history. */
export interface Chronicle {
  readonly history: History;
  readonly requests: readonly Request[];
  /** How the owner then followed whatever was open. */
  readonly closing: readonly Step[];
  /** What was still open after that. */
  readonly open: readonly Message[];
  readonly views: readonly Message[];
  readonly cards: readonly Message[];
  readonly state: State;
  /** The namespace's files in Git. */
  readonly files: { readonly first: Files; readonly last: Files };
}

/** More than the longest way to a result: a question, a pull request, an approval, a link and a value. */
const maxSteps = 10;

/** A held merge is orange. */
const isWaiting = ({ state, text }: Message): boolean =>
  state === 'waiting' || state === 'working' || text.includes('This request expires');

/** The histories must have the same deployer. */
export async function playHistories(histories: readonly History[]): Promise<readonly Chronicle[]> {
  const repository = repositoryOf(histories);
  const world = await startWorld(histories, repository);
  try {
    const git = new Git(world.gitOps.host, world.kubernetes, new Map(Object.entries(repository.files)));
    const players = histories.map((history) => new Player(world, git, history));
    await settle(world);
    for (const each of repository.objects) world.kubernetes.put(each);
    await within(300, () => players.every((each) => each.follower.state().isDeployed));
    await settle(world);
    // The bot can't tell which value a pod has if it started in the same second as its Secret.
    for (const { metadata } of world.kubernetes.objects('Pod'))
      world.kubernetes.remove('Pod', metadata.namespace, metadata.name);
    await settle(world);
    await world.startBot();
    return await Promise.all(players.map((each) => each.play()));
  } finally {
    await world.close();
  }
}

class Player {
  readonly follower: Follower;
  readonly #mocks: Mocks;
  readonly #git: Git;
  readonly #history: History;
  readonly #target: string;

  constructor(mocks: Mocks, git: Git, history: History) {
    [this.#mocks, this.#git, this.#history] = [mocks, git, history];
    this.#target = pathOf(history.namespace, history.apps[0]);
    this.follower = new Follower(mocks, git, history);
  }

  async play(): Promise<Chronicle> {
    const { follower } = this;
    const first = this.#files();
    const requests: Request[] = [];
    for (const move of this.#history.moves) requests.push(await this.#request(move));
    const from = follower.steps.length;
    const { open, views } = await this.#close();
    // Nothing else happens from here on, so the bot gets time to update its cards.
    await within(240, () => {
      const state = follower.state();
      return state.isDeployed && falseCardsIn(follower.cards(), state).every(isExcused);
    });
    const [closing, cards, state] = [follower.steps.slice(from), follower.cards(), follower.state()];
    const files = { first, last: this.#files() };
    return { history: this.#history, requests, closing, open, views, cards, state, files };
  }

  #files(): Files {
    return new Map([...this.#git.files].filter(([path]) => path.includes(this.#history.namespace)));
  }

  async #request(move: Move): Promise<Request> {
    const { follower } = this;
    const { command, keys, twist } = move;
    // Timestamps have whole seconds.
    await passSeconds(2);
    const from = follower.steps.length;
    const line = [command, this.#target, ...keys].join(' ');
    if (twist === 'the app crashes') this.#crashOnNextValue(keys[0]);
    const older = twist === 'older link used last' ? await follower.type(line) : undefined;
    const { message, todo } = await this.#interrupt(move, await follower.type(line));
    const { result, isGivenUp } = await this.#follow(message, move);
    if (older !== undefined) await this.#useOlderLink(older);
    const [to, after] = [follower.steps.length, follower.state()];
    const offer = move.takesOffer && !isGivenUp ? follower.changesIn(result).at(-1) : undefined;
    if (offer !== undefined) await this.#follow(await follower.take(result, offer));
    return {
      move,
      steps: follower.steps.slice(from, to),
      after,
      isGivenUp,
      todo,
      afterwards: follower.steps.slice(to),
    };
  }

  /** Lets something come between the preview of a leak and its button. */
  async #interrupt({ twist, keys }: Move, preview: Message): Promise<{ message: Message; todo?: Message }> {
    const { follower } = this;
    const { namespace } = this.#history;
    const [button] = follower.changesIn(preview);
    if (!twist.endsWith('before the button') || button?.label === undefined) return { message: preview };
    const isFreeze = twist === 'frozen before the button';
    const line = isFreeze ? `freeze ${namespace} --reason work` : `rotate ${this.#target} ${keys[0]}`;
    const answer = await follower.type(line);
    if (!isFreeze) await this.#follow(answer);
    const message = await follower.record({ name: `[${button.label}]` }, () =>
      follower.chat.press(preview, button.label),
    );
    const todo = await follower.type(`todo ${namespace}`);
    if (isFreeze) await follower.type(`thaw ${namespace}`);
    return { message, todo };
  }

  async #useOlderLink(older: Message): Promise<void> {
    const link = this.follower.changesIn(older).find(({ kind }) => kind === 'enter on the page');
    await passSeconds(2);
    if (link !== undefined) await this.follower.take({ ...older, origin: 'an older link' }, link);
  }

  /** Takes the first step again and again, up to a result. It asks again where a refusal says so. */
  async #follow(first: Message, move?: Move): Promise<{ result: Message; isGivenUp: boolean }> {
    const { follower } = this;
    const taken = new Set<string>();
    const waiting: Message[] = [];
    let [message, twist] = [first, move?.twist];
    while (taken.size < maxSteps) {
      const isOver = message.state === 'success';
      const offer = isOver
        ? undefined
        : follower.changesIn(message).find(({ line: each }) => !taken.has(each));
      await follower.tryOffers(message, offer);
      if (offer === undefined) {
        const earlier = waiting.pop();
        if (earlier === undefined) break;
        // The bot only continues with a pull request at its next poll.
        if (message.state !== 'failure')
          await within(60, () => follower.reread(earlier).text !== earlier.text);
        await follower.settle();
        message = follower.reread(earlier);
        continue;
      }
      taken.add(offer.line);
      if (twist === 'value not entered' && offer.line.startsWith('set '))
        return { result: message, isGivenUp: true };
      const pull = follower.pullOf(offer);
      if (pull !== undefined && twist !== undefined && twist !== 'value not entered') {
        const ending = await this.#meetFate(message, offer, pull, move);
        if (ending !== undefined) return { result: ending, isGivenUp: true };
        [message, twist] = [follower.reread(message), undefined];
        continue;
      }
      if (
        message.state === 'waiting' &&
        message.text.includes('[Open pull request') &&
        !message.entry.ephemeral &&
        !('argument' in offer)
      )
        waiting.push(message);
      message = await follower.take(message, offer);
      if (
        message.text.includes('and then run this command again') &&
        'argument' in offer &&
        message.origin.startsWith('/secret new')
      )
        message = await follower.type(message.origin.replace('/secret ', ''));
    }
    return { result: message, isGivenUp: false };
  }

  /** Returns the last message if the owner stops here. */
  async #meetFate(
    card: Message,
    offer: Offer,
    pull: PullRequest,
    { twist, keys }: Move,
  ): Promise<Message | undefined> {
    const { follower } = this;
    const [git, { namespace }] = [this.#git, this.#history];
    const onHost = async (name: string, act: () => unknown): Promise<Message> => {
      const message = await follower.record({ name }, async () => (await act(), card));
      await follower.tryOffers(message);
      return message;
    };
    const hold = (): Promise<Message> => onHost('merge without an approval', () => follower.merge(pull));
    const revert = (): Promise<Message> => onHost('revert', () => git.revert(namespace, pull));
    const merge = async (): Promise<undefined> => void (await follower.take(follower.reread(card), offer));
    const edit = (change: (text: string) => string) => async () => {
      await onHost(`push an edit: ${twist}`, async () => {
        const { head } = pull;
        await git.edit(namespace, pull, change);
        if (pull.head !== head) await within(30, () => follower.reread(card).text !== card.text);
      });
      return merge();
    };
    const fates: Partial<Record<Move['twist'], () => Promise<Message | undefined>>> = {
      held: hold,
      closed: () => onHost('close', () => git.close(pull)),
      reverted: () => merge().then(revert),
      'held and reverted': () => hold().then(revert),
      'left open': async () => card,
      'key renamed': edit((text) =>
        text.includes(reviewersKey) ? text : text.replaceAll(keys[0], reviewersKey),
      ),
      'key added': edit((text) => (text.includes(reviewersKey) ? text : withKey(text, reviewersKey))),
    };
    return (fates[twist] ?? merge)();
  }

  /** The next value that replaces the key's is a bad one. */
  #crashOnNextValue(key: string): void {
    const { kubernetes, historyOf } = this.#mocks;
    const versions = historyOf(this.#target).length;
    const old = historyOf(this.#target).at(-1)?.[key];
    const crashes = (values: Readonly<Record<string, string>>): boolean => {
      const bad = historyOf(this.#target)[versions]?.[key];
      return old !== undefined && bad !== undefined && bad !== old && Object.values(values).includes(bad);
    };
    kubernetes.setBehavior(this.#target, { crashes });
  }

  /** Follows `status`, the to-do list and the cards that wait, until they offer nothing new. */
  async #close(): Promise<Pick<Chronicle, 'open' | 'views'>> {
    const { follower } = this;
    const taken = new Set<string>();
    for (;;) {
      const { inGit, pulls } = follower.state();
      const hasName = inGit !== undefined || Object.values(pulls).includes('open');
      const lines = [...(hasName ? [`status ${this.#target}`] : []), `todo ${this.#history.namespace}`];
      const views: Message[] = [];
      for (const line of lines) views.push(await readView(() => follower.type(line)));
      const isOpen = (view: Message): boolean =>
        view.origin.includes('todo') ? !isEmpty(view) : view.state !== 'success';
      const open = [...views.filter(isOpen), ...follower.cards().filter(isWaiting)];
      const idOf = (message: Message, offer: Offer): string =>
        `${nameOf(offer)} ${offer.line} ${message.text.split('\n')[0]}`;
      const [message, offer] =
        open
          .flatMap((each) =>
            follower
              .changesIn(each)
              .slice(0, 1)
              .map((first) => [each, first] as const),
          )
          .find(([each, first]) => !taken.has(idOf(each, first))) ?? [];
      for (const view of views) await follower.tryOffers(view, offer);
      if (offer === undefined || taken.size === maxSteps) return { open, views };
      taken.add(idOf(message, offer));
      await this.#follow(await follower.take(message, offer));
    }
  }
}
