import { join } from 'node:path/posix';
import { z } from 'zod';
import { boundedText, Conditions, listOf, omitNullish } from '../../clients/kubernetes/fields.ts';
import type { ObjectName } from '../../core/names.ts';
import { CommitId, Namespace, ResourceName } from '../../core/names.ts';
import { oneLine } from '../../core/text.ts';
import type { AppliedObject } from '../../ports/deployer.ts';
import type { ReadyCondition } from '../../ports/secret-sync.ts';
import { safeReadyCondition } from './failures.ts';

export interface Kustomization extends ObjectName {
  readonly uid: string;
  readonly source: SourceName;
  /** From the root of the repository, without `./`, leading or trailing slashes; empty for the root. */
  readonly path: string;
  /** Set on every object that it applies, so the files that it covers name no namespace themselves. */
  readonly targetNamespace?: Namespace;
  /** Folders of kustomize's components that it adds to what its path builds, from the root. */
  readonly components: readonly string[];
  /**
   * What `${…}` in its files is replaced by; absent if it stays. What comes from ConfigMaps and Secrets (substituteFrom) is
   * not in here.
   */
  readonly variables?: Readonly<Record<string, string>>;
  /** How it reads encrypted files; absent: it can't. */
  readonly decryption?: { readonly provider: string; readonly secret?: string };
  /** Secrets in its namespace that it needs: to decrypt, to fill in variables, to reach another cluster. */
  readonly secrets: readonly string[];
  readonly prunes: boolean;
  /** Whether it is Ready only once everything that it applies is. */
  readonly waits: boolean;
  readonly suspended: boolean;
  /** It applies nothing until these are Ready. */
  readonly dependsOn: readonly ObjectName[];
  /** The message is our own: Flux's can quote a Secret. */
  readonly ready: ReadyCondition;
  /** The last commit that was applied and passed the health checks; absent before the first. */
  readonly applied?: CommitId;
  /** The last commit that it tried to apply, successfully or not. */
  readonly attempted?: CommitId;
  readonly inventory: readonly AppliedObject[];
}

export interface SourceName {
  /** GitRepository, or OCIRepository. Others (Bucket, ExternalArtifact) are named, and can't be followed. */
  readonly kind: string;
  readonly namespace: Namespace;
  readonly name: ResourceName;
}

/** What a branch of a repository comes from. */
export interface GitSource extends ObjectName {
  /** OCIRepository: the configuration says which folder it is packed from. Nothing else is known of it. */
  readonly kind: 'GitRepository' | 'OCIRepository';
  readonly uid: string;
  readonly url: string;
  /** The branch that it follows; absent if it follows a tag, a version or a commit. */
  readonly branch?: string;
  /** The Secret in its namespace that it logs in with. */
  readonly secret?: string;
  /** The only folders that it fetches; empty if it fetches everything. */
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
    ready: safeReadyCondition('kustomization', metadata, status?.conditions),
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
    ready: safeReadyCondition('gitrepository', metadata, status?.conditions),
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
