/** The port for the operator that syncs Vault paths into Kubernetes Secrets. */

import type { Call } from '../core/call.ts';
import type { Namespace, ObjectName, PropertyName, ResourceName, VaultPath } from '../core/names.ts';
import type { DynamicRole, StaticRole } from './vault.ts';

/** The operator that copies values from Vault into Secrets. The bot never reads a Secret itself. */
export interface SecretSync {
  /** Every ExternalSecret that reads the bot's mount, from the cache: the same array until one changes. */
  externalSecrets(): readonly SyncedSecret[];
  /** One of them, from the cache. */
  externalSecret(name: ObjectName): SyncedSecret | undefined;
  /** Every ExternalSecret of a namespace with the Secret that it makes, for any store; from the cache. */
  secretOwners(namespace: Namespace): readonly SecretOwner[];
  /** Who reads a path here through External Secrets (data, dataFrom.extract, dataFrom.find), sorted. */
  readersOf(path: VaultPath): readonly SyncedSecret[];
  /** Who reads the password of a role of Vault's database engine. */
  readersOfRole(role: StaticRole): readonly SyncedSecret[];
  /**
   * Proof that people have approved what an ExternalSecret reads: the namespaces of the GitRepositories
   * through which Flux applies it from the configured repository. Empty if Flux doesn't, or if somebody has
   * changed it in the cluster.
   */
  sourceNamespaces(secret: ObjectName): readonly Namespace[];
  /**
   * Every ExternalSecret whose reference could mean this path, whatever its store: the store may be the same
   * Vault under another address, or missing. Finds more than readersOf, so check it before anything is
   * deleted. With `other-stores`, only references through a store that isn't known to be the bot's Vault count.
   */
  possibleReadersOf(path: VaultPath, through?: 'other-stores'): readonly ObjectName[];
  /** The stores that point at the bot's Vault mount. */
  stores(): readonly Store[];

  /**
   * Every ExternalSecret that fails or whose Secret is missing, with the reason: those that read the bot's
   * mount, and those whose store does not exist. Safe to repeat. Throws cache-not-ready,
   * kubernetes-unreachable.
   */
  failures(call: Call): Promise<readonly SyncFailure[]>;

  /**
   * Annotates an ExternalSecret with `force-sync: <mark>`. Safe to repeat with the same mark.
   * Throws would-regenerate if the sync would lose a generated value that isn't named in `regenerates`. Also throws
   * policy-not-enforced, kubernetes-missing, kubernetes-denied.
   */
  forceSync(target: SyncTarget, mark: string, call: Call): Promise<SyncTicket>;
  /**
   * Waits until the status answers the ticket, or until the call's signal ends the wait (state 'late').
   */
  awaitSync(ticket: SyncTicket, call: Call): Promise<SyncOutcome>;

  /**
   * Has External Secrets validate a store again now, by an annotation of the bot's own; by itself it retries
   * a failed one every five minutes. Safe to repeat: with the same mark it does nothing.
   * Throws policy-not-enforced, kubernetes-missing, kubernetes-denied.
   */
  revalidateStore(store: StoreName, mark: string, call: Call): Promise<void>;
}

export interface SyncedSecret extends ObjectName {
  readonly uid: string;
  readonly store: { readonly kind: 'SecretStore' | 'ClusterSecretStore'; readonly name: string };
  /** What it reads from the bot's mount. */
  readonly reads: readonly SecretRead[];
  /** Whose passwords it reads; absent if there are none. */
  readonly staticRoles?: readonly StaticRole[];
  /** For whom each of its reads makes another user, by a generator; absent if there are none. */
  readonly dynamicRoles?: readonly DynamicRole[];
  /** The values that every sync replaces. Absent if there are none, or if it has never synced. */
  readonly generated?: readonly GeneratedValue[];
  /** The names that its template passes through `b64dec`; `anyName` if the bot can't tell which. */
  readonly decodedInTemplate?: readonly string[];
  /** The values that its template puts into the Secret under another key. */
  readonly renamedInTemplate?: readonly { readonly from: string; readonly to: string }[];
  /** It applies a decoding strategy to the password of a static role. */
  readonly decodesPassword?: true;
  /** Absent if it has no two logins that take turns. */
  readonly dualLogin?: DualLogin;
  readonly targetSecret: ResourceName;
  /**
   * Its template, if that selects what goes into the Secret; without one, everything that is read may.
   * `settled`: External Secrets has built the Secret from the current spec.
   */
  readonly template?: { readonly takes: readonly string[]; readonly settled: boolean };
  /** Its Secret has just what it reads, each by its own key: no template makes others of it. */
  readonly isPlain?: true;
  readonly refreshPolicy: 'Periodic' | 'OnChange' | 'CreatedOnce';
  /** As written: `1h`, `0`. */
  readonly refreshInterval: string;
  readonly ready: ReadyCondition;
  readonly refreshTime?: string;
  readonly syncedResourceVersion?: string;
  /** The ClusterExternalSecret that owns it and overwrites its annotations: annotate that one instead. */
  readonly owner?: ResourceName;
  /** Why it can't be synced on request (CreatedOnce, Periodic with interval 0, owned); absent if it can. */
  readonly unsyncable?: string;
  /** Why its Secret never gets a new value, and what to change in Git; absent if it does. */
  readonly final?: UpdateBlocker;
  /** Why Ready=True does not prove that the new value is in the Secret; empty if it does. */
  readonly unprovable: readonly string[];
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

/** `generator Password/database, template function uuidv4` */
export function describeGenerated(values: readonly GeneratedValue[]): string {
  const labels = values.slice(0, 5).map(({ by, name }) => {
    if (by === 'hidden-template') return 'possibly: Chatelaine can’t read its templateFrom';
    return by === 'template' ? `template function \`${name}\`` : `generator \`${name}\``;
  });
  return [...labels, ...(values.length > labels.length ? ['and others'] : [])].join(', ');
}

/** Stands for every name in `decodedInTemplate`. */
export const anyName = '*';

/** A `decodingStrategy` other than None. */
export type Decoding = 'Auto' | 'Base64' | 'Base64URL' | 'unknown';

/** The key of a path's custom_metadata that says which of two logins is in use. */
export const activeLogin = 'active';

/** Two users of one database, of which the Secret has one at a time: the other can get a new password before it is needed. */
export interface DualLogin {
  /** Whose custom_metadata says in `active` which one is in use. */
  readonly path: VaultPath;
  /** None if the template doesn't choose between the two as it should. */
  readonly logins: readonly [] | readonly [DualLoginSide, DualLoginSide];
}

export interface DualLoginSide {
  /** What `active` says while it is in use. */
  readonly key: string;
  readonly role: StaticRole;
  /** What the Secret then has besides the password; absent if it takes the username from Vault, too. */
  readonly text?: string;
}

export interface SecretOwner extends ObjectName {
  /** Absent if it creates none, but merges into an existing one. */
  readonly secret?: ResourceName;
}

export interface UpdateBlocker {
  /** `its refreshPolicy is CreatedOnce` */
  readonly why: string;
  /** `set spec.refreshPolicy to Periodic` */
  readonly fix: string;
}

export interface SecretRead {
  readonly path: VaultPath;
  readonly how: 'data' | 'extract' | 'find';
  /** data only: the property, absent when the whole secret is read. */
  readonly property?: PropertyName;
  /** data only: the key in the Kubernetes Secret. */
  readonly secretKey?: string;
  /** A pinned version: it ignores new ones. */
  readonly version?: string;
  readonly decoding?: Decoding;
  /** The `property` of an extract, or of a data read if it is an expression instead of a plain name. */
  readonly selector?: string;
}

/** The names under which an extract may deliver a Vault key: its own, or that of the object that contains it. */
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

/** An ExternalSecret that fails, or is Ready without a Secret. */
export interface SyncFailure extends ObjectName {
  /** Shared by all that fail for the same reason. */
  readonly group: string;
  /** Whether Vault or the connection to it is the cause, so that a seal explains it. */
  readonly bySeal: boolean;
  /** The reason in our own words, never with a value in it. */
  readonly says: string;
  readonly fix?: string;
  /** Since when, by the API server's clock. */
  readonly since?: string;
  readonly noSecret: boolean;
  /** Vault lacks something that it reads. */
  readonly lacksValue?: true;
}

export interface StoreName {
  readonly kind: 'SecretStore' | 'ClusterSecretStore';
  /** None for a ClusterSecretStore. */
  readonly namespace?: Namespace;
  readonly name: string;
}

export interface Store extends StoreName {
  readonly ready: ReadyCondition;
}

export interface SyncTarget extends ObjectName {
  /** The generated values that the user agreed to replace. */
  readonly regenerates?: readonly string[] | undefined;
}

export interface SyncTicket {
  readonly name: ObjectName;
  readonly uid: string;
  readonly mark: string;
  /** The status value that the object will have once our PATCH was reconciled. */
  readonly expected: string;
  /** The status value in the PATCH's response: any other is newer. */
  readonly before: string;
}

export type SyncOutcome =
  | { readonly state: 'live' }
  | { readonly state: 'unprovable'; readonly why: string }
  | { readonly state: 'failed'; readonly reason: string; readonly message: string; readonly fix?: string }
  | { readonly state: 'late'; readonly reason: string; readonly message: string }
  | { readonly state: 'gone' };

/** Undefined if the ExternalSecret has the current value. */
export function notLiveReason(outcome: SyncOutcome): string | undefined {
  switch (outcome.state) {
    case 'live':
      return undefined;
    case 'unprovable':
      return outcome.why;
    case 'gone':
      return 'it was deleted meanwhile';
    case 'late':
      return outcome.message;
    case 'failed': {
      return `${outcome.message}${outcome.fix === undefined ? '' : `. ${outcome.fix}`}`;
    }
  }
}
