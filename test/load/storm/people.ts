import { channels, homelab, people, type SlackSeed } from '../../../playground/slack/seed.ts';
import type { StoredMessage } from '../../../playground/slack/shapes.ts';
import { stateOf } from '../../../playground/text-client.ts';
import { secretOfPull } from './cards.ts';
import type { Dice } from './dice.ts';
import type { App, Asked } from './evidence.ts';
import type { Stage } from './stage.ts';

/** Milliseconds after which a user stops waiting for a reply. */
const patience = 120_000;

/** Milliseconds after which a pull request that the Git host won't merge is closed. */
const mergeable = 60_000;

/** After this many refusals, a user moves on to the next job. */
const mostTries = 10;

/** Returns this many user IDs. */
export function crowd(size: number): readonly string[] {
  return Array.from({ length: size }, (_, index) => `U0STORM${String(index).padStart(2, '0')}`);
}

/** The homelab's Slack workspace, with these users in the platform channel. */
export function workspaceOf(ids: readonly string[]): SlackSeed {
  const ada = homelab.users.find(({ id }) => id === people.admin);
  if (ada === undefined) throw new Error('the homelab has no Ada');
  return {
    ...homelab,
    users: [...homelab.users, ...ids.map((id) => ({ ...ada, id, name: id.toLowerCase(), realName: id }))],
    channels: homelab.channels.map((channel) =>
      channel.id === channels.platform ? { ...channel, members: [...channel.members, ...ids] } : channel,
    ),
  };
}

/** The kind of reply that a user got. It is read from the state icon, because the wording can change. */
export type Answer = 'done' | 'refused' | 'unsure' | 'none';

type Request = Pick<Asked, 'what' | 'names' | 'firstAt'>;

interface Common {
  readonly dice: Dice;
  /** The requests of all users, for the judge. */
  readonly asked: Asked[];
  /** The number of replies of each kind, across all users. */
  readonly answers: Map<Answer, number>;
  /** The time after which users stop retrying refused requests. */
  readonly end: number;
}

/** A user who sends one request at a time, and waits for the reply. */
export class Person {
  readonly #id: string;
  readonly #stage: Stage;
  readonly #common: Common;

  constructor(id: string, stage: Stage, common: Common) {
    this.#id = id;
    this.#stage = stage;
    this.#common = common;
  }

  /** Rotates the apps with their command. An app of `undo` is then rolled back. */
  async rotate(apps: readonly App[]): Promise<void> {
    const [first] = apps;
    if (first === undefined) return;
    const { name, command, database, key } = first;
    const names = apps.map((app) => app.name);
    const ask = (what: Asked['what'], text: string): Promise<Answer> =>
      this.#insist(what, names, `/secret ${text} --reason "found in a log"`);
    if (command === 'batch') await ask(command, `rotate ${names.join(',')} --confirm`);
    else if (command === 'leaked') await ask(command, `leaked ${names.join(' ')} --confirm`);
    else await ask('rotate', database === 'static-role' ? `rotate ${name}` : `rotate ${name} ${key}`);
    // The first version is named, because the bot doesn't know that a seeded version ever ran everywhere.
    if (command !== 'undo' || Date.now() >= this.#common.end) return;
    const newest = this.#stage.newestVersion?.(name);
    await ask(
      command,
      `undo ${name} --version 1${newest === undefined ? '' : ` --from ${newest} --confirm`}`,
    );
  }

  /** Proposes a secret. Another user then approves and merges it, or closes it. */
  async propose(name: string, end: 'merge' | 'close'): Promise<void> {
    const command = `/secret new ${this.#stage.clusterPrefix ?? ''}${name} api-key --category application`;
    if ((await this.#insist('new', [name], command)) === 'none') return;
    const since = Date.now();
    while (Date.now() < since + patience) {
      const pulls = await this.#stage.git.openPulls();
      const pull = pulls.find(({ title }) => secretOfPull(title) === name);
      if (pull === undefined) return;
      await pause(this.#common.dice.between(0, 1_500));
      const isStuck = Date.now() > since + mergeable;
      if (await this.#decide(pull.number, isStuck ? 'close' : end)) return;
    }
  }

  /** Returns false if the Git host refuses for now. */
  async #decide(number: number, end: 'merge' | 'close'): Promise<boolean> {
    const { git } = this.#stage;
    try {
      if (end === 'merge') await git.act('approve', number);
      await git.act(end, number);
      return true;
    } catch {
      return false;
    }
  }

  /** Retries a refused request, because a fault probably caused the refusal. */
  async #insist(what: Asked['what'], names: Asked['names'], text: string): Promise<Answer> {
    const { answers: counts, end } = this.#common;
    const firstAt = Date.now();
    for (let times = 1; ; times += 1) {
      const answer = await this.#ask({ what, names, firstAt }, text);
      counts.set(answer, (counts.get(answer) ?? 0) + 1);
      if (answer !== 'refused' || Date.now() > end || times === mostTries) return answer;
      await pause(this.#common.dice.between(500, 3_000));
    }
  }

  /** Repeats the command until the bot accepts it, then waits for a final message. */
  async #ask(request: Request, text: string): Promise<Answer> {
    const deadline = Date.now() + patience;
    while (Date.now() < deadline) {
      const at = Date.now();
      const { kind } = await this.#stage.slack.say({ user: this.#id, channel: channels.platform, text });
      this.#common.asked.push({ ...request, by: this.#id, at, seen: kind });
      if (kind === 'acknowledged') return this.#hear(request, at, deadline);
      await pause(this.#common.dice.between(200, 2_000));
    }
    return 'none';
  }

  async #hear(request: Request, since: number, deadline: number): Promise<Answer> {
    while (Date.now() < deadline) {
      const { slack } = this.#stage;
      const own = slack.channelsOf(this.#id).find(({ direct }) => direct)?.id;
      for (const message of slack.history) {
        if (message.onlyFor !== undefined && message.onlyFor !== this.#id) continue;
        const isOwn = message.onlyFor === this.#id || message.channel === own;
        const answer = this.#read(message, { ...request, since, isOwn });
        if (answer !== undefined) return answer;
      }
      await pause(250);
    }
    return 'none';
  }

  #read(
    { versions, deleted, notice, threadTs }: StoredMessage,
    { what, names, since, isOwn }: Request & { readonly since: number; readonly isOwn: boolean },
  ): Answer | undefined {
    const [first, last] = [versions.at(0), versions.at(-1)];
    if (first === undefined || last === undefined || first.at < since || deleted || notice !== undefined)
      return undefined;
    if (threadTs !== undefined) return undefined;
    // A final title doesn't always name the secret, but the first one does.
    const shown = JSON.stringify([first, last]);
    if (!isOwn && !names.some((name) => shown.includes(name))) return undefined;
    // During an outage, the bot asks first. The user then tries again later.
    if (/may not reach its apps|whether this destroys the only copy/.test(last.text)) return 'refused';
    const state = stateOf(last.text);
    // An undo waits for the rollback, and then goes on.
    return what === 'undo' && state === 'waiting' ? undefined : answers[state];
  }
}

const answers: Readonly<Partial<Record<ReturnType<typeof stateOf>, Answer>>> = {
  success: 'done',
  waiting: 'done',
  info: 'done',
  warning: 'unsure',
  failure: 'refused',
};

export function pause(milliseconds: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, milliseconds);
  });
}
