import type { KvVersion } from '../../playground/vault/kv-store.ts';
import { renew } from '../../src/certificates/renew/renew.ts';
import type { Card } from '../../src/core/cards/card.ts';
import { type Clock, systemClock } from '../../src/core/clock.ts';
import { type Log, silentLog } from '../../src/core/log.ts';
import type { KeyName, Namespace, ResourceName, VaultPath } from '../../src/core/names/names.ts';
import { type JournalEntry, journals } from '../../src/engine/journal/entry.ts';
import type { Operation } from '../../src/engine/operation.ts';
import { createOperations, type RunningOperations } from '../../src/engine/operations.ts';
import { createGates } from '../../src/freeze/gate.ts';
import { Freezes } from '../../src/freeze/store.ts';
import { sync } from '../../src/operations/sync/sync.ts';
import { permissionsFrom } from '../../src/permissions/check-permission.ts';
import type { Cluster } from '../../src/ports/cluster.ts';
import type { Databases } from '../../src/ports/databases.ts';
import type { Lease, Leases } from '../../src/ports/leases.ts';
import type { SecretSync, SyncTicket } from '../../src/ports/secret-sync.ts';
import type { CardChange, OperationSurface, StoredRequest } from '../../src/ports/surface.ts';
import type { Vault } from '../../src/ports/vault.ts';
import type { RolloutBaseline, Workloads } from '../../src/ports/workloads.ts';
import { rotationOperations } from '../../src/rotation/kinds/kinds.ts';
import type { KvRotationState } from '../../src/rotation/kinds/kv-state.ts';
import { intercept } from '../support/crash-injector.ts';
import { FakeCertificates } from '../support/fake-certificates.ts';
import { clusterPorts } from '../support/fake-cluster.ts';
import { FakeFlux } from '../support/fake-flux.ts';
import { FakeLeases } from '../support/fake-leases.ts';
import { FakeVault } from '../support/fake-vault.ts';
import { fastClock } from '../support/fast-clock.ts';
import { onlyView } from '../support/fleet-of-one.ts';
import { pod } from '../support/pods.ts';
import { recordsIn } from '../support/records.ts';

export { fault } from '../support/fake-vault.ts';
export { until } from '../support/until.ts';

/** A dead replica's calls never return. */
const never = new Promise<never>(() => undefined);

const path = 'media/jellyfin' as VaultPath;

/** The speed of the operations' clock. Leases use real time. */
const haste = 20;

/** The cluster, Vault and Slack that all replicas share. Their state survives a replica's crash. */
export class World {
  readonly leasesInCluster = new FakeLeases();
  readonly leases = this.leasesInCluster.stored;
  /** For direct access. Its one secret has seven versions. */
  readonly vault = new FakeVault(Date.now);
  readonly marks = new Map<string, string>();
  readonly rollouts = new Map<string, string[]>();
  /** Every card that each message showed, by message. */
  readonly messages = new Map<string, Card[]>();
  /** Intermediate states that a replica has handed to its surface, which may send them much later. */
  readonly drafts: { readonly message: string; readonly card: Card; readonly change: CardChange }[] = [];
  /** Including removed messages. */
  shown = 0;
  /** All calls in order, with their replica. */
  readonly effects: string[] = [];

  constructor() {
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
    const freezes = new Freezes({ records: recordsIn(leases), clock: options.freezeClock ?? systemClock });
    this.operations = createOperations({
      records: recordsIn(leases),
      createGate: createGates({ freezes, permissions, clock: systemClock }),
      ...onlyView({
        vault: this.#vault(),
        ...clusterPorts(this.#cluster()),
        deployer: new FakeFlux(),
        certificates: new FakeCertificates(),
        permissions,
      }),
      surface: this.#surface(),
      clock: fastClock(haste),
      log: options.log ?? silentLog,
      kinds: options.kinds ?? [...rotationOperations, renew, sync],
      holder: name,
      leaseSeconds: (options.leaseSeconds ?? 0.3) * haste,
      takesOver: options.resumes ?? true,
      answer: options.answer,
    });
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

  #cluster(): Cluster & SecretSync & Workloads & Databases {
    const { marks, rollouts, effects } = this.#world;
    return {
      health: () => ({ ready: true, problems: [], externalSecrets: 2 }),
      externalSecrets: () => [],
      externalSecret: () => undefined,
      secretOwners: () => [],
      namespaces: async () => [],
      readersOf: () => [],
      possibleReadersOf: () => [],
      predictEffects: async () => [],
      foreignReadersOf: () => [],
      readersOfRole: () => [],
      definingObjects: () => [],
      workloadsUsing: () => [],
      otherHolders: async () => [],
      explainUnusedSecrets: async () => [],
      tryRestart: async () => undefined,
      mayReachServer: async () => true,
      isServerAt: async () => false,
      stores: () => [],
      failures: () => this.#call('failures', () => []),
      reconnect: async () => undefined,
      policyStatus: () => this.#call('guard', () => ({ state: 'enforced' as const })),
      forceSync: (name, mark) =>
        this.#call(`force-sync ${name.namespace}/${name.name}`, (): SyncTicket => {
          if (marks.get(`${name.namespace}/${name.name}`) !== mark)
            effects.push(`${this.name} marked ${name.name}`);
          marks.set(`${name.namespace}/${name.name}`, mark);
          return { name, uid: 'u', mark, expected: 'after', before: 'before' };
        }),
      awaitSync: ({ name }) =>
        this.#call(`await-sync ${name.namespace}/${name.name}`, () => ({ state: 'live' as const })),
      revalidateStore: () => this.#call('look-again', () => undefined),
      restart: (workload, mark) =>
        this.#call(`restart ${workload.name}`, (): RolloutBaseline => {
          const before = rollouts.get(workload.name) ?? [];
          if (!before.includes(mark)) rollouts.set(workload.name, [...before, mark]);
          return { workload, uid: 'u', generation: 2 };
        }),
      watchRollout: (workload) =>
        this.#call(
          `watch-rollout ${workload.name}`,
          // Reloader starts its rollout as soon as a Secret has been synced.
          (): RolloutBaseline => ({ workload, uid: 'u', generation: marks.size === 0 ? 2 : 3 }),
        ),
      pods: async (scope) => [
        pod({
          restartMark: 'name' in scope ? rollouts.get(scope.name)?.at(-1) : undefined,
          revision: marks.size === 0 ? 'old' : 'new',
        }),
      ],
      databasesIn: async () => [],
      databaseUsers: async () => [],
      passwordsSetAtStart: async () => ({
        setByApps: [],
        readByServers: [],
        needManualRestart: [],
        superuser: [],
        readOnce: [],
      }),
      seenSecret: (user) => this.#call(`seen-secret ${user.user}`, () => '646'),
      awaitPassword: (user) => this.#call(`await-password ${user.user}`, () => ({ state: 'set' as const })),
      awaitRollout: (ticket) =>
        this.#call(`await-rollout ${ticket.workload.name}`, () => ({ state: 'ready' as const, replicas: 1 })),
    };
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

/** Starts that rotation on a replica. */
/**
 * Returns a time in milliseconds that advances in step with the replicas' clock. Use it to time an outage, because on a
 * busy machine that clock falls behind real time.
 */
export function replicaTime(): number {
  return fastClock(1).monotonic();
}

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

/** A journal without a holder, left by a replica. */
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
    holder: '',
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
