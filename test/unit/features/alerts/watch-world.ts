import { startVault, type VaultStandIn } from '../../../../playground/vault/stand-in.ts';
import { connectVault } from '../../../../src/adapters/clients/vault/connect.ts';
import { startWatch, type Watch } from '../../../../src/app/watchers/run.ts';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import type { Clock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import type { VaultMount } from '../../../../src/core/names/names.ts';
import type { Leases } from '../../../../src/core/ports/leases.ts';
import type { MessageRef, ThreadedSurface } from '../../../../src/core/ports/surface.ts';
import type { ExpiringCertificate, Vault, VaultFault } from '../../../../src/core/ports/vault.ts';
import { watchAlerts } from '../../../../src/features/alerts/watch.ts';
import type { TaskSignals, Watcher } from '../../../../src/features/tasks.ts';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { runScheduledRotations } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { FakeCluster } from '../../../support/fake-cluster.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { fault } from '../../../support/fake-vault.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { layoutOfOne } from '../../../support/fleet-of-one.ts';
import { recordsIn } from '../../../support/records.ts';

/** A message in the channel, with all versions of its card, and its thread. */
export interface Message {
  readonly cards: Card[];
  readonly thread: Card[];
  readonly at: number;
}

/**
 * A mock Vault, an in-memory channel and in-memory Leases, each of which can be down, and any
 * number of pods that run the watch.
 */
export interface WatchWorld {
  readonly vault: VaultStandIn;
  readonly leases: AbsentLeases;
  readonly messages: readonly Message[];
  /** Shared by all pods. */
  readonly cluster: FakeCluster;
  /** What the checks of Vault's requests and certificate find. */
  fault?: VaultFault | undefined;
  certificate?: ExpiringCertificate | undefined;
  /** How old an earlier result could be, for each check of Vault's requests. */
  readonly faultMaxAges: (number | undefined)[];
  metadata(path: string): Promise<unknown>;
  /** What the last pod reports to Alertmanager. */
  reports?: Watcher['reports'];
  /** If set, the pods that start afterwards find a scheduled rotation due, and run it with this. */
  rotate?: () => Promise<string>;
  slackDown: boolean;
  /** Slack waits for this before it accepts a new message. */
  slackGate: Promise<void>;
  /** The number of new messages that Slack was asked to post. */
  slackAsked: number;
  startReplica(name: string, options?: { readonly graceMs?: number }): Watch;
  /** Like a crash: it can't post or write any more, and doesn't release the leadership. */
  kill(watch: Watch): void;
  close(): Promise<void>;
}

/** Leases with an API server that can be down. */
export class AbsentLeases implements Leases {
  readonly real = new FakeLeases();
  away = false;
  /** Changes to Leases with this prefix succeed, but their responses are lost. */
  losing: string | undefined;

  create(...args: Parameters<Leases['create']>) {
    return this.#now(() => this.real.create(args[0]), args[0].name);
  }
  replace(...args: Parameters<Leases['replace']>) {
    return this.#now(() => this.real.replace(args[0]), args[0].name);
  }
  get(...args: Parameters<Leases['get']>) {
    return this.#now(() => this.real.get(args[0]));
  }
  list(...args: Parameters<Leases['list']>) {
    return this.#now(() => this.real.list(args[0]));
  }
  remove(...args: Parameters<Leases['remove']>) {
    return this.#now(() => this.real.remove(args[0]));
  }

  async #now<T>(work: () => Promise<T>, changed = ''): Promise<T> {
    if (this.away) throw fault('kubernetes-unreachable');
    const answer = await work();
    if (this.losing !== undefined && changed.startsWith(this.losing)) throw fault('kubernetes-unreachable');
    return answer;
  }
}

class AlwaysDue extends MetadataCache {
  override async overdue() {
    return { checked: 1, unreadable: 0, overdue: [{ autoBy: 'U0ADA0001' }] };
  }
}

export interface WatchWorldOptions {
  /** Replaces the mock Vault. */
  readonly watched?: Pick<Vault, 'replicas'>;
  readonly clock?: Clock;
  readonly stableMs?: number;
  readonly pollMs?: number;
  readonly leaseSeconds?: number;
  readonly cluster?: FakeCluster;
}

export async function startWatchWorld(options: WatchWorldOptions = {}): Promise<WatchWorld> {
  const {
    stableMs = 60_000,
    pollMs = 25,
    leaseSeconds = 0.4,
    cluster = new FakeCluster(),
    watched,
    clock = fastClock(1),
  } = options;
  const vault = await startVault({});
  const leases = new AbsentLeases();
  const messages: Message[] = [];
  const dead = new Set<string>();
  const watches = new Map<Watch, string>();
  const closing: (() => Promise<void>)[] = [];
  const world: WatchWorld = {
    vault,
    leases,
    messages,
    cluster,
    faultMaxAges: [],
    metadata: () => Promise.reject(fault('vault-missing')),
    slackDown: false,
    slackGate: Promise.resolve(),
    slackAsked: 0,
    startReplica(name, { graceMs = 60_000 } = {}) {
      const adapter = connectVault({
        address: vault.url,
        mount: 'kv' as VaultMount,
        auth: { kind: 'token-file', file: '/nowhere' },
        replicas: vault.replicas.map((each) => ({ name: each.name, address: each.url })),
        log: silentLog,
      });
      const reached = guardedBy(() => dead.has(name), leases, ['create', 'replace', 'get', 'list', 'remove']);
      const watch = startWatch({
        leases: reached,
        records: recordsIn(reached),
        owner: name,
        durationSeconds: leaseSeconds,
        graceMs,
        clock,
        log: silentLog,
        tasks(leading) {
          const options = {
            ...leading,
            // Its alert would be mistaken for the one that a test is about.
            apiServerOutage: () => undefined,
            records: recordsIn(reached),
            signals: {} as TaskSignals,
            fleet: layoutOfOne,
            optionsOf: () => ({
              vault: {
                mount: adapter.vault.mount,
                metadata: (path) => world.metadata(path),
                replicas: (call) => (watched ?? adapter.vault).replicas(call),
                raft: async () => ({ state: 'unknown', why: 'Vault doesn’t use Raft storage' }),
                async fault(_call, maxAgeMs) {
                  world.faultMaxAges.push(maxAgeMs);
                  return world.fault;
                },
                expiringCertificate: () => world.certificate,
              },
              cluster,
              workloads: cluster,
              secretSync: guardedBy(() => dead.has(name), cluster, [
                'revalidateStore',
                'forceSync',
                'awaitSync',
              ]),
              missingKeys: async () => ['api-key', 'token'],
              isFromGit: ({ name: secret }) => secret === 'plex',
              metadataCache: new (world.rotate ? AlwaysDue : MetadataCache)({
                vault: adapter.vault,
                clock,
                records: recordsIn(reached),
              }),
            }),
            resyncTimings: { settleMs: 50, storeTimeoutMs: 300, pauseMs: 40 },
            surface: channelOf(world, messages, () => world.slackDown || dead.has(name)),
            place: { surface: 'slack', channel: 'C0PLATFORM' },
            mention: [{ id: 'U0ADA0001', name: 'ada', surface: 'slack' }],
            awaitingValues: async () => new Set(['media/merged']),
            pollMs,
            stableMs,
            failingMs: 200,
            clock,
            log: silentLog,
          };
          const { rotate } = world;
          const nightly = rotate && {
            ...options,
            ...options.optionsOf(),
            hours: { from: 0, to: 24, zone: 'UTC' },
            rotate,
            checkIntervalMs: pollMs,
            data: { verify: (call) => options.signals.dataWatchOf(layoutOfOne.main.vault).verify(call) },
          };
          const alerts = watchAlerts(options);
          world.reports = alerts.reports;
          return [alerts, ...(nightly ? [runScheduledRotations(nightly)] : [])];
        },
      });
      watches.set(watch, name);
      closing.push(async () => {
        await watch.close();
        await adapter.close();
      });
      return watch;
    },
    kill(watch) {
      dead.add(watches.get(watch) ?? '');
    },
    async close() {
      await Promise.all(closing.map((each) => each()));
      await vault.close();
    },
  };
  return world;
}

/** Once the pod is dead, the `asked` methods fail. */
function guardedBy<T extends object>(isDead: () => boolean, target: T, asked: readonly (keyof T)[]): T {
  return new Proxy(target, {
    get(of, key) {
      const value: unknown = Reflect.get(of, key);
      if (typeof value !== 'function') return value;
      const isAsked = asked.some((each) => each === key);
      return (...args: unknown[]): unknown =>
        isAsked && isDead() ? Promise.reject(fault('kubernetes-unreachable')) : value.apply(of, args);
    },
  });
}

function channelOf(world: WatchWorld, messages: Message[], isDown: () => boolean): ThreadedSurface {
  const at = (shown: MessageRef): Message | undefined => messages[Number(shown['message'])];
  const up = (): void => {
    if (isDown()) throw fault('slack-unreachable');
  };
  return {
    async show(_place, card) {
      up();
      world.slackAsked += 1;
      await world.slackGate;
      messages.push({ cards: [card], thread: [], at: Date.now() });
      return { message: String(messages.length - 1) };
    },
    async update(shown, card) {
      up();
      at(shown)?.cards.push(card);
    },
    async reply(shown, card) {
      up();
      at(shown)?.thread.push(card);
    },
  };
}

/** The current text of a message. */
export function says(message: Message | undefined): string {
  const card = message?.cards.at(-1);
  return card === undefined
    ? ''
    : [card.title, ...(card.lines ?? []), ...(card.details ?? [])].map(plainText).join('\n');
}

/** The entries of its thread. */
export function thread(message: Message | undefined): readonly string[] {
  return message?.thread.map(({ title, lines = [] }) => [title, ...lines].map(plainText).join('. ')) ?? [];
}
