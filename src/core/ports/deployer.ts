/**
 * The port for the GitOps controller that applies the repository to the cluster: Flux or Argo CD.
 *
 * A "unit" builds one directory and applies the result. It is a Flux Kustomization, or one source of an Argo CD
 * Application.
 */

import type { Call } from '../async/call.ts';
import type { SecretOverride } from '../formats/secret-overrides.ts';
import type { RepoPath } from '../names/git.ts';
import type { CommitId, Namespace, ObjectName, PlainObjectName, QualifiedNamespace } from '../names/names.ts';

export interface Deployer {
  /** Names the deployers that the last call to `deployments` found, for messages: `Flux`, `Argo CD`. */
  readonly name: string;
  /**
   * True if the bot can't confirm that any object in this cluster comes from the reviewed repository, so that
   * `reviewedSources` is always empty. That is the case without Flux, because only Flux shows that an object matches
   * Git.
   */
  readonly cannotVerifyReview?: boolean;
  /**
   * Reads what is deployed now. Nothing is cached. A deployer that isn't installed deploys nothing, which is not an
   * error. `near` selects the cluster that an object is in. Throws kubernetes-denied, kubernetes-unreachable.
   */
  deployments(call: Call, near?: Pick<ObjectName, 'namespace'>): Promise<Deployments>;
  /**
   * Tells whether these objects come from the configured repository, where people review changes. Returns the
   * namespaces of the sources (such as Flux GitRepository objects) through which the deployer applies every one of
   * them. The list is empty if any object is not applied from that repository, or if no object is given.
   *
   * The check of a grant without `paths` needs the namespaces: it ignores a source in the grant's own namespaces, which the grant's
   * users may be able to change.
   *
   * Answered from a cache, which tracks the kinds that `SecretSync.definingObjects` returns. Throws cache-not-ready.
   */
  reviewedSources(objects: readonly NamespacedObject[]): readonly QualifiedNamespace[];
  /**
   * Asks the deployer to fetch and apply a commit. Waits until it has, or until the call times out (state 'late').
   * `mark` is a string that identifies this request. Safe to repeat with the same `mark`, even after a crash: a
   * commit that is already applied is not requested again. Throws policy-not-enforced, kubernetes-denied.
   */
  apply(request: CommitToApply, mark: string, call: Call): Promise<ApplyOutcome>;
}

/** Answers questions about what was deployed at one moment, without further requests. */
export interface Deployments {
  /** The names of the deployers that have something to deploy to this cluster. */
  readonly deployers: readonly string[];
  /**
   * Finds the unit (Kustomization or Application source) whose directory contains a file or directory. It doesn't
   * check whether a kustomization file lists that file; the caller has to.
   */
  coverageOf(location: GitLocation): DeployCoverage;
  /**
   * Lists the Kustomizations and Application sources that build exactly this directory, either as their path or as a
   * Kustomize component.
   */
  unitsBuilding(location: GitLocation): readonly DeployUnit[];
  /** Names the Argo CD Applications that deploy this directory to other clusters. Flux reports none. */
  deployedElsewhere?(location: GitLocation): readonly string[];
  /** Lists the other clusters to which Argo CD deploys from this one. Flux reports none. */
  remotes?(): readonly RemoteDestination[];
  /** Lists the Kustomizations and Application sources that build any part of this branch. */
  unitsFollowing(branch: GitBranch): readonly DeployUnit[];
  /** Whether a Kustomization or Application with this name exists, whatever it deploys and wherever to. */
  hasUnit(unit: UnitName): boolean;
  /** Tells what would be affected if a unit that builds this directory were deleted. Undefined if it doesn't exist. */
  contentsOf(unit: UnitName, location: GitLocation): UnitContents | undefined;
  /** Returns the branch that the deployer follows in a repository, with the URL that the deployer uses for it. */
  followedBranch(url: string): GitBranch | undefined;
  /**
   * Finds the Kustomization or Application that has applied an object and still manages it. The result includes its
   * build settings (`covering`) only if it builds the given branch.
   */
  applierOf(object: AppliedObject, branch?: GitBranch): Applier | undefined;
  /**
   * Names the deployer's objects that stop working without a Secret. With 'working', names only those that have
   * succeeded before. They couldn't have succeeded without the Secret, so any result shows that the Secret exists.
   */
  usersOfSecret(secret: ObjectName, which?: 'all' | 'working'): readonly string[];
  /**
   * The commits that a Flux Kustomization's objects may be from: the last that it has applied, and one whose health
   * checks are still running or have failed. Empty if that is unknown.
   */
  commitsOf?(unit: UnitName): readonly CommitId[];
  /** Lists the Secrets that the deployer applies from its sources, such as those in SOPS files. */
  appliedSecrets(): readonly AppliedSecret[];
  /** Lists the Secrets that have the keys for SOPS files, once for each unit that decrypts with one. */
  decryptionSecrets(): readonly { readonly secret: PlainObjectName; readonly unit: UnitName }[];
}

export interface UnitContents {
  readonly objects: readonly AppliedObject[];
  /** The names of the Flux Kustomizations that depend on the unit. */
  readonly dependants: readonly string[];
  /** The ApplicationSet that generates the unit for as long as its directory exists. */
  readonly generatedBy?: UnitName | undefined;
}

/** Another cluster, as a central Argo CD knows it: by the URL of its API server, or by a name. */
export interface RemoteDestination {
  readonly server?: string | undefined;
  readonly name?: string | undefined;
  /** The ExternalSecrets that Argo CD reports to be in that cluster. */
  readonly externalSecrets: readonly AppliedObject[];
  /** What Argo CD deploys to that cluster. */
  readonly deployments: Deployments;
}

export interface AppliedSecret {
  readonly namespace: string;
  readonly name: string;
  readonly unit: Pick<DeployUnit, 'id' | 'decrypts' | 'substitute'>;
}

export interface GitBranch {
  readonly url: string;
  readonly branch: string;
  /** Whether it is the repository's default branch, which Argo CD calls `HEAD`. Assumed if absent. */
  readonly isDefault?: boolean;
}

/** A file or directory in a branch. */
export interface GitLocation extends GitBranch {
  /** Relative to the repository's root: `kubernetes/apps/media/jellyfin/app`. */
  readonly path: string;
}

/**
 * Identifies a Flux Kustomization, an Argo CD Application or an ApplicationSet. The bot stores it in its record of a
 * pull request.
 */
export interface UnitName extends PlainObjectName {
  /**
   * Absent for a Flux Kustomization. An ApplicationSet stands for the Application that it will generate once the
   * directory exists.
   */
  readonly kind?: 'Application' | 'ApplicationSet';
}

/** Returns a unit as the unit that applies it lists it. */
export function unitObject({ kind, namespace, name }: UnitName): AppliedObject {
  return kind === undefined
    ? { group: 'kustomize.toolkit.fluxcd.io', kind: 'Kustomization', namespace, name }
    : { group: 'argoproj.io', kind, namespace, name };
}

/** Names a unit's deployer, for messages. */
export function deployerOf({ kind }: UnitName): string {
  return kind === undefined ? 'Flux' : 'Argo CD';
}

/** Names a unit's deployer and kind, for messages: `Flux Kustomization`, `Argo CD Application`. */
export function unitKindOf(unit: UnitName): string {
  return `${deployerOf(unit)} ${unit.kind ?? 'Kustomization'}`;
}

/**
 * How Argo CD builds a directory. 'auto' means that the files decide: a Chart.yaml selects Helm, a kustomization file
 * selects Kustomize, and anything else is a plain directory. The bot can't tell which files a 'plugin' reads.
 */
export type BuildTool = 'kustomize' | 'helm' | 'directory' | 'plugin' | 'auto';

/** Selects the files of a plain directory. Use `isSelectedFile` in src/core/directory-filter.ts to evaluate it. */
export interface DirectoryFilter {
  readonly recurse: boolean;
  /** Glob patterns for paths relative to the directory: `{*.yaml,config/*}`. */
  readonly include?: string;
  readonly exclude?: string;
}

/**
 * A Flux Kustomization or one source of an Argo CD Application, with the settings that decide how its files are built
 * into objects.
 */
export interface DeployUnit {
  readonly id: UnitName;
  /** The service account (Flux) or project (Argo CD) that limits what it may deploy. Absent for the default. */
  readonly runsAs?: string | undefined;
  /** Absent for Flux, which uses the directory's kustomization file, or else every manifest under the directory. */
  readonly tool?: BuildTool;
  /** Applies if the directory is built as a plain directory. If absent, subdirectories are ignored. */
  readonly directory?: DirectoryFilter;
  /** The Helm value files in this repository, relative to its root. The chart's own values.yaml is not listed. */
  readonly valueFiles?: readonly string[];
  /** The Helm release name, if the directory is built as a chart. */
  readonly releaseName?: string;
  /** The namespace of objects that name none. Unlike `targetNamespace`, it doesn't override a file's namespace. */
  readonly defaultNamespace?: Namespace;
  /** Whether it creates `defaultNamespace` if that is missing. */
  readonly createsNamespace?: boolean;
  /** The directory that it builds, relative to the repository's root. Empty for the root. */
  readonly path: string;
  /** The namespace that it sets on every object, so that its files don't need to name one. */
  readonly targetNamespace?: Namespace;
  /** Whether it adds a prefix or suffix to the name of every object. */
  readonly renames?: boolean;
  /** The directories of the Kustomize components that it adds, relative to the repository's root. */
  readonly components?: readonly string[];
  /** The known values for `${…}` variables in its files. Absent if it substitutes no variables. */
  readonly substitute?: Readonly<Record<string, string>>;
  /**
   * The other Flux Kustomizations that depend on this one, and can't apply anything while one of its objects isn't
   * Ready. For example, an ExternalSecret isn't Ready while its value is missing in Vault.
   */
  readonly holdsUp?: readonly string[];
  /** Its own settings that may keep or override the value of a Secret. */
  readonly overrides?: readonly SecretOverride[];
  /** Whether it decrypts SOPS files. If it doesn't, a single encrypted file stops it from applying anything. */
  readonly decrypts?: boolean;
}

export type DeployCoverage =
  | { readonly state: 'covered'; readonly unit: DeployUnit }
  /** `why` is a sentence without its full stop. */
  | { readonly state: 'uncovered'; readonly why: string };

export interface NamespacedObject {
  readonly kind: string;
  readonly namespace: QualifiedNamespace;
  readonly name: string;
}

export interface AppliedObject {
  /** Empty for a cluster-scoped kind. */
  readonly namespace: string;
  readonly name: string;
  readonly group: string;
  readonly kind: string;
}

/** The Flux Kustomization or Argo CD Application that has applied an object. */
export interface Applier extends ObjectName {
  /** The unit's kind, for messages: `Kustomization`. */
  readonly kind: string;
  /** Where its files come from, for messages: `OCIRepository flux-system/home-ops`. */
  readonly source?: string;
  /** Whether its source is a packed artifact, which `git.artifacts` can map to the repository. */
  readonly isFromArtifact?: boolean;
  /** Set if it applies an object again within seconds of any change that it sees as drift. */
  readonly selfHeals?: true;
  /** Its build settings. Absent if it doesn't build the branch that was passed to `applierOf`. */
  readonly covering?: DeployUnit;
  /**
   * The other directories of that branch that may define the object. An Application can have several sources, and
   * doesn't record which of them an object came from.
   */
  readonly alsoCovering?: readonly DeployUnit[];
  /** The other Kustomizations and Applications that apply the same object. Absent if there are none. */
  readonly otherAppliers?: readonly Applier[];
}

export interface CommitToApply {
  readonly unit: UnitName;
  readonly commit: CommitId;
  /**
   * Tells whether another commit contains `commit`, or replaces it after a force push. The deployer may apply such a
   * commit instead. Called once for each commit that the deployer reports. If absent, the bot
   * waits for exactly `commit`.
   */
  readonly isDescendant?: (commit: CommitId, call: Call) => Promise<boolean>;
  /** Reads a file of the repository at any commit. */
  readonly readFile?: (path: RepoPath, at: CommitId, call: Call) => Promise<string | undefined>;
  readonly change: ObjectChange;
  /** Set if a suspended Flux object is a delay, instead of the outcome. */
  readonly waitsForResume?: boolean;
  /** Called when the reason for a delay is first known, and whenever it changes. The wait continues afterwards. */
  readonly onDelay?: (delay: ApplyDelay) => Promise<void>;
}

/**
 * A commit's change to one object. Argo CD reports a sync status for each object, so the bot checks this object's
 * status to tell whether the commit has been applied.
 */
export interface ObjectChange {
  readonly object: AppliedObject;
  readonly file: GitLocation;
  readonly isRemoved: boolean;
  /** A database that the commit may change too. */
  readonly database?: AppliedObject | undefined;
}

export interface ApplyDelay {
  /** The reason and the remedy, without the last full stop. It never quotes the deployer. */
  readonly what: string;
  readonly needsPerson: boolean;
  /** Set if a person is needed only because the wait has lasted far longer than usual. */
  readonly isOverdue?: boolean;
}

/** This is several times Argo CD's polling interval, and the usual timeout of Flux's health checks. */
export const overdueMs = 20 * 60_000;

export function overdueDelay(reason: string): ApplyDelay {
  return { what: `this is taking much longer than usual: ${reason}`, needsPerson: true, isOverdue: true };
}

export type ApplyOutcome =
  /**
   * The deployer reports that it has applied the commit. The applied object can still fail, so the caller must check
   * that object's own status. `by` is the Argo CD Application that applied it, which an ApplicationSet may have
   * generated during the wait.
   */
  | { readonly state: 'applied'; readonly commit: CommitId; readonly by?: ObjectName }
  /** The deployer applied the object, but keeps reporting a difference from Git. `what` explains that. */
  | { readonly state: 'unconfirmed'; readonly what: string }
  /** `what` names the suspended object. Nothing is applied until someone resumes it. */
  | { readonly state: 'suspended'; readonly what: string }
  /** `commit` is the commit that failed, if known. The message never quotes the deployer, which could leak a Secret. */
  | {
      readonly state: 'failed';
      readonly what: string;
      readonly reason: string;
      readonly message: string;
      readonly commit?: CommitId;
    }
  /** `what` says what was still pending at the timeout, as a sentence without its full stop. */
  | { readonly state: 'late'; readonly what: string }
  | { readonly state: 'gone'; readonly what: string };
