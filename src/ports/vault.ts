import type { Call } from '../core/call.ts';
import type { PropertyName, RoleName, VaultMount, VaultPath } from '../core/names.ts';
import type { SecretValue } from '../core/secret-value.ts';
import { count } from '../core/text.ts';

/** One KV v2 mount of a Vault or OpenBao, with the right to write values but none to read them. */
export interface Vault {
  readonly mount: VaultMount;
  /**
   * Identifies this namespace and mount in the names of locks. The address is not part of it: the command
   * line may reach the same server by another one, and an installation keeps the locks of one server only.
   */
  readonly identity: string;

  /**
   * Everything about a secret but its values. Safe to repeat.
   * Throws vault-missing if the path has none.
   */
  metadata(path: VaultPath, call: Call): Promise<SecretMetadata>;

  /** The current version's properties, sorted. Safe to repeat. Throws vault-missing, vault-deleted. */
  properties(path: VaultPath, call: Call): Promise<readonly PropertyName[]>;

  /** Every key of one version, including nested keys. Safe to repeat. Throws vault-missing, vault-deleted. */
  versionKeys(path: VaultPath, version: number | 'current', call: Call): Promise<readonly KeyPath[]>;

  /** Names directly below a prefix (`''` for the root); folders end in `/`. Safe to repeat. */
  list(prefix: VaultPath | '', call: Call): Promise<readonly string[]>;

  /** Writes version 1 of a path that has none (cas=0). Not safe to repeat: then it throws vault-conflict. */
  create(path: VaultPath, values: SecretValues, call: Call): Promise<WrittenVersion>;

  /**
   * Changes some properties and leaves their siblings alone, if the current version is still `cas`. Never
   * retried automatically. Throws vault-conflict if somebody else wrote first, vault-missing, vault-deleted,
   * and vault-no-answer if it was sent but no answer came: it may or may not have been done.
   */
  patch(path: VaultPath, values: Tree<SecretValue>, cas: number, call: Call): Promise<WrittenVersion>;

  /** Sets (or with null removes) keys of custom_metadata; other keys stay. Safe to repeat. */
  annotate(path: VaultPath, entries: Readonly<Record<string, string | null>>, call: Call): Promise<void>;

  /**
   * Marks versions as deleted: nobody can read them, and a person with the right can restore them. Safe to
   * repeat; versions that never existed are ignored. Throws vault-denied if the policy doesn't allow it.
   */
  deleteVersions(path: VaultPath, versions: readonly number[], call: Call): Promise<void>;

  /** A role and its last rotation, without its password. Safe to repeat. Throws vault-missing. */
  staticRole(role: StaticRole, call: Call): Promise<StaticRoleStatus>;

  /** How long its users live, without making one. Safe to repeat. Throws vault-missing. */
  dynamicRole(role: DynamicRole, call: Call): Promise<DynamicRoleStatus>;

  /**
   * Has Vault set a new password in the database. Never retried automatically. After any fault but vault-denied and
   * vault-missing it may have been done, or be done later: only a moved `lastRotation` proves it.
   */
  rotateRole(role: StaticRole, call: Call): Promise<void>;

  /**
   * How long Vault lets this person use a dynamic role at most. Safe to repeat. Throws vault-missing if it has no AppRole of
   * theirs for it.
   */
  accessTerms(role: AccessRole, person: RoleName, call: Call): Promise<AccessTerms>;

  /** Until when a registered ticket lets this person log in; undefined if it was never registered, or was used. */
  accessTicket(role: AccessRole, person: RoleName, ticket: string, call: Call): Promise<string | undefined>;

  /** The open logins of everybody who may use the role now. They are ids, and open nothing. Safe to repeat. */
  accessLogins(role: AccessRole, call: Call): Promise<readonly string[]>;

  /** When Vault ends a login; undefined once it has ended. Safe to repeat. */
  accessEnd(role: AccessRole, login: string, call: Call): Promise<string | undefined>;

  /** Asks each replica for its own state, without a token. Never throws because of a replica. */
  replicas(call: Call): Promise<readonly Replica[]>;

  /**
   * The Raft peers as the active replica sees them, or why they are unknown. Throws only the call's
   * abort reason.
   */
  raft(call: Call): Promise<RaftView>;

  /** The bot's own login. Makes no request. */
  session(): VaultSession;
}

/** Of Vault's database engine: it sets the password of one user, and hands it out at `MOUNT/static-creds/NAME`. */
export interface StaticRole {
  readonly mount: VaultMount;
  readonly name: RoleName;
}

/** Of Vault's database engine: it makes another user whenever somebody reads `MOUNT/creds/NAME`. */
export interface DynamicRole {
  readonly mount: VaultMount;
  readonly name: RoleName;
}

export interface DynamicRoleStatus {
  /** A user ends earlier if the token does that it was got by. Absent where the mount's setting counts. */
  readonly longestMs?: number;
}

/** `database/creds/paperless` */
export function newUserPath({ mount, name }: DynamicRole): string {
  return `${mount}/creds/${name}`;
}

/**
 * What Vault makes credentials for at `MOUNT/creds/NAME`, for each who reads there. People can be let in for a while: an AppRole of
 * their own at `auth/lease/MOUNT/NAME` takes their role id, which only they can read, and a ticket, which only others can
 * register.
 */
export interface AccessRole {
  readonly mount: RoleName;
  readonly name: RoleName;
}

export interface AccessTerms {
  /** Absent: Vault's own limit, of weeks. */
  readonly maxMs?: number;
  /** Whether a ticket is good for a single login, as it has to be. */
  readonly isOnce: boolean;
}

export interface StaticRoleStatus {
  /** As the database knows it. */
  readonly user: string;
  /** When Vault last set the password, as it writes it. */
  readonly lastRotation: string;
  /** After how long Vault sets the next one by itself; absent where a schedule says when. */
  readonly periodMs?: number;
}

/** `database/static-creds/paperless`, where the password is read. */
export function credentialsPath({ mount, name }: StaticRole): string {
  return `${mount}/static-creds/${name}`;
}

/** The names that lead to one value, as Vault has them: `['token']` or `['smtp', 'password']`. */
export type KeyPath = readonly string[];

export type SecretValues = ReadonlyMap<PropertyName, SecretValue>;

/** A JSON object: each key holds a leaf or another object. */
export type Tree<Leaf> = ReadonlyMap<string, Leaf | Tree<Leaf>>;

/** A secret's structure. Vault reports every value as null, including arrays and empty objects. */
export type KeyTree = Tree<null>;

export interface WrittenVersion {
  readonly version: number;
  readonly createdTime: string;
}

export interface SecretMetadata {
  readonly currentVersion: number;
  readonly oldestVersion: number;
  /** How many versions are kept. The mount's setting counts too, and the bot may not read it. */
  readonly maxVersions: number;
  /** exact: older ones are gone. minimum: the mount may keep more. default: KV v2's, if it says nothing. */
  readonly maxVersionsIs: 'exact' | 'minimum' | 'default';
  readonly casRequired: boolean;
  readonly updatedTime: string;
  readonly versions: readonly SecretVersion[];
  readonly custom: Readonly<Record<string, string>>;
}

/** What a person runs to bring a deleted version back. `where`: `kv/media/jellyfin`. */
export function undeleteCommand(where: string, version: number): string {
  return `bao kv undelete -versions=${version} ${where}`;
}

/** `10 versions`, `at least 20 versions`, `10 versions unless the mount says otherwise` */
export function describeMaxVersions({
  maxVersions,
  maxVersionsIs,
}: Pick<SecretMetadata, 'maxVersions' | 'maxVersionsIs'>): string {
  const versions = count(maxVersions, 'version');
  if (maxVersionsIs === 'exact') return versions;
  return maxVersionsIs === 'minimum' ? `at least ${versions}` : `${versions} unless the mount says otherwise`;
}

/**
 * What a person with a share runs to unseal a replica: in its pod, if the address names one, since few machines reach
 * that address from outside. The share is typed at the prompt.
 */
export function unsealCommand(address: string): string {
  const target = podTarget(address);
  return target === undefined
    ? `bao operator unseal -address=${address}`
    : `kubectl exec -n ${target.namespace} -it ${target.name} -- bao operator unseal`;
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
  readonly createdTime: string;
  readonly state: 'live' | 'deleted' | 'destroyed';
  /** When `delete_version_after` will delete this live version, in milliseconds since 1970. */
  readonly expiresAt?: number | 'unknown';
}

const expiryWarningMs = 7 * 24 * 60 * 60_000;

/** Whether Vault will delete the newest version within a week, or at a time that can't be determined. */
export function isExpiringSoon({ versions }: Pick<SecretMetadata, 'versions'>, now: number): boolean {
  const expiresAt = versions.at(-1)?.expiresAt;
  return expiresAt !== undefined && (expiresAt === 'unknown' || expiresAt - now < expiryWarningMs);
}

export interface Replica {
  readonly name: string;
  readonly address: string;
  readonly state: 'active' | 'standby' | 'sealed' | 'uninitialised' | 'unreachable';
  readonly version?: string;
  readonly clusterName?: string;
  /** While sealed, if shares unseal it: how many were given so far, and how many are needed. */
  readonly unseal?: { readonly given: number; readonly needed: number; readonly of: number };
  /** What unseals it at startup, if shares don't: `transit key`, `AWS KMS key`. */
  readonly unsealKey?: string;
  /** Why it is unreachable, in words. */
  readonly why?: string;
}

export type RaftView =
  | {
      readonly state: 'known';
      /** How many peers may be lost while secrets are still served. */
      readonly mayLose: number;
      /** Sorted by name. */
      readonly peers: readonly RaftPeer[];
    }
  | { readonly state: 'unknown'; readonly why: string };

export interface RaftPeer {
  /** Its node id: the replica's name, as Vault's chart sets it up. */
  readonly name: string;
  readonly role: 'leader' | 'voter' | 'non-voter';
  /** By the limits of Vault's autopilot. */
  readonly healthy: boolean;
  /** Log entries that it lacks. */
  readonly entriesBehind: number;
  /** Since its last contact with the leader. */
  readonly lastContactMs?: number;
}

export interface VaultSession {
  readonly state: 'logged-in' | 'logged-out' | 'failing';
  readonly method: 'kubernetes' | 'token-file';
  readonly role?: string;
  readonly policies?: readonly string[];
  /** ISO 8601; absent for a token that never ends. */
  readonly expires?: string;
  readonly why?: string;
}
