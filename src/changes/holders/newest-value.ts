/** Describes the newest value of a KV path or a database role, and when it reached a Secret. */

import { type KeyName, VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import {
  credentialsPath,
  type SecretMetadata,
  type StaticRole,
  type StaticRoleStatus,
  writtenTime,
} from '../../core/ports/vault.ts';
import type { Consumer } from '../../engine/permissions/visible-secrets.ts';
import { readAddedKeys } from '../../keys/metadata/added-keys.ts';
import { hadStaleRead, readChanges, type VersionChange } from '../../keys/metadata/changes.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import { readSeenSecrets } from '../../keys/metadata/seen-secrets.ts';
import { findPendingKeys, findUnverifiedWrites } from '../../keys/metadata/unverified-writes.ts';
import { readVerifiedVersion, readVersionRecords } from '../../keys/metadata/versions.ts';
import { lastSyncedBy, maxRefreshDelayMs, roundingMs } from '../delivery/plan/refresh-delay.ts';
import type { RestartRules } from '../delivery/plan/restart-decision.ts';
import { type ActiveUser, isActiveUserVerified } from './active-user.ts';

/** The newest value of a KV path or a database role, with what is known about its delivery. */
export interface NewestValue extends Pick<RestartRules, 'isOtherLogin'> {
  isReadBy(reader: SyncedSecret): boolean;
  /** ISO 8601; empty if unknown. */
  readonly writtenAt: string;
  /** Whether the value was already in the Kubernetes Secrets at `writtenAt`. */
  readonly isInSecret?: true;
  /** Whether one of the bot's operations wrote the value. */
  readonly isWrittenByBot: boolean;
  /** The restart annotation of a workload that was restarted for this value. */
  readonly mark?: string | undefined;
  /** Set if a sync may have read an older value from a standby, so that neither it nor a restart shows anything. */
  readonly hadStaleRead?: true;
  /** Whether the path has never had another version. */
  readonly isOnlyVersion?: boolean;
  /** Whether the value was verified in every workload. */
  readonly isProven: boolean;
  /** Set if the value was verified in only some clusters. Tells whether a namespace is in one of them. */
  readonly isProvenIn?: ((namespace: string) => boolean) | undefined;
  /** Whether the value is in a file that the workload isn't known to reread, so that its verification may rest on trust. */
  readonly isInUnreadFile?: ((consumer: Consumer) => boolean) | undefined;
  /** Set if only some keys are known to have changed. Absent if any key may have changed. */
  readonly partial?: PartialChange | undefined;
}

/** A change to only some keys. Anything that doesn't use them only needs the earlier version. */
export interface PartialChange {
  /** The version before the change. */
  readonly base: NewestValue;
  /** Whether the ExternalSecret's Secret may change. */
  changes(reader: SyncedSecret): boolean;
  /** Returns the workload with only the uses that read a changed key, or undefined if it has none. */
  affectedUses(consumer: Consumer): Consumer | undefined;
}

export interface NewestVersion extends NewestValue {
  readonly path: VaultPath;
  readonly version: number;
  /** For each database user, the version that its Secret had before this KV version was written. */
  readonly seenBefore: ReadonlyMap<string, string>;
  /** The keys whose last write by the bot hasn't reached all their holders. Others may have changed too. */
  readonly pendingKeys?: readonly KeyName[];
  /** Absent if the bot didn't write the version. */
  readonly change?: VersionChange | undefined;
  /** The keys that the bot has written since an earlier version, without verifying them. Absent if unknown. */
  readonly unverified?: { readonly base: NewestVersion; readonly keys: readonly KeyName[] };
}

type VersionMetadata = Dated & Partial<Pick<SecretMetadata, 'updatedTime' | 'partlyVerified'>>;

export function newestVersion(path: VaultPath, metadata: VersionMetadata): NewestVersion {
  const newest = { ...describeVersion(path, metadata), pendingKeys: findPendingKeys(metadata) };
  const writes = findUnverifiedWrites(metadata);
  if (writes === undefined) return newest;
  const base = describeVersion(path, { ...metadata, currentVersion: writes.baseVersion });
  return { ...newest, unverified: { base, keys: writes.keys } };
}

function describeVersion(path: VaultPath, metadata: VersionMetadata): NewestVersion {
  const { currentVersion: version, updatedTime = '', versions, partlyVerified } = metadata;
  const record = readVersionRecords(metadata).find((each) => each.version === version);
  return {
    isReadBy: ({ reads }) => reads.some((each) => each.path === path || path.startsWith(`${each.path}/`)),
    path,
    version,
    writtenAt: writtenTime(versions.find((each) => each.version === version)) ?? updatedTime,
    isWrittenByBot: record !== undefined,
    isOnlyVersion: version === 1,
    // A restart for this version may have come before an added key was in the Secret.
    mark: readAddedKeys(metadata).length === 0 ? record?.operation : undefined,
    ...(hadStaleRead(metadata, version) && { hadStaleRead: true }),
    isProven: readVerifiedVersion(metadata) === version,
    isProvenIn: partlyVerified?.version === version ? partlyVerified.covers : undefined,
    change: readChanges(metadata).get(version),
    seenBefore: readSeenSecrets(metadata),
  };
}

/**
 * Describes the current password of a static role. Vault also rotates it automatically, and doesn't record who
 * requested a rotation. `status` is undefined if it couldn't be read. For a user pair, `login` tells since
 * when the apps have used this role.
 */
export function newestPassword(
  role: StaticRole,
  status: Pick<StaticRoleStatus, 'lastRotation' | 'clockLagMs'> | undefined,
  login?: Pick<ActiveUser, 'active' | 'record'>,
): NewestValue {
  const path = credentialsPath(role);
  const isReadBy: NewestValue['isReadBy'] = ({ staticRoles = [] }) =>
    staticRoles.some((each) => credentialsPath(each) === path);
  const record = login?.record;
  const base = {
    isReadBy,
    isProven: false,
    isOtherLogin: login !== undefined && !isActiveUserVerified(login),
  };
  // Someone switched logins manually, at an unknown time.
  if (record?.key !== login?.active.key) return { ...base, writtenAt: '', isWrittenByBot: false };
  if (record === undefined || record.lastRotation !== status?.lastRotation)
    return { ...base, writtenAt: rotationTime(status), isWrittenByBot: false, mark: status?.lastRotation };
  const { at: writtenAt, operation: mark, isProven } = record;
  return { ...base, writtenAt, isWrittenByBot: true, mark, isProven };
}

function rotationTime(status: Parameters<typeof newestPassword>[1]): string {
  return writtenTime(status && { createdTime: status.lastRotation, clockLagMs: status.clockLagMs }) ?? '';
}

/** Describes the latest dynamic credentials of an ExternalSecret. Vault creates a new user at each refresh. */
export function newestDynamicCredentials({ namespace, name, refreshTime = '' }: SyncedSecret): NewestValue {
  return {
    isReadBy: (reader) => reader.namespace === namespace && reader.name === name,
    writtenAt: refreshTime,
    isInSecret: true,
    isWrittenByBot: false,
    isProven: false,
  };
}

export function isMarkedVerified(
  { namespace }: SyncedSecret,
  { isProven, isProvenIn }: NewestValue,
): boolean {
  return isProven || isProvenIn?.(namespace) === true;
}

/** A verification doesn't cover an ExternalSecret that came after the write, such as one from a backup. */
export function wasVerified(reader: SyncedSecret, newest: NewestValue): boolean {
  return isMarkedVerified(reader, newest) && !((reader.syncsSince ?? 0) > Date.parse(newest.writtenAt));
}

export function mayHaveReadStale(reader: SyncedSecret, newest: NewestValue): boolean {
  return newest.hadStaleRead === true && newest.isReadBy(reader) && !wasVerified(reader, newest);
}

/** Whether an ExternalSecret has read the newest value since it was written. Compares whole seconds. */
export function hasRead(reader: SyncedSecret, newest: NewestValue): boolean {
  if (wasVerified(reader, newest) || newest.writtenAt === '' || !newest.isReadBy(reader)) return true;
  if (newest.partial?.changes(reader) === false) return hasRead(reader, newest.partial.base);
  const read = Date.parse(reader.refreshTime ?? '');
  return read >= Math.floor(Date.parse(newest.writtenAt) / 1000) * 1000;
}

/** Whether the ExternalSecret's Secret has values, and they are from before this one. */
export function hasOlderValues(reader: SyncedSecret, newest: NewestValue): boolean {
  return (
    Boolean(reader.syncedResourceVersion) && reader.secretHolds !== 'nothing' && !hasRead(reader, newest)
  );
}

/**
 * Returns the time from which the ExternalSecret's Secret has had the value, or infinity if that is unknown. The bot
 * can't read Secrets, so this is the last sync, or an earlier one that must have delivered the value.
 */
export function inSecretSince(reader: SyncedSecret, newest: NewestValue): number {
  const writtenAt = Date.parse(newest.writtenAt);
  if (Number.isNaN(writtenAt) || !hasRead(reader, newest)) return Number.POSITIVE_INFINITY;
  if (newest.isInSecret === true) return writtenAt + roundingMs;
  // An edit may have pointed the ExternalSecret at this path long after the write.
  const changedAt = Math.max(writtenAt, reader.editedAt ?? 0);
  const lastSync = lastSyncedBy(reader) || Number.POSITIVE_INFINITY;
  return Math.min(lastSync, firstSyncAfter(reader, changedAt, newest.isOnlyVersion === true));
}

/** Returns the time by which the first sync after a change had finished. */
function firstSyncAfter(reader: SyncedSecret, changedAt: number, isOnlyVersion: boolean): number {
  const readySince = reader.ready.status === 'True' ? Date.parse(reader.ready.since ?? '') : Number.NaN;
  // A pod that waits for its Secret can start in the second of the first sync, which can't succeed before the path exists.
  // That sync can count as an edit too, because External Secrets normalises the spec when it adds its finalizer.
  if (isOnlyVersion && changedAt < readySince + roundingMs) return readySince;
  // The ExternalSecret may have been failing from the change until it became Ready.
  if (changedAt <= readySince) return readySince + roundingMs;
  const dueAt = changedAt + maxRefreshDelayMs(reader);
  // An ExternalSecret stays Ready while External Secrets is down.
  const late = reader.lateSyncs?.find(({ previous, at }) => previous <= changedAt && changedAt < at);
  return late === undefined ? dueAt : late.at + roundingMs;
}
