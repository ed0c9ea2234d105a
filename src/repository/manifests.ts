/** Defines `Manifests`, the interface for planning changes to files in the repository. */

import type {
  ClusterName,
  KeyName,
  Namespace,
  ObjectName,
  PlainObjectName,
  ResourceName,
  VaultMount,
  VaultPath,
} from '../core/names/names.ts';
import { fillPath, type PathTemplate } from '../core/names/path-templates.ts';
import type { AppliedObject, Applier, DeployUnit, UnitContents, UnitName } from '../core/ports/deployer.ts';
import type { FolderEntry } from '../core/ports/git-host.ts';
import type { SecretSync, Store } from '../core/ports/secret-sync.ts';
import type { ProposedKey } from '../keys/values/sources.ts';
import type { Note } from './notes.ts';

/** The category of a secret decides where its values are stored, and what its proposal contains. */
export const categories = ['bootstrap', 'infrastructure', 'application', 'certificate'] as const;

export type Category = (typeof categories)[number];

/** The configured settings for manifests. Everything else is inferred from neighbouring files. */
export interface ManifestSettings {
  readonly paths: Readonly<Record<Category, PathTemplate>>;
  readonly mount: VaultMount;
  readonly store: { readonly kind: 'SecretStore' | 'ClusterSecretStore'; readonly name: string };
  /** Lists the cluster's stores for this mount. If absent or empty, `store` is always used. */
  readonly stores?: () => readonly Omit<Store, 'ready'>[];
  /** False if `store` is only the default. */
  readonly isStoreChosen?: boolean;
  /** The cluster's ExternalSecrets, from which a store is inferred and checked. */
  readonly secretSync?: () => Pick<SecretSync, 'externalSecrets' | 'previewSecret'>;
  /** Whether the configured store is known to read a different mount. It then can't be used. */
  readonly isStoreForOtherMount?: () => boolean;
  readonly key: KeyFormat;
  readonly read: 'data' | 'extract';
  readonly refreshInterval: string;
  readonly issuer?: IssuerReference | undefined;
}

/**
 * The ways a remote key can spell a Vault path. External Secrets accepts all three if the store's `path` is the
 * mount.
 */
export type KeyFormat = 'mount/data/path' | 'mount/path' | 'path';

export interface IssuerReference {
  readonly kind: 'Issuer' | 'ClusterIssuer';
  readonly name: ResourceName;
}

/**
 * Builds and validates the files that a proposal changes. It writes nothing: each method returns a plan with complete
 * file contents.
 *
 * Every method is safe to repeat. The same commit gives the same result, and a change that is already present gives
 * no files.
 *
 * Methods throw manifest-exists (a name is in use), manifest-missing (the object wasn't found), manifest-not-editable
 * (the edit would change more than requested), manifest-refused (the cluster would reject the object, or it wouldn't
 * do what was requested) or bad-argument.
 */
export interface Manifests {
  newExternalSecret(snapshot: RepositorySnapshot, request: NewExternalSecret): Promise<ManifestChange>;
  /** Writes a new ExternalSecret for a person to commit. Undefined if the bot wouldn't recognise it in the cluster. */
  draftExternalSecret(request: NewExternalSecret): Promise<DraftedSecret | undefined>;
  /** Writes the entries that a person must add to an ExternalSecret for these keys. */
  draftKeys(change: KeyChange, hasTemplate: boolean): Draft;
  /**
   * Plans adding keys to an existing ExternalSecret. If nothing in Git needs to change, the plan has no files, and
   * its notes say why.
   */
  addKeys(snapshot: RepositorySnapshot, change: KeyChange): Promise<ManifestChange>;
  /**
   * Plans removing keys from an existing ExternalSecret. Refuses to remove the last key: use `remove` for the whole
   * object instead.
   */
  removeKeys(snapshot: RepositorySnapshot, change: KeyChange): Promise<ManifestChange>;
  /**
   * Adds the keys and label that a database operator needs to set a user's password from the Secret, and declares
   * that user in the database's manifest. Returns no files if Git already has both.
   */
  adoptPassword(snapshot: RepositorySnapshot, request: AdoptedPassword): Promise<ManifestChange>;
  /** Changes an ExternalSecret from a single database user to two users, of which one is active at a time. */
  convertToUserPair(snapshot: RepositorySnapshot, request: UserPairRequest): Promise<ManifestChange>;
  newEncryptedSecret(snapshot: RepositorySnapshot, request: NewEncryptedSecret): Promise<ManifestChange>;
  newCertificate(snapshot: RepositorySnapshot, request: NewCertificate): Promise<ManifestChange>;
  /** Plans a new object again on this commit, reusing the file text that was generated for an earlier commit. */
  writtenFile(snapshot: RepositorySnapshot, object: WrittenObject, text: string): Promise<ManifestChange>;
  /**
   * Removes a whole object. If it is alone in its file, also removes the file and its kustomization entry. If it is all
   * that a new app consists of, removes that app.
   */
  remove(snapshot: RepositorySnapshot, object: ManifestName): Promise<ManifestChange>;
  /**
   * Searches for an object in the files of the Flux Kustomization or Argo CD Application that applied it, and near
   * its configured path. For a Secret, it also searches the manually applied bootstrap files. Finally it tries
   * `namespace/name.sops.yaml`, for an encrypted file that isn't a Kubernetes object.
   */
  find(
    snapshot: RepositorySnapshot,
    name: ManifestName & { readonly path?: string },
  ): Promise<FoundManifest | undefined>;
  /** Whether the new object's namespace is created by a manifest near its path, or by the unit that will apply it. */
  createsNamespace(snapshot: RepositorySnapshot, object: NewObject): Promise<boolean>;
  /**
   * Checks that a file contains this object with every value encrypted. Returns the problem, which never includes a
   * value, or undefined if there is none.
   */
  encryptionProblem(text: string, object: ManifestName): string | undefined;
  /**
   * Finds the files that refer to a Vault path. The result is marked incomplete if there are too many files to
   * search.
   */
  references(repository: RepositoryReader, path: VaultPath): Promise<References>;

  /** Returns the pull request's title and body, and the commit message. The result is deterministic. */
  describe(facts: ProposalFacts): ProposalText;
}

export interface RepositorySnapshot {
  readonly repository: RepositoryReader;
  /**
   * Returns the deploy unit (a Flux Kustomization or an Argo CD Application) that builds a path. Undefined if none
   * does, or none is known.
   */
  covering(path: string): DeployUnit | undefined | Promise<DeployUnit | undefined>;
  /** Explains why no unit builds a path, as a sentence without its full stop. Undefined if one does. */
  whyUncovered(path: string): Promise<string | undefined>;
  /** Names the units that deploy a directory to other clusters. */
  deployedElsewhere(folder: string): Promise<readonly string[]>;
  /** Every unit that builds a part of the branch for this cluster. */
  units(): Promise<readonly DeployUnit[]>;
  /** Whether a unit with this name exists, even one that doesn't build the branch. */
  hasUnit(unit: UnitName): Promise<boolean>;
  /** What a unit has applied, and what depends on it. Undefined if it doesn't exist. */
  contentsOf(unit: DeployUnit): Promise<UnitContents | undefined>;
  /** The unit that has applied an object; undefined if none has, or none is known. */
  appliedBy(object: AppliedObject): Promise<Applier | undefined>;
  /** The deploy units of this repository that build a directory, as their path or as one of their components. */
  buildersOf(folder: string): Promise<readonly string[]>;
  /**
   * Lists the Flux or Argo CD objects that can't work without this Secret, such as a GitRepository that uses it as
   * its deploy key. With 'working', lists them only if the Secret is known to exist.
   */
  neededBy(secret: PlainObjectName, which?: 'all' | 'working'): Promise<readonly string[]>;
}

/** A repository at one commit. It limits its own concurrency, so callers can request any number of files at once. */
export interface RepositoryReader {
  readFile(path: string): Promise<string | undefined>;
  /** Reads a file that is too large for `readFile`. The text isn't cached. */
  readLargeFile?(path: string): Promise<string | undefined>;
  /** Lists a directory's entries, or returns undefined if it doesn't exist. Pass '' for the repository root. */
  listFolder(path: string): Promise<readonly FolderEntry[] | undefined>;
}

export interface NewExternalSecret extends NewObject {
  readonly path: VaultPath;
  readonly keys: readonly RequestedKey[];
  /** The name of the store that the user chose. */
  readonly store?: string | undefined;
  /** 'data' writes one entry per key. 'extract' reads the whole path and selects the keys with a template. */
  readonly how?: 'data' | 'extract';
}

export interface NewObject {
  readonly target: PlainObjectName;
  /** Selects the configured path template. Infrastructure and application secrets each have their own. */
  readonly category: Category;
  /** The directory that the user chose. */
  readonly directory?: string | undefined;
  /** For a new ExternalSecret, those that already exist in its namespace. */
  readonly siblings?: readonly PlainObjectName[];
}

export interface RequestedKey {
  readonly key: KeyName;
  /** Its key in the Kubernetes Secret, if that differs from its key in Vault. */
  readonly secretKey?: string;
  /** True if the value will still be missing when the pull request is merged. */
  readonly isValuePending?: boolean;
}

export interface ManifestChange {
  readonly files: readonly PlannedFile[];
  /** Complete sentences that tell the user what to check or do themselves. */
  readonly notes: readonly Note[];
  /** The object that the plan adds, changes or removes. */
  readonly object: PlannedObject;
  /** Set if the directory of a new ExternalSecret is a weak guess. */
  readonly doubt?: PlaceDoubt | undefined;
  /** Set if nothing shows which of several stores a new ExternalSecret should use. */
  readonly storeDoubt?: StoreDoubt | undefined;
}

/** YAML that is written without reading the repository. */
export interface Draft {
  readonly lines: readonly string[];
  readonly notes: readonly Note[];
}

export interface DraftedSecret extends Draft {
  /** The Kubernetes Secret that it produces. */
  readonly secret: ResourceName;
}

export interface StoreDoubt {
  readonly store: string;
  readonly alternatives: readonly string[];
}

export interface PlaceDoubt {
  readonly code: 'generated' | 'no-directory' | 'unusual';
  /** The directory that the neighbours suggest, if the file can go there. */
  readonly alternative?: string;
}

export type PlannedFile =
  { readonly path: string; readonly text: string } | { readonly path: string; readonly remove: true };

export interface PlannedObject extends ManifestName {
  readonly path: string;
  /** The Kubernetes Secret that it produces. */
  readonly secret: ResourceName;
  /** The Flux Kustomization or Argo CD Application that builds the object's file. Absent if none is known. */
  readonly builtBy?: UnitName | undefined;
  /** Set if the plan also adds or removes the unit `builtBy`. */
  readonly declaration?: Declaration | undefined;
}

/**
 * The file that defines a Flux Kustomization or Argo CD Application, and the one that applies that file. For a generated
 * Application, they are its directory and its ApplicationSet.
 */
export interface Declaration {
  readonly path: string;
  readonly builtBy: UnitName;
}

export interface FoundManifest extends PlannedObject {
  /** A phrase that describes what else uses this file. Absent if it isn't shared. */
  readonly sharedWith?: string | undefined;
}

export type WrittenObject = Omit<PlannedObject, 'secret' | 'builtBy'>;

export interface ManifestName {
  readonly kind: ManifestKind;
  readonly target: PlainObjectName;
}

/** 'File' is a SOPS-encrypted file that isn't a Kubernetes object, such as Talos secrets. */
export type ManifestKind = 'ExternalSecret' | 'Certificate' | 'Secret' | 'File';

/** An object to search for in the repository. 'Cluster' is the CloudNativePG kind, which declares PostgreSQL users. */
export interface ObjectInGit {
  readonly kind: ManifestKind | 'Cluster';
  readonly target: PlainObjectName;
  /** The object's file, or any file in the directory to search first. */
  readonly path?: string | undefined;
}

export const kindByCategory: Readonly<Record<Category, ManifestKind>> = {
  application: 'ExternalSecret',
  infrastructure: 'ExternalSecret',
  certificate: 'Certificate',
  bootstrap: 'Secret',
};

const groups: Readonly<Record<ObjectInGit['kind'], string>> = {
  Cluster: 'postgresql.cnpg.io',
  ExternalSecret: 'external-secrets.io',
  Certificate: 'cert-manager.io',
  Secret: '',
  File: '',
};

/**
 * Returns an object's API group, kind, namespace and name, by which Flux and Argo CD list the objects that they have
 * applied.
 */
export function appliedObject({ kind, target }: ObjectInGit): AppliedObject {
  return { kind, group: groups[kind], ...target };
}

export interface KeyChange {
  readonly target: PlainObjectName;
  readonly path: VaultPath;
  readonly keys: readonly RequestedKey[];
  /** The existing Vault keys at each path that the ExternalSecret reads. Used to detect name collisions. */
  readonly existing?: ReadonlyMap<string, readonly KeyName[]>;
}

export interface AdoptedPassword extends Omit<KeyChange, 'keys'> {
  readonly key: KeyName;
  /** The database username. */
  readonly user: string;
  /** The label that the Secret needs for the operator to notice changes. */
  readonly label: string;
  /** The Cluster in which to declare the user. Absent if the user is already declared. */
  readonly cluster?: PlainObjectName | undefined;
  /** The ExternalSecret's file, if known. */
  readonly file?: string | undefined;
}

export interface UserPairRequest extends Pick<KeyChange, 'target' | 'path'> {
  /** The static role whose password the ExternalSecret currently reads. */
  readonly role: string;
  /**
   * The two database users that the login alternates between. The custom_metadata of the KV path `path` records which
   * one is active, by storing that user's `key`.
   */
  readonly users: readonly [UserPairUser, UserPairUser];
}

export interface UserPairUser {
  readonly key: string;
  readonly role: string;
  /** The database username. */
  readonly name: string;
}

export interface NewEncryptedSecret extends NewObject {
  /**
   * Returns the encrypted file's text. It is called once the path is chosen, because `.sops.yaml` rules depend on the
   * path.
   */
  encrypted(path: string, object: EncryptedObject): string | Promise<string>;
}

export interface EncryptedObject {
  readonly name: ResourceName;
  /** Absent if Flux or the kustomization sets it. */
  readonly namespace?: Namespace;
  /** Whether Flux substitutes variables here: that would change plain `stringData`, but not `data`. */
  readonly substituted: boolean;
}

export interface NewCertificate extends NewObject {
  readonly dnsNames: readonly string[];
  /** Default: the configured issuer. */
  readonly issuer?: IssuerReference;
}

export interface References {
  readonly files: readonly string[];
  /** Files and directories that couldn't be read, and might refer to the path. */
  readonly unreadable: readonly string[];
  readonly isComplete: boolean;
}

/** The input for a pull request's description. No field can hold a secret value. */
export interface ProposalFacts {
  readonly change: 'new' | 'add' | 'adopt' | 'overlap' | 'remove' | 'edit';
  /** Absent if the configuration lists no clusters. */
  readonly cluster?: ClusterName | undefined;
  readonly target: PlainObjectName;
  readonly category: Category;
  readonly plan: ManifestChange;
  /** The requester's name, and their ID in Slack or the terminal. */
  readonly requestedBy: { readonly name: string; readonly id: string };
  readonly requestId: string;
  readonly operation: string;
  /** In the requester's own words. */
  readonly reason?: string;
  /** The Vault path of the values. Absent if they aren't stored in Vault. */
  readonly path?: VaultPath;
  readonly keys?: readonly ProposedKey[];
  /** The ExternalSecrets that already read the path. */
  readonly readers?: readonly ObjectName[];
  readonly dnsNames?: readonly string[];
  /** Name and version of Chatelaine. */
  readonly generatedBy: string;
}

export interface ProposalText {
  readonly title: string;
  /** Markdown. */
  readonly body: string;
  /** The commit message, with its trailers. */
  readonly message: string;
}

/**
 * The directory for the Secrets that Flux needs before it can apply anything: its deploy key and its age key. These
 * are applied manually.
 */
export const bootstrapFolder = 'bootstrap';

/** Returns the configured path for a new object's file. */
export function configuredPath(
  { paths }: Pick<ManifestSettings, 'paths'>,
  category: Category,
  target: PlainObjectName,
): string {
  return fillPath(paths[category], target);
}
