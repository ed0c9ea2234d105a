import type { KvVersion } from '../../../playground/vault/kv-store.ts';
import { sync } from '../../../src/changes/operations/sync/sync.ts';
import type { Card } from '../../../src/core/cards/card.ts';
import { type Clock, systemClock } from '../../../src/core/clock.ts';
import type { Log } from '../../../src/core/log.ts';
import {
  formatObjectName,
  type KeyName,
  type Namespace,
  type ResourceName,
  type VaultPath,
} from '../../../src/core/names/names.ts';
import type { Lease, Leases } from '../../../src/core/ports/leases.ts';
import type { CardChange, OperationSurface, StoredRequest } from '../../../src/core/ports/surface.ts';
import type { Vault } from '../../../src/core/ports/vault.ts';
import { type JournalEntry, journals } from '../../../src/engine/journal/entry.ts';
import type { Operation } from '../../../src/engine/operation.ts';
import type { RunningOperations } from '../../../src/engine/operations.ts';
import { permissionsFrom } from '../../../src/engine/permissions/check-permission.ts';
import { renew } from '../../../src/features/certificates/renew/renew.ts';
import { rotationOperations } from '../../../src/workflows/rotation/kinds/kinds.ts';
import type { KvRotationState } from '../../../src/workflows/rotation/kinds/kv-state.ts';
import { intercept } from '../../support/crash-injector.ts';
import { startEngine } from '../../support/engine.ts';
import { FakeCertificates } from '../../support/fake-certificates.ts';
import { clusterPorts, externalSecret, FakeCluster, workload } from '../../support/fake-cluster.ts';
import { FakeFlux } from '../../support/fake-flux.ts';
import { FakeLeases } from '../../support/fake-leases.ts';
import { FakeVault } from '../../support/fake-vault.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { recordsIn } from '../../support/records.ts';

export { fault } from '../../support/fake-vault.ts';
export { until } from '../../support/until.ts';

/** A dead replica's calls never return. */
const never = new Promise<never>(() => undefined);

const path = 'media/jellyfin' as VaultPath;

/** The speed of the operations' clock. Leases use real time. */
const haste = 20;

/** The requests to the cluster that the hooks see, and their names. */
const clusterCalls = {
  failures: () => 'failures',
  policyStatus: () => 'guard',
  forceSync: (name) => `force-sync ${formatObjectName(name)}`,
  awaitSync: ({ name }) => `await-sync ${formatObjectName(name)}`,
  revalidateStore: () => 'look-again',
  restart: ({ name }) => `restart ${name}`,
  watchRollout: ({ name }) => `watch-rollout ${name}`,
  awaitRollout: ({ workload }) => `await-rollout ${workload.name}`,
  seenSecret: ({ user }) => `seen-secret ${user}`,
  awaitPassword: ({ user }) => `await-password ${user}`,
};

/** The cluster, Vault and Slack that all replicas share. Their state survives a replica's crash. */
export class World {
  readonly leasesInCluster = new FakeLeases();
  readonly leases = this.leasesInCluster.stored;
  /** For direct access. Its one secret has seven versions. */
  readonly vault = new FakeVault(Date.now);
  readonly cluster = new FakeCluster();
  readonly marks = this.cluster.syncMarks;
  /** Every card that each message showed, by message. */
  readonly messages = new Map<string, Card[]>();
  /** Intermediate states that a replica has handed to its surface, which may send them much later. */
  readonly drafts: { readonly message: string; readonly card: Card; readonly change: CardChange }[] = [];
  /** Including removed messages. */
  shown = 0;
  /** All calls in order, with their replica. */
  readonly effects: string[] = [];

  constructor() {
    this.cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key']));
    this.cluster.run(workload('media/jellyfin'));
    this.cluster.run(workload('media/sonarr', { restartedBy: { who: 'reloader' } }), 'jellyfin');
    this.vault.put(path, { 'api-key': 'before' });
    this.vault.store.onChange(({ what, who, version }) => {
      if (what === 'written') this.effects.push(`${who} wrote v${version}`);
    });
  }

  get versions(): readonly KvVersion[] {
    return [...(this.vault.store.entry(path)?.versions.values() ?? [])];
  }

  get custom(): Record<string, string> {
    return this.vault.secrets.get(path)?.custom ?? {};
  }

  lastCards(): readonly Card[] {
    return [...this.messages.values()].flatMap((cards) => cards.at(-1) ?? []);
  }
}

/** Hooks around each call of one replica, to kill it, pause it or make the call fail. */
export interface Hooks {
  /** Called with the call's name and its number from 1, before it is done and after (before it is answered). */
  at(moment: 'before' | 'after', call: string, number: number): Promise<void> | void;
}

/** One replica in a world. After `kill` none of its calls returns. */
export class Replica {
  readonly name: string;
  readonly operations: RunningOperations;
  readonly calls: string[] = [];
  readonly #world: World;
  readonly #hooks: Hooks;
  #dead = false;

  constructor(
    world: World,
    name: string,
    options: {
      hooks?: Hooks;
      leaseSeconds?: number;
      resumes?: boolean;
      answer?: (request: StoredRequest) => Promise<void>;
      kinds?: readonly Operation[];
      /** The namespaces in which everyone has every permission. */
      namespaces?: readonly string[];
      log?: Log;
      /** The clock that determines when a freeze check is stale. */
      freezeClock?: Clock;
    } = {},
  ) {
    this.name = name;
    this.#world = world;
    this.#hooks = options.hooks ?? { at: () => undefined };
    const leases = this.#leases();
    const permissions = permissionsFrom(
      [
        {
          key: 'grants[0]',
          to: ['all'],
          actors: new Set(['*']),
          may: new Set(['rotate', 'sync']),
          namespaces: options.namespaces ?? ['*'],
          paths: ['**'],
        },
      ],
      { secretSync: this.#cluster(), deployer: new FakeFlux() },
    );
    this.operations = startEngine({
      records: recordsIn(leases),
      freezeClocks: { stale: options.freezeClock ?? systemClock, pauses: systemClock },
      ports: {
        vault: this.#vault(),
        ...clusterPorts(this.#cluster()),
        deployer: new FakeFlux(),
        certificates: new FakeCertificates(),
        permissions,
      },
      surface: this.#surface(),
      clock: fastClock(haste),
      log: options.log,
      kinds: options.kinds ?? [...rotationOperations, renew, sync],
      owner: name,
      leaseSeconds: (options.leaseSeconds ?? 0.3) * haste,
      takesOver: options.resumes ?? true,
      answer: options.answer,
    }).operations;
  }

  kill(): void {
    this.#dead = true;
  }

  async #call<T>(name: string, effect: () => T | Promise<T>): Promise<T> {
    if (this.#dead) return never;
    this.calls.push(name);
    const number = this.calls.length;
    await this.#hooks.at('before', name, number);
    if (this.#dead) return never;
    const result = effect();
    // The caller gets the rejection below.
    if (result instanceof Promise) result.catch(() => undefined);
    await this.#hooks.at('after', name, number);
    return this.#dead ? never : result;
  }

  #leases(): Leases {
    return intercept<Leases>(this.#world.leasesInCluster, (method, [about], work) => {
      const name = typeof about === 'string' ? about : (about as Partial<Lease>).name;
      return this.#call(['lease', method, ...(name === undefined ? [] : [name])].join(' '), work);
    });
  }

  #vault(): Vault {
    const vault = new FakeVault(Date.now, this.#world.vault.store, this.name);
    return intercept(vault, (method, _given, work) => this.#call(`vault ${method}`, work));
  }

  #cluster(): FakeCluster {
    const { cluster, effects } = this.#world;
    return new Proxy(cluster, {
      get: (_, method: string) => {
        const work = (...given) => cluster[method](...given);
        const nameOf = clusterCalls[method];
        if (nameOf === undefined) return typeof cluster[method] === 'function' ? work : cluster[method];
        return (about, ...given) =>
          this.#call(nameOf(about), () => {
            if (method === 'forceSync' && cluster.syncMarks.get(formatObjectName(about)) !== given[0])
              effects.push(`${this.name} marked ${about.name}`);
            return work(about, ...given);
          });
      },
    });
  }

  #surface(): OperationSurface {
    const { messages, drafts } = this.#world;
    const call = (name: string, effect: () => void): Promise<void> => this.#call(name, effect);
    return {
      show: (_place, card) =>
        this.#call('show', () => {
          this.#world.shown += 1;
          const id = `message-${this.#world.shown}`;
          messages.set(id, [card]);
          return { id };
        }),
      async update(shown, card, change) {
        const message = shown['id'] ?? '';
        if (change.final) await call('update', () => void messages.get(message)?.push(card));
        else drafts.push({ message, card, change });
      },
      remove: (shown) => this.#call('remove', () => void messages.delete(shown['id'] ?? '')),
      reply: () => this.#call('reply', () => undefined),
    };
  }
}

const media = 'media' as Namespace;

/**
 * A rotation of media/jellyfin with two ExternalSecrets. The bot restarts one workload, and Reloader the
 * other.
 */
export function rotateState(): KvRotationState {
  const name = (text: string): ResourceName => text as ResourceName;
  return {
    target: 'media/jellyfin',
    mount: 'kv',
    path: 'media/jellyfin' as VaultPath,
    properties: [
      { name: 'api-key' as KeyName, recipe: { kind: 'password', length: 32, alphabet: 'alphanumeric' } },
    ],
    before: 7,
    createsNoKey: true,
    write: { state: 'waiting' },
    readers: [
      { namespace: media, name: name('jellyfin'), state: 'waiting' },
      { namespace: 'home' as Namespace, name: name('homarr'), state: 'waiting' },
    ],
    databaseUsers: [
      {
        kind: 'Cluster',
        namespace: media,
        name: name('postgres'),
        user: 'jellyfin',
        operator: 'CloudNativePG',
        server: 'PostgreSQL',
        reader: 'media/jellyfin',
        state: 'waiting',
      },
    ],
    consumers: [
      {
        kind: 'Deployment',
        namespace: media,
        name: name('jellyfin'),
        uses: ['env'],
        readers: ['media/jellyfin'],
        by: 'bot',
        state: 'waiting',
      },
      {
        kind: 'Deployment',
        namespace: media,
        name: name('sonarr'),
        uses: ['env'],
        readers: ['media/jellyfin'],
        by: 'reloader',
        state: 'waiting',
      },
    ],
    syncMs: 5_000,
    rolloutMs: 5_000,
    settleMs: 0,
  };
}

/**
 * Returns a time in milliseconds that advances in step with the replicas' clock. Use it to time an outage, because on a
 * busy machine that clock falls behind real time.
 */
export function replicaTime(): number {
  return fastClock(1).monotonic();
}

/** Starts that rotation on a replica. */
export function startRotation(
  replica: Replica,
  id = 'request1',
  change: Partial<KvRotationState> = {},
): Promise<Card | undefined> {
  return replica.operations.start({
    id,
    kind: 'rotate',
    state: { ...rotateState(), ...change },
    actor: { id: 'U1', name: 'robin', surface: 'slack' },
    requestId: id,
    replyTo: { surface: 'test' },
    locks: [{ key: 'vault/media/jellyfin', what: 'rotating media/jellyfin' }],
  });
}

const lock = { key: 'vault/media/jellyfin', what: 'rotating media/jellyfin' };

/** A journal without a owner, left by a replica. */
export function leaveJournal(world: World, change: Record<string, unknown>, id = 'request1'): void {
  const entry = {
    kind: 'rotate',
    requestId: id,
    actor: { id: 'U1', name: 'robin', surface: 'slack' },
    replyTo: { surface: 'test' },
    startedAt: new Date().toISOString(),
    locks: [lock],
    step: 0,
    phase: 'working',
    takenOver: 0,
    state: rotateState(),
    ...change,
  };
  const lease = leaveLease(world, `op-${id}`, {});
  const signed = recordsIn(world.leasesInCluster).encode(journals, lease, entry as JournalEntry);
  world.leases.set(lease.name, signed);
}

/** A Lease with a journal's label and these annotations. */
export function leaveLease(
  world: World,
  name: string,
  annotations: Readonly<Record<string, string>>,
  more: Partial<Lease> = {},
): Lease {
  const lease = {
    name,
    labels: { 'chatelaine.dev/role': 'journal' },
    annotations,
    owner: '',
    durationSeconds: 15,
    renewTime: '2026-01-01T00:00:00.000000Z',
    transitions: 0,
    uid: world.leasesInCluster.nextRevision(),
    resourceVersion: world.leasesInCluster.nextRevision(),
    createdAt: '2026-01-01T00:00:00Z',
    ...more,
  };
  world.leases.set(name, lease);
  return lease;
}

/** The phase in an operation's journal; undefined without a journal. */
export function phaseOf(world: World, id = 'request1'): string | undefined {
  const journal = world.leases.get(`op-${id}`);
  return journal === undefined ? undefined : recordsIn(world.leasesInCluster).decode(journals, journal).phase;
}
