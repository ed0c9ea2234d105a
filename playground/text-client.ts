/** Talks to the bot through the mock Slack, printing its replies as text. */

import type { GitHostWebsite, PullShown } from './git-host/website.ts';
import type { GitLine } from './options.ts';
import type { SeedUser, SlackSeed } from './slack/seed.ts';
import type { Entry } from './slack/shapes.ts';
import type { SlackStandIn } from './slack/stand-in.ts';
import { detailsIn, type Names, showEntry, showModal } from './text-rendering.ts';
import { waitFor } from './wait-for.ts';

export { detailsIn, showEntry, showModal, showMrkdwn } from './text-rendering.ts';

export interface Conversation {
  readonly slack: SlackStandIn;
  /** The IDs of the user who sends the messages and of the channel. */
  readonly user: string;
  readonly channel: string;
  readonly write: (text: string) => void;
  /** How long to wait for a reply, in milliseconds. Default: 2 minutes. */
  readonly patience?: number;
  /**
   * How long the conversation must stay unchanged before it counts as finished, in milliseconds. The wait is needed
   * because the bot may post a second message after its final reply.
   */
  readonly quiet?: number;
  /** The secrets that lack a value from the start. The bot's own notice about one is no reply. */
  readonly staged?: readonly string[];
}

const defaultQuietMs = 300;
/** The quiet period after a Git host action. It is longer because the bot polls the Git host every half second. */
const gitHostQuietMs = 1_000;

/** Finds a user by ID, name or real name. Throws an error that lists the known names if there is no match. */
export function findPerson(seed: SlackSeed, name: string): SeedUser {
  const wanted = name.replace(/^@/, '').toLowerCase();
  const found = seed.users.find((user) =>
    [user.id, user.name, user.realName].some((each) => each.toLowerCase() === wanted),
  );
  if (found !== undefined) return found;
  const names = seed.users.filter((user) => user.kind !== 'bot').map((user) => user.name);
  throw new Error(`nobody is called ${name}; there are ${names.join(', ')}`);
}

/**
 * Sends one line and prints each reply once it is final. Returns whether the last reply is a success or is
 * informational. If a modal opens, it is printed and closed, and the result is false.
 */
export async function converse(conversation: Conversation, line: string): Promise<boolean> {
  const { slack, user, channel, write } = conversation;
  const watcher = new ReplyWatcher(conversation);
  try {
    write(`${watcher.names.person(user)}: ${line}`);
    const seen = await slack.say({ user, channel, text: line });
    if (seen.kind === 'posted' && !/^@chatelaine\b/i.test(line)) return true;
    const ended = await watcher.untilQuiet();
    if (ended === 'form') return showForm(conversation, watcher.names);
    if (ended === 'late') write('No further answer came in time.');
    return ended === 'final' && watcher.succeeded();
  } finally {
    watcher.stop();
  }
}

/** Returns true for a message that the bot is still going to update. */
type IsOutdated = (entry: Entry) => boolean;

/** How long to wait for any reaction, in milliseconds. Some Git host actions don't change any message. */
const reactionTimeoutMs = 5_000;

/**
 * Performs an action outside Slack and prints the resulting changes in Slack. If the bot is expected to update a
 * message, `act` returns a predicate that matches the message until then. The result is the same as for `converse`.
 */
export async function watchExternalAction(
  conversation: Conversation,
  said: string,
  act: () => Promise<IsOutdated | undefined>,
): Promise<boolean> {
  const watcher = new ReplyWatcher(conversation, gitHostQuietMs);
  try {
    conversation.write(said);
    watcher.isOutdated = await act();
    const ended = await watcher.untilQuiet(reactionTimeoutMs);
    return ended === 'nothing' || (ended === 'final' && watcher.succeeded());
  } finally {
    watcher.stop();
  }
}

async function showForm({ slack, user, write }: Conversation, names: Names): Promise<boolean> {
  const view = slack.modal(user);
  if (view !== undefined) write(showModal(view, names));
  write('A form asks for what is missing. Give it in the command, or use the page.');
  slack.closeView(user);
  return false;
}

/** Watches the new and updated messages that the user can see, and prints each once it is final. */
class ReplyWatcher {
  readonly names: Names;
  isOutdated: IsOutdated | undefined;
  readonly #options: Conversation;
  readonly #quietMs: number;
  readonly #before: ReadonlyMap<string, number>;
  readonly #written = new Map<string, number>();
  readonly #stop: () => void;
  /** The quarters of the quiet period since the last change. A stall counts as one, however long it lasts. */
  #quietQuarters = 0;
  #wake = (): void => undefined;

  constructor(options: Conversation, quietMs = options.quiet ?? defaultQuietMs) {
    this.#options = options;
    this.#quietMs = quietMs;
    this.names = namesOf(options.slack);
    this.#before = new Map(this.#all().map((entry) => [entry.ts, entry.version]));
    this.#stop = options.slack.onChange(() => {
      this.#quietQuarters = 0;
      this.#wake();
    });
  }

  stop(): void {
    this.#stop();
  }

  /**
   * Whether the most recently changed reply is a success. Alerts that arrive in the meantime don't count as replies.
   */
  succeeded(): boolean {
    const all = this.#answers().toSorted((a, b) => a.changedAt - b.changedAt || a.ts.localeCompare(b.ts));
    const last = all.findLast((each) => each.notice !== undefined || hasRequest(each)) ?? all.at(-1);
    return (
      last !== undefined &&
      last.notice === undefined &&
      !isRefusal(last) &&
      ['success', 'waiting', 'info'].includes(stateOf(last.text))
    );
  }

  /**
   * Waits until the conversation settles, and returns how it ended. `final`: there is a reply and nothing is in
   * progress. `form`: a modal opened instead. `late`: neither happened before the timeout. `nothing`: no reply
   * appeared within `beginsWithin` milliseconds.
   */
  async untilQuiet(beginsWithin = Infinity): Promise<'final' | 'form' | 'late' | 'nothing'> {
    const began = performance.now();
    const deadline = began + (this.#options.patience ?? 120_000);
    for (;;) {
      this.#writeFinal();
      const now = performance.now();
      const settled = this.#quietQuarters >= 4 ? this.#settled() : undefined;
      if (settled !== undefined) return settled;
      if (now > deadline) return 'late';
      if (now - began > beginsWithin && this.#answers().length === 0 && !this.#hasOutdatedMessage())
        return 'nothing';
      await this.#nextChange();
    }
  }

  #settled(): 'final' | 'form' | undefined {
    if (this.#options.slack.modal(this.#options.user) !== undefined) return 'form';
    return this.#isFinal() ? 'final' : undefined;
  }

  #isFinal(): boolean {
    const answers = this.#answers();
    // Only a top-level message in this channel or a direct message answers the command. A thread reply reports on an
    // earlier request, and a message in another channel is an alert.
    const isElsewhere = (channel: string): boolean =>
      channel !== this.#options.channel && !channel.startsWith('D');
    const hasAnswer = answers.some(
      ({ threadTs, channel }) => threadTs === undefined && !isElsewhere(channel),
    );
    return hasAnswer && !answers.some(isWorking) && !this.#hasOutdatedMessage();
  }

  /**
   * Whether a message that the bot is expected to update still has its old content. Changes to other messages don't
   * show that the bot has noticed the action, so the watcher must wait for this one.
   */
  #hasOutdatedMessage(): boolean {
    const { isOutdated } = this;
    return isOutdated !== undefined && this.#all().some(isOutdated);
  }

  /** Resolves at the next change, or after a quarter of the quiet period. */
  #nextChange(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#quietQuarters += 1;
        resolve();
      }, this.#quietMs / 4);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  #writeFinal(): void {
    for (const entry of this.#answers()) {
      if (isWorking(entry) || this.#written.get(entry.ts) === entry.version) continue;
      this.#written.set(entry.ts, entry.version);
      this.#options.write(showEntry(entry, this.names));
    }
  }

  #answers(): readonly Entry[] {
    const { user, staged = [] } = this.#options;
    return this.#all().filter(
      (entry) =>
        entry.author !== user &&
        !isStagedNotice(entry, staged) &&
        this.#before.get(entry.ts) !== entry.version,
    );
  }

  #all(): readonly Entry[] {
    const { slack, user } = this.#options;
    return slack.channelsOf(user).flatMap((channel) => slack.conversation(user, channel.id));
  }
}

/** Whether a message shows a request ID, as every reply to a command does. */
function hasRequest({ blocks }: Entry): boolean {
  const details = blocks.flatMap(detailsIn).join('\n');
  return /\bRequest [0-9a-f]{8}\b/.test(JSON.stringify(blocks) + details);
}

/** Whether a message reports a user error. Such messages have no icon that would show their state. */
function isRefusal({ blocks }: Entry): boolean {
  return blocks.some((block) => block['block_id'] === 'refusal');
}

function isWorking({ text }: Entry): boolean {
  return stateOf(text) === 'working';
}

const states = {
  '🔄': 'working',
  '⏳': 'waiting',
  '✅': 'success',
  '🟠': 'warning',
  '🔴': 'failure',
} as const;

/** Returns a message's state, based on the emoji that its text starts with. */
export function stateOf(text: string): (typeof states)[keyof typeof states] | 'info' {
  const [, state] = Object.entries(states).find(([sign]) => text.startsWith(sign)) ?? [];
  return state ?? 'info';
}

/** Returns lookups for user and channel names, which are needed to show mentions. */
export function namesOf(slack: SlackStandIn): Names {
  const { users, channels } = slack.seed;
  return {
    person: (id) => users.find((user) => user.id === id)?.name ?? id,
    channel: (id) => channels.find((channel) => channel.id === id)?.name ?? id,
  };
}

/** Performs an action on the Git host and prints the resulting changes in Slack. Returns whether it succeeded. */
export async function actByLine(
  host: GitHostWebsite,
  conversation: Conversation,
  { act, number, login }: GitLine,
): Promise<boolean> {
  const { write } = conversation;
  const pulls = await host.pulls();
  const pull = pulls.find((each) => (number === undefined ? each.state === 'open' : each.number === number));
  if (pull === undefined) {
    write(`There is no ${number === undefined ? 'open pull request' : `pull request #${number}`}.`);
    return false;
  }
  if (act === 'show') {
    write(showPull(pull));
    return true;
  }
  const said = `${login} on the Git host: ${act} #${pull.number}`;
  try {
    return await watchExternalAction(conversation, said, async () => {
      await host.act({ act, number: pull.number, login });
      return outdatedMessageMatcher(
        act,
        pull.number,
        act !== 'approve' || (await waitForChecks(host, pull.number)),
      );
    });
  } catch (error) {
    write(`Git host error: ${error instanceof Error ? error.message : 'no'}`);
    return false;
  }
}

/**
 * How long to wait for the bot's status checks to pass after an approval. A timeout means that the bot didn't accept
 * the approval.
 */
const checksTimeoutMs = 5_000;

/**
 * Returns a predicate that matches a pull request's Slack message until the bot has noticed the action. Returns
 * undefined if the action doesn't have to change the message.
 */
function outdatedMessageMatcher(
  act: GitLine['act'],
  number: number,
  counts: boolean,
): IsOutdated | undefined {
  if (act !== 'merge' && act !== 'close' && !(act === 'approve' && counts)) return undefined;
  const before =
    act === 'approve'
      ? /: waiting for approval/
      : /: waiting for approval|ready to merge|blocked by a merge conflict/;
  // Match the main message, because only that one gets updated. A reply in its thread has the same button, but no
  // request ID.
  return (entry) =>
    before.test(entry.text) &&
    hasRequest(entry) &&
    JSON.stringify(entry.blocks).includes(`"Open pull request #${number}"`);
}

/**
 * Waits until the bot's status checks on the pull request pass, which shows that the bot has accepted an approval.
 * Returns false on timeout.
 */
async function waitForChecks(host: GitHostWebsite, number: number): Promise<boolean> {
  const havePassed = async (): Promise<boolean> => {
    const statuses = (await host.pulls()).find((each) => each.number === number)?.statuses ?? [];
    return statuses.length > 0 && statuses.every(({ state }) => state === 'success');
  };
  return waitFor(havePassed, 'the checks', checksTimeoutMs).then(
    () => true,
    () => false,
  );
}

const statusIcons: Readonly<Record<string, string>> = { success: '✓', failure: '✗', error: '✗' };
const diffPrefixes = { place: '', same: '  ', added: '+ ', removed: '- ' } as const;

function showPull(pull: PullShown): string {
  const { number, title, state, author, branch, base, head } = pull;
  const lines = [
    `${author}: ${branch} into ${base}, at ${head}`,
    ...pull.statuses.map(
      (each) =>
        `${statusIcons[each.state] ?? '…'} ${each.context}${each.required ? ' (required)' : ''}: ${each.description || 'not set yet'}`,
    ),
    ...pull.reviews.map((each) => `${each.by}: ${each.verdict}${each.old ? ', of an earlier commit' : ''}`),
    ...pull.files.flatMap(({ path, added, removed, lines: changed }) => [
      `${path} +${added} -${removed}`,
      ...changed.map(({ kind, text }) => `  ${diffPrefixes[kind]}${text}`),
    ]),
  ];
  return [`#${number} ${title} (${state})`, ...lines.map((line) => `  ${line}`)].join('\n');
}

/** Whether this is the bot's unrequested notice about a secret that is broken on purpose. */
export function isStagedNotice(entry: Entry, staged: readonly string[]): boolean {
  return (
    staged.some((name) => entry.text.startsWith(`⏳ ${name} needs`)) && !entry.ephemeral && !hasRequest(entry)
  );
}
