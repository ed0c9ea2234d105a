import { join } from 'node:path/posix';
import { z } from 'zod';
import {
  CommitId,
  formatObjectName,
  Namespace,
  type ObjectName,
  type RepositoryName,
  ResourceName,
} from '../../core/names.ts';
import { oneLine, parseDuration, shortDuration } from '../../core/text.ts';
import type { FluxKind, ReadyCondition, RolloutOutcome, RolloutTicket } from '../../ports/cluster.ts';
import {
  type AppliedObject,
  type GitSource,
  hasRepositoryName,
  type Kustomization,
} from '../../ports/flux.ts';
import { ownAnnotations } from './api.ts';
import {
  bounded,
  boundedText,
  Conditions,
  isAsApplied,
  listOf,
  Ownership,
  omitNullish,
  readyCondition,
} from './external-secret.ts';

const Reference = z.object({ name: ResourceName, namespace: Namespace.optional() });

const StringMap = z.record(z.string(), z.unknown()).nullish();

const KustomizationManifest = z.object({
  metadata: z.object({ namespace: Namespace, name: ResourceName, uid: z.string() }),
  spec: z.object({
    path: boundedText().nullish(),
    components: listOf(boundedText()),
    prune: z.boolean().nullish(),
    wait: z.boolean().nullish(),
    suspend: z.boolean().nullish(),
    targetNamespace: Namespace.nullish(),
    sourceRef: z.object({ kind: boundedText(), ...Reference.shape }),
    dependsOn: listOf(Reference),
    decryption: z
      .object({ provider: boundedText(), secretRef: z.object({ name: boundedText() }).optional() })
      .nullish(),
    postBuild: z
      .object({
        substitute: StringMap,
        substituteFrom: listOf(
          z.object({ kind: boundedText(), name: boundedText(), optional: z.boolean().nullish() }),
        ),
      })
      .nullish(),
    kubeConfig: z.object({ secretRef: z.object({ name: boundedText() }).nullish() }).nullish(),
  }),
  status: z
    .object({
      conditions: Conditions,
      lastAppliedRevision: boundedText().optional(),
      lastAppliedOriginRevision: boundedText().optional(),
      lastAttemptedRevision: boundedText().optional(),
      inventory: z.object({ entries: listOf(z.object({ id: boundedText() })) }).nullish(),
    })
    .nullish(),
});

/** Undefined for anything but a Kustomization. */
export function readKustomization(object: unknown): Kustomization | undefined {
  const read = KustomizationManifest.safeParse(object).data;
  if (read === undefined) return undefined;
  const { metadata, spec, status } = read;
  const { kind, ...source } = spec.sourceRef;
  return {
    ...metadata,
    source: { kind, ...inNamespace(source, metadata.namespace) },
    path: folderOf(spec.path ?? ''),
    components: spec.components.map((each) => folderOf(join('/', spec.path ?? '', each))),
    secrets: secretsOf(spec),
    prunes: spec.prune === true,
    waits: spec.wait === true,
    suspended: spec.suspend === true,
    dependsOn: spec.dependsOn.map((each) => inNamespace(each, metadata.namespace)),
    ...omitNullish({
      targetNamespace: spec.targetNamespace,
      decryption: decryptionOf(spec.decryption),
      variables: variablesOf(spec.postBuild),
    }),
    ...statusOf(status, kind),
    ready: explained('kustomization', metadata, status?.conditions),
  };
}

function inNamespace(named: z.infer<typeof Reference>, namespace: Namespace): ObjectName {
  return { namespace: named.namespace ?? namespace, name: named.name };
}

/** Turns `./kubernetes/apps/` into `kubernetes/apps`. The root becomes an empty string. */
export function folderOf(path: string): string {
  return path
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/');
}

/** Of those that stand in the object itself, only what can be part of a name matters. */
function variablesOf(
  postBuild: z.infer<typeof KustomizationManifest>['spec']['postBuild'],
): Kustomization['variables'] {
  const entries = Object.entries(postBuild?.substitute ?? {});
  if (entries.length === 0 && (postBuild?.substituteFrom ?? []).length === 0) return undefined;
  return Object.fromEntries(
    entries.flatMap(([name, value]) =>
      typeof value === 'string' && value.length <= 253 && name.length <= 253 ? [[name, value]] : [],
    ),
  );
}

function secretsOf({
  decryption,
  postBuild,
  kubeConfig,
}: z.infer<typeof KustomizationManifest>['spec']): readonly string[] {
  const variables = (postBuild?.substituteFrom ?? []).filter(
    ({ kind, optional }) => kind === 'Secret' && optional !== true,
  );
  return [decryption?.secretRef, kubeConfig?.secretRef, ...variables].flatMap((each) => each?.name ?? []);
}

function decryptionOf(
  decryption: z.infer<typeof KustomizationManifest>['spec']['decryption'],
): Kustomization['decryption'] {
  if (decryption == null) return undefined;
  return { provider: decryption.provider, ...omitNullish({ secret: decryption.secretRef?.name }) };
}

/** The revision of anything but a GitRepository is a digest; the commit that it was packed from is its origin. */
function statusOf(status: z.infer<typeof KustomizationManifest>['status'], sourceKind: string) {
  const isGit = sourceKind === 'GitRepository';
  return {
    ...omitNullish({
      applied: commitOf(isGit ? status?.lastAppliedRevision : status?.lastAppliedOriginRevision),
      attempted: isGit ? commitOf(status?.lastAttemptedRevision) : undefined,
    }),
    inventory: (status?.inventory?.entries ?? []).flatMap(({ id }) => readInventoryId(id) ?? []),
  };
}

/** The commit of a revision, `main@sha1:<hash>`. Undefined for other digests, such as a Bucket's. */
export function commitOf(revision: string | undefined): CommitId | undefined {
  const [, algorithm, hash = ''] = /@(sha1|sha256):([0-9a-f]+)$/.exec(revision ?? '') ?? [];
  const isWhole = hash.length === (algorithm === 'sha1' ? 40 : 64);
  return isWhole ? CommitId.safeParse(hash).data : undefined;
}

/** `<namespace>_<name>_<group>_<kind>`. A colon in a name is written as two underscores. */
function readInventoryId(id: string): AppliedObject | undefined {
  const parts = /^([^_]*)_(.+)_([^_]*)_([^_]+)$/.exec(id);
  if (parts === null) return undefined;
  const [, namespace = '', name = '', group = '', kind = ''] = parts;
  return { namespace, name: name.replaceAll('__', ':'), group, kind };
}

const SourceManifest = z.object({
  metadata: z.object({ namespace: Namespace, name: ResourceName, uid: z.string() }),
  spec: z.object({
    url: boundedText(),
    suspend: z.boolean().nullish(),
    secretRef: z.object({ name: boundedText() }).nullish(),
    sparseCheckout: listOf(boundedText()),
    ref: z.record(z.string(), boundedText()).nullish(),
  }),
  status: z
    .object({
      conditions: Conditions,
      artifact: z.object({ revision: boundedText().optional() }).nullish(),
    })
    .nullish(),
});

/** Undefined for anything but a GitRepository. */
export function readGitSource(object: unknown): GitSource | undefined {
  const read = SourceManifest.safeParse(object).data;
  if (read === undefined) return undefined;
  const { metadata, spec, status } = read;
  return {
    ...metadata,
    kind: 'GitRepository',
    url: withoutCredentials(spec.url),
    secret: spec.secretRef?.name,
    folders: spec.sparseCheckout.map(folderOf),
    suspended: spec.suspend === true,
    ready: explained('gitrepository', metadata, status?.conditions),
    ...omitNullish({ branch: branchOf(spec.ref ?? {}), fetched: commitOf(status?.artifact?.revision) }),
  };
}

/** Threat: an address that contains a token is shown on a card or in a log. */
function withoutCredentials(url: string): string {
  return oneLine(url.replace(/^([a-z]+:\/\/)[^/\s]*@/i, '$1'), 500);
}

/** Flux uses the first of these that is set: name, commit, semver, tag, branch. */
function branchOf(ref: Readonly<Record<string, string>>): string | undefined {
  const { name, commit, semver, tag, branch } = ref;
  if (name !== undefined && name !== '') return /^refs\/heads\/(.+)$/.exec(name)?.[1];
  if ([commit, semver, tag].some((each) => each !== undefined && each !== '')) return undefined;
  return branch === undefined || branch === '' ? 'master' : branch;
}

/**
 * The Ready condition, with a failure described in our own words. Threat: Flux quotes what it failed on,
 * which has included the data of a Secret (kustomize-controller#419). Its text is matched here and goes no
 * further, neither to Slack nor into a Lease.
 */
export function explained(
  resource: 'kustomization' | 'gitrepository' | 'helmrelease',
  { namespace, name }: ObjectName,
  conditions: Conditions = [],
): ReadyCondition {
  const ready = readyCondition(conditions);
  if (ready.status !== 'False') return { ...ready, message: '' };
  // Helm's own words would be taken for those of the others.
  const known =
    resource === 'helmrelease' ? undefined : knownFailures.find(([pattern]) => pattern.test(ready.message));
  const cause = known?.[1].replace('$1', known[0].exec(ready.message)?.[1] ?? '');
  const object = failedObject.exec(ready.message)?.[1];
  const message =
    cause === undefined
      ? `to see why: \`kubectl describe ${resource} -n ${namespace} ${name}\``
      : `${object === undefined ? '' : `${object}: `}${cause}`;
  return { ...ready, message };
}

/** `ExternalSecret/media/jellyfin dry-run failed`: only the names are kept. */
const failedObject = /^([A-Z][A-Za-z]{1,62}(?:\/[a-z0-9][a-z0-9.-]{0,252}){1,2}) (?:dry-run|apply) failed/;

/** The first match counts. `$1` is a Kubernetes name that the pattern captured. */
const knownFailures: readonly (readonly [RegExp, string])[] = [
  [/namespaces "([a-z0-9-]{1,63})" not found/, 'the namespace $1 does not exist'],
  [/no matches for kind "([A-Za-z]{1,63})"/, 'the cluster does not know the kind $1'],
  [/\bdependency '([a-z0-9.-]{1,253}\/[a-z0-9.-]{1,253})' /, 'it waits for the Kustomization $1'],
  [/SOPS encrypted, configuring decryption/, 'a file is encrypted, and it has no decryption'],
  [/decrypt/, 'a file could not be decrypted'],
  [/field is immutable|immutable field/, 'a field that can not be changed was changed'],
  [/denied the request|ValidatingAdmissionPolicy/, 'an admission policy refused it'],
  [/is forbidden: /, 'Flux may not apply it'],
  [/^health check failed|timeout waiting for: /i, 'what it applied did not become ready in time'],
  [/kustomization path not found/, 'its folder is not in the repository'],
  [/artifact not found/i, 'its source has fetched nothing yet'],
  [/^post build failed/, 'a variable could not be filled in'],
  [
    /kustomize build failed|accumulating resources|failed to decode Kubernetes/,
    'its files could not be built',
  ],
  [
    /authentication required|authentication failed|unable to authenticate|invalid credentials/i,
    'the Git host refused its credentials',
  ],
  [/could ?n[o']t find remote ref|reference not found/i, 'its branch does not exist'],
  [/no such host|connection refused|i\/o timeout|deadline exceeded/, 'the Git host could not be reached'],
  [/ is invalid: |unknown field|strict decoding/, 'it is not valid'],
];

/** The repository in which people review changes. */
export interface ReviewedRepository {
  readonly name: RepositoryName;
  readonly branch: string;
  readonly url?: string;
  /** The folders that are packed from it for OCIRepositories, by `namespace/name`. */
  readonly artifacts?: Readonly<Record<string, string>>;
}

/**
 * Kustomizations of such artifacts, with their paths as the repository has them, and what they come from. A path in an
 * artifact begins at the folder that was packed.
 */
export function followArtifacts(
  kustomizations: readonly Kustomization[],
  { url = '', branch, artifacts = {} }: ReviewedRepository,
): { readonly kustomizations: readonly Kustomization[]; readonly sources: readonly GitSource[] } {
  const packed = new Map(Object.entries(artifacts));
  return {
    kustomizations: kustomizations.map((each) => {
      const folder = packed.get(formatObjectName(each.source));
      if (each.source.kind !== 'OCIRepository' || folder === undefined) return each;
      const inRepository = (path: string): string => folderOf(`${folder}/${path}`);
      return { ...each, path: inRepository(each.path), components: each.components.map(inRepository) };
    }),
    sources: [...packed.keys()].flatMap((source) => {
      const [namespace, name] = source.split('/');
      const read = Reference.safeParse({ namespace, name }).data;
      if (read?.namespace === undefined) return [];
      return {
        kind: 'OCIRepository' as const,
        namespace: read.namespace,
        name: read.name,
        uid: '',
        url,
        branch,
        folders: [],
        suspended: false,
        ready: { status: 'Unknown' as const, reason: '', message: '' },
      };
    }),
  };
}

/** Flux's objects in the cluster, and the ExternalSecrets that they apply from the reviewed repository. */
export class AppliedFromGit {
  readonly #repository: ReviewedRepository;
  readonly #sources = new Map<string, GitSource>();
  readonly #kustomizations = new Map<string, Kustomization>();
  /** By kind and name: the namespaces of the sources that the object is applied from. */
  #applied: ReadonlyMap<string, ReadonlySet<Namespace>> | undefined;

  constructor(repository: ReviewedRepository) {
    this.#repository = repository;
  }

  putSource(source: GitSource): void {
    this.#sources.set(formatObjectName(source), source);
    this.#applied = undefined;
  }

  removeSource(name: ObjectName): void {
    this.#sources.delete(formatObjectName(name));
    this.#applied = undefined;
  }

  putKustomization(kustomization: Kustomization): void {
    this.#kustomizations.set(formatObjectName(kustomization), kustomization);
    this.#applied = undefined;
  }

  removeKustomization(name: ObjectName): void {
    this.#kustomizations.delete(formatObjectName(name));
    this.#applied = undefined;
  }

  /** The namespaces of an object's GitRepositories. Empty if Flux doesn't apply it from the repository. */
  sourceNamespaces(
    { namespace, name }: { readonly namespace: string; readonly name: string },
    kind: 'ExternalSecret' | 'SecretStore' | 'VaultDynamicSecret' = 'ExternalSecret',
  ): readonly Namespace[] {
    this.#applied ??= this.#findApplied();
    return [...(this.#applied.get(`${kind} ${namespace}/${name}`) ?? [])];
  }

  /**
   * Starts with the Kustomizations in the same namespace as their GitRepository, and follows those that they
   * apply, if their source is in that namespace, too. Threat: a tenant creates a Kustomization in their own
   * namespace and writes whatever they like into its status; or their own Kustomization, with their own
   * source, applies another that names the shared source.
   */
  #findApplied(): ReadonlyMap<string, ReadonlySet<Namespace>> {
    const applied = new Map<string, Set<Namespace>>();
    const waiting = [...this.#kustomizations.values()].filter(
      ({ namespace, source }) => namespace === source.namespace,
    );
    const followed = new Set(waiting);
    for (const kustomization of waiting) {
      if (!this.#isReviewed(kustomization)) continue;
      for (const { kind, namespace, name } of kustomization.inventory) {
        if (kind !== 'Kustomization') {
          const key = `${kind} ${namespace}/${name}`;
          applied.set(key, (applied.get(key) ?? new Set()).add(kustomization.source.namespace));
          continue;
        }
        const child = this.#kustomizations.get(`${namespace}/${name}`);
        if (child === undefined || followed.has(child)) continue;
        if (child.source.namespace !== kustomization.source.namespace) continue;
        followed.add(child);
        waiting.push(child);
      }
    }
    return applied;
  }

  /** What a suspended Kustomization has applied can be changed by anybody without being reverted. */
  #isReviewed({ source, suspended }: Kustomization): boolean {
    const found = source.kind === 'GitRepository' ? this.#sources.get(formatObjectName(source)) : undefined;
    return (
      !suspended &&
      found?.branch === this.#repository.branch &&
      hasRepositoryName(found.url, this.#repository.name)
    );
  }
}

/**
 * A Kustomization as it is cached: of what it applies, only ExternalSecrets, what they read by, and Kustomizations.
 * Threat: tenants add patches to one in their own namespace. Then nothing that it applies counts as approved.
 */
export function readTracked(object: unknown): Kustomization | undefined {
  const read = readKustomization(object);
  if (read === undefined) return undefined;
  const { data: ownership } = Owned.safeParse(object);
  const isApproved =
    read.namespace === read.source.namespace ||
    (ownership !== undefined && isAsApplied(ownership.metadata, (field) => field !== 'f:suspend'));
  const inventory = isApproved ? read.inventory.filter(({ kind }) => tracked.includes(kind)) : [];
  return { ...read, inventory };
}

const Owned = z.object({ metadata: Ownership });

const tracked = ['ExternalSecret', 'SecretStore', 'VaultDynamicSecret', 'Kustomization'];

/*
 * Objects of Flux that fill values of a Secret into what they apply: a Kustomization by spec.postBuild.substituteFrom, a
 * HelmRelease by spec.valuesFrom. No pod shows such a use, and a changed Secret alone has neither look again.
 */

/** What is cached of one. */
export interface FluxUser {
  readonly uid: string;
  readonly resourceVersion: string;
  readonly generation: number;
  readonly namespace: Namespace;
  readonly name: ResourceName;
  /** Of its own namespace, with the keys that it takes of each; none if it takes all. */
  readonly secrets: ReadonlyMap<string, readonly string[]>;
  /** The last request to reconcile, whoever made it. */
  readonly mark?: string;
  readonly progress: FluxProgress;
}

/** How far Flux is. */
export interface FluxProgress {
  readonly suspended: boolean;
  /** Whether the last request has been answered: by a reconciliation that began after it. */
  readonly isAnswered: boolean;
  /** The digest of the values that a HelmRelease was last installed with, successfully or not. */
  readonly values?: string;
  /** Unknown while Flux is at work. The message is our own: Flux's can quote a Secret. */
  readonly ready: ReadyCondition;
  /** When it last succeeded, ISO 8601. */
  readonly succeededAt?: string;
  /** How often Flux looks by itself: `1h`. */
  readonly interval?: string;
}

/** More than anybody lists. Threat: an object with tens of thousands of names, cached in every replica. */
const maxSources = 100;

const Source = z.object({
  kind: z.literal('Secret'),
  name: ResourceName,
  valuesKey: z.string().max(253).default('values.yaml'),
});

/** Leaves out ConfigMaps, and what no Secret can be called. */
const Sources = z
  .array(z.unknown())
  .nullish()
  .transform((all) => (all ?? []).flatMap((each) => Source.safeParse(each).data ?? []));

const Digest = z.string().regex(/^[a-z0-9]{1,16}:[0-9a-f]{1,128}$/);

const Manifest = z.object({
  metadata: z.object({
    namespace: Namespace,
    name: ResourceName,
    uid: z.string(),
    resourceVersion: z.string(),
    generation: z.number().default(0),
    annotations: z.record(z.string(), z.string()).nullish(),
  }),
  spec: z.object({
    suspend: z.boolean().nullish(),
    interval: z.string().max(40).catch(''),
    postBuild: z.object({ substituteFrom: Sources }).nullish(),
    valuesFrom: Sources,
  }),
  status: z
    .object({
      conditions: Conditions,
      lastHandledReconcileAt: boundedText().optional(),
      lastAttemptedConfigDigest: Digest.optional().catch(undefined),
      history: listOf(z.object({ lastDeployed: z.iso.datetime().optional() })).catch([]),
    })
    .nullish(),
});

type Manifest = z.infer<typeof Manifest>;

/** Throws a ZodError for anything else. */
export function readFluxUser(kind: FluxKind, object: unknown): FluxUser {
  const manifest = Manifest.parse(object);
  const { annotations, ...identity } = manifest.metadata;
  const mark = bounded(annotations?.[ownAnnotations.reconcile] ?? '') || undefined;
  return {
    ...identity,
    secrets: kind === 'Kustomization' ? filledFrom(manifest) : valuesFrom(manifest),
    mark,
    progress: progressOf(kind, manifest, mark),
  };
}

function filledFrom({ spec: { postBuild } }: Manifest): FluxUser['secrets'] {
  return new Map(postBuild?.substituteFrom.slice(0, maxSources).map(({ name }) => [name, []]));
}

function valuesFrom({ spec }: Manifest): FluxUser['secrets'] {
  const bySecret = Map.groupBy(spec.valuesFrom.slice(0, maxSources), ({ name }) => name);
  return new Map([...bySecret].map(([name, all]) => [name, all.map(({ valuesKey }) => valuesKey)]));
}

const noStatus: NonNullable<Manifest['status']> = { conditions: [], history: [] };

function progressOf(
  kind: FluxKind,
  { metadata, spec, status }: Manifest,
  mark: string | undefined,
): FluxProgress {
  const { conditions, lastHandledReconcileAt, lastAttemptedConfigDigest, history } = status ?? noStatus;
  const ready = explained(kind === 'Kustomization' ? 'kustomization' : 'helmrelease', metadata, conditions);
  // After a failure it is said to be at work, too: until the next try.
  const isAtWork =
    ready.status === 'True' &&
    conditions.some((each) => each.type === 'Reconciling' && each.status === 'True');
  // A Kustomization becomes Ready anew each time; a HelmRelease stays Ready until its next upgrade.
  const succeededAt = kind === 'Kustomization' ? ready.since : history[0]?.lastDeployed;
  return {
    suspended: spec.suspend === true,
    isAnswered: mark !== undefined && lastHandledReconcileAt === mark,
    values: lastAttemptedConfigDigest,
    ready: isAtWork ? { ...ready, status: 'Unknown' } : ready,
    succeededAt: ready.status === 'True' ? succeededAt : undefined,
    interval: parseDuration(spec.interval) > 0 ? shortDuration(spec.interval) : undefined,
  };
}

/**
 * The outcome once Flux has taken a Secret's new values; undefined until then. A Kustomization is asked to, and its answer
 * proves it. A HelmRelease can't be asked, since the bot may only read it: that it has other values than before proves it.
 */
export function evaluateFlux(
  { workload, values }: Pick<RolloutTicket, 'workload' | 'values'>,
  progress: FluxProgress,
): RolloutOutcome | undefined {
  const { suspended, isAnswered, ready } = progress;
  // Suspended, it answers with Ready=True, and applies nothing.
  if (suspended) return { state: 'failed', reason: 'it is suspended', message: resumeFirst };
  const isTaken = workload.kind === 'Kustomization' ? isAnswered : progress.values !== values;
  if (!isTaken || ready.status === 'Unknown' || ready.reason === waitingReason) return undefined;
  if (ready.status === 'True') return { state: 'ready', replicas: 0 };
  return { state: 'failed', reason: 'Flux could not apply it', message: ready.message.replaceAll('`', '') };
}

export const resumeFirst = 'Flux applies nothing until somebody resumes it';

const waitingReason = 'DependencyNotReady';

/** What is said if that took too long. */
export function lateFlux(progress: FluxProgress | undefined): RolloutOutcome {
  const message =
    progress?.ready.reason === waitingReason
      ? 'Flux waits until what it depends on is ready'
      : `Flux has not reconciled it with the new value yet`;
  return { state: 'late', ready: 0, wanted: 0, message };
}
