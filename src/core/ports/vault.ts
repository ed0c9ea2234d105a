/** The port for Vault or OpenBao. */

import type { Call } from '../async/call.ts';
import { type ShellCommand, shell, type VaultProduct } from '../cards/shell-command.ts';
import type { KeyName, RoleName, VaultMount, VaultPath } from '../names/names.ts';
import type { PermittedCall } from '../permit.ts';
import type { SecretValue } from '../secret-value.ts';
import { count } from '../text.ts';

/** One KV v2 mount, in which the bot has permission to write values but not to read them. */
export interface Vault {
  readonly mount: VaultMount;
  /** The Vault namespace. The root is `''`. */
  readonly namespace: string;
  /**
   * Identifies the Vault namespace and mount in lock names. It leaves out the URL, because the CLI may reach the same
   * server at another URL, and an installation only holds locks for one server.
   */
  readonly identity: string;
  /**
   * Set if this is an additional mount of a Vault, to the `identity` of that Vault's first mount. Locks on database
   * roles are named after it, so that all mounts of the Vault use the same lock for a role.
   */
  readonly mainIdentity?: string;

  /**
   * Returns everything about a secret except its values. Safe to repeat. Throws vault-missing if the path doesn't
   * exist.
   */
  metadata(path: VaultPath, call: Call): Promise<SecretMetadata>;

  /** The keys of the current version, sorted. Safe to repeat. Throws vault-missing, vault-deleted. */
  keys(path: VaultPath, call: Call): Promise<readonly KeyName[]>;

  /** Every key of one version, including nested keys. Safe to repeat. Throws vault-missing, vault-deleted. */
  versionKeys(path: VaultPath, version: number | 'current', call: Call): Promise<readonly KeyPath[]>;

  /** How many versions Vault keeps after the next write to the path with this metadata. Safe to repeat. */
  versionLimit(metadata: PathLimit, call: Call): Promise<VersionLimit>;

  /**
   * Whether the path or the mount has OpenBao's `metadata_cas_required`, or the mount's settings can't be read. Safe to
   * repeat. Throws vault-missing.
   */
  mayRequireMetadataCas(path: VaultPath, call: Call): Promise<boolean>;

  /** The names directly under a prefix (`''` for the root). Folder names end in `/`. Safe to repeat. */
  list(prefix: VaultPath | '', call: Call): Promise<readonly string[]>;

  /** Writes version 1 of a new path (cas=0). Not safe to repeat: a second call throws vault-conflict. */
  create(path: VaultPath, values: SecretValues, call: PermittedCall): Promise<WrittenVersion>;

  /**
   * Changes some keys and keeps the others, if the current version is still `cas`. Never retried automatically.
   * Throws vault-conflict if someone else wrote first, vault-missing, vault-deleted, and vault-no-answer if the
   * request was sent but got no response, in which case the write may or may not have happened.
   */
  patch(
    path: VaultPath,
    values: Tree<SecretValue>,
    cas: number,
    call: PermittedCall,
  ): Promise<WrittenVersion>;

  /** Changes custom_metadata without losing a concurrent change. Features call `updateHistory`. Safe to repeat. */
  annotate(path: VaultPath, change: MetadataChange, call: Call): Promise<void>;

  /**
   * Soft-deletes versions: nobody can read them, but a person with permission can restore them. Safe to repeat;
   * versions that never existed are ignored. Throws vault-denied if the policy doesn't allow it.
   */
  deleteVersions(path: VaultPath, versions: readonly number[], call: PermittedCall): Promise<void>;

  /** A role and its last rotation, without its password. Safe to repeat. Throws vault-missing. */
  staticRole(role: StaticRole, call: Call): Promise<StaticRoleStatus>;

  /** Returns the lifetime of a dynamic role's users, without creating one. Safe to repeat. Throws vault-missing. */
  dynamicRole(role: DynamicRole, call: Call): Promise<DynamicRoleStatus>;

  /**
   * Asks Vault to set a new password in the database. Never retried automatically. After any error except
   * vault-denied and vault-missing, the rotation may have happened or may still happen; only a changed `lastRotation`
   * verifies it.
   */
  rotateRole(role: StaticRole, call: PermittedCall): Promise<void>;

  /**
   * Returns the limits that Vault puts on this person's use of a dynamic role. Safe to repeat. Throws vault-missing
   * if the person has no AppRole for that role.
   */
  accessTerms(role: AccessRole, person: RoleName, call: Call): Promise<AccessTerms>;

  /**
   * Returns when a ticket for temporary access (see `AccessRole`) expires. Returns undefined if the ticket was never
   * registered, or has already been used to log in.
   */
  accessTicket(role: AccessRole, person: RoleName, ticket: string, call: Call): Promise<string | undefined>;

  /** The IDs of all active logins to the role. The IDs are not credentials. Safe to repeat. */
  accessLogins(role: AccessRole, call: Call): Promise<readonly string[]>;

  /** Returns when a login expires, or undefined if it has already expired. Safe to repeat. */
  accessEnd(role: AccessRole, login: string, call: Call): Promise<string | undefined>;

  /** Asks for the cluster ID, without a token. Undefined if Vault is sealed or doesn't respond. Never throws. */
  clusterId(call: Call): Promise<string | undefined>;

  /** The cluster ID that Vault last reported. Makes no request. */
  knownClusterId(): string | undefined;

  /** Asks each Vault node for its own state, without a token. A failing node never causes an exception. */
  replicas(call: Call): Promise<readonly Replica[]>;

  /**
   * Returns why Vault doesn't work, or undefined if it has recently served a write, a login and a path that is in use. Sends requests of its
   * own only if that evidence is missing, or older than `maxAgeMs`. Call it only while a node is active. Throws only the
   * call's abort reason.
   */
  fault(call: Call, maxAgeMs?: number): Promise<VaultFault | undefined>;

  /** Returns the TLS certificate that Vault last presented, if it expires soon. Makes no request. */
  expiringCertificate(): ExpiringCertificate | undefined;

  /** The Raft peers as the active node sees them, or why they are unknown. Throws only the call's abort reason. */
  raft(call: Call): Promise<RaftStatus>;

  /**
   * Counts this process's attempts to change a KV path, or the password at a `credentialsPath`. A cache compares it to
   * notice the bot's own writes. Makes no request.
   */
  writeCount(path: string): number;

  /** The bot's own login. Makes no request. */
  session(): VaultSession;
}

/** A database engine role for which Vault sets one user's password, and serves it at `MOUNT/static-creds/NAME`. */
export interface StaticRole {
  readonly mount: VaultMount;
  readonly name: RoleName;
}

/** A database engine role for which Vault creates a new user on every read of `MOUNT/creds/NAME`. */
export interface DynamicRole {
  readonly mount: VaultMount;
  readonly name: RoleName;
}

export interface DynamicRoleStatus {
  /**
   * The longest time that a database user created by this role stays valid. The user expires earlier if the token
   * that requested it does. Absent if the mount's default applies.
   */
  readonly longestMs?: number;
}

/** Returns the path whose every read creates a database user, such as `database/creds/paperless`. */
export function newUserPath({ mount, name }: DynamicRole): string {
  return `${mount}/creds/${name}`;
}

/**
 * A role for which Vault issues credentials on every read of `MOUNT/creds/NAME`. A person can get temporary access
 * through a personal AppRole at `auth/lease/MOUNT/NAME`. Logging in takes two things: the role ID, which only that
 * person can read, and a ticket, which only other people can register.
 */
export interface AccessRole {
  readonly mount: RoleName;
  readonly name: RoleName;
}

export interface AccessTerms {
  /** The longest allowed access. Absent if only Vault's own limit of several weeks applies. */
  readonly maxMs?: number;
  /** Whether a ticket is valid for a single login, which the bot requires. */
  readonly isOnce: boolean;
}

export interface StaticRoleStatus {
  /** The username in the database. */
  readonly user: string;
  /** The name of Vault's connection to the database (`db_name`). */
  readonly connection?: string | undefined;
  /** When Vault last set the password, in Vault's own format. */
  readonly lastRotation: string;
  readonly clockLagMs?: SecretVersion['clockLagMs'];
  /** The interval at which Vault rotates the password automatically. Absent if the role has a schedule instead. */
  readonly periodMs?: number;
}

/** `database/static-creds/paperless`, where the password is read. */
export function credentialsPath({ mount, name }: StaticRole): string {
  return `${mount}/static-creds/${name}`;
}

/** The keys that lead to one value in Vault: `['token']` or `['smtp', 'password']`. */
export type KeyPath = readonly string[];

export type SecretValues = ReadonlyMap<KeyName, SecretValue>;

/** A JSON object: each key holds a leaf or another object. */
export type Tree<Leaf> = ReadonlyMap<string, Leaf | Tree<Leaf>>;

/** A secret's structure. Vault reports every value as null, including arrays and empty objects. */
export type KeyTree = Tree<null>;

export interface WrittenVersion {
  readonly version: number;
  readonly createdTime: string;
}

/** Sets keys of custom_metadata, or with null removes them. Other keys stay. */
export type MetadataPatch = Record<string, string | null>;

/**
 * A patch that depends on what is stored must be a function. It is called with the newest metadata, and again after
 * each conflict. An empty patch isn't sent.
 */
export type MetadataChange = MetadataPatch | ((metadata: SecretMetadata) => MetadataPatch);

export type VersionLimit = Pick<SecretMetadata, 'maxVersions' | 'maxVersionsIs'>;

/** The limit on versions, as far as a path's metadata shows it. */
export type PathLimit = VersionLimit & Pick<SecretMetadata, 'ownMaxVersions'>;

export interface SecretMetadata {
  readonly currentVersion: number;
  readonly oldestVersion: number;
  /**
   * An estimate of how many versions Vault keeps, from the path alone. The real limit also depends on the mount and on
   * the server's release, so ask `Vault.versionLimit` what a write would drop.
   */
  readonly maxVersions: number;
  /**
   * How reliable `maxVersions` is. 'exact': dropped versions or the settings show the limit that counts.
   * 'minimum': the mount's setting may keep more versions. 'default': it is the KV v2 default, which the mount may
   * override.
   */
  readonly maxVersionsIs: 'exact' | 'minimum' | 'default';
  /** The path's own `max_versions`, if it sets one. */
  readonly ownMaxVersions?: number | undefined;
  readonly casRequired: boolean;
  /** Tells the path from an earlier one with its name. Absent in cached metadata. */
  readonly createdTime?: string | undefined;
  readonly updatedTime: string;
  readonly versions: readonly SecretVersion[];
  readonly custom: Readonly<Record<string, string>>;
  /**
   * Set if the bot verified this version in only some of the clusters that are configured now. `covers` tells whether
   * a namespace is in one of those clusters. Vault doesn't report this; secrets/metadata/verified-clusters.ts adds it.
   */
  readonly partlyVerified?: { readonly version: number; readonly covers: (namespace: string) => boolean };
}

/** The command that restores a deleted version. `where` is a full path such as `kv/media/jellyfin`. */
export function undeleteCommand(where: string, version: number): ShellCommand {
  return shell`bao kv undelete -versions=${version} ${where}`;
}

/**
 * Describes the version limit for a message: `10 versions`, `at least 20 versions`, or `10 versions unless the mount
 * sets a different limit`.
 */
export function describeMaxVersions({ maxVersions, maxVersionsIs }: VersionLimit): string {
  const versions = count(maxVersions, 'version');
  if (maxVersionsIs === 'exact') return versions;
  return maxVersionsIs === 'minimum' ? `at least ${versions}` : `${versions} by default`;
}

/**
 * The command that a key holder runs to unseal a Vault node. If the URL names a pod, the command runs in that pod,
 * because few machines can reach that URL from outside. The unseal key is typed at the prompt.
 */
export function unsealCommand(address: string, { isMigrating }: Pick<Replica, 'isMigrating'>): ShellCommand {
  const target = podTarget(address);
  const command =
    target === undefined
      ? shell`bao operator unseal -address=${address}`
      : shell`kubectl exec -n ${target.namespace} -it ${target.name} -- bao operator unseal`;
  return isMigrating ? shell`${command} -migrate` : command;
}

/** The pod (`vault-0`) or the Service (`svc/vault`) that an address within the cluster names. */
export function podTarget(
  address: string,
): { readonly namespace: string; readonly name: string } | undefined {
  const names = URL.canParse(address) ? new URL(address).hostname.split('.') : [];
  const [first = '', second = '', third = ''] = names;
  if (names[3] === 'svc') return { namespace: third, name: first };
  return names[2] === 'svc' ? { namespace: second, name: `svc/${first}` } : undefined;
}

export interface SecretVersion {
  readonly version: number;
  /** By Vault's clock. It identifies the version. To compare it with the cluster's times, use `writtenTime`. */
  readonly createdTime: string;
  /** How far Vault's clock is behind the cluster's. Absent unless that is more than a few seconds. */
  readonly clockLagMs?: number;
  /** The display name of the token that wrote the version. Only recent HashiCorp Vault releases record it. */
  readonly createdBy?: string;
  readonly state: 'live' | 'deleted' | 'destroyed';
  /** When `delete_version_after` will delete this live version, in milliseconds since 1970. */
  readonly expiresAt?: number | 'unknown';
  /** When it was deleted, in the same unit. Vault doesn't record when a version is destroyed. */
  readonly deletedAt?: number;
}

/**
 * When a version was written, by the cluster's clock. A clock that seems to be ahead isn't corrected, because the
 * reading may be a proxy's, and too early a time would make an old sync look new.
 */
export function writtenTime(
  version: Pick<SecretVersion, 'createdTime' | 'clockLagMs'> | undefined,
): string | undefined {
  if (version?.clockLagMs === undefined) return version?.createdTime;
  const time = Date.parse(version.createdTime) + version.clockLagMs;
  return Number.isNaN(time) ? version.createdTime : new Date(time).toISOString();
}

const expiryWarningMs = 7 * 24 * 60 * 60_000;

/** Whether Vault will delete the newest version within a week, or at a time that can't be determined. */
export function isExpiringSoon({ versions }: Pick<SecretMetadata, 'versions'>, now: number): boolean {
  const expiresAt = versions.at(-1)?.expiresAt;
  return expiresAt !== undefined && (expiresAt === 'unknown' || expiresAt - now < expiryWarningMs);
}

/** Set if an address doesn't fit the server's TLS setup. */
export interface TlsMismatch {
  /** The names in a certificate that doesn't cover the address. */
  readonly certificateNames?: string[];
  readonly needsTls?: boolean;
}

export interface Replica extends TlsMismatch {
  readonly name: string;
  readonly address: string;
  readonly state: 'active' | 'standby' | 'sealed' | 'uninitialised' | 'unreachable';
  readonly version?: string;
  /** Whether the server is Vault or OpenBao. Absent until the bot has identified the server. */
  readonly product?: VaultProduct;
  /** Changes when Vault is initialised again. A sealed node doesn't report it. */
  readonly clusterId?: string;
  /**
   * The unseal progress of a sealed node that uses unseal keys: how many were entered, how many are required, and how
   * many exist.
   */
  readonly unseal?: { readonly given: number; readonly needed: number; readonly of: number };
  /** How many unseal or recovery keys are required, and how many exist. Only an unsealed node has it. */
  readonly keyShares?: { readonly needed: number; readonly of: number };
  /** The auto-unseal mechanism, if there is one: `transit key`, `AWS KMS key`. */
  readonly unsealKey?: string;
  /** Set if the node is `sealed` only because the bot's namespace is. It is the path of that namespace. */
  readonly sealedNamespace?: string;
  /** Set if the node is sealed until it gets the old seal's keys with `-migrate`. It has no `unsealKey` until then. */
  readonly isMigrating?: boolean;
  /** Set if the node is sealed because it was removed from Raft. No key unseals it, so it has no `unseal` or `unsealKey`. */
  readonly isRemoved?: boolean;
  /** Whether a standby has lost its connection to the active node. Absent if that isn't known. */
  readonly isCutOff?: boolean;
  /** The last entry of an unsealed node's Raft log. */
  readonly raftIndex?: number;
  /** Why the node is unreachable. */
  readonly why?: string;
  /** Set if the node is unreachable because nothing listens at its address. */
  readonly isRefused?: boolean;
  /** Set if the node is unreachable because it didn't respond in time, so it may only be slow. */
  readonly isSilent?: boolean;
  /** Set if the node is unreachable because of its TLS certificate. */
  readonly certificate?: CertificateProblem;
  /** Set if a proxy likely answered in place of the node. */
  readonly isProxyError?: boolean;
}

export type CertificateProblem = 'expired' | 'untrusted';

/** Why a Vault that has an active node doesn't work. vault-health.ts describes each cause. */
export interface VaultFault extends TlsMismatch {
  readonly cause:
    | 'requests-failing'
    | 'requests-hanging'
    | 'writes-failing'
    | 'rate-limited'
    | 'unreachable'
    | `certificate-${CertificateProblem}`
    | 'login-refused'
    | 'token-refused'
    | 'policy-denied';
  /** What the bot saw, such as `Vault or its proxy returned a server error (HTTP 500)`. */
  readonly why: string;
}

export interface ExpiringCertificate {
  readonly host: string;
  /** ISO 8601. */
  readonly expiresAt: string;
  /** Whether it is a CA in the server's chain that expires. */
  readonly isAuthority: boolean;
}

/** Tells whether the standby nodes have caught up with the active one. */
export interface Replication extends Pick<Vault, 'replicas' | 'raft'> {
  /** The last Raft log entry that the node has applied. Undefined if it doesn't respond, or doesn't use Raft. */
  appliedIndex(replica: Replica, call: Call): Promise<number | undefined>;
}

export type RaftStatus =
  | {
      readonly state: 'known';
      /** How many peers can fail without an outage. */
      readonly mayLose: number;
      /** Sorted by name. */
      readonly peers: readonly RaftPeer[];
    }
  /** `isAbsent` is set if Vault has other storage. */
  | { readonly state: 'unknown'; readonly why: string; readonly isAbsent?: true };

export interface RaftPeer {
  /** The Raft node ID, or the pod's name if the ID is random. */
  readonly name: string;
  readonly hasRandomId?: true;
  readonly role: 'leader' | 'voter' | 'non-voter';
  /** Whether Vault's autopilot considers the peer healthy. */
  readonly healthy: boolean;
  /** The number of log entries that the peer is missing. */
  readonly entriesBehind: number;
  /** The time since the peer's last contact with the leader. */
  readonly lastContactMs?: number;
}

export interface VaultSession {
  readonly state: 'logged-in' | 'logged-out' | 'failing';
  readonly method: 'kubernetes' | 'token-file' | 'own-token';
  readonly role?: string;
  readonly policies?: readonly string[];
  /** ISO 8601; absent for a token that never expires. */
  readonly expires?: string;
  readonly why?: string;
}

export const unsealNamespaceAdvice =
  'Ask the key holders of the namespace to unseal it. It has its own keys, so unsealing the nodes won’t help.';
