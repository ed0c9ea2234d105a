/** Parses Argo CD Applications and ApplicationSets. */

import { normalize } from 'node:path/posix';
import { z } from 'zod';
import { CommitId, Namespace, type PlainObjectName, ResourceName } from '../../core/names/names.ts';
import { withoutCredentials } from '../../core/names/repository-url.ts';
import type { AppliedObject, BuildTool, DirectoryFilter } from '../../core/ports/deployer.ts';
import { trimSlashes } from '../../core/text.ts';
import { ownAnnotations } from '../clients/kubernetes/api.ts';
import { boundedText, listOf, omitNullish } from '../clients/kubernetes/fields.ts';

/** The part of an Application that an ApplicationSet's template also has. */
export interface ApplicationSpec {
  readonly project: string;
  /**
   * The Application's sources. With a source hydrator, the only entry is the `drySource`, which people edit, not the
   * rendered branch.
   */
  readonly sources: readonly ApplicationSource[];
  /** Whether Argo CD applies rendered commits from another branch, instead of the source's own commits. */
  readonly isHydrated: boolean;
  readonly destination: Destination;
  /** Whether Argo CD syncs without being asked. */
  readonly isAutomated: boolean;
  /** Whether an automated sync deletes the objects that are no longer in Git. */
  readonly prunes: boolean;
  /** Set if Argo CD syncs again whenever an object differs from Git. */
  readonly selfHeals?: true;
  /** Set if a sync creates the destination namespace. */
  readonly createsNamespace?: true;
}

export interface Application extends PlainObjectName, ApplicationSpec {
  readonly resourceVersion: string;
  /** The Application that deployed this one, according to its tracking annotation or label. */
  readonly trackedBy?: string;
  /** The name of the ApplicationSet in the same namespace that generated it. */
  readonly generatedBy?: string;
  /**
   * Whether the refresh annotation is set, which means that a refresh is pending. Argo CD removes the annotation
   * after it has written the refreshed status.
   */
  readonly isRefreshing: boolean;
  /** Whether an annotation makes Argo CD ignore the Application. Its status is then out of date. */
  readonly skipsReconcile: boolean;
  /** Whether a sync has been requested or is running. */
  readonly isSyncing: boolean;
  /** `Synced`, `OutOfSync` or `Unknown`. */
  readonly syncStatus: string;
  readonly resources: readonly ManagedResource[];
  /** The status conditions. Their messages can quote a Secret, so they must not be shown or stored. */
  readonly conditions: readonly { readonly type: string; readonly message: string }[];
  /**
   * The most recent sync. Absent if that sync was a dry run or used someone's local files, because such a sync
   * applied nothing from Git.
   */
  readonly lastSync?: LastSync;
  /** The source commit that the hydrator rendered last. */
  readonly hydrated?: CommitId | undefined;
  readonly promotion?: Promotion | undefined;
}

/** With `hydrateTo`, Argo CD renders to a staging branch, and something else has to promote that to the synced one. */
export interface Promotion {
  readonly from: string;
  readonly to: string;
  /** The directory with the rendered manifests. */
  readonly path: string;
  /** Like those of `ApplicationSource`, but commits of the synced branch. */
  readonly compared: CommitId | undefined;
  readonly attempted: CommitId | undefined;
}

export interface ApplicationSource {
  readonly url: string;
  /** A branch, a tag or a commit. `HEAD` is the repository's default branch. */
  readonly revision: string;
  /** Relative to the repository root, and empty for the root. Absent for a Helm repository or a values-only source. */
  readonly path?: string;
  /** The name by which other sources refer to its files: `$values/apps/web.yaml`. */
  readonly ref?: string;
  readonly tool: BuildTool;
  readonly directory?: DirectoryFilter;
  /** As written: relative to `path`, or starting with `/` or with `$ref/`. */
  readonly valueFiles: readonly string[];
  readonly releaseName?: string;
  /** The namespace that Kustomize sets on every object. */
  readonly kustomizeNamespace?: string;
  /** Set if Kustomize adds a prefix or suffix to every name. */
  readonly renames?: true;
  /** As written: relative to `path`. */
  readonly components: readonly string[];
  /** The commit that Argo CD last compared the cluster with. Argo CD hasn't necessarily applied it. */
  readonly compared?: CommitId;
  /** The commit of the last sync, whether or not it succeeded. */
  readonly attempted?: CommitId;
}

/** A cluster is identified by either `server` or `name`. */
export interface Destination {
  readonly server?: string;
  readonly name?: string;
  readonly namespace?: string;
}

export interface ManagedResource extends AppliedObject {
  /** `Synced`, `OutOfSync`, `Unknown`, or empty for a hook. */
  readonly status: string;
  /** Whether it is in the cluster but no longer in Git. */
  readonly requiresPruning: boolean;
  /** Whether it is a sync hook. Argo CD doesn't compare hooks with Git, and marks them all `requiresPruning`. */
  readonly hook?: boolean | undefined;
}

export interface LastSync {
  /** `Running`, `Terminating`, `Succeeded`, `Failed` or `Error`. */
  readonly phase: string;
  /** Argo CD's message about the sync. It can quote a Secret, so it must not be shown or stored. */
  readonly message: string;
  readonly retries: number;
  /** The objects that the sync applied. */
  readonly applied: readonly AppliedObject[];
  /** The objects that the sync left in the cluster although they are no longer in Git. */
  readonly notPruned: readonly AppliedObject[];
  /** The first hook that hasn't ended, or object that isn't healthy yet. Its kind and name are safe to show. */
  readonly awaited: Pick<AppliedObject, 'kind' | 'name'> | undefined;
}

export interface ApplicationSet extends PlainObjectName {
  readonly resourceVersion: string;
  readonly trackedBy?: string;
  readonly isRefreshing: boolean;
  readonly generators: readonly GitGenerator[];
  /** Whether the set syncs its Applications itself, in stages. */
  readonly isRollingSync: boolean;
  /** Whether `templatePatch` may change what the template says. */
  readonly isPatched: boolean;
  /** The template for the generated Applications. Its strings may contain `{{…}}` expressions. */
  readonly template: ApplicationSpec & { readonly name: string };
}

/** A generator that creates one Application for each matching directory or file of a repository. */
export interface GitGenerator {
  readonly url: string;
  readonly revision: string;
  readonly directories: readonly { readonly path: string; readonly exclude: boolean }[];
  readonly files: readonly string[];
  /**
   * Whether the generated Applications also depend on other settings: other generators (matrix or merge), a selector,
   * a `pathParamPrefix`, or a template on the generator itself.
   */
  readonly isCombined: boolean;
}

/** An object that exists in this cluster, with the Application that its tracking annotation or label names. */
export interface TrackedObject {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly trackedBy?: string | undefined;
}

export interface ArgoObjects {
  /** Includes the Applications that deploy to other clusters. */
  readonly applications: readonly Application[];
  readonly sets: readonly ApplicationSet[];
  /**
   * The bot's own Deployment. If an Application deployed it, that Application's destination shows under which name
   * Argo CD knows this cluster.
   */
  readonly own?: TrackedObject | undefined;
}

const refreshAnnotations = { Application: ownAnnotations.refresh, ApplicationSet: ownAnnotations.refreshSet };

/** Lists in a spec are cut to this length. */
const maxItems = 100;

function shortList<Item extends z.ZodType>(item: Item) {
  return listOf(item).transform((items) => items.slice(0, maxItems));
}

/**
 * Parses an empty string as undefined. Argo CD is written in Go, which omits empty strings from JSON, so absent and
 * empty mean the same.
 */
const OptionalText = boundedText()
  .nullish()
  .transform((text) => text || undefined);

const Text = boundedText()
  .nullish()
  .transform((text) => text ?? '');

const Flag = z
  .boolean()
  .nullish()
  .transform((flag) => flag === true);

const Source = z.object({
  repoURL: Text,
  targetRevision: OptionalText,
  path: OptionalText,
  chart: OptionalText,
  ref: OptionalText,
  directory: z.object({ recurse: Flag, include: OptionalText, exclude: OptionalText }).nullish(),
  helm: z.object({ valueFiles: shortList(boundedText()), releaseName: OptionalText }).nullish(),
  kustomize: z
    .object({
      namespace: OptionalText,
      namePrefix: OptionalText,
      nameSuffix: OptionalText,
      components: shortList(boundedText()),
    })
    .nullish(),
  plugin: z.object({}).nullish(),
});

type Source = z.infer<typeof Source>;

const Spec = z.object({
  project: Text,
  source: Source.nullish(),
  sources: shortList(Source),
  sourceHydrator: z
    .object({
      drySource: Source,
      syncSource: z.object({ targetBranch: Text, path: Text }).prefault({}),
      hydrateTo: z.object({ targetBranch: Text }).nullish(),
    })
    .nullish(),
  destination: z.object({ server: OptionalText, name: OptionalText, namespace: OptionalText }),
  syncPolicy: z
    .object({
      automated: z.object({ enabled: z.boolean().nullish(), prune: Flag, selfHeal: Flag }).nullish(),
      syncOptions: shortList(Text),
    })
    .nullish(),
});

type Spec = z.infer<typeof Spec>;

const Metadata = z.object({
  namespace: Namespace,
  name: ResourceName,
  resourceVersion: Text,
  annotations: z.record(z.string(), z.unknown()).nullish(),
  labels: z.record(z.string(), z.unknown()).nullish(),
  ownerReferences: shortList(z.object({ kind: Text, name: Text })),
});

const revisionFields = { revision: OptionalText, revisions: shortList(boundedText()) };

const objectFields = { group: Text, kind: Text, namespace: Text, name: Text };

const Status = z.object({
  sourceType: OptionalText,
  sourceTypes: shortList(boundedText()),
  sync: z
    .object({
      status: Text,
      ...revisionFields,
      comparedTo: z.object({ source: Source.nullish(), sources: shortList(Source) }).nullish(),
    })
    .prefault({}),
  resources: listOf(
    z.object({ ...objectFields, status: Text, requiresPruning: Flag, hook: z.boolean().optional() }),
  ),
  conditions: shortList(z.object({ type: Text, message: Text })),
  operationState: z
    .object({
      phase: Text,
      message: Text,
      operation: z
        .object({ sync: z.object({ dryRun: Flag, manifests: z.unknown().optional() }).nullish() })
        .nullish(),
      retryCount: z.number().default(0),
      syncResult: z
        .object({
          ...revisionFields,
          resources: listOf(
            z.object({ ...objectFields, status: Text, message: Text, hookPhase: OptionalText }),
          ),
        })
        .prefault({}),
    })
    .optional(),
  sourceHydrator: z
    .object({ lastSuccessfulOperation: z.object({ drySHA: Text, hydratedSHA: Text }).nullish() })
    .nullish(),
});

type Status = z.infer<typeof Status>;

const ApplicationManifest = z.object({
  metadata: Metadata,
  spec: Spec,
  operation: z.object({}).nullish(),
  status: Status.prefault({}),
});

/**
 * Parses an Application, or returns undefined for any other object. It also accepts a manifest from Git, provided
 * that the manifest sets its namespace.
 */
export function readApplication(object: unknown): Application | undefined {
  const read = ApplicationManifest.safeParse(object).data;
  if (read === undefined) return undefined;
  const { metadata, spec, operation, status } = read;
  const lastSync = lastSyncOf(status);
  return {
    ...identityOf(metadata, 'Application'),
    skipsReconcile: metadata.annotations?.[skipReconcileAnnotation] === 'true',
    ...specOf(spec),
    sources: sourcesOf(spec).map((source, index) => observedSource(source, index, read)),
    generatedBy: metadata.ownerReferences.find(({ kind }) => kind === 'ApplicationSet')?.name,
    isSyncing: operation != null || lastSync?.phase === 'Running',
    syncStatus: status.sync.status || 'Unknown',
    resources: status.resources,
    conditions: status.conditions,
    lastSync,
    ...hydrationOf(spec, status),
  };
}

function hydrationOf({ sourceHydrator }: Spec, status: Status): Pick<Application, 'hydrated' | 'promotion'> {
  if (sourceHydrator == null) return {};
  const { hydrateTo, syncSource } = sourceHydrator;
  const hydrated = CommitId.safeParse(status.sourceHydrator?.lastSuccessfulOperation?.drySHA).data;
  if (hydrateTo == null) return { hydrated };
  const promotion = {
    from: hydrateTo.targetBranch,
    to: syncSource.targetBranch,
    path: repositoryPath(syncSource.path),
    compared: CommitId.safeParse(status.sync.revision).data,
    attempted: CommitId.safeParse(status.operationState?.syncResult.revision).data,
  };
  return { hydrated, promotion };
}

export const skipReconcileAnnotation = 'argocd.argoproj.io/skip-reconcile';

function identityOf(metadata: z.infer<typeof Metadata>, kind: keyof typeof refreshAnnotations) {
  const { namespace, name, resourceVersion, annotations } = metadata;
  const isRefreshing = annotations?.[refreshAnnotations[kind]] !== undefined;
  return { namespace, name, resourceVersion, isRefreshing, trackedBy: readTrackedBy({ metadata }) };
}

const Tracked = z.object({ metadata: Metadata.pick({ annotations: true, labels: true }) });

/** The Application that an object's tracking annotation or label names: `name`, or `namespace_name`. */
export function readTrackedBy(object: unknown): string | undefined {
  const { annotations, labels } = Tracked.safeParse(object).data?.metadata ?? {};
  const id =
    annotations?.['argocd.argoproj.io/tracking-id'] ??
    labels?.['argocd.argoproj.io/instance'] ??
    labels?.['app.kubernetes.io/instance'];
  return OptionalText.safeParse(id).data?.split(':')[0];
}

function specOf(spec: Spec): ApplicationSpec {
  const { automated, syncOptions = [] } = spec.syncPolicy ?? {};
  const isAutomated = automated != null && automated.enabled !== false;
  return {
    project: spec.project,
    sources: sourcesOf(spec).map(toSource),
    isHydrated: spec.sourceHydrator != null,
    destination: omitNullish(spec.destination),
    isAutomated,
    prunes: isAutomated && automated.prune,
    ...(isAutomated && automated.selfHeal && { selfHeals: true }),
    ...(syncOptions.includes('CreateNamespace=true') && { createsNamespace: true }),
  };
}

/**
 * Returns the sources that Argo CD uses. A source hydrator takes precedence over `sources`, and `sources` over
 * `source`.
 */
function sourcesOf({ source, sources, sourceHydrator }: Spec): readonly Source[] {
  if (sourceHydrator != null) return [sourceHydrator.drySource];
  if (sources.length > 0) return sources;
  return source == null ? [] : [source];
}

function toSource(source: Source): ApplicationSource {
  const { directory, helm, kustomize } = source;
  return {
    url: withoutCredentials(source.repoURL),
    revision: source.targetRevision ?? 'HEAD',
    tool: declaredTool(source),
    valueFiles: [],
    components: kustomize?.components ?? [],
    ...helm,
    ...omitNullish({
      path: pathOf(source),
      ref: source.ref,
      directory: directory && omitNullish(directory),
      kustomizeNamespace: kustomize?.namespace,
      renames: isRenaming(kustomize),
    }),
  };
}

function pathOf({ path, chart }: Source): string | undefined {
  return path === undefined || chart !== undefined ? undefined : repositoryPath(path);
}

function isRenaming(kustomize: Source['kustomize']): true | undefined {
  return Boolean(kustomize?.namePrefix || kustomize?.nameSuffix) || undefined;
}

/** Turns `./apps/web/` into `apps/web`. The root becomes an empty string. */
export function repositoryPath(path: string): string {
  return trimSlashes(normalize(`/${path}`));
}

function declaredTool(source: Source): BuildTool {
  if (source.chart !== undefined) return 'helm';
  return (
    (['plugin', 'helm', 'kustomize', 'directory'] as const).find((each) => source[each] != null) ?? 'auto'
  );
}

const reportedTools: ReadonlyMap<string | undefined, BuildTool> = new Map([
  ['Helm', 'helm'],
  ['Kustomize', 'kustomize'],
  ['Directory', 'directory'],
  ['Plugin', 'plugin'],
]);

/**
 * Parses a source, and adds the build tool and the commits that the Application's status reports for it. After the
 * spec is edited, the status may still describe the previous source, and is then ignored.
 */
function observedSource(
  source: Source,
  index: number,
  { spec, status }: z.infer<typeof ApplicationManifest>,
): ApplicationSource {
  const declared = toSource(source);
  if (spec.sourceHydrator != null) return { ...declared, ...hydratedCommits(status) };
  const pick = <Value>(single: Value | undefined, several: readonly Value[] = []): Value | undefined =>
    spec.sources.length > 0 ? several[index] : single;
  const { comparedTo, revision, revisions } = status.sync;
  if (!isSameSource(source, pick(comparedTo?.source ?? undefined, comparedTo?.sources))) return declared;
  const result = status.operationState?.syncResult;
  return {
    ...declared,
    tool: reportedTools.get(pick(status.sourceType, status.sourceTypes)) ?? declared.tool,
    compared: CommitId.safeParse(pick(revision, revisions)).data,
    attempted: CommitId.safeParse(pick(result?.revision, result?.revisions)).data,
  };
}

function isSameSource(one: Source, other: Source | undefined): boolean {
  return (['repoURL', 'path', 'targetRevision'] as const).every((field) => one[field] === other?.[field]);
}

/**
 * With a source hydrator, the status names commits of the rendered branch. This maps the last compared and the last
 * synced commit back to the source commit that they were rendered from.
 */
function hydratedCommits({ sourceHydrator, sync, operationState }: Status) {
  const last = sourceHydrator?.lastSuccessfulOperation;
  const original = (rendered: string | undefined): CommitId | undefined =>
    last != null && rendered === last.hydratedSHA ? CommitId.safeParse(last.drySHA).data : undefined;
  return { compared: original(sync.revision), attempted: original(operationState?.syncResult.revision) };
}

function lastSyncOf({ operationState }: Status): LastSync | undefined {
  if (operationState === undefined) return undefined;
  const { phase, message, retryCount, syncResult, operation } = operationState;
  if (operation?.sync?.dryRun === true || operation?.sync?.manifests != null) return undefined;
  const withStatus = (wanted: string) => syncResult.resources.filter(({ status }) => status === wanted);
  return {
    phase,
    // Append the message of the first object that failed, because the overall message may only say that a task
    // failed.
    message: `${message} ${withStatus('SyncFailed')[0]?.message ?? ''}`,
    retries: retryCount,
    // The result for a hook may have only a phase.
    applied: [
      ...withStatus('Synced'),
      ...withStatus('').filter(({ hookPhase }) => hookPhase === 'Succeeded'),
    ],
    notPruned: withStatus('PruneSkipped'),
    awaited: syncResult.resources.find(
      ({ hookPhase, kind, name }) =>
        hookPhase === 'Running' && /^\w{1,63}$/.test(kind) && ResourceName.safeParse(name).success,
    ),
  };
}

const GitGeneratorSpec = z.object({
  repoURL: Text,
  revision: OptionalText,
  directories: shortList(z.object({ path: Text, exclude: Flag })),
  files: shortList(z.object({ path: Text })),
  pathParamPrefix: OptionalText,
  // Argo CD writes an unset template as an object with empty fields. So `toGenerator` treats the template as set only
  // if it has a source or a destination.
  template: z.object({ spec: Spec.nullish().catch(undefined) }).nullish(),
});

const NestedGenerators = z.object({ generators: shortList(z.object({ git: GitGeneratorSpec.nullish() })) });

const Generator = z.object({
  git: GitGeneratorSpec.nullish(),
  matrix: NestedGenerators.nullish(),
  merge: NestedGenerators.nullish(),
  selector: z.object({}).nullish(),
});

const ApplicationSetManifest = z.object({
  metadata: Metadata,
  spec: z.object({
    generators: shortList(Generator),
    strategy: z.object({ type: Text }).nullish(),
    templatePatch: OptionalText,
    template: z.object({ metadata: z.object({ name: Text }).prefault({}), spec: Spec }),
  }),
});

/** Undefined for anything but an ApplicationSet. Only its Git generators are kept. */
export function readApplicationSet(object: unknown): ApplicationSet | undefined {
  const read = ApplicationSetManifest.safeParse(object).data;
  if (read === undefined) return undefined;
  const { generators, strategy, templatePatch, template } = read.spec;
  return {
    ...identityOf(read.metadata, 'ApplicationSet'),
    generators: generators.flatMap(gitGeneratorsOf),
    isRollingSync: strategy?.type === 'RollingSync',
    isPatched: templatePatch !== undefined,
    template: { name: template.metadata.name, ...specOf(template.spec) },
  };
}

function gitGeneratorsOf({ git, matrix, merge, selector }: z.infer<typeof Generator>): GitGenerator[] {
  if (git != null) return [toGenerator(git, selector != null)];
  const nested = (matrix ?? merge)?.generators ?? [];
  return nested.flatMap((each) => (each.git == null ? [] : toGenerator(each.git, true)));
}

function toGenerator(git: z.infer<typeof GitGeneratorSpec>, isCombined: boolean): GitGenerator {
  const own = git.template?.spec;
  const hasOwnTemplate =
    own != null && (sourcesOf(own).length > 0 || Object.values(own.destination).some(Boolean));
  return {
    url: withoutCredentials(git.repoURL),
    revision: git.revision ?? 'HEAD',
    directories: git.directories,
    files: git.files.map(({ path }) => path),
    isCombined: isCombined || hasOwnTemplate || git.pathParamPrefix !== undefined,
  };
}
