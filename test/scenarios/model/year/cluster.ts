/** A cluster in which each of the homelab's secrets has an ExternalSecret and a Deployment that hold real values. */

import { isDeepStrictEqual } from 'node:util';
import type { KvStore } from '../../../../playground/vault/kv-store.ts';
import { formatObjectName, type ObjectName } from '../../../../src/core/names/names.ts';
import { externalSecret, FakeCluster, objectName, reads, workload } from '../../../support/fake-cluster.ts';
import { describePod } from '../explorer/cluster.ts';
import type { AppPod, Data } from '../explorer/state.ts';
import { after, clock } from '../explorer/time.ts';
import { crashingApp, type Secret, secrets } from './secrets.ts';

interface App {
  readonly secret: Secret;
  /** The contents of the Kubernetes Secret. */
  data: Data;
  isSyncRequested: boolean;
  pods: AppPod[];
}

const stepMs = 2000;

export class HomelabCluster extends FakeCluster {
  readonly #apps = new Map<string, App>();
  readonly #store: KvStore;
  isVaultSealed = false;
  /** When a pod has crashed. */
  readonly crashes: number[] = [];
  /** Until it is repaired, `crashingApp` starts only with its first value. */
  #onlyStartsWith: Data | undefined;

  constructor(store: KvStore) {
    super();
    this.#store = store;
    this.existing = [...new Set(secrets.map(({ name }) => objectName(name).namespace))];
    for (const secret of secrets) {
      const data = this.#read(secret);
      const pod = { generation: 1, data, createdAt: clock.now() - 3_600_000, phase: 'ready' } as const;
      this.#apps.set(secret.name, { secret, data, isSyncRequested: false, pods: [pod] });
      const all = Object.keys(secret.keys).map((key) => ({
        ...reads(`${secret.name}#${key}`),
        ...(secret.isPinned && { version: '1' }),
      }));
      this.add(externalSecret(secret.name, [], { reads: all, syncedResourceVersion: '1-first' }));
      this.run(workload(secret.name));
    }
    this.#onlyStartsWith = this.servedValues(crashingApp);
    this.refreshAll();
  }

  servedValues(name: string): Data {
    return this.#apps.get(name)!.pods.find(({ phase }) => phase === 'ready')!.data;
  }

  get isRepaired(): boolean {
    return this.#onlyStartsWith === undefined;
  }

  repairCrashingApp(): void {
    this.#onlyStartsWith = undefined;
    this.rollOut(objectName(crashingApp));
  }

  setController(state: 'stopped' | 'running'): void {
    const deployment = { ...objectName('external-secrets/external-secrets'), isScaledDown: true };
    const problem = { code: 'controller-down', deployment } as const;
    this.outages = state === 'stopped' ? [{ problem, secrets: this.externalSecrets() }] : [];
    this.refreshAll();
  }

  refreshAll(): void {
    for (const name of this.#apps.keys()) this.#refresh(name);
  }

  #refresh(name: string): void {
    if (this.outages.length > 0) return;
    const [app, object] = [this.#apps.get(name)!, this.external.get(name)!];
    const now = new Date(clock.now()).toISOString();
    if (!this.isVaultSealed) {
      Object.assign(app, { data: this.#read(app.secret), isSyncRequested: false });
      this.lastRefresh = clock.now();
      this.add({ ...object, ready: { status: 'True', reason: 'SecretSynced' }, refreshTime: now });
    } else if (object.ready.status === 'True') {
      this.add({ ...object, ready: { status: 'False', reason: 'SecretSyncedError', since: now } });
    }
  }

  #read({ name, keys, isPinned }: Secret): Data {
    const { data } = this.#store.read(name, isPinned ? 1 : undefined)!;
    return Object.fromEntries(Object.keys(keys).map((key) => [key, data[key] as string]));
  }

  override async failures() {
    const cause = { group: 'ClusterSecretStore vault', bySeal: true, description: 'Vault is sealed' };
    return this.externalSecrets()
      .filter(({ ready }) => ready.status === 'False')
      .map(({ namespace, name, ready: { since } }) => ({
        namespace,
        name,
        since,
        noSecret: false,
        ...cause,
      }));
  }

  override async forceSync(target, mark: string) {
    const name = formatObjectName(target);
    this.#apps.get(name)!.isSyncRequested = true;
    after(stepMs, () => this.#refresh(name));
    return super.forceSync(target, mark);
  }

  override async awaitSync({ name }, { signal }) {
    const object = formatObjectName(name);
    return (await holdsInTime(() => !this.#apps.get(object)!.isSyncRequested, signal))
      ? ({ state: 'live' } as const)
      : ({ state: 'late', reason: { code: 'not-synced-yet', object } } as const);
  }

  /** The old pod serves until the new one is ready. */
  override rollOut(owner: ObjectName): void {
    super.rollOut(owner);
    const name = formatObjectName(owner);
    const app = this.#apps.get(name)!;
    after(stepMs, () => {
      const crashes = name === crashingApp && !isDeepStrictEqual(app.data, this.#onlyStartsWith ?? app.data);
      if (crashes) this.crashes.push(clock.now());
      const started: AppPod = {
        generation: this.generations.get(name)!,
        restartMark: this.restartMarks.get(name),
        data: app.data,
        createdAt: clock.now() - stepMs,
        phase: crashes ? 'crashing' : 'ready',
      };
      app.pods = [...app.pods.filter(({ phase }) => crashes && phase === 'ready'), started];
    });
  }

  override async awaitRollout({ workload: owner, generation }, { signal }) {
    const app = this.#apps.get(formatObjectName(owner))!;
    const isDone = () => app.pods.every((each) => each.generation >= generation);
    return (await holdsInTime(isDone, signal))
      ? ({ state: 'ready', replicas: 1 } as const)
      : ({ state: 'late', ready: 0, wanted: 1, progress: { code: 'new-pods-not-ready' } } as const);
  }

  override async pods(scope) {
    return this.workloads
      .filter(
        ({ workload: { namespace, name } }) => namespace === scope.namespace && name === (scope.name ?? name),
      )
      .flatMap(({ workload: owner, secret }) =>
        this.#apps
          .get(formatObjectName(owner))!
          .pods.map((each) => describePod(each, owner.name, { secret })),
      );
  }
}

async function holdsInTime(condition: () => boolean, signal: AbortSignal): Promise<boolean> {
  while (!signal.aborted && !condition()) await clock.sleep(stepMs, signal).catch(() => undefined);
  return condition();
}
