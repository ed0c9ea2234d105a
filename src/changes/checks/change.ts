/** The facts about a planned change from which the checks decide whether to refuse it. */

import type { ClusterName, KeyName, VaultPath } from '../../core/names/names.ts';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { KeyTree, SecretMetadata, VersionLimit } from '../../core/ports/vault.ts';
import type { Attendance } from '../../keys/answer/answer.ts';
import type { StoredEntries } from '../../keys/metadata/lists.ts';
import type { RotationLocation } from '../../keys/metadata/locations.ts';
import type { Refusal, WriteAction } from '../../keys/refusals/refusal.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import type { DatabaseUsage } from '../delivery/plan/database-usage.ts';
import type { DeniedRestarts } from '../delivery/plan/denied-restarts.ts';
import type { DeliveryRequest } from '../delivery/plan/plan.ts';
import type { Recipients } from '../delivery/plan/recipients.ts';
import type { DeliveryState } from '../delivery/state.ts';
import type { ActiveUser } from '../holders/active-user.ts';

export type PathMetadata = Pick<
  SecretMetadata,
  'currentVersion' | keyof StoredEntries | 'versions' | 'maxVersions' | 'maxVersionsIs' | 'ownMaxVersions'
>;

/** A new version of a KV path. */
export interface KvWrite {
  readonly type: 'kv';
  readonly action: WriteAction;
  /** Whether the whole path goes back to an earlier version. */
  readonly isRestore: boolean;
  readonly path: VaultPath;
  readonly keys: readonly KeyName[];
  /** The keys that already have a value in Vault. */
  readonly existing: readonly KeyName[];
  readonly tree: KeyTree;
  readonly metadata: PathMetadata;
  readonly limit: VersionLimit;
  readonly databases: DatabaseUsage;
  /** The clusters that may read the keys, but whose databases are missing from `databases`. */
  readonly unchecked: readonly ClusterName[];
  /** The location that the request gives for keys that don't have one yet. */
  readonly location?: RotationLocation | undefined;
  /** Whether the request specifies a format, so that the stored recipe isn't needed. */
  readonly hasFormat?: boolean | undefined;
  /** Set if the request reports a leak, which isn't on record until the plan is confirmed. */
  readonly isLeak?: boolean | undefined;
  /** Default: a command. */
  readonly attendance?: Attendance | undefined;
  /** The entries whose issuers take part in this write. */
  readonly issuers?: readonly IssuerEntry[] | undefined;
}

interface StaticRoleChange {
  readonly type: 'static-role';
  /** Every ExternalSecret that reads the role, even if it currently uses the other role of a user pair. */
  readonly roleReaders: readonly SyncedSecret[];
}

interface UserSwitch {
  readonly type: 'user-pair';
  readonly login: ActiveUser;
  readonly isUndo: boolean;
  /** The usernames of the active and the idle login. */
  readonly activeUser: string;
  readonly idleUser: string;
}

interface NewCredentials {
  readonly type: 'dynamic-role';
  readonly reader: SyncedSecret;
}

/** What would change in Vault. */
export type VaultChange = KvWrite | StaticRoleChange | UserSwitch | NewCredentials;

export interface PlannedChange<Source extends VaultChange = VaultChange> {
  /** The secret's name, such as `media/jellyfin`. */
  readonly target: string;
  readonly source: Source;
  readonly request: DeliveryRequest;
  readonly recipients: Recipients;
  readonly delivery: DeliveryState;
  /** `planChange` looks them up, unless its caller already has. */
  readonly deniedRestarts?: DeniedRestarts;
}

/** Returns the reason to refuse a change, or undefined if this check has none. Changes nothing. */
export type ChangeCheck<Source extends VaultChange = VaultChange> = (
  change: PlannedChange<Source>,
  context: PlanContext,
) => Refusal | undefined | Promise<Refusal | undefined>;
