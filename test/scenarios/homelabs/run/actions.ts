/** Carries out an app's action, with the step that comes before a leak's report. */

import { pathOf } from '../generate/secret.ts';
import type { App } from '../generate/variants.ts';
import { workloadNamesOf } from '../generate/workloads.ts';
import { markVersion, newValue, patch, replaceValue, rollBack, rollbackIn } from './by-hand.ts';
import type { Chat, Message } from './chat.ts';
import { type Conversation, converse } from './conversation.ts';
import { refresh, settle } from './deploy.ts';
import type { Mocks } from './world.ts';

export interface Action extends Conversation {
  /** The results of the earlier step. */
  readonly earlier: readonly Message[];
  /** The values that the key has had before the action. A report covers them all. */
  readonly oldValues: readonly string[];
  /** Whether the app was down after an earlier step in Vault, before the bot got any command. */
  readonly wasDown: boolean;
}

export class Actor {
  readonly #mocks: Mocks;
  readonly #chat: Chat;
  readonly #namespace: string;
  readonly #app: App;
  readonly #path: string;
  /** The version that the open undo goes back to. */
  #undoesTo: number | undefined;

  constructor(mocks: Mocks, chat: Chat, namespace: string, app: App) {
    [this.#mocks, this.#chat, this.#namespace, this.#app] = [mocks, chat, namespace, app];
    this.#path = pathOf(namespace, app);
  }

  /** Returns undefined if the bot has no part in the action. */
  async act(isServing: () => boolean): Promise<Action | undefined> {
    const { action, key, report, files, newValue: quality } = this.#app;
    if (action === 'none') return undefined;
    if (files === 'read again') await this.#chat.ask(`policy ${this.#path} --rereads`);
    const earlier = await this.#takeEarlierStep();
    if (earlier !== undefined) await settle(this.#mocks);
    const wasDown = earlier?.length === 0 && !isServing();
    if (quality === 'bad') this.#crashOnNewValue();
    if (action === 'write in Vault') {
      replaceValue(this.#mocks, this.#path, this.#app);
      await refresh(this.#mocks, this.#namespace, this.#app.name);
      return undefined;
    }
    const oldValues = [...new Set(this.#mocks.historyOf(this.#path).flatMap((each) => each[key] ?? []))];
    return {
      ...(await this.#run(`${action} ${this.#path}${report === 'the key' ? ` ${key}` : ''}`)),
      earlier: earlier ?? [],
      oldValues,
      wasDown,
    };
  }

  /** Runs the command that the open undo printed before the report. */
  async finishUndo(): Promise<void> {
    if (this.#undoesTo !== undefined && rollBack(this.#mocks, this.#path, this.#undoesTo))
      await refresh(this.#mocks, this.#namespace, this.#app.name);
  }

  async #takeEarlierStep(): Promise<readonly Message[] | undefined> {
    const { earlier, key, name } = this.#app;
    const otherKey = key === 'WEBHOOK_SECRET' ? 'SESSION_SECRET' : 'WEBHOOK_SECRET';
    const set = async (): Promise<Message> => (await this.#run(`set ${this.#path} ${key}`)).result;
    const steps: Record<App['earlier'], () => Promise<readonly Message[] | undefined>> = {
      none: async () => undefined,
      'kv delete': async () => {
        await markVersion(this.#mocks, 'delete', this.#path, this.#mocks.historyOf(this.#path).length);
        await refresh(this.#mocks, this.#namespace, name);
        return [];
      },
      set: async () => [await set()],
      'write in Vault': () => this.#writeInVault({ [key]: this.#newValue() }),
      'write without the key': () => this.#writeInVault({ [key]: undefined }),
      'write without another key': () => this.#writeInVault({ [otherKey]: undefined }),
      'open undo': async () => {
        const before = this.#mocks.historyOf(this.#path).length;
        const changed = await set();
        const asked = await this.#chat.ask(`undo ${this.#path} --path ${this.#path} --version ${before}`);
        const { result } = await converse(this.#chat, asked, () => false);
        this.#undoesTo = rollbackIn(result.text);
        return [changed, result];
      },
    };
    return steps[earlier]();
  }

  #newValue(path = this.#path): string {
    return newValue(this.#mocks, path, this.#app.key);
  }

  async #writeInVault(values: Record<string, string | undefined>): Promise<readonly Message[]> {
    patch(this.#mocks, this.#path, values);
    await refresh(this.#mocks, this.#namespace, this.#app.name);
    return [];
  }

  async #run(line: string): Promise<Conversation> {
    return converse(this.#chat, await this.#chat.ask(line), (path) => {
      patch(this.#mocks, path, { [this.#app.key]: this.#newValue(path) });
      return true;
    });
  }

  #crashOnNewValue(): void {
    const { vault, kubernetes, historyOf } = this.#mocks;
    const { key } = this.#app;
    const good = historyOf(this.#path).map((each) => each[key]);
    const crashes = (values: Readonly<Record<string, string>>): boolean => {
      const now = vault.read(this.#path)?.data[key] as string | undefined;
      return (
        now !== undefined && !good.includes(now) && Object.values(values).some((each) => each.includes(now))
      );
    };
    for (const name of workloadNamesOf(this.#app))
      kubernetes.setBehavior(`${this.#namespace}/${name}`, { crashes });
  }
}
