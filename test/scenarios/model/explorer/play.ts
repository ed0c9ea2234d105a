/** Plays one move on a copy of a state, and records what happened. */

import { addKey } from '../../../../playground/issuers/garage.ts';
import { type KvChange, KvStore } from '../../../../playground/vault/kv-store.ts';
import type { Card } from '../../../../src/core/cards/card.ts';
import { dayMs } from '../../../../src/core/time.ts';
import type { Report } from '../../../../src/interfaces/terminal/result.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { FakeVault } from '../../../support/fake-vault.ts';
import { admin } from '../../../support/harness.ts';
import { type Bot, type Surroundings, startBot } from './bot.ts';
import { AppCluster } from './cluster.ts';
import { DelayedCalls } from './delays.ts';
import { firstKeyId, hostOf, type Installation, vaultHost } from './installation.ts';
import { Jobs, type WorkerJob } from './jobs.ts';
import type { Violation } from './judge.ts';
import type { CommandMove, Fault, Move, Outside } from './moves.ts';
import { answerAsVault, routeRequestsTo } from './network.ts';
import { asksForKey, findRefusedOffers, type RefusedOffer } from './offers.ts';
import { Ownership } from './ownership.ts';
import { setSeed } from './random.ts';
import { type Login, retire, Servers, user, works } from './servers.ts';
import {
  allData,
  type Data,
  hasOpenJournal,
  isClosed,
  isDelivered,
  isGone,
  newestData,
  readableVersions,
  type State,
  secretName,
  type Upset,
} from './state.ts';
import { after, clock, inPod, passTime, setTime } from './time.ts';
import { type Key, path, type World } from './worlds.ts';

const minuteMs = 60_000;

export const outsidePrefix = 'Outside-';

export interface Played {
  readonly world: World;
  readonly move: Move;
  readonly before: State;
  readonly after: State;
  /** Absent if no command ran, the bot was killed, or the command left its work to another run. */
  readonly report: Report | undefined;
  /** The last card of the command or the schedule. */
  readonly card: Card | undefined;
  readonly messages: readonly Card[];
  readonly changes: readonly KvChange[];
  readonly jobs: readonly WorkerJob[];
  readonly logins: readonly Login[];
  readonly cutOff: Servers['cutOff'];
  readonly hasCrashed: boolean;
  readonly errors: readonly string[];
  readonly todo: Report | undefined;
  /** Only asked for if a pod lacks the newest version. */
  readonly status: Report | undefined;
  readonly refusedOffers: readonly RefusedOffer[];
  /** If two pods ran: the first pod's writes, what broke rule 10, and whether an operation was taken over. */
  readonly writes: readonly string[];
  readonly overlaps: readonly Violation[];
  readonly wasTakenOver: boolean;
}

/** Version 1 has been in use for a month. Every key has its location, and those that can be rotated are scheduled. */
export async function firstState(installation: Installation): Promise<State> {
  const { keys, maxVersions = 10, isTested, secondApp, notRestarted } = installation.world;
  const createdAt = Date.parse('2026-03-01T12:00:00Z');
  setTime(createdAt);
  const data: Record<string, string> = {};
  const servers: State['servers'] = {};
  for (const { name, idKey, padding = '' } of keys) {
    const secret = `First-${name}-0123456789`;
    data[name] = secret + padding;
    servers[name] = { stored: [secret], accessKeys: new Map() };
    if (idKey !== undefined)
      data[idKey] = addKey(servers[name].accessKeys, { name: user }, { id: firstKeyId, secret }).id;
  }
  const store = new KvStore(clock.now);
  store.write(path, { data, cas: 0, who: 'setup' });
  const now = createdAt + 30 * dayMs;
  const pod = { generation: 1, data, createdAt: createdAt + dayMs, phase: 'ready' } as const;
  const stage = new Stage(installation, {
    now,
    moves: 0,
    vault: Object.assign(store.entry(path)!, { maxVersions }),
    history: [data],
    earlierPaths: [],
    vaultPath: path,
    leases: [],
    cluster: {
      secret: data,
      syncedAt: now,
      generation: 1,
      ...(notRestarted === 'scaled-to-zero' ? { pods: [], lastRun: data } : { pods: [pod] }),
      secretVersion: 1,
      operator: { isDown: false, seenVersion: 1 },
      ...(secondApp && { second: { ...pod, data: { [keys[0]!.name]: data[keys[0]!.name]! } } }),
    },
    servers,
    memory: {
      reports: [],
      closed: [],
      revoked: [],
      seenWorking: Object.values(data),
      seenRefused: [],
      untested: Object.values(data),
      hidden: [],
      rolledBack: [],
      revokedAsTold: [],
      listed: [],
    },
  });
  for (const { name, location, issuer } of keys) {
    const isScheduled = location === 'vault-only' || (issuer !== undefined && location === undefined);
    const flags = [location && `--location ${location}`, isScheduled && '--every 1d --auto'].filter(Boolean);
    const line = `secret policy ${path} ${name} ${flags.join(' ')}`;
    const report = await stage.finish(stage.bot.run(line, line, admin));
    if (report?.state !== 'success' && report?.result.outcome !== 'warning')
      throw new Error(`${line}: ${JSON.stringify(report)}`);
  }
  if (isTested) await stage.finish(stage.bot.runDailyTasks());
  return stage.close();
}

export async function play(installation: Installation, before: State, move: Move): Promise<Played> {
  const state = structuredClone(before);
  state.moves += 1;
  state.now += 15 * minuteMs;
  const stage = new Stage(installation, state, move.delay);
  const report = await stage.play(move);
  const writes = [...(stage.calls?.writes ?? [])];
  // Pods, Jobs and servers may still be busy.
  await passTime(minuteMs);
  const messages = stage.messages.flatMap((each) => each.at(-1) ?? []);
  const overlaps = [...stage.ownership.violations];
  const todo = await stage.finish(stage.bot.run('secret todo', 'todo'));
  const status =
    isDelivered(state) || isGone(state)
      ? undefined
      : await stage.finish(stage.bot.run(`secret status ${secretName(state)}`, 'status'));
  stage.input = 'Offered-0123456789';
  const refusedOffers = await findRefusedOffers(
    installation.world,
    todo,
    [asksForKey(report) ? undefined : (report ?? messages.at(-1)), status],
    (line) => stage.finish(stage.bot.run(line, line)),
  );
  return {
    refusedOffers,
    writes,
    overlaps,
    wasTakenOver: stage.ownership.wasTakenOver,
    world: installation.world,
    move,
    before,
    after: await stage.close(),
    report,
    card: report ?? (move.type === 'daily' ? undefined : messages.at(-1)),
    messages: [...messages, ...stage.replies.values()],
    changes: stage.changes,
    jobs: [...stage.jobs.all.values()],
    logins: stage.servers.logins,
    cutOff: stage.servers.cutOff,
    hasCrashed: stage.cluster.hasCrashed,
    errors: stage.errors,
    todo,
    status,
  };
}

/** The values that `secret revoked` is about. An item without a version stands for all that have leaked. */
export function tokensNamed(state: State, { name }: Key, words: readonly string[]): string[] {
  const values = words.includes('--version')
    ? [state.history[Number(words[words.indexOf('--version') + 1]) - 1]?.[name] ?? '']
    : state.memory.reports.flatMap((each) => each.values);
  return values.filter((value) => allData(state).some((data) => data[name] === value));
}

/** A state, brought to life. Each move gets a new bot, as if another pod had answered. */
class Stage implements Surroundings {
  readonly installation: Installation;
  readonly vault = new FakeVault(clock.now);
  readonly leases = new FakeLeases();
  readonly cluster: AppCluster;
  readonly servers: Servers;
  readonly jobs: Jobs;
  readonly messages: Card[][] = [];
  readonly replies = new Map<string, Card>();
  readonly errors: string[] = [];
  readonly changes: KvChange[] = [];
  readonly ownership = new Ownership();
  readonly calls: DelayedCalls | undefined;
  input = '';
  bot: Bot;
  readonly #otherPod: Bot | undefined;
  readonly #state: State;
  #fault: Fault | undefined;
  #wasKilled = false;

  constructor(installation: Installation, state: State, delay?: Move['delay']) {
    setTime(state.now);
    setSeed(state.now);
    this.installation = installation;
    this.#state = state;
    this.cluster = new AppCluster(state, installation.world);
    this.servers = new Servers(state);
    this.jobs = new Jobs(installation.env);
    for (const lease of state.leases) this.leases.stored.set(lease.name, lease);
    const { store } = this.vault;
    store.config.maxVersions = 0;
    if (!state.isDeleted) {
      store.annotate(state.vaultPath, 'setup', true, (entry) => Object.assign(entry, state.vault));
      state.vault = store.entry(state.vaultPath)!;
    }
    store.onChange((change) => {
      this.changes.push(change);
      if (change.what !== 'written') return;
      if (state.isDeleted) this.#startNewHistory();
      state.history.push(store.read(state.vaultPath)?.data as Data);
      this.#killIf('kill-at-write');
    });
    this.cluster.onRollOut = () => this.#killIf('kill-at-restart');
    this.jobs.onEnd = () => this.#killIf('kill-at-job');
    routeRequestsTo((request) => {
      const { host } = new URL(request.url);
      if (host === vaultHost) return answerAsVault(store, request);
      return this.servers.answer(installation.world.keys.find((key) => hostOf(key) === host)!, request);
    });
    this.calls = delay && new DelayedCalls(delay === 'none' ? undefined : delay, this.ownership);
    this.bot = inPod('first', () => startBot(this, 'first'));
    this.#otherPod = delay && startBot(this, 'successor');
  }

  #startNewHistory(): void {
    const state = this.#state;
    state.earlierPaths.push(...state.history);
    const vault = Object.assign(this.vault.store.entry(state.vaultPath)!, {
      maxVersions: state.vault.maxVersions,
    });
    Object.assign(state, { isDeleted: undefined, history: [], vault });
  }

  #killIf(fault: Fault): void {
    if (this.#fault !== fault || this.#wasKilled) return;
    this.#wasKilled = true;
    this.bot.kill();
  }

  /** Lets time pass until the work is done. */
  async finish<T>(work: Promise<T>, isAbandoned = () => false): Promise<T | undefined> {
    let isDone = false;
    const done = work.finally(() => {
      isDone = true;
    });
    done.catch(() => undefined);
    if (!(await passTime(30 * minuteMs, () => isDone || isAbandoned())))
      this.errors.push('the work never ended');
    return isDone ? done : undefined;
  }

  async play(move: Move): Promise<Report | undefined> {
    if (move.type === 'command') return this.#runCommand(move);
    if (move.type === 'outside') this.#actOutside(move.action);
    else
      for (let day = 0; day < (move.type === 'daily' ? 1 : move.nights); day += 1) {
        await passTime(dayMs + 60 * minuteMs);
        this.cluster.refresh();
        await this.finish(move.type === 'daily' ? this.bot.runDailyTasks() : this.bot.runSchedule());
      }
    return undefined;
  }

  async #runCommand({ verb, words, fault, entered, revokes }: CommandMove): Promise<Report | undefined> {
    const state = this.#state;
    this.#fault = fault;
    this.servers.isDown = fault === 'down';
    state.cluster.operator.isDown ||= fault === 'operator-down';
    if (fault === 'frozen') await this.#runAside('secret freeze --reason maintenance');
    if (verb === 'undo' && this.installation.world.hasNoWorker) this.#undoByHand(Number(words[1]));
    if (fault === 'crash') this.cluster.onlyStartsWith = state.cluster.pods[0]?.data;
    if (revokes !== undefined) {
      await this.#restartIfTold();
      for (const value of tokensNamed(state, revokes, words)) retire(state, revokes, value);
    }
    const [servers, versions] = [structuredClone(state.servers), allData(state).length];
    if (entered !== undefined) this.input = this.#valueToEnter(entered);
    const file = entered === undefined || words.includes('--from-file') ? [] : ['--from-file', '-'];
    // An item about the old path keeps the app's old name.
    const line = ['secret', verb, words.includes(path) ? path : secretName(state), ...words, ...file].join(
      ' ',
    );
    const running = inPod('first', () => this.#runAndAnswer(line, `move-${state.moves}`));
    const report = await this.finish(running, () => this.#wasKilled);
    if (this.#wasKilled) this.bot = startBot(this, 'successor');
    const isIdle = () => this.calls?.isOver !== false && !hasOpenJournal(this.leases.stored.values());
    if (!(await passTime(30 * minuteMs, isIdle))) this.errors.push('an operation never ended');
    if (fault === 'frozen') await this.#runAside('secret thaw');
    // If the bot doesn't take a value, the person changes the server back.
    if (entered !== undefined && allData(state).length === versions) Object.assign(state.servers, servers);
    const isLeft = this.calls !== undefined && report?.result.outcome === 'in-progress';
    return this.#wasKilled || isLeft ? undefined : report;
  }

  /** The person means the command, and so accepts its findings. Only `--confirm` stands for giving up an app's data. */
  async #runAndAnswer(line: string, id: string): Promise<Report> {
    const report = await this.bot.run(line, id);
    const { outcome, plan } = report.result;
    if (outcome !== 'not-started' || plan?.findings === undefined || line.includes('--plan')) return report;
    const losesData = plan.findings.some((code) =>
      ['encryption-key-lost', 'generated-over-running'].includes(code),
    );
    return losesData && !line.includes('--confirm')
      ? report
      : this.bot.run(`${line} --plan ${plan.id}`, `${id}-answer`);
  }

  async #runAside(line: string): Promise<void> {
    const report = await this.finish(this.bot.run(line, `${line}-${this.#state.moves}`));
    if (report?.result.error !== undefined) this.errors.push(`${line}: ${report.result.error.code}`);
  }

  /** Only the words of the to-do list say that a paused app needs a restart before its token is revoked. */
  async #restartIfTold(): Promise<void> {
    if (this.installation.world.notRestarted !== 'paused') return;
    const todo = await this.finish(this.bot.run('secret todo', `advice-${this.#state.moves}`));
    if (!JSON.stringify(todo).includes('yourself before you revoke')) return;
    this.#actOutside({ what: 'restart' });
    await passTime(minuteMs);
  }

  /** A person runs the command that the bot shows, unless it has refused the undo. */
  #undoByHand(version: number): void {
    after(10_000, () => {
      const isWaiting = hasOpenJournal(this.leases.stored.values());
      if (isWaiting) this.#actOutside({ what: 'rollback', version });
    });
  }

  #valueToEnter({ key, value }: NonNullable<CommandMove['entered']>): string {
    const state = this.#state;
    if (value === 'same') return newestData(state)[key.name]!;
    if (value === 'old') return allData(state).findLast((data) => key.name in data)![key.name]!;
    const text = `Entered-${state.moves}-0123456789`;
    return value === 'working' ? this.#makeWork(key, text) : text;
  }

  #makeWork(key: Key, text: string): string {
    const { name, idKey = '', server: behaviour } = key;
    const server = this.#state.servers[name]!;
    const id = newestData(this.#state)[idKey];
    if (id !== undefined) {
      const { secret = '' } = server.accessKeys.get(id) ?? {};
      const hasLeaked = this.#state.memory.reports.some(({ values }) => values.includes(secret));
      if (works(this.#state, key, secret) && !hasLeaked) return secret;
      // Any other key is made again under its ID, because a move enters only one value.
      server.accessKeys.delete(id);
      return addKey(server.accessKeys, { name: user }, { id, secret: text }).secret;
    }
    if (behaviour === 'vendor') server.stored.push(text);
    else if (behaviour !== 'accepts-both' && behaviour !== 'operator') server.stored = [text];
    return text;
  }

  #upset(upset: Upset): void {
    const state = this.#state;
    const { [this.installation.world.keys[0]!.name]: _first, ...others } = newestData(state);
    state.upset = upset;
    switch (upset) {
      case 'rename':
        return this.#actOutside({ what: 'move' });
      case 'add-again':
        this.#actOutside({ what: 'delete-path' });
        this.vault.overwrite(state.vaultPath, others);
        return this.cluster.publish();
      case 'restore-namespace':
        return this.cluster.restore(state.history[0]!);
      default: {
        const policies = Object.entries(state.vault.custom ?? {}).filter(([name]) =>
          /-(?:locations|every|rotated)$/.test(name),
        );
        state.vault.custom = upset === 'erase' ? { owner: 'apps' } : Object.fromEntries(policies);
      }
    }
  }

  #actOutside(action: Outside): void {
    const state = this.#state;
    const newest = newestData(state);
    const { vaultPath } = state;
    switch (action.what) {
      case 'upset':
        return this.#upset(action.upset);
      case 'drop': {
        const { [action.key.name]: _dropped, ...rest } = newest;
        return this.vault.overwrite(vaultPath, rest);
      }
      case 'move':
        this.#actOutside({ what: 'delete-path' });
        state.vaultPath = `${path}-moved`;
        this.vault.overwrite(state.vaultPath, newest);
        return this.cluster.refresh();
      case 'copy-back': {
        const data = state.isDeleted ? state.cluster.secret : newest;
        const last = allData(state).findLast((each) =>
          Object.keys(state.servers).every((name) => name in each),
        );
        this.vault.overwrite(vaultPath, { ...last, ...data });
        return this.cluster.refresh();
      }
      case 'write':
        return this.vault.overwrite(vaultPath, {
          ...newest,
          [action.key.name]: `${outsidePrefix}${state.moves}-0123456789`,
        });
      case 'rollback':
        return this.vault.overwrite(vaultPath, { ...state.history[action.version - 1] });
      case 'destroy':
        return this.vault.store.mark(vaultPath, [action.version], 'destroyed', 'somebody');
      case 'retire':
        return retire(state, action.key, state.history[action.version - 1]![action.key.name]!);
      case 'delete-path':
        state.isDeleted = true;
        this.vault.store.remove(vaultPath, 'somebody');
        return this.cluster.publish();
      case 'remove':
      case 'delete-reader':
        state.isUnread = true;
        if (action.what === 'remove')
          this.vault.store.mark(vaultPath, readableVersions(state), 'deleted', 'somebody');
        return this.cluster.publish();
      case 'shut-down':
        Object.assign(state.cluster, { pods: [], second: undefined });
        for (const name of Object.keys(state.servers))
          state.servers[name] = { stored: [], accessKeys: new Map() };
        return;
      case 'start-operator':
        state.cluster.operator.isDown = false;
        return this.cluster.reconcileDatabase();
      case 'restart':
        this.cluster.refresh();
        after(5000, () => {
          this.cluster.restartSecond();
          this.cluster.rollOut(this.cluster.workloads[0]!.workload);
        });
        return;
      default: {
        if (action.key.server === 'keeps-first') return retire(state, action.key, '');
        const server = state.servers[action.key.name]!;
        const isNewest = (value: string) => value === newest[action.key.name]?.trim();
        server.stored = server.stored.filter((value) => isNewest(value) === (action.what === 'revoke-old'));
      }
    }
  }

  /** The bot removes closed journals after ten minutes, and moves are further apart than that. */
  async close(): Promise<State> {
    await this.finish(Promise.all([this.bot.close(), this.#otherPod?.close()]));
    const leases = [...this.leases.stored.values()].filter((each) => !isClosed(each));
    return Object.assign(this.#state, { leases, now: clock.now() });
  }
}
