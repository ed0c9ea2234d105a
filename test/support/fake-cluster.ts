/** An in-memory fake of the cluster ports. */

import { once } from 'node:events';
import { SecretIndex } from '../../src/adapters/external-secrets/secret-index.ts';
import { readStore } from '../../src/adapters/external-secrets/stores/stores.ts';
import type { Call } from '../../src/core/async/call.ts';
import {
  formatObjectName,
  KeyName,
  Namespace,
  type ObjectName,
  ResourceName,
  VaultPath,
} from '../../src/core/names/names.ts';
import type { PolicyStatus } from '../../src/core/ports/admission.ts';
import type { Cluster } from '../../src/core/ports/cluster.ts';
import type {
  Database,
  Databases,
  DatabaseUser,
  DatabaseUserName,
  PasswordOutcome,
  ValueChange,
} from '../../src/core/ports/databases.ts';
import type { SecretLocation, UnverifiableHolder } from '../../src/core/ports/other-holders.ts';
import type { Container, Pod } from '../../src/core/ports/pods.ts';
import type {
  SecretEffect,
  SecretOwner,
  SecretRead,
  SecretSync,
  Store,
  StoreName,
  SyncedSecret,
  SyncFailure,
  SyncOutcome,
  SyncTarget,
  SyncTicket,
  VaultWrite,
} from '../../src/core/ports/secret-sync.ts';
import type { SyncOutage } from '../../src/core/ports/sync-health.ts';
import type { StaticRole } from '../../src/core/ports/vault.ts';
import type {
  PodScope,
  ReconciledKind,
  RolloutBaseline,
  RolloutOutcome,
  Workload,
  WorkloadName,
  Workloads,
} from '../../src/core/ports/workloads.ts';
import type { Ports } from '../../src/engine/operation.ts';
import { container, pod } from './pods.ts';

/** Parses `media/jellyfin` into a namespace and a name. */
export function objectName(text: string): ObjectName {
  const [namespace, name] = text.split('/');
  return { namespace: Namespace.parse(namespace), name: ResourceName.parse(name) };
}

/**
 * Parses a read of one key (`media/jellyfin#api-key`), a whole secret (`media/jellyfin`) or a search (`find:media`).
 */
export function reads(text: string): SecretRead {
  const find = text.startsWith('find:');
  const [path = '', property] = text.replace('find:', '').split('#');
  if (find) return { path: VaultPath.parse(path), how: 'find' };
  if (property === undefined) return { path: VaultPath.parse(path), how: 'extract' };
  return {
    path: VaultPath.parse(path),
    how: 'data',
    property: KeyName.parse(property),
    secretKey: property,
  };
}

/** A Ready ExternalSecret. `more` overrides its fields. */
export function externalSecret(
  name: string,
  what: readonly string[],
  more: Partial<SyncedSecret> = {},
): SyncedSecret {
  return {
    ...objectName(name),
    uid: `uid-${name}`,
    store: { kind: 'ClusterSecretStore', name: 'vault' },
    reads: what.map(reads),
    targetSecret: objectName(name).name,
    refreshPolicy: 'Periodic',
    refreshInterval: '1h',
    ready: { status: 'True', reason: 'SecretSynced', message: 'secret synced' },
    refreshTime: new Date(Date.now() - 65 * 60_000).toISOString(),
    unverifiable: [],
    ...more,
  };
}

/** A Deployment that reads its Secret into environment variables. `more` overrides its fields. */
export function workload(name: string, more: Partial<Workload> = {}): Workload {
  return {
    ...objectName(name),
    kind: 'Deployment',
    uses: ['env'],
    restartedBy: { who: 'bot' },
    replicas: 1,
    ready: 1,
    ...more,
  };
}

/** A Flux object that substitutes a Secret's values into the manifests it applies, represented as a workload. */
export function fluxUser(
  kind: ReconciledKind,
  name: string,
  restartedBy: Workload['restartedBy'] = { who: kind === 'Kustomization' ? 'bot' : 'flux' },
): Workload {
  const uses = kind === 'Kustomization' ? (['substituteFrom'] as const) : (['valuesFrom'] as const);
  return workload(name, { kind, uses, restartedBy, replicas: 0, ready: 0 });
}

/** Holds ExternalSecrets and workloads. A workload uses the Secret with its own name, unless `run` is given another. */
export class FakeCluster implements Cluster, SecretSync, Workloads, Databases {
  readonly external = new Map<string, SyncedSecret>();
  readonly workloads: { readonly workload: Workload; readonly secret: string }[] = [];
  readonly marks: string[] = [];
  /** The force-sync annotation of each ExternalSecret. */
  readonly syncMarks = new Map<string, string>();
  readonly restarted: string[] = [];
  /** The generated values that syncs were allowed to replace. */
  readonly regenerated: string[] = [];
  /** The restart annotation in each workload's pod template. */
  readonly restartMarks = new Map<string, string>();
  readonly looked: string[] = [];
  failed: SyncFailure[] = [];
  outages: SyncOutage[] = [];
  lastRefresh = 0;
  isBehind = false;
  readonly syncs = new Map<string, SyncOutcome>();
  readonly fails = new Map<keyof FakePorts, unknown>();
  guarded: PolicyStatus = { state: 'enforced' };
  rollout: RolloutOutcome = { state: 'ready', replicas: 1 };
  /** Workloads whose new pods never get ready. */
  readonly hanging = new Set<string>();
  /** The state of each workload's container until its first restart. By default it has been running since 1970. */
  readonly containers = new Map<string, Partial<Container>>();
  /** The state of each workload's container after a restart. By default it works. */
  readonly restartedContainers = new Map<string, Partial<Container>>();
  onRollOut: (name: string) => void = () => undefined;
  problems: string[] = [];
  /** Each workload's generation, by name. Reloader increments it when a Secret changes. */
  readonly generations = new Map<string, number>();
  isReloaderAway = false;
  existing: string[] | undefined = ['media', 'home', 'network', 'security', 'flux-system'];
  /** ExternalSecrets that read stores other than the bot's. */
  readonly otherOwners: SecretOwner[] = [];
  readonly otherReaders: ObjectName[] = [];
  pointing: Store[] = [];
  /** Names of ExternalSecrets (`media/jellyfin`) that were changed after Flux applied them. */
  readonly changedByHand = new Set<string>();

  add(...secrets: readonly SyncedSecret[]): void {
    for (const secret of secrets) this.external.set(formatObjectName(secret), secret);
  }

  run(runs: Workload, secret: string = runs.name): void {
    this.workloads.push({ workload: runs, secret });
  }

  /** The problems last until a test clears them. */
  async reconnect(): Promise<void> {}

  health() {
    return {
      ready: this.problems.length === 0,
      problems: this.problems,
      externalSecrets: this.external.size,
    };
  }

  externalSecrets() {
    this.#failing('externalSecrets');
    return [...this.external.values()];
  }

  externalSecret(name: ObjectName) {
    this.#failing('externalSecret');
    return this.external.get(formatObjectName(name));
  }

  /** Has the ClusterSecretStores `vault` for the bot's mount, and `vault-apps` for another. */
  readonly index = indexWithStores({ vault: 'kv', 'vault-apps': 'apps' });

  previewSecret(name: ObjectName, spec: unknown) {
    return this.index.preview(name, spec);
  }

  secretOwners(namespace: Namespace, only?: string) {
    const ours = [...this.external.values()].map(({ namespace, name, targetSecret }) => ({
      namespace,
      name,
      secret: targetSecret,
    }));
    return [...ours, ...this.otherOwners].filter(
      (each) => each.namespace === namespace && each.name === (only ?? each.name),
    );
  }

  async namespaces() {
    return this.existing;
  }

  readersOf(path: VaultPath) {
    const found = [...this.external.values()].filter((each) => each.reads.some((read) => covers(read, path)));
    return found.toSorted((a, b) => (formatObjectName(a) < formatObjectName(b) ? -1 : 1));
  }

  /** Knows nothing of precedence or templates: a Secret changes if the ExternalSecret reads one of the keys. */
  async predictEffects({ path, keys }: VaultWrite): Promise<readonly SecretEffect[]> {
    return this.readersOf(path).map((reader) => {
      const matching = reader.reads.filter((read) => covers(read, path) && takes(read, keys));
      const versions = matching.flatMap(({ version }) => version ?? []);
      if (matching.length === 0) return { reader, state: 'unchanged' };
      if (versions.length === matching.length) return { reader, state: 'pinned', versions };
      const changed = matching.flatMap(({ secretKey }) => secretKey ?? keys ?? []);
      return { reader, state: 'changed', keys: changed, possibleKeys: [] };
    });
  }

  /** Can't tell which keys a Secret has. */
  secretContents() {
    return { keys: [], readKeys: [], isComplete: false, ignoresValues: false };
  }

  secretsNamedBy({ namespace, name }: ObjectName) {
    return this.workloads
      .filter(({ workload: each }) => each.namespace === namespace && each.name === name)
      .map(({ secret }) => secret);
  }

  unreadyWorkloads() {
    return [];
  }

  otherExternalSecrets() {
    return [];
  }

  foreignReadersOf() {
    return this.otherReaders.map((name) => ({
      ...name,
      storeKind: 'SecretStore' as const,
      isStoreMissing: false,
    }));
  }

  readersOfRole(role: StaticRole) {
    const reads = ({ staticRoles = [] }: SyncedSecret) => staticRoles.some(({ name }) => name === role.name);
    return [...this.external.values()].filter(reads);
  }

  definingObjects(secret: ObjectName) {
    return this.changedByHand.has(formatObjectName(secret))
      ? []
      : [{ kind: 'ExternalSecret', namespace: secret.namespace, name: secret.name }];
  }

  possibleReadersOf(path: VaultPath, through?: 'other-stores') {
    return [...(through === undefined ? this.readersOf(path) : []), ...this.otherReaders];
  }

  /** The holders that the bot can detect but not verify. */
  unverifiable: readonly UnverifiableHolder[] = [];

  /** Whether every workload is a client of a server that runs elsewhere. */
  hasOnlyClients = false;

  async mayReachServer() {
    return !this.hasOnlyClients;
  }

  /** The name of the workload that each host leads to. */
  serversByHost: Readonly<Record<string, string>> = {};

  async isServerAt({ host }, { name }: WorkloadName) {
    return this.serversByHost[host] === name;
  }

  async budgetsOf(_workload: WorkloadName): Promise<readonly string[] | undefined> {
    return [];
  }

  async tryRestart() {
    return undefined;
  }

  async otherHolders() {
    return this.unverifiable;
  }

  async explainUnusedSecrets(secrets: readonly SecretLocation[]): Promise<readonly UnverifiableHolder[]> {
    const passwords = this.databases.map(({ reader }) => formatObjectName(reader));
    return secrets
      .filter((each) => !passwords.includes(formatObjectName(each)))
      .map(({ namespace, name }) => ({
        kind: 'Secret',
        namespace,
        name,
        reason: { code: 'no-workload-found' },
      }));
  }

  workloadsUsing(namespace: Namespace, secret: ResourceName) {
    return this.workloads
      .filter((each) => each.workload.namespace === namespace && each.secret === secret)
      .map(({ workload: found }) => {
        const restartMark = this.restartMarks.get(formatObjectName(found));
        return restartMark === undefined ? found : { ...found, restartMark };
      });
  }

  stores() {
    return this.pointing;
  }

  syncHealth() {
    if (this.problems.length > 0) return [];
    return [
      {
        outages: this.outages,
        lastRefresh: this.lastRefresh,
        expectsRefresh: true,
        isBehind: this.isBehind,
        hasController: true,
      },
    ];
  }

  async testWebhook() {
    return undefined;
  }

  async storeCause() {
    return undefined;
  }

  async failures() {
    this.#failing('failures');
    return this.failed;
  }

  async policyStatus() {
    return this.guarded;
  }

  async forceSync({ regenerates, write: _write, ...name }: SyncTarget, mark: string): Promise<SyncTicket> {
    this.#failing('forceSync');
    this.regenerated.push(...(regenerates ?? []));
    this.marks.push(formatObjectName(name));
    this.syncMarks.set(formatObjectName(name), mark);
    const secret = this.external.get(formatObjectName(name))?.targetSecret;
    for (const { workload, secret: used } of this.workloads) {
      const isByItself = workload.restartedBy.who === 'reloader' || workload.restartedBy.who === 'flux';
      if (this.isReloaderAway || !isByItself || used !== secret) continue;
      this.rollOut(workload);
    }
    return { name, uid: 'u', mark, expected: 'after', before: 'before' };
  }

  async awaitSync({ name }: SyncTicket, _call: Call): Promise<SyncOutcome> {
    return this.syncs.get(formatObjectName(name)) ?? { state: 'live' };
  }

  async revalidateStore(store: StoreName, mark: string): Promise<void> {
    this.#failing('revalidateStore');
    this.looked.push(`${store.kind} ${store.name} ${mark}`);
  }

  async restart(name: WorkloadName, mark: string, call: Call): Promise<RolloutBaseline> {
    call.signal.throwIfAborted();
    const workload = formatObjectName(name);
    if (this.restartMarks.get(workload) !== mark) {
      this.restarted.push(workload);
      this.rollOut(name);
    }
    this.restartMarks.set(workload, mark);
    return { workload: name, uid: 'u', generation: this.#generationOf(name) };
  }

  async watchRollout(name: WorkloadName): Promise<RolloutBaseline> {
    this.#failing('watchRollout');
    return { workload: name, uid: 'u', generation: this.#generationOf(name) + 1 };
  }

  /** Each workload has one working pod, which every rollout replaces. */
  async pods(scope: PodScope): Promise<readonly Pod[]> {
    this.#failing('pods');
    if ('kind' in scope) return [this.#podOf(scope)];
    const all = this.workloads.filter(({ workload }) => workload.namespace === scope.namespace);
    return all.map(({ workload }) => this.#podOf(workload));
  }

  #podOf(owner: WorkloadName): Pod {
    const name = formatObjectName(owner);
    const generation = this.#generationOf(owner);
    const references = this.workloads
      .filter(({ workload }) => formatObjectName(workload) === name)
      .map(({ secret }) => ({ secret, readAt: 'container-start' as const }));
    return pod({
      name: `${owner.name}-${generation}`,
      owner: { kind: owner.kind, name: owner.name } as Pod['owner'],
      revision: `${generation}`,
      restartMark: this.restartMarks.get(name),
      containers: [
        container({
          references,
          ...(generation === 1 ? this.containers : this.restartedContainers).get(name),
        }),
      ],
    });
  }

  /** Starts a rollout, as the bot, Reloader or a person would. */
  rollOut(name: ObjectName): void {
    this.generations.set(formatObjectName(name), this.#generationOf(name) + 1);
    this.onRollOut(formatObjectName(name));
  }

  #generationOf(name: ObjectName): number {
    return this.generations.get(formatObjectName(name)) ?? 1;
  }

  async awaitRollout({ workload, generation }: RolloutBaseline, { signal }: Call): Promise<RolloutOutcome> {
    const hasBegun = generation <= this.#generationOf(workload);
    if (hasBegun && !this.hanging.has(workload.name)) return this.rollout;
    if (!signal.aborted) await once(signal, 'abort');
    return { state: 'late', ready: 0, wanted: 1, progress: { code: 'new-pods-not-ready' } };
  }

  /** Users of databases whose operators set passwords. */
  readonly databases: DatabaseUser[] = [];
  /** The database objects that declare users. */
  readonly declaring: Database[] = [];
  password: PasswordOutcome = { state: 'set' };

  async databasesIn(namespace: Namespace): Promise<readonly Database[]> {
    return this.declaring.filter((each) => each.namespace === namespace);
  }

  async databaseUsers({ readers }: ValueChange) {
    const names = readers.map(formatObjectName);
    const users = this.databases.filter(({ reader }) => names.includes(formatObjectName(reader)));
    return { users, unchecked: [] };
  }

  /** Keys that database servers read as their password only when they were first created. */
  readonly readOnce: KeyName[] = [];

  async passwordsSetAtStart() {
    return {
      setByApps: [],
      readByServers: [],
      needManualRestart: [],
      superuser: [],
      readOnce: this.readOnce,
    };
  }

  async seenSecret(): Promise<string | undefined> {
    return '646';
  }

  async awaitPassword(_user: DatabaseUserName, _before: string | undefined, { signal }: Call) {
    if (this.password.state === 'late' && !signal.aborted) await once(signal, 'abort');
    return this.password;
  }

  #failing(method: keyof FakePorts): void {
    if (this.fails.has(method)) throw this.fails.get(method);
  }
}

function indexWithStores(mounts: Record<string, string>): SecretIndex {
  const server = 'https://vault.example.org';
  const index = new SecretIndex({ addresses: [server], mount: 'kv' });
  for (const [name, path] of Object.entries(mounts)) {
    const spec = { provider: { vault: { server, path, version: 'v2' } } };
    index.putStore(readStore('ClusterSecretStore', { metadata: { name }, spec }));
  }
  return index;
}

function covers(read: SecretRead, path: string): boolean {
  return read.path === path || (read.how === 'find' && path.startsWith(`${read.path}/`));
}

function takes({ property }: SecretRead, keys: VaultWrite['keys']): boolean {
  if (property === undefined || keys === undefined) return true;
  return keys.some(
    (key) => key === property || key.startsWith(`${property}.`) || property.startsWith(`${key}.`),
  );
}

type FakePorts = Cluster & SecretSync & Workloads & Databases;

/** Offers one fake as each of the ports that it implements. */
export function clusterPorts(
  fake: FakePorts,
): Pick<Ports, 'cluster' | 'secretSync' | 'workloads' | 'databases'> {
  return { cluster: fake, secretSync: fake, workloads: fake, databases: fake };
}
