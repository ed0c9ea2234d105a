/** Parses Flux Kustomizations and GitRepositories. */

import { join } from 'node:path/posix';
import { z } from 'zod';
import { overridesInFluxSpec, type SecretOverride } from '../../core/formats/secret-overrides.ts';
import { CommitId, Namespace, type PlainObjectName, ResourceName } from '../../core/names/names.ts';
import { withoutCredentials } from '../../core/names/repository-url.ts';
import type { AppliedObject } from '../../core/ports/deployer.ts';
import type { ReadyCondition } from '../../core/ports/secret-sync.ts';
import { boundedText, Conditions, listOf, omitNullish } from '../clients/kubernetes/fields.ts';
import { safeReadyCondition } from './explain-failure.ts';

export interface Kustomization extends PlainObjectName {
  readonly uid: string;
  readonly source: SourceName;
  /** The GitRepository that its ExternalArtifact is taken to be cut from. */
  readonly origin?: SourceName;
  /** The branch that the last revision from an ExternalArtifact came from. */
  readonly originBranch?: string;
  readonly overrides?: readonly SecretOverride[];
  /** Relative to the repository root, without `./` and without leading or trailing slashes. Empty for the root. */
  readonly path: string;
  /** Flux sets this namespace on every object that it applies, so the Kustomization's files don't need to name one. */
  readonly targetNamespace?: Namespace;
  readonly serviceAccount?: string;
  /** The directories of the kustomize components that it adds, relative to the repository root. */
  readonly components: readonly string[];
  /**
   * The values that replace `${…}` in its files. Absent if it substitutes nothing. Values from ConfigMaps and Secrets
   * (substituteFrom) are not included.
   */
  readonly variables?: Readonly<Record<string, string>>;
  /** How it decrypts files. Absent if it can't. */
  readonly decryption?: { readonly provider: string; readonly secret?: ResourceName | undefined };
  /**
   * The Secrets in its namespace that it needs for decryption, for variable substitution, or to reach another
   * cluster.
   */
  readonly secrets: readonly string[];
  /** Whether it is Ready only once everything that it applies is. */
  readonly waits: boolean;
  readonly suspended: boolean;
  /** The Kustomizations that must be Ready before this one applies anything. */
  readonly dependsOn: readonly PlainObjectName[];
  /** The message is in the bot's own words, because Flux's message can quote a Secret. */
  readonly ready: ReadyCondition;
  /** The last commit that was applied and passed the health checks; absent before the first. */
  readonly applied?: CommitId;
  /** The last commit that it tried to apply, successfully or not. */
  readonly attempted?: CommitId;
  readonly inventory: readonly AppliedObject[];
}

export interface SourceName extends PlainObjectName {
  /** GitRepository, OCIRepository or ExternalArtifact. A Bucket can be named in messages, but can't be traced to Git. */
  readonly kind: string;
}

/** A Flux source that tracks a Git repository. */
export interface GitSource extends PlainObjectName {
  /** For an OCIRepository, the bot only knows the directory that the configuration says it is built from. */
  readonly kind: 'GitRepository' | 'OCIRepository';
  readonly uid: string;
  readonly url: string;
  /** The branch that it follows; absent if it follows a tag, a version or a commit. */
  readonly branch?: string;
  /** The Secret in its namespace that holds its credentials. */
  readonly secret?: string;
  /** The directories of a sparse checkout. Empty if it fetches everything. */
  readonly folders: readonly string[];
  readonly suspended: boolean;
  readonly ready: ReadyCondition;
  /** The last commit that it fetched. */
  readonly fetched?: CommitId;
}

export const Reference = z.object({ name: ResourceName, namespace: Namespace.optional() });

const StringMap = z.record(z.string(), z.unknown()).nullish();

const KustomizationManifest = z.object({
  metadata: z.object({ namespace: Namespace, name: ResourceName, uid: z.string() }),
  spec: z.object({
    path: boundedText().nullish(),
    components: listOf(boundedText()),
    wait: z.boolean().nullish(),
    suspend: z.boolean().nullish(),
    targetNamespace: Namespace.nullish(),
    serviceAccountName: boundedText().nullish(),
    sourceRef: z.object({ kind: boundedText(), ...Reference.shape }),
    dependsOn: listOf(Reference),
    decryption: z
      .object({ provider: boundedText(), secretRef: z.object({ name: boundedText() }).optional() })
      .nullish(),
    postBuild: z
      .object({
        substitute: StringMap,
        substituteStrategy: boundedText().nullish(),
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

type KustomizationManifest = z.infer<typeof KustomizationManifest>;

/** Undefined for anything but a Kustomization. */
export function readKustomization(object: unknown): Kustomization | undefined {
  const read = KustomizationManifest.safeParse(object).data;
  if (read === undefined) return undefined;
  const { metadata, spec, status } = read;
  const { kind, ...source } = spec.sourceRef;
  const overrides = overridesInFluxSpec(z.object({ spec: z.unknown() }).parse(object).spec);
  return {
    ...metadata,
    source: { kind, ...inNamespace(source, metadata.namespace) },
    path: folderOf(spec.path ?? ''),
    components: spec.components.map((each) => folderOf(join('/', spec.path ?? '', each))),
    secrets: secretsOf(spec),
    waits: spec.wait === true,
    suspended: spec.suspend === true,
    dependsOn: spec.dependsOn.map((each) => inNamespace(each, metadata.namespace)),
    ...omitNullish({
      targetNamespace: spec.targetNamespace,
      serviceAccount: spec.serviceAccountName,
      decryption: spec.decryption && {
        provider: spec.decryption.provider,
        secret: ResourceName.safeParse(spec.decryption.secretRef?.name).data,
      },
      variables: variablesOf(spec.postBuild),
      overrides: overrides.length > 0 ? overrides : undefined,
    }),
    ...statusOf(status, kind),
    ready: safeReadyCondition('kustomization', metadata, status?.conditions),
  };
}

function inNamespace(named: z.infer<typeof Reference>, namespace: Namespace): PlainObjectName {
  return { namespace: named.namespace ?? namespace, name: named.name };
}

/** Turns `./kubernetes/apps/` into `kubernetes/apps`. The root becomes an empty string. */
export function folderOf(path: string): string {
  return path
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/');
}

/** Keeps only the inline variables that are short enough to be part of an object's name. */
function variablesOf(postBuild: KustomizationManifest['spec']['postBuild']): Kustomization['variables'] {
  const entries = Object.entries(postBuild?.substitute ?? {});
  const hasVariables = entries.length > 0 || (postBuild?.substituteFrom ?? []).length > 0;
  if (!hasVariables && postBuild?.substituteStrategy !== 'Always') return undefined;
  return Object.fromEntries(
    entries.flatMap(([name, value]) =>
      typeof value === 'string' && value.length <= 253 && name.length <= 253 ? [[name, value]] : [],
    ),
  );
}

function secretsOf({ decryption, postBuild, kubeConfig }: KustomizationManifest['spec']): readonly string[] {
  const variables = (postBuild?.substituteFrom ?? []).filter(
    ({ kind, optional }) => kind === 'Secret' && optional !== true,
  );
  return [decryption?.secretRef, kubeConfig?.secretRef, ...variables].flatMap((each) => each?.name ?? []);
}

/** For any source but a GitRepository, the revision is a digest, and the origin revision holds the commit. */
function statusOf(status: KustomizationManifest['status'], sourceKind: string) {
  const isGit = sourceKind === 'GitRepository';
  return {
    ...omitNullish({
      applied: commitOf(isGit ? status?.lastAppliedRevision : status?.lastAppliedOriginRevision),
      originBranch: originBranchOf(sourceKind, status?.lastAppliedOriginRevision),
      attempted: isGit ? commitOf(status?.lastAttemptedRevision) : undefined,
    }),
    inventory: (status?.inventory?.entries ?? []).flatMap(({ id }) => readInventoryId(id) ?? []),
  };
}

function originBranchOf(sourceKind: string, revision = ''): string | undefined {
  return sourceKind === 'ExternalArtifact' ? /^(?:refs\/heads\/)?(.+)@/.exec(revision)?.[1] : undefined;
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
    ready: safeReadyCondition('gitrepository', metadata, status?.conditions),
    ...omitNullish({ branch: branchOf(spec.ref ?? {}), fetched: commitOf(status?.artifact?.revision) }),
  };
}

/**
 * Returns the branch that a GitRepository's `spec.ref` follows, or undefined if it follows something else. Flux uses
 * the first of these fields that is set: name, commit, semver, tag, branch.
 */
function branchOf(ref: Readonly<Record<string, string>>): string | undefined {
  const { name, commit, semver, tag, branch } = ref;
  if (name !== undefined && name !== '') return /^refs\/heads\/(.+)$/.exec(name)?.[1];
  if ([commit, semver, tag].some((each) => each !== undefined && each !== '')) return undefined;
  return branch === undefined || branch === '' ? 'master' : branch;
}
