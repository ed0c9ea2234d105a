/** A cluster with one ExternalSecret, a database operator if needed, and one or two Deployments, whose pods hold real values and take time to roll. */

import { isDeepStrictEqual } from 'node:util';
import type { Call } from '../../../../src/core/async/call.ts';
import { formatObjectName } from '../../../../src/core/names/names.ts';
import type { Pod } from '../../../../src/core/ports/pods.ts';
import type { SyncTarget } from '../../../../src/core/ports/secret-sync.ts';
import type {
  RolloutBaseline,
  RolloutOutcome,
  Workload,
  WorkloadName,
} from '../../../../src/core/ports/workloads.ts';
import { externalSecret, FakeCluster, objectName, workload } from '../../../support/fake-cluster.ts';
import { container, pod } from '../../../support/pods.ts';
import { type AppPod, type Data, newestData, readableVersions, type State, secretName } from './state.ts';
import { after, clock } from './time.ts';
import { path, type World } from './worlds.ts';

const syncMs = 1000;
const startMs = 2000;
const shutdownMs = 3000;

const secondApp = 'mailer';

export class AppCluster extends FakeCluster {
  /** If set, a new pod crashes with any other values. */
  onlyStartsWith: Data | undefined;
  hasCrashed = false;
  readonly #state: State;
  readonly #world: World;

  constructor(state: State, world: World) {
    super();
    this.#state = state;
    this.#world = world;
    this.existing = ['apps'];
    this.run(this.#firstApp());
    const { name, server } = world.keys[0]!;
    if (world.secondApp !== undefined) {
      const override = { container: 'app', variable: name, through: 'env' } as const;
      const overridesOf = (key: string) =>
        world.secondApp === 'overrides' && key === name ? [override] : [];
      this.run(
        workload(`apps/${secondApp}`, { references: [{ use: 'env', keys: [name] }], overridesOf }),
        'web',
      );
    }
    if (server === 'operator') {
      const reader = objectName(path);
      const database = { kind: 'Cluster', operator: 'CloudNativePG', server: 'PostgreSQL' };
      this.databases.push({ ...reader, ...database, user: 'web', reader, password: [name], username: [] });
    }
    this.publish();
  }

  #firstApp(): Workload {
    const { isMountedServer, notRestarted } = this.#world;
    if (isMountedServer) return workload(path, { uses: ['volume'], isServerFor: () => true });
    if (notRestarted === undefined) return workload(path);
    const restartedBy = { who: 'no', reason: { code: notRestarted } } as const;
    if (notRestarted === 'paused') return workload(path, { uses: ['volume'], restartedBy });
    return workload(path, this.#state.cluster.lastRun && { restartedBy, replicas: 0, ready: 0 });
  }

  publish(): void {
    const { syncedAt, syncsSince, restartMark, second } = this.#state.cluster;
    const failing = {
      status: 'False',
      reason: 'SecretSyncedError',
      message: 'could not get secret data',
    } as const;
    const templateInputs = this.#world.keys.map(({ name }) => name);
    this.external.delete(path);
    this.add(
      externalSecret(secretName(this.#state), [this.#state.vaultPath], {
        targetSecret: objectName(path).name,
        syncsSince,
        refreshTime: new Date(syncedAt).toISOString(),
        syncedResourceVersion: '1-first',
        ...(this.#state.isDeleted && { ready: failing, templateInputs }),
        ...(this.#state.upset === 'add-again' && { templateInputs }),
      }),
    );
    if (this.#state.isUnread) this.external.clear();
    if (restartMark !== undefined) this.restartMarks.set(path, restartMark);
    if (second?.restartMark !== undefined) this.restartMarks.set(`apps/${secondApp}`, second.restartMark);
  }

  /** What External Secrets does every hour, or when it is asked to. */
  refresh(): void {
    const state = this.#state;
    if (state.isUnread || !readableVersions(state).includes(state.vault.current)) return;
    if (!isDeepStrictEqual(state.cluster.secret, newestData(state))) state.cluster.secretVersion += 1;
    Object.assign(state.cluster, { secret: newestData(state), syncedAt: wholeSeconds() });
    this.publish();
    this.reconcileDatabase();
  }

  /** The pod starts with the Secret from the backup, before the ExternalSecret is back. */
  restore(data: Data): void {
    const { cluster } = this.#state;
    cluster.generation += 1;
    cluster.pods = [
      { generation: cluster.generation, data, createdAt: wholeSeconds(), phase: 'ready', isRestored: true },
    ];
    delete cluster.restartMark;
    this.restartMarks.clear();
    after(8000, () => {
      cluster.syncsSince = wholeSeconds();
      this.refresh();
    });
  }

  reconcileDatabase(): void {
    const { cluster, servers } = this.#state;
    const { name, server } = this.#world.keys[0]!;
    if (server !== 'operator' || cluster.operator.isDown) return;
    cluster.operator.seenVersion = cluster.secretVersion;
    servers[name]!.stored = [cluster.secret[name]!];
  }

  override async databaseUsers(change) {
    const { users, unchecked } = await super.databaseUsers(change);
    return { users: users.filter(({ password }) => change.keys?.includes(password[0]) ?? true), unchecked };
  }

  override async seenSecret() {
    return `${this.#state.cluster.operator.seenVersion}`;
  }

  override async awaitPassword(_user, before, { signal }: Call) {
    while (!signal.aborted) {
      if ((await this.seenSecret()) !== before) return { state: 'set' } as const;
      await clock.sleep(syncMs, signal).catch(() => undefined);
    }
    const reason = { code: 'password-not-seen', operator: 'CloudNativePG' } as const;
    return { state: 'late', reason, isUnchanged: true } as const;
  }

  /** The second app starts at once, and never crashes. */
  restartSecond(restartMark?: string): void {
    const { cluster } = this.#state;
    const { name } = this.#world.keys[0]!;
    if (cluster.second === undefined) return;
    const data =
      this.#world.secondApp === 'overrides' ? cluster.second.data : { [name]: cluster.secret[name]! };
    const generation = cluster.second.generation + 1;
    cluster.second = { generation, restartMark, data, createdAt: wholeSeconds(), phase: 'ready' };
    this.publish();
  }

  override async forceSync(target: SyncTarget, mark: string) {
    after(syncMs, () => this.refresh());
    return super.forceSync(target, mark);
  }

  override async awaitSync() {
    await clock.sleep(syncMs);
    return { state: 'live' } as const;
  }

  override async restart(name: WorkloadName, mark: string, call: Call): Promise<RolloutBaseline> {
    call.signal.throwIfAborted();
    const { cluster } = this.#state;
    if (name.name === secondApp) {
      if (cluster.second!.restartMark !== mark) this.restartSecond(mark);
      return { workload: name, uid: 'u', generation: cluster.second!.generation };
    }
    if (cluster.restartMark !== mark) {
      cluster.restartMark = mark;
      this.publish();
      this.rollOut(name);
    }
    return { workload: name, uid: 'u', generation: cluster.generation };
  }

  /** A rolling update: the old pod serves until the new one is ready, and while it shuts down. */
  override rollOut(name: Parameters<FakeCluster['rollOut']>[0]): void {
    const { cluster } = this.#state;
    cluster.generation += 1;
    cluster.lastRun = undefined;
    this.workloads[0] = { ...this.workloads[0]!, workload: this.#firstApp() };
    const { generation, restartMark, secret: data } = cluster;
    const started: AppPod = { generation, restartMark, data, createdAt: wholeSeconds(), phase: 'starting' };
    cluster.pods = [
      ...cluster.pods.filter(({ phase }) => phase === 'ready' || phase === 'terminating'),
      started,
    ];
    after(startMs, () => this.#finishStart(started));
    this.onRollOut(formatObjectName(name));
  }

  #finishStart(started: AppPod): void {
    const { cluster } = this.#state;
    if (!cluster.pods.includes(started)) return;
    const crashes = Object.entries(this.onlyStartsWith ?? {}).some(
      ([key, value]) => started.data[key] !== value,
    );
    started.phase = crashes ? 'crashing' : 'ready';
    this.hasCrashed ||= crashes;
    if (crashes) return;
    const old = cluster.pods.filter((each) => each !== started);
    for (const each of old) each.phase = 'terminating';
    after(shutdownMs, () => {
      cluster.pods = cluster.pods.filter((each) => !old.includes(each));
    });
  }

  override async watchRollout(name: WorkloadName): Promise<RolloutBaseline> {
    return { workload: name, uid: 'u', generation: this.#state.cluster.generation + 1 };
  }

  /** Like a Deployment's controller, this doesn't wait for terminating pods. */
  override async awaitRollout(
    { workload: { name }, generation }: RolloutBaseline,
    { signal }: Call,
  ): Promise<RolloutOutcome> {
    if (name === secondApp) return { state: 'ready', replicas: 1 };
    const { cluster } = this.#state;
    while (!signal.aborted) {
      if (cluster.generation >= generation && cluster.pods.at(-1)?.phase === 'ready')
        return { state: 'ready', replicas: 1 };
      await clock.sleep(startMs, signal).catch(() => undefined);
    }
    return { state: 'late', ready: 0, wanted: 1, progress: { code: 'new-pods-not-ready' } };
  }

  override async pods(scope): Promise<readonly Pod[]> {
    const { pods, second } = this.#state.cluster;
    const isMounted = this.workloads[0]!.workload.uses.includes('volume');
    const all = [
      ...pods.map((each) => describePod(each, 'web', { isMounted })),
      ...(second ? [describePod(second, secondApp)] : []),
    ];
    return all.filter(({ owner }) => owner?.name === (scope.name ?? owner?.name));
  }
}

export function describePod(
  { generation, restartMark, createdAt, phase }: AppPod,
  name: string,
  { secret = 'web', isMounted = false } = {},
): Pod {
  const lastExit = {
    exitCode: 1,
    isOutOfMemory: false,
    startedAt: createdAt,
    finishedAt: createdAt + startMs,
  };
  const run =
    phase === 'crashing'
      ? { runningSince: undefined, restartCount: 3, lastExit }
      : { runningSince: createdAt };
  return pod({
    name: `${name}-${generation}`,
    owner: { kind: 'Deployment', name },
    revision: `${generation}`,
    restartMark,
    createdAt,
    phase: phase === 'terminating' ? phase : 'active',
    isReady: phase === 'ready',
    readinessSince: phase === 'ready' ? createdAt + startMs : createdAt,
    containers: [
      container({
        references: [{ secret, readAt: isMounted ? 'always' : 'container-start' }],
        ...run,
      }),
    ],
  });
}

function wholeSeconds(): number {
  return Math.floor(clock.now() / 1000) * 1000;
}
