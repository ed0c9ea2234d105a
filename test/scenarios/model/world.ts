/** One app with a bot that can crash, and a record of what really happened to the app's values. */

import { isDeepStrictEqual } from 'node:util';
import type { Card, CommandReply } from '../../../src/core/cards/card.ts';
import { SecretValue } from '../../../src/core/secret-value.ts';
import { requestIdOf } from '../../../src/interfaces/dispatcher/dispatcher.ts';
import type { Dice } from '../../load/storm/dice.ts';
import { intercept } from '../../support/crash-injector.ts';
import { externalSecret, workload } from '../../support/fake-cluster.ts';
import { crashedContainer, FakeWorker } from '../../support/fake-worker.ts';
import { admin, type Harness, openHarness, shownText } from '../../support/harness.ts';
import type { RealVersion } from '../../support/history-judge.ts';
import { until } from '../../support/until.ts';
import { expire } from '../crash/scenarios.ts';

export const path = 'apps/web';

export const locations = { 'api-key': 'vault-only', token: 'vault-only', password: 'shared' } as const;

const call = { signal: new AbortController().signal, requestId: 'model' };
const never = new Promise<never>(() => undefined);

type Data = Record<string, string>;

export class World {
  readonly #dice: Dice;
  readonly #worker = new FakeWorker();
  readonly #data = new Map<number, Data>();
  /** The worker's request for each version that it wrote. */
  readonly #restores = new Map<number, string>();
  readonly #undos = new Set<string>();
  #bot: Harness;
  #callsLeft = Number.POSITIVE_INFINITY;
  #death = Promise.withResolvers<undefined>();
  #counter = 0;
  /** If set, the app crashes with any other values. */
  #accepted: Data | undefined;

  constructor(dice: Dice) {
    this.#dice = dice;
    this.#bot = this.#startBot();
    const { vault, cluster } = this.#bot;
    vault.store.onChange((change) => {
      if (change.path === path && change.what === 'written')
        this.#data.set(change.version, { ...(vault.store.read(path)?.data as Data) });
    });
    const custom = {
      'chatelaine-proven': 'v1',
      'chatelaine-locations': new URLSearchParams(locations).toString().replaceAll('&', ','),
    };
    vault.put(
      path,
      Object.fromEntries(Object.keys(locations).map((key) => [key, this.#newValue()])),
      custom,
      1,
    );
    vault.store.entry(path)!.maxVersions = 200;
    cluster.add(externalSecret(path, [path]));
    cluster.run(workload(path));
    cluster.onRollOut = () => {
      const works =
        this.#accepted === undefined || isDeepStrictEqual(this.#accepted, this.#data.get(this.version));
      cluster.restartedContainers.set(path, works ? {} : crashedContainer());
    };
    const restore = this.#worker.restore.bind(this.#worker);
    this.#worker.restore = (request) => {
      const outcome = restore(request);
      if (outcome.state === 'restored') this.#restores.set(outcome.version, request.id);
      return outcome;
    };
    this.#delayVault();
  }

  /** Lets concurrent commands overtake each other. */
  #delayVault(): void {
    const { vault } = this.#bot;
    for (const method of ['metadata', 'versionKeys', 'annotate', 'patch'] as const) {
      const work: (...given: never[]) => unknown = vault[method].bind(vault);
      const delayed = async (...given: never[]): Promise<unknown> => {
        await this.pause(4);
        return work(...given);
      };
      Object.assign(vault, { [method]: delayed });
    }
  }

  /** Skips a random number of turns of the event loop. */
  async pause(most: number): Promise<void> {
    for (let turns = this.#dice.between(0, most); turns >= 1; turns -= 1) await new Promise(setImmediate);
  }

  #startBot(over?: Harness): Harness {
    let isDead = false;
    const through = <T extends object>(_port: string, target: T): T =>
      intercept(target, async (_method, _given, work) => {
        if (isDead) return never;
        const answer = await work();
        this.#callsLeft -= 1;
        if (this.#callsLeft < 0 && !isDead) {
          isDead = true;
          this.#takeOver();
        }
        return isDead ? never : answer;
      });
    const settings = { rotationsPerDay: 1_000 };
    return openHarness({
      over,
      through,
      settings,
      worker: this.#worker,
      page: true,
      watches: true,
      leaseSeconds: 3,
    });
  }

  #takeOver(): void {
    const dead = this.#bot;
    this.#callsLeft = Number.POSITIVE_INFINITY;
    this.#death.resolve(undefined);
    this.#death = Promise.withResolvers();
    void dead.operations.close().catch(() => undefined);
    expire(dead.leases);
    this.#bot = this.#startBot(dead);
  }

  get version(): number {
    return this.#data.size;
  }

  /** Applies until the next `settle`. */
  breakApp(): void {
    this.#accepted = this.#data.get(this.version);
  }

  /** Applies until the next `settle`. */
  killBotAfter(calls: number): void {
    this.#callsLeft = calls;
  }

  /** Resolves with undefined if the bot dies first. */
  async run(line: string): Promise<CommandReply | undefined> {
    const parsed = this.#bot.read(line);
    if (parsed.kind !== 'ready') throw new Error(shownText(parsed.card));
    const id = this.#newValue();
    if (parsed.command.name === 'secret undo') this.#undos.add(requestIdOf(id));
    return Promise.race([this.#bot.run(parsed, admin, id), this.#death.promise]);
  }

  async enterValue(key: string): Promise<void> {
    const token = (await this.run(`secret set ${path} ${key}`))?.card?.links?.[0]?.url.split('/').at(-1);
    const found = token === undefined ? undefined : await this.#bot.store.find(token, call);
    if (found === undefined) return;
    const { request } = found;
    const values = new Map(request.fields.map((field) => [field, new SecretValue(this.#newValue())]));
    await Promise.race([
      this.#bot.take({ request, values }, call).catch(() => undefined),
      this.#death.promise,
    ]);
  }

  writeOutside(key: string): void {
    this.#bot.vault.overwrite(path, { ...this.#data.get(this.version), [key]: this.#newValue() });
  }

  /** Like `bao kv rollback`, which needs a readable version. */
  restoreOutside(version: number): void {
    const { vault } = this.#bot;
    if (vault.store.read(path, version)?.deleted !== true)
      vault.overwrite(path, { ...this.#data.get(version) });
  }

  /** Waits until every operation has ended. */
  async settle(): Promise<void> {
    const isOpen = ([name, { annotations }]: [string, { annotations: Readonly<Data> }]): boolean =>
      name.startsWith('op-') && !annotations['chatelaine.dev/record']?.includes('"phase":"closed"');
    await until('every operation has ended', () => ![...this.#bot.leases.stored].some(isOpen), 20_000);
    this.#callsLeft = Number.POSITIVE_INFINITY;
    this.#accepted = undefined;
  }

  versions(): readonly RealVersion[] {
    return [...this.#data].map(([version, data]) => {
      const request = this.#restores.get(version);
      return { version, data, isUnasked: request !== undefined && !this.#wasWarnedUndo(request) };
    });
  }

  #wasWarnedUndo(restoreId: string): boolean {
    const id = [...this.#undos].find((each) => restoreId.includes(each));
    const card: Card | undefined = this.#bot.messages.flat().findLast(({ requestId }) => requestId === id);
    return id !== undefined && card !== undefined && card.state !== 'success' && /leak/.test(shownText(card));
  }

  /** The path's metadata, to explain a failure. */
  describe(): string {
    return JSON.stringify(this.#bot.vault.secrets.get(path)?.custom, undefined, 1);
  }

  close(): Promise<void> {
    return this.#bot.operations.close();
  }

  #newValue(): string {
    this.#counter += 1;
    return `value-number-${this.#counter}`;
  }
}
