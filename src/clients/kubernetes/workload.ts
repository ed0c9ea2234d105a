import { RE2JS } from 're2js';
import { z } from 'zod';
import { type Clock, systemClock } from '../../core/call.ts';
import { Namespace, ResourceName } from '../../core/names.ts';
import { parseDuration } from '../../core/text.ts';
import {
  type FluxKind,
  isFluxKind,
  type SecretUse,
  secretUses,
  type Workload,
  type WorkloadKind,
  type WorkloadName,
} from '../../ports/cluster.ts';
import { restartAnnotation } from './api.ts';
import { bounded, boundedText, intern, listOf } from './external-secret.ts';
import { type FluxProgress, readFluxUser, resumeFirst } from './flux-objects.ts';

/** What is cached of a workload. */
export interface WorkloadSummary {
  readonly workload: WorkloadName;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly uses: SecretUses;
  /** The ServiceAccount whose image pull Secrets its pods get. Absent if the pods name their own. */
  readonly imagePullAccount?: string;
  readonly reloader?: ReloaderSettings;
  /** Why neither Reloader nor the bot restarts it. */
  readonly notRestartedReason?: string;
  readonly replicas: number;
  readonly mark?: string;
  readonly rolledOutAt?: string;
  readonly createdAt?: string;
  readonly setsPassword?: true;
  readonly images?: readonly string[];
  /** What it takes as a database's own password. */
  readonly ownPasswords?: readonly OwnPassword[];
  readonly rollout: RolloutStatus;
  /** By Secret: the keys that it takes; none if any counts. */
  readonly keys?: ReadonlyMap<string, readonly string[]>;
  /** Of an object of Flux, which has no pods. */
  readonly flux?: FluxProgress;
}

/** A key of a Secret from which a server takes the password that it asks of others. */
export interface OwnPassword {
  readonly secret: string;
  readonly key: string;
  /** start: of each pod. once: when the server makes its database, and never again. */
  readonly taken: 'start' | 'once';
}

/** Secrets by name, with all the ways in which a pod uses each. */
export type SecretUses = ReadonlyMap<string, ReadonlySet<SecretUse>>;

/** What a workload's annotations ask Reloader (stakater/Reloader) to do when a Secret changes. */
export interface ReloaderSettings {
  /** Restart for every Secret that the workload refers to. */
  readonly auto: boolean;
  /** Restart for Secrets that the workload refers to and that have `reloader.stakater.com/match`. */
  readonly search: boolean;
  /** Restart for these Secrets. Each entry is a pattern for the whole name. */
  readonly listed: readonly string[];
  /** Never restart for these. */
  readonly excluded: readonly string[];
}

/** The numbers that show the progress of a rollout. Those of a DaemonSet are mapped to the same names. */
export interface RolloutStatus {
  readonly generation: number;
  readonly observedGeneration: number;
  readonly desired: number;
  readonly total: number;
  readonly updated: number;
  readonly ready: number;
  readonly available: number;
  /** A StatefulSet's revisions differ until its last pod has been replaced. */
  readonly revisionsDiffer: boolean;
  readonly conditions: readonly { readonly type: string; readonly status: string; readonly reason: string }[];
}

const Named = z.object({ name: boundedText().default('') }).prefault({});

const Container = z.object({
  image: boundedText().default(''),
  env: listOf(
    z.object({
      name: boundedText().default(''),
      valueFrom: z
        .object({
          secretKeyRef: Named.unwrap()
            .extend({ key: boundedText().default('') })
            .prefault({}),
        })
        .prefault({}),
    }),
  ),
  envFrom: listOf(z.object({ secretRef: Named })),
  volumeMounts: listOf(
    z.object({ name: z.string(), subPath: z.string().optional(), subPathExpr: z.string().optional() }),
  ),
});

type Container = z.infer<typeof Container>;

const Volume = z.object({
  name: z.string(),
  secret: z.object({ secretName: boundedText().default('') }).prefault({}),
  projected: z.object({ sources: listOf(z.object({ secret: Named })) }).prefault({}),
});

/** The parts of a pod's spec that can name Secrets. */
export const PodSpec = z.object({
  containers: listOf(Container),
  initContainers: listOf(Container),
  imagePullSecrets: listOf(Named),
  serviceAccountName: boundedText().default(''),
  volumes: listOf(Volume),
});

export type PodSpec = z.infer<typeof PodSpec>;

const StringMap = z.record(z.string(), z.string()).optional();

const Count = z.number().int().default(0);

const Template = z
  .object({
    metadata: z.object({ annotations: StringMap }).prefault({}),
    spec: PodSpec.prefault({}),
  })
  .prefault({});

const Manifest = z.object({
  metadata: z.object({
    name: ResourceName,
    namespace: Namespace,
    uid: z.string(),
    resourceVersion: z.string(),
    generation: Count,
    creationTimestamp: z.iso.datetime().optional().catch(undefined),
    annotations: StringMap,
  }),
  spec: z.object({
    replicas: z.number().int().default(1),
    paused: z.boolean().default(false),
    template: Template,
    jobTemplate: z.object({ spec: z.object({ template: Template }).prefault({}) }).prefault({}),
    updateStrategy: z
      .object({
        type: z.string().default('RollingUpdate'),
        rollingUpdate: z.object({ partition: Count }).prefault({}),
      })
      .prefault({}),
  }),
  status: z
    .object({
      observedGeneration: Count,
      replicas: Count,
      updatedReplicas: Count,
      readyReplicas: Count,
      availableReplicas: Count,
      desiredNumberScheduled: Count,
      currentNumberScheduled: Count,
      updatedNumberScheduled: Count,
      numberReady: Count,
      numberAvailable: Count,
      currentRevision: z.string().optional(),
      updateRevision: z.string().optional(),
      conditions: listOf(
        z.object({
          type: boundedText(),
          status: boundedText(),
          reason: boundedText().default(''),
          lastUpdateTime: z.iso.datetime().optional().catch(undefined),
        }),
      ),
    })
    .prefault({}),
});

type Manifest = z.infer<typeof Manifest>;

/** Throws a ZodError for anything but a workload. */
export function readWorkload(kind: WorkloadKind, object: unknown): WorkloadSummary {
  return isFluxKind(kind) ? summariseFluxUser(kind, object) : summarisePods(kind, object);
}

function summarisePods(kind: WorkloadKind, object: unknown): WorkloadSummary {
  const manifest = Manifest.parse(object);
  const { metadata, spec } = manifest;
  const template = kind === 'CronJob' ? spec.jobTemplate.spec.template : spec.template;
  const pod = template.spec;
  const rollout = rolloutStatus(kind, manifest);
  const notRestartedReason =
    kind === 'CronJob'
      ? 'reads the new value at its next run'
      : findNotRestartedReason(kind, spec, rollout.desired);
  const reloader = reloaderSettings(metadata.annotations, template.metadata.annotations);
  const mark = bounded(template.metadata.annotations?.[restartAnnotation] ?? '') || undefined;
  return {
    workload: { kind, namespace: metadata.namespace, name: metadata.name },
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    uses: secretUsesOf(pod),
    ...(pod.imagePullSecrets.length > 0 ? {} : { imagePullAccount: pod.serviceAccountName || 'default' }),
    reloader,
    notRestartedReason,
    replicas: rollout.desired,
    mark,
    rolledOutAt: manifest.status.conditions.find(({ reason }) => reason === 'NewReplicaSetAvailable')
      ?.lastUpdateTime,
    ...creationOf(kind, manifest),
    ...(pod.initContainers.some(({ image }) => postgresInit.test(image)) ? { setsPassword: true } : {}),
    images: [...pod.containers, ...pod.initContainers].map(({ image }) => intern(image)),
    ...ownPasswordsOf(kind, pod),
    rollout,
  };
}

/** Only kept for the kinds that don't report their rollouts. */
function creationOf(kind: WorkloadKind, { metadata }: Manifest): Pick<WorkloadSummary, 'createdAt'> {
  return kind === 'StatefulSet' || kind === 'DaemonSet' ? { createdAt: metadata.creationTimestamp } : {};
}

function summariseFluxUser(kind: FluxKind, object: unknown): WorkloadSummary {
  const { namespace, name, uid, resourceVersion, generation, secrets, mark, progress } = readFluxUser(
    kind,
    object,
  );
  const use: SecretUse = kind === 'Kustomization' ? 'substituteFrom' : 'valuesFrom';
  return {
    workload: { kind, namespace, name },
    uid,
    resourceVersion,
    uses: new Map([...secrets.keys()].map((secret) => [secret, new Set([use])])),
    keys: secrets,
    notRestartedReason: progress.suspended ? `it is suspended: ${resumeFirst}` : undefined,
    replicas: 0,
    mark,
    rolledOutAt: progress.succeededAt,
    rollout: { ...noPods, generation, observedGeneration: generation },
    flux: progress,
  };
}

function upgradedWithin(progress: FluxProgress | undefined): string {
  const within = progress?.interval === undefined ? '' : `, within ${progress.interval}`;
  return `Flux upgrades it in its own time${within}`;
}

const noPods = {
  desired: 0,
  total: 0,
  updated: 0,
  ready: 0,
  available: 0,
  revisionsDiffer: false,
  conditions: [],
} as const;

/** `ghcr.io/home-operations/postgres-init`, and copies of it: at every start it sets the password of the app's user. */
const postgresInit = /(?:^|\/)postgres-init(?:[:@]|$)/;

/** By the names of their variables, whatever the image is called. Dragonfly's operator sets `DFLY_requirepass`. */
const ownVariables = new Map<string, OwnPassword['taken']>([
  ['DFLY_requirepass', 'start'],
  ['DFLY_PASSWORD', 'start'],
  ['MARIADB_ROOT_PASSWORD', 'once'],
  ['MYSQL_ROOT_PASSWORD', 'once'],
]);

/** Apps have these, too, as what they log in with. */
const serverVariables = new Map<string, OwnPassword['taken']>([
  ...ownVariables,
  ['POSTGRES_PASSWORD', 'once'],
  ['MARIADB_PASSWORD', 'once'],
  ['MYSQL_PASSWORD', 'once'],
]);

/** The official images, and those that are built on them. */
const serverImage =
  /(?:^|\/)(?:dragonfly|mariadb|mysql|postgres|postgresql|postgis|pgvector|pgvecto-rs|timescaledb(?:-ha)?)(?:[:@]|$)/;

function ownPasswordsOf(kind: WorkloadKind, { containers }: PodSpec): Pick<WorkloadSummary, 'ownPasswords'> {
  // What a Job has for variables is what it logs in with.
  if (kind === 'CronJob') return {};
  const found = containers.flatMap(({ image, env, envFrom }) => {
    const isServer = serverImage.test(image);
    const variables = isServer ? serverVariables : ownVariables;
    const named = env.flatMap(({ name, valueFrom: { secretKeyRef } }) => {
      const taken = variables.get(name);
      return taken === undefined || secretKeyRef.name === ''
        ? []
        : { secret: secretKeyRef.name, key: secretKeyRef.key, taken };
    });
    // The Secret's keys are the variables.
    const copied = (isServer ? envFrom : []).flatMap(({ secretRef }) =>
      [...variables].map(([key, taken]) => ({ secret: secretRef.name, key, taken })),
    );
    return [...named, ...copied];
  });
  return found.length === 0 ? {} : { ownPasswords: found.slice(0, maxOwnPasswords) };
}

/** More than a pod ever has. */
const maxOwnPasswords = 50;

function rolloutStatus(kind: WorkloadKind, { metadata, spec, status }: Manifest): RolloutStatus {
  const { observedGeneration } = status;
  const conditions = status.conditions.map(({ type, status: state, reason }) => ({
    type,
    status: state,
    reason,
  }));
  const general = { generation: metadata.generation, observedGeneration, conditions };
  if (kind === 'DaemonSet') {
    return {
      ...general,
      desired: status.desiredNumberScheduled,
      // A DaemonSet doesn't count its pods, but the nodes that have one, new or old.
      total: status.currentNumberScheduled,
      updated: status.updatedNumberScheduled,
      ready: status.numberReady,
      available: status.numberAvailable,
      revisionsDiffer: false,
    };
  }
  return {
    ...general,
    desired: kind === 'CronJob' ? 0 : spec.replicas,
    total: status.replicas,
    updated: status.updatedReplicas,
    ready: status.readyReplicas,
    available: status.availableReplicas,
    revisionsDiffer: status.currentRevision !== status.updateRevision,
  };
}

function findNotRestartedReason(
  kind: WorkloadKind,
  spec: Manifest['spec'],
  desired: number,
): string | undefined {
  const { paused, updateStrategy } = spec;
  if (kind === 'Deployment' && paused) return 'it is paused';
  if (kind !== 'Deployment' && updateStrategy.type === 'OnDelete') {
    return 'its update strategy is OnDelete: pods are replaced when somebody deletes them';
  }
  if (kind === 'StatefulSet' && updateStrategy.rollingUpdate.partition > 0) {
    return 'its rolling update stops at a partition: pods below it keep the old value';
  }
  if (desired > 0) return undefined;
  return kind === 'DaemonSet' ? 'no node runs it' : 'it is scaled to 0: its next pod reads the new value';
}

type Annotations = Readonly<Record<string, string>> | undefined;

const reloaderAnnotations = {
  auto: 'reloader.stakater.com/auto',
  secretAuto: 'secret.reloader.stakater.com/auto',
  search: 'reloader.stakater.com/search',
  list: 'secret.reloader.stakater.com/reload',
  exclude: 'secrets.exclude.reloader.stakater.com/reload',
} as const;

/** The pod template's annotations count only if the workload itself has none, as in Reloader. */
export function reloaderSettings(own: Annotations, template: Annotations): ReloaderSettings | undefined {
  const annotations = [own, template].find((each) =>
    [
      reloaderAnnotations.auto,
      reloaderAnnotations.secretAuto,
      reloaderAnnotations.search,
      reloaderAnnotations.list,
    ].some((name) => each?.[name] !== undefined),
  );
  if (annotations === undefined) return undefined;
  return {
    auto:
      isTrue(annotations[reloaderAnnotations.auto]) || isTrue(annotations[reloaderAnnotations.secretAuto]),
    search: annotations[reloaderAnnotations.search] === 'true',
    listed: splitList(annotations[reloaderAnnotations.list]),
    excluded: splitList(annotations[reloaderAnnotations.exclude]),
  };
}

/** Like Go's strconv.ParseBool. */
function isTrue(text: string | undefined): boolean {
  return text !== undefined && ['1', 't', 'T', 'TRUE', 'true', 'True'].includes(text);
}

/** Threat: each entry is compiled as a pattern, and an annotation has room for a hundred thousand. */
const maxListed = 200;

function splitList(text: string | undefined): readonly string[] {
  return (text ?? '')
    .split(',', maxListed)
    .map((each) => bounded(each.trim()))
    .filter((each) => each !== '');
}

/** The Secrets that a pod uses by its own spec, including init containers and projected volumes. */
export function secretUsesOf(pod: PodSpec): SecretUses {
  const uses = new Map<string, Set<SecretUse>>();
  const containers = [...pod.initContainers, ...pod.containers];
  const found = [...containers.flatMap(envUses), ...volumeUses(pod, containers)];
  for (const { name } of pod.imagePullSecrets) found.push({ secret: name, use: 'image pull' });
  for (const { secret, use } of found) {
    if (secret !== '') uses.set(secret, (uses.get(secret) ?? new Set()).add(use));
  }
  return uses;
}

interface FoundUse {
  readonly secret: string;
  readonly use: SecretUse;
}

function envUses({ env, envFrom }: Container): readonly FoundUse[] {
  const names = [
    ...env.map(({ valueFrom }) => valueFrom.secretKeyRef.name),
    ...envFrom.map(({ secretRef }) => secretRef.name),
  ];
  return names.map((secret) => ({ secret, use: 'env' }));
}

/**
 * A subPath is copied when the container starts, and never updated. A volume that no container mounts still
 * has to exist.
 */
function volumeUses({ volumes }: PodSpec, containers: readonly Container[]): readonly FoundUse[] {
  const mounts = new Map<string, Set<SecretUse>>();
  for (const { name, subPath, subPathExpr } of containers.flatMap((each) => each.volumeMounts))
    mounts.set(name, (mounts.get(name) ?? new Set()).add(subPath || subPathExpr ? 'subPath' : 'volume'));
  return volumes.flatMap(({ name, secret, projected }) => {
    const names = [secret.secretName, ...projected.sources.map((source) => source.secret.name)];
    const uses: readonly SecretUse[] = [...(mounts.get(name) ?? ['volume'])];
    return names.flatMap((each) => uses.map((use) => ({ secret: each, use })));
  });
}

/** What a Secret itself asks for. */
export interface SecretMarks {
  /** Whether it has the annotation that Reloader searches for. */
  matchedByReloader(namespace: Namespace, secret: ResourceName): boolean;
  /** Whether it has the label with which Flux reconciles what uses it as soon as it changes. */
  watchedByFlux(namespace: Namespace, secret: ResourceName): boolean;
}

/**
 * Indexes workloads by name and by the Secrets that their pods use, including the image pull Secrets of their
 * ServiceAccounts.
 */
export class WorkloadIndex {
  readonly #summaries = new Map<string, WorkloadSummary>();
  readonly #bySecret = new MultiMap();
  readonly #byAccount = new MultiMap();
  readonly #accountsBySecret = new MultiMap();
  readonly #accounts = new Map<string, PullAccount>();
  readonly #secrets: SecretMarks;
  readonly #clock: Pick<Clock, 'now'>;

  constructor(secrets: SecretMarks, clock: Pick<Clock, 'now'> = systemClock) {
    this.#secrets = secrets;
    this.#clock = clock;
  }

  put(summary: WorkloadSummary): void {
    this.remove(summary.workload);
    const key = keyOf(summary.workload);
    const { namespace } = summary.workload;
    this.#summaries.set(key, summary);
    for (const secret of summary.uses.keys()) this.#bySecret.add(`${namespace}/${secret}`, key);
    if (summary.imagePullAccount !== undefined)
      this.#byAccount.add(`${namespace}/${summary.imagePullAccount}`, key);
  }

  remove(workload: WorkloadName): void {
    const key = keyOf(workload);
    const summary = this.#summaries.get(key);
    if (summary === undefined) return;
    const { namespace } = workload;
    for (const secret of summary.uses.keys()) this.#bySecret.delete(`${namespace}/${secret}`, key);
    if (summary.imagePullAccount !== undefined)
      this.#byAccount.delete(`${namespace}/${summary.imagePullAccount}`, key);
    this.#summaries.delete(key);
  }

  putAccount(account: PullAccount): void {
    this.removeAccount(account);
    const key = `${account.namespace}/${account.name}`;
    this.#accounts.set(key, account);
    for (const secret of account.pullSecrets) {
      this.#accountsBySecret.add(`${account.namespace}/${secret}`, account.name);
    }
  }

  removeAccount({ namespace, name }: Pick<PullAccount, 'namespace' | 'name'>): void {
    const known = this.#accounts.get(`${namespace}/${name}`);
    for (const secret of known?.pullSecrets ?? []) {
      this.#accountsBySecret.delete(`${namespace}/${secret}`, name);
    }
    this.#accounts.delete(`${namespace}/${name}`);
  }

  summary(workload: WorkloadName): WorkloadSummary | undefined {
    return this.#summaries.get(keyOf(workload));
  }

  /** Up to `max` workloads of a kind. */
  sample(kind: WorkloadKind, max: number): readonly WorkloadName[] {
    const found: WorkloadName[] = [];
    for (const { workload } of this.#summaries.values()) {
      if (found.length >= max) break;
      if (workload.kind === kind) found.push(workload);
    }
    return found;
  }

  using(namespace: Namespace, secret: ResourceName): readonly Workload[] {
    const keys = new Set(this.#bySecret.get(`${namespace}/${secret}`));
    for (const account of this.#accountsBySecret.get(`${namespace}/${secret}`)) {
      for (const key of this.#byAccount.get(`${namespace}/${account}`)) keys.add(key);
    }
    return [...keys].toSorted().flatMap((key) => {
      const summary = this.#summaries.get(key);
      return summary === undefined ? [] : this.#view(summary, secret);
    });
  }

  #view(summary: WorkloadSummary, secret: ResourceName): Workload {
    const { workload, replicas, rollout } = summary;
    const uses = new Set(summary.uses.get(secret));
    const account = this.#accounts.get(`${workload.namespace}/${summary.imagePullAccount ?? ''}`);
    if (account?.pullSecrets.includes(secret) === true) uses.add('image pull');
    return {
      ...workload,
      uses: secretUses.filter((use) => uses.has(use)),
      ...keysOf(summary, secret),
      restartedBy: this.#restartedBy(summary, secret),
      replicas,
      ready: rollout.ready,
      restartMark: markOf(summary),
      rolledOutAt: lastRollout(summary, this.#clock.now()),
      createdAt: summary.createdAt,
      ...(summary.setsPassword === undefined ? {} : { setsPassword: true }),
      ...(summary.images && { images: summary.images }),
    };
  }

  #restartedBy(summary: WorkloadSummary, secret: ResourceName): Workload['restartedBy'] {
    if (summary.notRestartedReason !== undefined) return { who: 'no', why: summary.notRestartedReason };
    const { kind, namespace } = summary.workload;
    if (kind === 'HelmRelease') {
      return this.#secrets.watchedByFlux(namespace, secret)
        ? { who: 'flux' }
        : { who: 'no', why: upgradedWithin(summary.flux) };
    }
    const uses = [...(summary.uses.get(secret) ?? [])];
    const mounted = uses.some((use) => use !== 'image pull');
    const matched = this.#secrets.matchedByReloader(namespace, secret);
    return {
      who: isRestartedByReloader(summary.reloader, { name: secret, mounted, matched }) ? 'reloader' : 'bot',
    };
  }
}

function keysOf({ keys }: WorkloadSummary, secret: ResourceName): Pick<Workload, 'keys'> {
  const taken = keys?.get(secret) ?? [];
  return taken.length === 0 ? {} : { keys: taken };
}

/**
 * A HelmRelease doesn't say when Flux last looked at it and found nothing to change. But it looks at every interval, so one
 * that is Ready has what its Secrets held then.
 */
function lastRollout({ workload, rolledOutAt, flux }: WorkloadSummary, now: number): string | undefined {
  const intervalMs = parseDuration(flux?.interval ?? '');
  const isLookedAt = workload.kind === 'HelmRelease' && flux?.suspended === false && intervalMs > 0;
  if (!isLookedAt || rolledOutAt === undefined) return rolledOutAt;
  const looked = now - intervalMs * (1 + jitter);
  return looked > Date.parse(rolledOutAt) ? new Date(looked).toISOString() : rolledOutAt;
}

/** Flux spreads its work by so much of an interval, and takes a moment for each. */
const jitter = 0.1;

/** Flux may have failed on a request. */
function markOf({ mark, flux }: WorkloadSummary): string | undefined {
  return flux === undefined || (flux.isAnswered && flux.ready.status === 'True') ? mark : undefined;
}

/**
 * Several values per key. Most keys have one value, which is stored without a Set: ten thousand Sets would
 * weigh more than what they index.
 */
export class MultiMap {
  readonly #entries = new Map<string, string | Set<string>>();

  add(key: string, value: string): void {
    const values = this.#entries.get(key);
    if (values === undefined || values === value) this.#entries.set(key, value);
    else if (typeof values === 'string') this.#entries.set(key, new Set([values, value]));
    else values.add(value);
  }

  delete(key: string, value: string): void {
    const values = this.#entries.get(key);
    if (values === value) this.#entries.delete(key);
    else if (values instanceof Set && values.delete(value) && values.size === 0) this.#entries.delete(key);
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  get(key: string): Iterable<string> {
    const values = this.#entries.get(key) ?? [];
    return typeof values === 'string' ? [values] : values;
  }
}

/** A ServiceAccount with the Secrets that its pods use to pull images. */
export interface PullAccount {
  readonly namespace: string;
  readonly name: string;
  readonly pullSecrets: readonly string[];
}

function keyOf({ namespace, kind, name }: WorkloadName): string {
  return `${namespace}/${kind}/${name}`;
}

/**
 * Whether Reloader restarts the workload when this Secret changes. `mounted`: the workload uses it in env or
 * in a volume. `matched`: the Secret has the match annotation.
 */
export function isRestartedByReloader(
  settings: ReloaderSettings | undefined,
  secret: { readonly name: string; readonly mounted: boolean; readonly matched: boolean },
): boolean {
  if (settings === undefined || settings.excluded.includes(secret.name)) return false;
  if (settings.listed.some((pattern) => matchesPattern(pattern, secret.name))) return true;
  return secret.mounted && (settings.auto || (settings.search && secret.matched));
}

function matchesPattern(pattern: string, name: string): boolean {
  if (pattern === name) return true;
  try {
    return pattern.length <= 253 && RE2JS.compile(`^${pattern}$`).matcher(name).find();
  } catch {
    return false;
  }
}

const ServiceAccountManifest = z.object({
  metadata: z.object({ name: z.string(), namespace: z.string() }),
  imagePullSecrets: listOf(z.object({ name: boundedText().optional() })),
});

/** Throws a ZodError for anything but a ServiceAccount. */
export function readServiceAccount(object: unknown): PullAccount {
  const { metadata, imagePullSecrets } = ServiceAccountManifest.parse(object);
  const pullSecrets = imagePullSecrets.flatMap(({ name }) => name ?? []);
  return { ...metadata, pullSecrets };
}
