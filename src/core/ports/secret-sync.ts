/** The port for the operator that syncs Vault paths into Kubernetes Secrets. */

import type { Call } from '../async/call.ts';
import {
  ClusterName,
  type KeyName,
  type ObjectName,
  type QualifiedNamespace,
  type ResourceName,
  type VaultPath,
} from '../names/names.ts';
import type { PermittedCall } from '../permit.ts';
import type { SyncDoubt } from '../reasons/external-secrets.ts';
import type { Reason } from '../reasons/reason.ts';
import type { UpdateBlocker } from '../reasons/update-blockers.ts';
import type { NamespacedObject } from './deployer.ts';
import type { StoreCause, SyncHealth } from './sync-health.ts';
import type { DynamicRole, KeyTree, StaticRole, Vault } from './vault.ts';

/** The bot reads ExternalSecrets and their stores through this port, but never a Secret itself. */
export interface SecretSync {
  /** Every cached ExternalSecret that reads the bot's mount. Returns the same array until one of them changes. */
  externalSecrets(): readonly SyncedSecret[];
  /** The remaining cached ExternalSecrets, each with the reason why it isn't in `externalSecrets`. */
  otherExternalSecrets(): readonly OtherExternalSecret[];
  /** Looks up a cached ExternalSecret that reads the bot's mount. */
  externalSecret(name: ObjectName): SyncedSecret | undefined;
  /**
   * Works out what an ExternalSecret with this spec would read, given the cluster's stores. Undefined if the spec is
   * invalid, or doesn't read the bot's mount. Throws cache-not-ready.
   */
  previewSecret(name: ObjectName, spec: unknown): SyncedSecret | undefined;
  /**
   * Every cached ExternalSecret in a namespace, whatever its store, with the Secret that it creates. With `name`, only
   * those of that name, without searching the cache.
   */
  secretOwners(namespace: QualifiedNamespace, name?: ResourceName): readonly SecretOwner[];
  /** The ExternalSecrets that read a path (through data, dataFrom.extract or dataFrom.find), sorted. */
  readersOf(path: VaultPath): readonly SyncedSecret[];
  /**
   * Predicts how a write changes the Secret of each ExternalSecret in `readersOf`. If the result depends on which
   * paths and keys exist, it asks Vault for their names. Safe to repeat. Throws cache-not-ready, and Vault's errors
   * other than a denial.
   */
  predictEffects(write: VaultWrite, vault: OutlineSource, call: Call): Promise<readonly SecretEffect[]>;
  /** Works out which keys an ExternalSecret's Secret has after a sync. Makes no request. Throws cache-not-ready. */
  secretContents(reader: ObjectName, keysAt: KeysAt): SecretContents;
  /** The ExternalSecrets that may read the written keys through a store that isn't known to use the bot's Vault. */
  foreignReadersOf(write: VaultWrite): readonly ForeignReader[];
  /** The ExternalSecrets that read the password of a static role in the Vault database engine. */
  readersOfRole(role: StaticRole): readonly SyncedSecret[];
  /**
   * The objects that decide what an ExternalSecret reads: itself, and its stores and generators in its own namespace.
   * Empty if one of them is missing, or somebody has changed it in the cluster. Throws cache-not-ready.
   */
  definingObjects(secret: ObjectName): readonly NamespacedObject[];
  /**
   * Every ExternalSecret that might refer to this path, whatever its store: the store may be missing, or may reach
   * the same Vault at another URL. This finds more than `readersOf`, so check it before deleting anything. With
   * `other-stores`, it returns only those that refer to the path through a store that isn't known to use the bot's
   * Vault.
   */
  possibleReadersOf(path: VaultPath, through?: 'other-stores'): readonly ObjectName[];
  /** The stores that point at the bot's Vault mount. With `any-mount`, also those for the rest of its Vault. */
  stores(scope?: 'any-mount'): readonly Store[];

  /**
   * Every ExternalSecret that is failing or whose Secret is missing, with the reason. Covers those that read the
   * bot's mount and those whose store doesn't exist. Safe to repeat. Throws cache-not-ready, kubernetes-unreachable.
   */
  failures(call: Call): Promise<readonly SyncFailure[]>;

  /** One entry for each cluster whose caches are current. Makes no request, and never throws. */
  syncHealth(): readonly SyncHealth[];
  /**
   * Tests with a dry run whether the API server can call the webhook of External Secrets, unless a test has passed within
   * `maxAgeMs`. `syncHealth` has the result. Throws only the call's abort reason.
   */
  testWebhook(maxAgeMs: number, call: Call): Promise<void>;
  /**
   * Reads why a store isn't Ready from its Events. Undefined if they don't say. Here, a SecretStore's cluster is in
   * `cluster` too, as in a `SyncProblem`. Throws only the call's abort reason.
   */
  storeCause(store: StoreName, call: Call): Promise<StoreCause | undefined>;

  /**
   * Makes an ExternalSecret sync now, by setting its `force-sync` annotation to `mark`, a string that identifies this
   * request. Safe to repeat with the same `mark`.
   * Throws would-regenerate if the sync would lose a generated value that isn't named in `regenerates`. Also throws
   * policy-not-enforced, kubernetes-missing, kubernetes-denied.
   */
  forceSync(target: SyncTarget, mark: string, call: PermittedCall): Promise<SyncTicket>;
  /** Waits until the status reflects the forced sync. Returns the state 'late' if the call times out first. */
  awaitSync(ticket: SyncTicket, call: Call): Promise<SyncOutcome>;

  /**
   * Annotates a store so that External Secrets validates it again now. Without this, a failed store is only retried
   * every five minutes. `mark` is the annotation's value, so repeating the call with the same `mark` does nothing.
   * Throws policy-not-enforced, kubernetes-missing, kubernetes-denied.
   */
  revalidateStore(store: StoreName, mark: string, call: Call): Promise<void>;
}

/** New values for some keys of a path. */
export interface VaultWrite {
  readonly path: VaultPath;
  /** Nested keys are named like `smtp.password`. Undefined stands for every key that the path has. */
  readonly keys: readonly KeyName[] | undefined;
  /** The path's current keys, if the caller has already read them. */
  readonly tree?: KeyTree | undefined;
}

/** Returns a path's top-level keys: none if it doesn't exist, and undefined if they are unknown. */
export type KeysAt = (path: VaultPath) => readonly string[] | undefined;

export interface SecretContents {
  readonly keys: readonly string[];
  /** False if the Secret may have other keys too, for example because something else writes to it. */
  readonly isComplete: boolean;
  /** The known names of the values before the template is applied. */
  readonly readKeys: readonly string[];
  /** Whether its template certainly uses none of the values. */
  readonly ignoresValues: boolean;
  readonly emptied?: readonly EmptiedKey[];
}

/** A key of the Secret whose template seems to have lost a value. */
export interface EmptiedKey {
  readonly key: string;
  /** The values that it may have been meant to hold, by their names in the template. */
  readonly inputs: readonly string[];
  /** Set if the gap isn't named after any of them, so that it may just be an empty setting. */
  readonly isGuess: boolean;
}

/** The part of Vault that lists paths and keys. */
export type OutlineSource = Pick<Vault, 'mount' | 'versionKeys' | 'list' | 'metadata'>;

/** What a write to Vault does to the Secret of one ExternalSecret, once that has synced. */
export type SecretEffect = {
  readonly reader: SyncedSecret;
  /** Set if a later entry reads another store, whose keys the bot can't list. The rest assumes that they are other keys. */
  readonly mayBeOverridden?: true;
} & (
  | {
      readonly state: 'changed';
      /** The Secret keys that certainly change. Empty if the bot can't name them. */
      readonly keys: readonly string[];
      /** The other keys that may change. Undefined if any may. */
      readonly possibleKeys: readonly string[] | undefined;
    }
  | { readonly state: 'unchanged' }
  /**
   * The Secret doesn't change, because a later `data` or `dataFrom` entry supplies the same key and overrides the
   * written value. `by` is that entry's path, if it has one in the bot's mount.
   */
  | { readonly state: 'overridden'; readonly by: VaultPath | undefined }
  /** The Secret would change if the ExternalSecret didn't pin these versions. */
  | { readonly state: 'pinned'; readonly versions: readonly string[] }
  | { readonly state: 'unknown'; readonly doubt: SyncDoubt }
);

export interface OtherExternalSecret extends ObjectName {
  readonly reason: 'other-mount' | 'kv-v1' | 'other-vault' | 'other-provider' | 'store-missing' | 'no-store';
  readonly store: SyncedSecret['store'];
}

export interface ForeignReader extends ObjectName {
  readonly storeKind: StoreName['kind'];
  /** If false, the store exists, but has a URL or Vault namespace that the bot doesn't know. */
  readonly isStoreMissing: boolean;
}

export interface SyncedSecret extends ObjectName {
  readonly uid: string;
  readonly store: { readonly kind: 'SecretStore' | 'ClusterSecretStore'; readonly name: string };
  /** The ExternalSecret's references into the bot's mount. */
  readonly reads: readonly SecretRead[];
  /** The static roles whose passwords it reads; absent if there are none. */
  readonly staticRoles?: readonly StaticRole[];
  /** Its references to paths in the mount that Chatelaine doesn't accept (accents, `?`, …); absent if there are none. */
  readonly unsupportedReads?: readonly UnsupportedRead[];
  /** The dynamic roles for which a generator creates a new user on every sync; absent if there are none. */
  readonly dynamicRoles?: readonly DynamicRole[];
  /** The values that every sync replaces. Absent if there are none, or if it has never synced. */
  readonly generated?: readonly GeneratedValue[];
  /**
   * The names of the values that its template decodes. Contains `anyName` if the bot can't tell which
   * values those are.
   */
  readonly decodedInTemplate?: readonly string[];
  /** How it decodes them. Default: as base64. */
  readonly templateDecoding?: Decoding | undefined;
  /** The values that its template puts into the Secret under another key, or in another form. */
  readonly renamedInTemplate?: readonly {
    readonly from: string;
    readonly to: string;
    /** Set if the Secret gets something that is computed from the value, such as its hash. */
    readonly isDerived?: true;
    /** Set if the template puts other text around it. */
    readonly isEmbedded?: true;
  }[];
  /** The values on whose format its template depends. Absent if there are none. */
  readonly templateUses?: readonly TemplateUse[];
  /** Set if a `rewrite` renames the keys before a template sees them. */
  readonly rewritesKeys?: true;
  /** Set if it applies a decoding strategy to a static role's password. */
  readonly decodesPassword?: true;
  /** Absent unless it alternates between two database logins. */
  readonly userPair?: UserPair;
  readonly targetSecret: ResourceName;
  /**
   * Present if a template selects the values that go into the Secret; otherwise every value that is read may end up
   * there. `takes` lists the names that the template uses. `settled` means that External Secrets has built the Secret
   * from the current spec.
   */
  readonly template?: { readonly takes: readonly string[]; readonly settled: boolean };
  /** The Secret keys that its template lists in `data`. Absent if the values that are read also go into the Secret. */
  readonly templateKeys?: readonly string[];
  /** The Vault keys that its template needs from the paths that it extracts. Absent if there are none, or they are unknown. */
  readonly templateInputs?: readonly KeyName[];
  /** Set instead if an extract has a `prefix`. These names include it. */
  readonly prefixedInputs?: readonly KeyName[];
  /** Set while a new spec can read Vault but fails, if its template may need extracted keys that the bot can't name. */
  readonly hasUnknownInputs?: true;
  /** Set if its deletion policy lets it build a Secret without a path that doesn't exist. */
  readonly skipsMissing?: true;
  /** Set if the Secret holds exactly the values that are read, under their own keys, with no template or rewrite. */
  readonly isPlain?: true;
  /** Set if it only adds keys to a Secret that something else may have made. */
  readonly merges?: true;
  /** Set for `creationPolicy: Orphan`. */
  readonly isOrphan?: true;
  /** Set while it is failing, if it also takes values from a generator or from outside the bot's mount. */
  readonly hasOtherSources?: true;
  /** Set if it reads the KV v2 mount through a store with `version: v1`. */
  readonly hasV1Store?: true;
  readonly refreshPolicy: 'Periodic' | 'OnChange' | 'CreatedOnce';
  /** As written: `1h`, `0`. */
  readonly refreshInterval: string;
  /** Set if `spec.syncWindows` can postpone a periodic refresh. It doesn't affect a forced sync. */
  readonly hasSyncWindows?: true;
  readonly ready: ReadyCondition;
  readonly refreshTime?: string;
  /** The earliest time at which it can have written its Secret: its first sync if this process saw that, or else its creation. */
  readonly syncsSince?: number | undefined;
  /** When its spec last changed, in milliseconds. Absent if it never has, and infinite if the time is unknown. */
  readonly editedAt?: number;
  /** The last few syncs that this process saw come much later than they were due. */
  readonly lateSyncs?: readonly LateSync[];
  readonly syncedResourceVersion?: string;
  /** Set if it has synced, but its Secret was built from an earlier spec, or doesn't exist. */
  readonly secretHolds?: 'earlier-spec' | 'nothing';
  /** The values that are the whole of a key in its template. To save memory, this is only set while it is failing. */
  readonly copiedInTemplate?: readonly { readonly from: string; readonly to: string }[];
  /** The keys for which its template has plain text. Only set with `copiedInTemplate`. */
  readonly constantInTemplate?: readonly string[];
  /**
   * The ClusterExternalSecret that owns this ExternalSecret. The owner overwrites the ExternalSecret's annotations,
   * so an annotation has to be set on the owner instead.
   */
  readonly owner?: ResourceName;
  /**
   * Why the bot can't force a sync: the refresh policy is CreatedOnce, or Periodic with an interval of 0, or a
   * ClusterExternalSecret owns this ExternalSecret. Absent if the bot can force one.
   */
  readonly unsyncable?: Reason;
  /** Why the Secret never receives a new value, and what to change in Git; absent if nothing blocks updates. */
  readonly updateBlocker?: UpdateBlocker;
  /** The reasons why Ready=True wouldn't verify that the new value is in the Secret; empty if it would. */
  readonly unverifiable: readonly SyncDoubt[];
}

export interface TemplateUse {
  /**
   * structure: the template parses the value. url: it inserts the value unescaped, for `url-login` before the `@`.
   * tls.crt, tls.key: the value becomes that key of a TLS Secret.
   */
  readonly as: 'structure' | 'url' | 'url-login' | 'tls.crt' | 'tls.key';
  /** The keys that lead from the template's input to the value. `anyName` stands for any key. */
  readonly path: readonly string[];
}

/** The times of a sync and of the one before it, in milliseconds. */
export interface LateSync {
  readonly previous: number;
  readonly at: number;
}

/** A part of an ExternalSecret that produces a different value on every sync. */
export interface GeneratedValue {
  /**
   * dynamic-role: a generator of Vault database credentials; the previous ones stay valid until their lease ends.
   * hidden-template: a template that the bot can't read, and that may call a random function.
   */
  readonly by: 'generator' | 'dynamic-role' | 'template' | 'hidden-template';
  /** A generator as `Kind/name`, or a template function. */
  readonly name: string;
}

/** Lists generated values for a message, for example: generator `Password/database`, template function `uuidv4`. */
export function describeGenerated(values: readonly GeneratedValue[]): string {
  const labels = values.slice(0, 5).map(({ by, name }) => {
    if (by === 'hidden-template') return 'any that its templateFrom generates, which Chatelaine can’t check';
    return by === 'template' ? `template function \`${name}\`` : `generator \`${name}\``;
  });
  return [...labels, ...(values.length > labels.length ? ['and others'] : [])].join(', ');
}

/** A wildcard in `decodedInTemplate` and `templateUses`, for a template that may use any value in that way. */
export const anyName = '*';

/** A `decodingStrategy` other than None. */
export type Decoding = 'Auto' | 'Base64' | 'Base64URL' | 'unknown';

/** The custom_metadata key that says which of two logins is active. */
export const activeUserField = 'active';

/**
 * Two users of one database. The Secret holds one of them at a time, so the other can get a new password before it is
 * needed.
 */
export interface UserPair {
  /** The path whose custom_metadata key `active` names the active login. */
  readonly path: VaultPath;
  /** Set if External Secrets before 2.14 reads this path instead. */
  readonly otherPath?: VaultPath;
  /** Empty if the template doesn't choose correctly between the two logins. */
  readonly logins: readonly [] | readonly [UserPairSide, UserPairSide];
}

export interface UserPairSide {
  /** The value of `active` while this login is in use. */
  readonly key: string;
  readonly role: StaticRole;
  /**
   * The literal text in the Secret while this login is active, such as the username. Absent if the username also
   * comes from Vault.
   */
  readonly text?: string;
}

export interface SecretOwner extends ObjectName {
  /** Absent if the ExternalSecret doesn't create a Secret, for example because it merges into an existing one. */
  readonly secret?: ResourceName;
  /** Set if it reads a value from outside the bot's mount and static roles, or from a path that the bot can't name. */
  readonly hasOtherSources?: true;
  /** The Secret keys that its template may fill with text of its own, instead of a value that is read. Absent if there are none. */
  readonly textKeys?: readonly string[] | 'any';
}

/** Like a `SecretRead`, but none of the names is validated. */
export interface UnsupportedRead {
  readonly path: string;
  /** Absent if the entry reads the whole path. */
  readonly property?: string | undefined;
  readonly secretKey?: string | undefined;
}

export interface SecretRead {
  readonly path: VaultPath;
  readonly how: 'data' | 'extract' | 'find';
  /**
   * The Vault key that a `data` entry reads. Absent if the entry reads the whole secret, and for `extract` and
   * `find`.
   */
  readonly property?: KeyName;
  /** The key in the Kubernetes Secret that a `data` entry fills. Absent for `extract` and `find`. */
  readonly secretKey?: string;
  /** A pinned version. The ExternalSecret ignores newer ones. */
  readonly version?: string;
  readonly decoding?: Decoding;
  /** The `property` of an extract, or of a data read if it is an expression instead of a plain name. */
  readonly selector?: string;
  /** The prefix that an extract's `rewrite` adds to each key, if it makes no other change. */
  readonly prefix?: string;
}

/**
 * Returns the names under which `dataFrom.extract` may deliver a Vault key. For a nested key such as `smtp.password`,
 * these are the key itself and the object that contains it (`smtp`). Both are relative to the extract's `property`,
 * if it has one.
 */
export function extractedAs({ selector }: SecretRead, key: string): readonly string[] {
  const name =
    selector !== undefined && key.startsWith(`${selector}.`) ? key.slice(selector.length + 1) : key;
  return [...new Set([name, name.split('.')[0] || name])];
}

export interface ReadyCondition {
  readonly status: 'True' | 'False' | 'Unknown';
  readonly reason: string;
  /** External Secrets' message, shortened to one line; it quotes paths, never values. */
  readonly message: string;
  readonly since?: string;
}

/** An ExternalSecret that is failing, or that is Ready but has no Secret. */
export interface SyncFailure extends ObjectName {
  /** The same for all ExternalSecrets that fail for the same reason. */
  readonly group: string;
  /** Whether Vault or the connection to it may be the cause, so that a sealed Vault would explain the failure. */
  readonly bySeal: boolean;
  /** The reason, in the bot's own words. Never contains a secret value. */
  readonly description: string;
  readonly fix?: string;
  /** The fix for several ExternalSecrets of this group, if `fix` names a path. */
  readonly groupFix?: string | undefined;
  /** When the failure began, by the API server's clock. */
  readonly since?: string;
  readonly noSecret: boolean;
  /** Set if a missing path or key could cause this failure. Only Vault's key names show whether one does. */
  readonly lacksValue?: true;
  /** Set if it fails although its store exists and hasn't failed its validation. Unless Vault is down, the failure then counts as lasting. */
  readonly hasReadyStore?: true;
  /** Set if its status and spec allow that a template or a decoding failed, which another value may fix. */
  readonly mayRejectValue?: true;
}

export interface StoreName {
  readonly kind: 'SecretStore' | 'ClusterSecretStore';
  /**
   * The cluster that a ClusterSecretStore is in. With several clusters, other objects carry their cluster as a
   * namespace prefix (`staging:media`), but a ClusterSecretStore has no namespace. Absent if that cluster's
   * namespaces have no prefix.
   */
  readonly cluster?: ClusterName | undefined;
  /** Absent for a ClusterSecretStore. */
  readonly namespace?: QualifiedNamespace;
  readonly name: string;
}

export interface Store extends StoreName {
  /** The URL at which it reads Vault. */
  readonly server?: string | undefined;
  /** Set if it has `version: v1`. */
  readonly isKvV1?: true;
  readonly ready: ReadyCondition;
  /**
   * Whether a namespace can use this ClusterSecretStore. Absent if all can. 'unknown' means that it depends on the
   * namespace's labels, which the bot can't read.
   */
  readonly allows?: ((namespace: string) => 'yes' | 'no' | 'unknown') | undefined;
}

export interface SyncTarget extends ObjectName {
  /** The generated values that the user agreed to replace. */
  readonly regenerates?: readonly string[] | undefined;
  /**
   * The Vault write that the sync delivers. The bot uses it to ignore entries that pin a version of an unrelated path
   * or key. Without it, any pinned version makes the sync unverifiable.
   */
  readonly write?: VaultWrite | undefined;
}

export interface SyncTicket {
  readonly name: ObjectName;
  readonly uid: string;
  readonly mark: string;
  /** The `syncedResourceVersion` that the object will have once the bot's PATCH has been reconciled. */
  readonly expected: string;
  /**
   * The `syncedResourceVersion` in the response to the bot's PATCH. Any other value comes from a sync that started
   * after the PATCH.
   */
  readonly before: string;
  /**
   * Set if the sync may read an older value than the one just written, for example from a standby node.
   */
  readonly doubt?: SyncDoubt | undefined;
  readonly write?: VaultWrite | undefined;
}

export type SyncOutcome =
  | { readonly state: 'live' }
  | { readonly state: 'unverifiable'; readonly reason: Reason }
  | { readonly state: 'failed'; readonly reason: Reason }
  | { readonly state: 'late'; readonly reason: Reason }
  | { readonly state: 'gone' };

/** Why the Secret isn't known to have the current value. Undefined if it has. */
export function notLiveReason(outcome: SyncOutcome): Reason | undefined {
  if (outcome.state === 'live') return undefined;
  return outcome.state === 'gone' ? { code: 'external-secret-deleted' } : outcome.reason;
}
