/** Follows a homelab's to-do list after a leak, as an honest owner who does no more than the bot asks. */

import { copyKeyOf, copyOf } from '../generate/copies.ts';
import { absentKey, pathOf } from '../generate/secret.ts';
import type { App, Homelab } from '../generate/variants.ts';
import { type Holder, holdersOf } from '../judge/holders.ts';
import { isEmpty, linesOf, mentions } from '../judge/text.ts';
import { newValue, patch, rollBack, rollbackIn } from './by-hand.ts';
import { type Chat, type Message, readView } from './chat.ts';
import { converse } from './conversation.ts';
import { settle } from './deploy.ts';
import { manualSteps } from './manual-steps.ts';
import type { Mocks } from './world.ts';

/** One reading of the list, and the step that the owner then took. */
export interface Round {
  readonly todo: Message;
  /** By app, what had a leaked value that isn't revoked. */
  readonly holders: Readonly<Record<string, readonly Holder[]>>;
  /** By app, how many of a vendor's leaked values still worked. */
  readonly unrevoked: Readonly<Record<string, number>>;
  readonly step: string | undefined;
  /** The first is the direct answer to a button or a command, and the last its result. */
  readonly answers: readonly Message[];
}

interface Step {
  readonly name: string;
  take(): Promise<readonly Message[]>;
}

interface Offer extends Step {
  readonly app: App;
}

/** For each app of the homelab. It may need five manual steps, and the owner tries every button again after each. */
const maxRounds = 24;

export class Owner {
  readonly #mocks: Mocks;
  readonly #chat: Chat;
  readonly #homelab: Homelab;
  readonly #leaked: ReadonlyMap<App, readonly string[]>;
  readonly #revoked = new Set<string>();
  /** The manual steps that were taken. */
  readonly #done = new Set<string>();
  /** The buttons and commands that were tried since the last manual step, each with the list that offered it. */
  readonly #tried = new Set<string>();
  /** The same for those that an answer advised. Each may make the list's own worth trying again. */
  readonly #heeded = new Set<string>();

  constructor(mocks: Mocks, chat: Chat, homelab: Homelab, leaked: ReadonlyMap<App, readonly string[]>) {
    [this.#mocks, this.#chat, this.#homelab, this.#leaked] = [mocks, chat, homelab, leaked];
  }

  /** Ends when the list is empty, or offers nothing new. Buttons come first, because they are the least work. */
  async follow(): Promise<readonly Round[]> {
    const { apps } = this.#homelab;
    const rounds: Round[] = [];
    while (rounds.length < maxRounds * apps.length) {
      const todo = await readView(() => this.#chat.ask('todo'));
      const byApp = <T>(read: (app: App) => T): Record<string, T> =>
        Object.fromEntries([...this.#leaked.keys()].map((app) => [app.name, read(app)]));
      const holders = byApp((app) => this.#holdersOf(app));
      const unrevoked = byApp((app) => (app.issuer === 'vendor' ? this.#valuesOf(app).length : 0));
      const step = isEmpty(todo) ? undefined : this.#nextStep(todo, rounds);
      rounds.push({ todo, holders, unrevoked, step: step?.name, answers: (await step?.take()) ?? [] });
      if (step === undefined) break;
    }
    return rounds;
  }

  #nextStep(todo: Message, rounds: readonly Round[]): Step | undefined {
    const { namespace, apps } = this.#homelab;
    const answers = rounds.flatMap((each) => each.answers);
    // A step is worth repeating if the list says something else about its app.
    const idOf = ({ name, app }: Offer): string =>
      [name, ...linesOf(todo).filter((line) => mentions(line, namespace, app.name))].join();
    const appIn = (text: string): App | undefined => apps.find(({ name }) => mentions(text, namespace, name));
    const command = (line: string): Offer | undefined =>
      this.#offer(appIn(line), line, () => this.#chat.ask(line), todo);
    const button = (message: Message, label: string, app = appIn(label)): Offer | undefined =>
      this.#offer(app, label, () => this.#chat.press(message, label), todo);
    const listed = [
      ...todo.buttons.map((label) => button(todo, label)),
      ...[...commandsIn(todo), ...this.#commandsInWords(todo)].map(command),
    ];
    const advised = (rounds.at(-1)?.answers.slice(-1) ?? []).flatMap((answer) => [
      ...answer.buttons
        .filter((label) => label.startsWith('Restart'))
        .map((label) => button(answer, label, appIn(answer.text))),
      ...commandsIn(answer)
        .filter((line) => /^(set|leaked|dismiss) |^policy .* --|--restart/.test(line))
        .map(command),
    ]);
    const advice = firstNew(advised, this.#heeded, idOf);
    if (advice !== undefined) this.#tried.clear();
    return advice ?? firstNew(listed, this.#tried, idOf) ?? this.#nextManualStep(todo, answers);
  }

  /** The steps that the list asks for without printing their command. */
  #commandsInWords(todo: Message): readonly string[] {
    const { namespace, apps } = this.#homelab;
    return linesOf(todo).flatMap((line) => {
      const app = apps.find(({ name }) => mentions(line, namespace, name));
      const key = /\b[A-Z]+(?:_[A-Z]+)+\b/.exec(line)?.[0];
      if (app === undefined || key === undefined) return [];
      const what = `${namespace}/${app.name} ${key}`;
      if (line.includes('no longer in Vault') && line.includes('dismiss this item') && key === absentKey)
        return `dismiss ${what} --kind leaked --reason unused`;
      // Nobody has issued this value, so there is nothing to revoke first.
      const isOwn = key === app.key && app.issuer !== 'vendor';
      return isOwn && line.includes('then enter a new value') ? `set ${what}` : [];
    });
  }

  #nextManualStep(todo: Message, answers: readonly Message[]): Step | undefined {
    const steps = this.#homelab.apps.flatMap((app) => this.#manualSteps(app, todo, answers));
    const step = firstNew(steps, this.#done, ({ name }) => name);
    this.#tried.clear();
    this.#heeded.clear();
    // After a repair, a new pod may get other values.
    if (step?.name.includes('pod') === false)
      for (const name of this.#done) if (name.includes('pod')) this.#done.delete(name);
    return step;
  }

  /** A button or a command. Returns undefined if it would state something that isn't true. */
  #offer(
    app: App | undefined,
    name: string,
    start: () => Promise<Message>,
    todo: Message,
  ): Offer | undefined {
    if (app === undefined) return undefined;
    const path = / from (\S+) in /.exec(name)?.[1];
    const isOwn = path === undefined || path === pathOf(this.#homelab.namespace, app);
    const isAtVendor =
      isOwn && app.issuer === 'vendor' && /^(I revoked|mark-revoked(?!.*--unused))/.test(name);
    const saysGone = isOwn && !isAtVendor && /^(I |Nothing uses|mark-revoked|dismiss)|--replaced/.test(name);
    if (saysGone && this.#holdersOf(app).some(({ isInCopy }) => !isInCopy)) return undefined;
    // A dismissal would also hide the step that the item names for a copy.
    const namesCopy = (line: string): boolean =>
      mentions(line, this.#homelab.namespace, app.name) && line.includes('may still contain');
    if (name.startsWith('dismiss') && linesOf(todo).some(namesCopy)) return undefined;
    const isAboutCopy = name.includes(copyKeyOf(app) ?? '\n');
    if (isAboutCopy && /independent/i.test(name) !== (app.copy === 'URL without it')) return undefined;
    const take = async (): Promise<readonly Message[]> => {
      if (isAtVendor) this.#revoke(app, name, todo);
      const write = (path: string, request: Message): boolean => this.#write(app, path, request);
      const { questions, result } = await converse(this.#chat, await start(), write);
      const cancelled = result.buttons.includes('Cancel') ? [await this.#chat.press(result, 'Cancel')] : [];
      return [...questions, result, ...cancelled];
    };
    return { name, app, take };
  }

  /** The list names the version of a replaced value. Otherwise it means the last one that had the key. */
  #revoke(app: App, label: string, todo: Message): void {
    const { namespace } = this.#homelab;
    const line =
      linesOf(todo).find((each) => mentions(each, namespace, app.name) && /revoke/i.test(each)) ?? '';
    const version = (/\bv(\d+) of/.exec(label) ?? /\(v(\d+)\)/.exec(line))?.[1];
    const history = this.#mocks.historyOf(pathOf(namespace, app)).slice(0, version && Number(version));
    const value = history.findLast((each) => app.key in each)?.[app.key];
    if (value !== undefined) this.#revoked.add(value);
  }

  /** Makes the write that a request waits for, unless it warns that this would bring a leaked value back. */
  #write(app: App, path: string, { text }: Message): boolean {
    const version = rollbackIn(text);
    if (version !== undefined) return !/leaked/.test(text) && rollBack(this.#mocks, path, version);
    const keys = text.split('\n')[0].match(/\b[A-Z]+(?:_[A-Z]+)+\b/g) ?? [];
    const values = Object.fromEntries(keys.map((key) => [key, newValue(this.#mocks, path, key)]));
    const copyKey = copyKeyOf(app) ?? '';
    if (copyKey in values)
      values[copyKey] = copyOf(app, { ...this.#mocks.vault.read(path)?.data, ...values }[app.key]);
    if (keys.length > 0) patch(this.#mocks, path, values);
    return keys.length > 0;
  }

  #manualSteps(app: App, todo: Message, answers: readonly Message[]): readonly Step[] {
    const [mocks, { namespace }] = [this.#mocks, this.#homelab];
    const isAbout = (text: string): boolean => mentions(text, namespace, app.name);
    const listed = [...linesOf(todo), ...todo.buttons].filter(isAbout);
    if (listed.length === 0) return [];
    const said = [...listed, ...answers.map(({ text }) => text).filter(isAbout)].join('\n');
    const situation = { mocks, namespace, app, said, holders: this.#holdersOf(app) };
    return manualSteps
      .filter((step) => step.isAsked(situation))
      .map((step) => ({
        name: `${step.name} (${app.name})`,
        async take() {
          await step.take(situation);
          await settle(mocks);
          return [];
        },
      }));
  }

  #valuesOf(app: App): readonly string[] {
    return (this.#leaked.get(app) ?? []).filter((value) => !this.#revoked.has(value));
  }

  #holdersOf(app: App): readonly Holder[] {
    return holdersOf(this.#mocks, this.#homelab.namespace, app, this.#valuesOf(app));
  }
}

/** Returns the first step that isn't among those `seen`, and adds it to them. */
function firstNew<T>(
  steps: readonly (T | undefined)[],
  seen: Set<string>,
  idOf: (step: T) => string,
): T | undefined {
  const step = steps.find((each) => each !== undefined && !seen.has(idOf(each)));
  if (step !== undefined) seen.add(idOf(step));
  return step;
}

/** The commands that a message prints, without `/secret`. */
function commandsIn(message: Message): readonly string[] {
  const command =
    /\/secret ([a-z-]+ [\w-]+\/[\w-]+(?: (?:[A-Z][A-Z_]+\b|--path [\w/-]+|--(?:version|key|kind|reason) \w+|--[a-z-]+))*)/g;
  return linesOf(message).flatMap((line) => [...line.matchAll(command)].map(([, text]) => text));
}
