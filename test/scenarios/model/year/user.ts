/** The user who presses the first button of each message, and of each answer to that. */

import { randomUUID } from 'node:crypto';
import type { Action, Card } from '../../../../src/core/cards/card.ts';
import { utcDate } from '../../../../src/core/expiry-date.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { dayMs } from '../../../../src/core/time.ts';
import { after, clock } from '../explorer/time.ts';
import type { Message } from './channel.ts';
import type { Homelab } from './homelab.ts';
import { formFields, type Judge } from './judge.ts';

const tokenLifetimeMs = 270 * dayMs;

export class User {
  readonly #lab: Homelab;
  readonly #judge: Judge;
  #read: number;

  constructor(lab: Homelab, judge: Judge) {
    [this.#lab, this.#judge, this.#read] = [lab, judge, lab.channel.messages.length];
  }

  /** In one sitting, the user presses no button twice. */
  async answer(): Promise<void> {
    const { messages } = this.#lab.channel;
    const pressed = new Set<string>();
    for (; this.#read < messages.length; this.#read += 1) {
      const message = messages[this.#read]!;
      const button = firstButton(message, this.#lab.cluster.isRepaired);
      if (message.card.links?.some(({ linkId }) => linkId))
        await this.#lab.finish(this.#enterValues(message.card));
      else if (button !== undefined && !pressed.has(button.command.line)) {
        pressed.add(button.command.line);
        await this.#press(button);
      }
      await this.#lab.settle();
      await this.#judge.review();
    }
  }

  async #press(button: Action): Promise<void> {
    const lab = this.#lab;
    const { name, line } = button.command;
    if (name === 'secret undo' && lab.worker === undefined) after(30_000, () => this.#rollBack(line));
    this.#judge.notePress(button, await lab.run(line, 'typed', formFields(button)));
  }

  /** Without the worker, an undo waits for a person to restore the version in Vault. */
  #rollBack(line: string): void {
    const { channel, vault } = this.#lab;
    const last = channel.messages.findLast(({ answers }) => answers === line);
    if (last === undefined || last.isPrivate) return;
    const path = line.split(' ')[2]!;
    vault.overwrite(path, vault.store.read(path, vault.store.entry(path)!.current - 1)!.data);
  }

  async #enterValues({ links }: Card): Promise<void> {
    const { valueRequests, takeValues } = this.#lab.bot;
    const call = { signal: new AbortController().signal, requestId: 'page' };
    const token = links!
      .find(({ linkId }) => linkId)!
      .url.split('/')
      .at(-1)!;
    const { request } = (await valueRequests.find(token, call))!;
    await valueRequests.spend(token, call);
    const values = new Map(request.fields.map((key) => [key, new SecretValue(randomUUID())]));
    const tokens = request.fields.filter((key) => key.endsWith('token'));
    const expiries = new Map(tokens.map((key) => [key, utcDate(clock.now() + tokenLifetimeMs)]));
    await takeValues({ request, values, expiries }, call);
  }
}

/**
 * The user takes back nothing that went as intended: a change that is green, their own word, or their own freeze. They
 * know no other format for the app that crashed, and retry its rotation once they have repaired it.
 */
function firstButton({ card: { state, actions = [] } }: Message, isRepaired: boolean): Action | undefined {
  const [first] = actions;
  if (first?.opensForm && first.command.name === 'secret rotate')
    return isRepaired ? actions.find(({ confirms }) => confirms) : undefined;
  const { name, line = '' } = first?.command ?? {};
  const takesBack = name === 'secret undo' ? state === 'success' : /--withdraw|--reopen/.test(line);
  return takesBack || name === 'secret thaw' ? undefined : first;
}
