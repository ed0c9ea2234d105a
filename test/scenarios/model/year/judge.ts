/** Judges the year's messages by their colours, commands, error codes and the names in them, never by their wording. */

import { type Action, type Card, findCommands, plainText } from '../../../../src/core/cards/card.ts';
import { daysUntil, utcDate } from '../../../../src/core/expiry-date.ts';
import { weeklySlot } from '../../../../src/core/weekly-slot.ts';
import type { Report } from '../../../../src/interfaces/terminal/result.ts';
import { clock } from '../explorer/time.ts';
import { configuration } from './bot.ts';
import { events, eventsAt } from './calendar.ts';
import { isInChannel, type Message } from './channel.ts';
import type { Homelab } from './homelab.ts';
import { secrets } from './secrets.ts';

export interface Violation {
  readonly rule: number;
  readonly about: string;
}

type Item = NonNullable<Report['result']['todo']>[number];

const passingErrors = ['frozen', 'limit-reached', 'already-at-work', 'vault-sealed'];

/** These items come with the date, and not from a change. */
const datedKinds = ['overdue', 'expiring', 'expired'];

/** A result about more secrets than this may name only some. */
const maxNames = 3;

export function formFields({ opensForm }: Action): object {
  return opensForm ? { reason: 'intended' } : {};
}

export class Judge {
  readonly violations: Violation[] = [];
  readonly #lab: Homelab;
  readonly #judged = new Set<Message>();
  readonly #said = new Set<string>();
  /** When the user last changed each secret. */
  readonly #touched = new Map<string, number>();
  readonly #written = new Set<string>();
  #todo: readonly Item[] = [];
  #lastWeek = '';

  constructor(lab: Homelab) {
    this.#lab = lab;
    lab.vault.store.onChange(({ what, path }) => what === 'written' && this.#written.add(path));
  }

  get isTokenExpiring(): boolean {
    return this.#todo.some(({ kind }) => kind === 'expiring' || kind === 'expired');
  }

  /** Judges what has been posted or edited since the last call. */
  async review(): Promise<void> {
    const changed = this.#lab.channel.takeChanged();
    for (const error of this.#lab.errors.splice(0)) this.#fail(0, error);
    if (changed.length + this.#written.size === 0) return;
    const before = this.#todo;
    const { todo = before, unchecked = [] } = (await this.#lab.run('secret todo', 'probe')).result;
    if (unchecked.length === 0) this.#todo = todo;
    for (const message of changed) {
      await this.#checkButtons(message.card);
      if (isInChannel(message) && !this.#judged.has(message)) await this.#checkNew(message);
    }
    this.#checkWritesAreNamed(changed);
    for (const item of this.#todo)
      if (!before.some((each) => identify(each) === identify(item))) await this.#checkNewItem(item, changed);
    this.#written.clear();
  }

  notePress(button: Action, report: Report): void {
    this.#checkRefusal(button, report);
    if (report.result.outcome === 'answered') return;
    for (const name of secretsIn(button.command.line)) this.#touched.set(name, clock.now());
  }

  async #checkNew(message: Message): Promise<void> {
    this.#judged.add(message);
    const { card, at, answers } = message;
    const [text, title] = [visibleText(card), plainText(card.title)];
    const ongoing = eventsAt(at).flatMap(({ subject }) => subject ?? []);
    const named = secretsIn(text);
    const subjects = named.length > 0 ? named : ongoing.filter((each) => text.includes(each));
    if (subjects.length === 0) this.#fail(2, `“${title}” names nothing`);
    if (answers !== undefined) return;
    if (this.#claimReminder(message)) return this.#checkReminder(named, card);
    if (card.requestId !== undefined && this.#written.size === 0 && ongoing.length === 0)
      this.#fail(3, `the schedule started “${title}”, and wrote nothing`);
    for (const subject of subjects) {
      const state = this.#stateOf(subject, at);
      if (this.#said.has(state)) this.#fail(1, `“${title}” repeats ${subject}`);
      this.#said.add(state);
    }
  }

  /** The reminder has only three buttons, so this also tries those of the other items. */
  async #checkReminder(named: readonly string[], { actions = [] }: Card): Promise<void> {
    for (const { command } of actions)
      if ((await this.#lab.run(command.line, 'probe')).result.error?.code === 'frozen')
        this.#fail(3, `the reminder offers ${command.line} during a freeze`);
    const solved = named.filter((name) => this.#todo.every(({ secret }) => secret !== name));
    if (solved.length > 0) this.#fail(1, `the reminder lists ${solved.length} secrets without open work`);
    for (const item of this.#todo) await this.#checkButtons(await this.#listOf(item));
  }

  /** The reminder is the week's first warning, if it comes on the reminder's day. */
  #claimReminder({ at, first }: Message): boolean {
    const week = weeklySlot(at, configuration.alerts!.reminders);
    if (week !== utcDate(at) || week === this.#lastWeek || first.state !== 'warning') return false;
    this.#lastWeek = week;
    return true;
  }

  /** Everything whose change makes a subject worth another message. */
  #stateOf(subject: string, at: number): string {
    const expiry = this.#todo.find(({ secret, kind }) => secret === subject && kind.startsWith('expir'));
    const current = eventsAt(at).filter(({ kind }) => kind !== 'upkeep');
    return JSON.stringify([
      subject,
      secretsIn(subject).map((name) => this.#lab.cluster.servedValues(name)),
      this.#touched.get(subject),
      expiry && Math.max(0, daysUntil(expiry.date!, at)),
      events.filter((each) => each.subject === subject && each.to <= at).length,
      current.map(({ from }) => from),
    ]);
  }

  #checkWritesAreNamed(changed: readonly Message[]): void {
    const named = changed
      .filter(({ isPrivate }) => !isPrivate)
      .flatMap(({ card }) => secretsIn(visibleText(card)));
    const missing = [...this.#written].filter((each) => !named.includes(each));
    if (this.#written.size - missing.length < Math.min(maxNames, this.#written.size))
      this.#fail(2, `no message names the change of ${missing.join(', ')}`);
  }

  async #checkButtons({ actions = [] }: Card): Promise<void> {
    for (const button of actions)
      this.#checkRefusal(button, await this.#lab.run(button.command.line, 'probe', formFields(button)));
  }

  #checkRefusal({ command }: Action, { result: { outcome, error } }: Report): void {
    const isRefused = (outcome === 'failed' || outcome === 'invalid') && error !== undefined;
    if (isRefused && !passingErrors.includes(error.code))
      this.#fail(3, `${command.line} ends with ${error.code}`);
  }

  /** A green message says that work is left by offering its item's command. */
  async #checkNewItem(item: Item, changed: readonly Message[]): Promise<void> {
    if (datedKinds.includes(item.kind)) return;
    const cards = changed.map(({ card }) => card).filter((card) => visibleText(card).includes(item.secret));
    if (cards.length === 0 || cards.some(({ state }) => state !== 'success')) return;
    const { actions: next = [] } = await this.#listOf(item);
    if (!cards.flatMap(commandsIn).some((line) => next.some(({ command }) => line.includes(command.name))))
      this.#fail(4, `a green message hides ${identify(item)}`);
  }

  #listOf({ secret, kind }: Item): Promise<Card> {
    return this.#lab.run(`secret todo ${secret.split('/')[0]} --kind ${kind}`, 'probe');
  }

  #fail(rule: number, about: string): void {
    this.violations.push({ rule, about: `${utcDate(clock.now())}: ${about}` });
  }
}

function identify({ kind, secret, key }: Item): string {
  return `${kind} ${secret} ${key}`;
}

function commandsIn({ actions = [], lines = [] }: Card): string[] {
  const parts = lines.flat().flatMap((part) => (typeof part === 'string' ? findCommands(part) : part));
  const inText = parts.filter((part) => typeof part !== 'string' && 'command' in part);
  return [...actions.map(({ command }) => command.line), ...inText.map(({ command }) => command)];
}

function secretsIn(text: string): string[] {
  return secrets.map(({ name }) => name).filter((name) => text.includes(name));
}

/** The text above Details. */
function visibleText({ title, lines = [], fields = [], table }: Card): string {
  const cells = [...(table?.rows ?? [])].flat();
  return [title, ...lines, ...fields.flatMap(({ label, value }) => [label, value]), ...cells]
    .map(plainText)
    .join('\n');
}
