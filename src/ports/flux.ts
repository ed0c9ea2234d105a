import type { Call } from '../core/call.ts';
import type { CommitId, Namespace, ObjectName, RepositoryName, ResourceName } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import { trimSlashes } from '../core/text.ts';
import type { ReadyCondition } from './secret-sync.ts';

/** Reads from Flux, and one write: the request to apply something now. Nothing is cached. */
export interface Flux {
  /** Kustomizations and GitRepositories. Safe to repeat. Throws kubernetes-denied, kubernetes-unreachable. */
  status(call: Call): Promise<FluxStatus>;
  /**
   * Has Flux fetch the source and apply the Kustomization, and waits until it has applied the commit, or
   * until the call's signal ends the wait (state 'late'). Marks both with the annotation
   * `reconcile.fluxcd.io/requestedAt`. Safe to repeat with the same mark, even after a crash: what is already
   * applied is not requested again.
   * Throws policy-not-enforced, kubernetes-denied.
   */
  apply(target: CommitToApply, mark: string, call: Call): Promise<ApplyOutcome>;
}

/** not-installed: the cluster has no Kustomization kind. That is no error: the bot works without Flux. */
export type FluxStatus =
  | { readonly state: 'not-installed' }
  | {
      readonly state: 'installed';
      readonly kustomizations: readonly Kustomization[];
      readonly sources: readonly GitSource[];
    };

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

/** An object that Flux has applied, as `status.inventory` names it. */
export interface AppliedObject {
  /** Empty for a cluster-scoped kind. */
  readonly namespace: string;
  readonly name: string;
  readonly group: string;
  readonly kind: string;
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

export interface CommitToApply {
  readonly kustomization: ObjectName;
  readonly commit: CommitId;
  /**
   * Whether another commit contains this one: a merge or a squash changes hashes, and other changes are
   * merged meanwhile. Called once per commit. If absent, only this exact commit counts.
   */
  readonly isDescendant?: (commit: CommitId, call: Call) => Promise<boolean>;
}

export type ApplyOutcome =
  /** According to Flux. What it applied can still fail: only an ExternalSecret's own status is proof. */
  | { readonly state: 'applied'; readonly commit: CommitId }
  /** A suspended Kustomization answers a request with Ready=True and applies nothing, so it is not asked. */
  | { readonly state: 'suspended'; readonly what: string }
  /** `commit`: the one that it failed on, if known. */
  | {
      readonly state: 'failed';
      readonly what: string;
      readonly reason: string;
      readonly message: string;
      readonly commit?: CommitId;
    }
  /** `what`: what it was waiting for, as a sentence without its full stop. */
  | { readonly state: 'late'; readonly what: string }
  | { readonly state: 'gone'; readonly what: string };

/** Whether two addresses name the same repository, regardless of protocol, user and ending. */
export function isSameRepository(one: string, other: string): boolean {
  const [a, b] = [repositoryKey(one), repositoryKey(other)];
  return a !== undefined && a === b;
}

/** Whether an address is that of `owner/name`, on any host: Flux may know the host by another name. */
export function hasRepositoryName(address: string, name: RepositoryName): boolean {
  return repositoryKey(address)?.endsWith(`/${name.toLowerCase()}`) === true;
}

/** `github.com/owner/name`, for `ssh://git@github.com/owner/name.git`, `git@github.com:owner/name` … */
function repositoryKey(address: string): string | undefined {
  const short = /^(?:[^@/\s]+@)?([^:/\s]+):(?!\/\/)(.+)$/.exec(address);
  if (short !== null) return normalised(short[1] ?? '', short[2] ?? '');
  if (!URL.canParse(address)) return undefined;
  const { protocol, hostname, port, pathname } = new URL(address);
  // Over SSH the port doesn't matter; over HTTP another port is another server.
  const isWeb = protocol === 'https:' || protocol === 'http:';
  return normalised(isWeb && port !== '' ? `${hostname}:${port}` : hostname, pathname);
}

/** Hosts ignore case in names; trailing slashes and `.git` are only another spelling. */
function normalised(host: string, path: string): string {
  const trimmed = trimSlashes(path).replace(/\.git$/, '');
  return `${host}/${trimmed}`.toLowerCase();
}

/** A file, or a folder, in a branch of a repository. */
export interface GitLocation {
  readonly url: string;
  readonly branch: string;
  /** Below the root: `kubernetes/apps/media/jellyfin/app`. */
  readonly path: string;
}

export type Coverage =
  | { readonly state: 'covered'; readonly kustomization: Kustomization; readonly source: GitSource }
  /** Why, as a sentence without its full stop. */
  | { readonly state: 'uncovered'; readonly why: string };

/** The Kustomization whose inventory has this object. */
export function findApplyingKustomization(
  status: FluxStatus,
  object: AppliedObject,
): Kustomization | undefined {
  if (status.state !== 'installed') return undefined;
  return status.kustomizations.find(({ inventory }) =>
    inventory.some(
      (each) =>
        each.name === object.name &&
        each.namespace === object.namespace &&
        each.kind === object.kind &&
        each.group === object.group,
    ),
  );
}

/**
 * Which Kustomization applies a file in Git: of those that follow this branch of this repository, the one
 * with the longest path above it. The caller checks whether the `kustomization.yaml` there lists the file.
 */
export function findCoverage(status: FluxStatus, place: GitLocation): Coverage {
  if (status.state !== 'installed') return uncovered('Flux is not installed in this cluster');
  const sources = status.sources.filter(({ url }) => isSameRepository(url, place.url));
  const following = sources.filter(({ branch }) => branch === place.branch);
  if (following.length === 0) return uncovered(noSource(status, sources, place));
  const covering = status.kustomizations
    .flatMap((kustomization) => {
      const source = following.find((each) => isSourceOf(each, kustomization));
      return source !== undefined && isBelow(place.path, kustomization.path)
        ? [{ kustomization, source }]
        : [];
    })
    .toSorted((a, b) => b.kustomization.path.length - a.kustomization.path.length);
  const [found, next] = covering;
  if (found === undefined) {
    return uncovered(
      `no Kustomization of ${following.map(formatObjectName).join(', ')} has a path above ${place.path || 'the root'}`,
    );
  }
  if (next !== undefined && next.kustomization.path === found.kustomization.path) {
    const both = [found, next].map(({ kustomization }) => formatObjectName(kustomization));
    return uncovered(`${both.join(' and ')} both apply ${found.kustomization.path || 'the root'}`);
  }
  if (!isFetched(found.source, place.path)) {
    return uncovered(
      `GitRepository ${formatObjectName(found.source)} fetches other folders only (sparseCheckout)`,
    );
  }
  return { state: 'covered', ...found };
}

/**
 * The Flux objects that stop working without a Secret. working: only those that have worked with it, so that
 * the Secret is known to exist.
 */
export function usersOfSecret(
  status: FluxStatus,
  { namespace, name }: ObjectName,
  which: 'all' | 'working' = 'all',
): readonly string[] {
  if (status.state !== 'installed') return [];
  const counts = (each: Kustomization | GitSource, last: CommitId | undefined): boolean =>
    each.namespace === namespace && (which === 'all' || last !== undefined || each.ready.status === 'True');
  return [
    ...status.kustomizations
      .filter((each) => counts(each, each.applied) && each.secrets.includes(name))
      .map((each) => `Kustomization ${formatObjectName(each)}`),
    ...status.sources
      .filter((each) => counts(each, each.fetched) && each.secret === name)
      .map((each) => `${each.kind} ${formatObjectName(each)}`),
  ];
}

/** The Kustomizations that build this very folder: it is their path, or one of their components. */
export function buildersOf(status: FluxStatus, { url, branch, path }: GitLocation): readonly Kustomization[] {
  if (status.state !== 'installed') return [];
  return status.kustomizations.filter(
    (each) =>
      (each.path === path || each.components.includes(path)) && isBuiltFrom(status, each, { url, branch }),
  );
}

/** Whether a Kustomization builds this branch of this repository. */
export function isBuiltFrom(
  status: FluxStatus,
  kustomization: Kustomization,
  { url, branch }: Pick<GitLocation, 'url' | 'branch'>,
): boolean {
  const source =
    status.state === 'installed' ? status.sources.find((each) => isSourceOf(each, kustomization)) : undefined;
  return source !== undefined && source.branch === branch && isSameRepository(source.url, url);
}

function noSource(
  status: FluxStatus & { readonly state: 'installed' },
  sources: readonly GitSource[],
  { branch }: GitLocation,
): string {
  if (sources.length > 0) {
    const followed = sources.map(
      (source) => `${formatObjectName(source)} follows ${source.branch ?? 'a tag or a commit'}`,
    );
    return `no GitRepository follows the branch ${branch} of this repository: ${followed.join(', ')}`;
  }
  const others = [...new Set(status.kustomizations.map(({ source }) => source.kind))].filter(
    (kind) => kind !== 'GitRepository',
  );
  const hint =
    others.length === 0
      ? ''
      : `; what Flux takes from ${others.join(', ')} can't be followed${others.includes('OCIRepository') ? ', unless git.artifacts of the configuration says what it is packed from' : ''}`;
  return `no GitRepository has the address of this repository${hint}`;
}

function isSourceOf(source: GitSource, { source: named }: Kustomization): boolean {
  return named.kind === source.kind && named.namespace === source.namespace && named.name === source.name;
}

function isFetched({ folders }: GitSource, path: string): boolean {
  return folders.length === 0 || folders.some((folder) => isBelow(path, folder));
}

function isBelow(path: string, folder: string): boolean {
  return folder === '' || path === folder || path.startsWith(`${folder}/`);
}

function uncovered(why: string): Coverage {
  return { state: 'uncovered', why };
}
