/** Works out whether a workload already has the newest value. */

import type { PropertyName } from '../core/names.ts';
import { VaultPath } from '../core/names.ts';
import { lastSyncedBy, maxRefreshDelayMs } from '../delivery/refresh-delay.ts';
import type { RestartRules } from '../delivery/restart-decision.ts';
import { keepsPreviousValue } from '../delivery/restart-decision.ts';
import type { Consumer } from '../permissions/visible-secrets.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
import type { SecretMetadata, StaticRole } from '../ports/vault.ts';
import { credentialsPath } from '../ports/vault.ts';
import { isReconciled, reconcilerOf } from '../ports/workloads.ts';
import type { ActiveLogin } from './active-login.ts';
import { isActiveLoginVerified } from './active-login.ts';
import { findUnverifiedWrites } from './unverified-writes.ts';
import { readSeenSecrets, readVerifiedVersion, readVersionRecords } from './version-metadata.ts';

/** The newest value of a KV path or a database role, with what is known about its delivery. */
export interface NewestValue extends Pick<RestartRules, 'isOtherLogin'> {
  isReadBy(reader: SyncedSecret): boolean;
  /** ISO 8601; empty if unknown. */
  readonly writtenAt: string;
  /** Whether the value was already in the Kubernetes Secrets at `writtenAt`. */
  readonly isInSecret?: true;
  /**
   * Whether one of the bot's operations wrote the value. If so, a workload that the bot must restart is assumed to
   * lack the value unless it has that operation's restart annotation.
   */
  readonly isWrittenByBot: boolean;
  /** The restart annotation of a workload that was restarted for this value. */
  readonly mark?: string | undefined;
  /** Whether the path has never had another version. */
  readonly isOnlyVersion?: boolean;
  /** Whether the value was verified in every workload. */
  readonly isProven: boolean;
  /** Set if the value was verified in only some clusters. Tells whether a namespace is in one of them. */
  readonly isProvenIn?: ((namespace: string) => boolean) | undefined;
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
  /** The keys that the bot has written since an earlier version, without verifying them. Absent if unknown. */
  readonly unverified?: { readonly base: NewestVersion; readonly keys: readonly PropertyName[] };
}

export function newestVersion(path: VaultPath, metadata: SecretMetadata): NewestVersion {
  const newest = describeVersion(path, metadata);
  const writes = findUnverifiedWrites(metadata);
  if (writes === undefined) return newest;
  const base = describeVersion(path, { ...metadata, currentVersion: writes.baseVersion });
  return { ...newest, unverified: { base, keys: writes.keys } };
}

function describeVersion(
  path: VaultPath,
  { currentVersion: version, updatedTime, versions, custom, partlyVerified }: SecretMetadata,
): NewestVersion {
  const record = readVersionRecords(custom).find((each) => each.version === version);
  return {
    isReadBy: ({ reads }) => reads.some((each) => each.path === path || path.startsWith(`${each.path}/`)),
    path,
    version,
    writtenAt: versions.find((each) => each.version === version)?.createdTime ?? updatedTime,
    isWrittenByBot: record !== undefined,
    isOnlyVersion: version === 1,
    mark: record?.operation,
    isProven: readVerifiedVersion(custom) === version,
    isProvenIn: partlyVerified?.version === version ? partlyVerified.covers : undefined,
    seenBefore: record === undefined ? new Map() : readSeenSecrets(custom, version),
  };
}

/**
 * Describes the current password of a static role. Vault also rotates it automatically, and doesn't record who
 * requested a rotation. `lastRotation` is undefined if the time is unknown. For a dual login, `login` tells since
 * when the apps have used this role.
 */
export function newestPassword(
  role: StaticRole,
  lastRotation: string | undefined,
  login?: Pick<ActiveLogin, 'active' | 'record'>,
): NewestValue {
  const path = credentialsPath(role);
  const isReadBy: NewestValue['isReadBy'] = ({ staticRoles = [] }) =>
    staticRoles.some((each) => credentialsPath(each) === path);
  const record = login?.record;
  const base = {
    isReadBy,
    isProven: false,
    isOtherLogin: login !== undefined && !isActiveLoginVerified(login),
  };
  // Someone switched logins manually, at an unknown time.
  if (record?.key !== login?.active.key) return { ...base, writtenAt: '', isWrittenByBot: false };
  if (record === undefined || record.lastRotation !== lastRotation)
    return { ...base, writtenAt: lastRotation ?? '', isWrittenByBot: false, mark: lastRotation };
  const { at: writtenAt, operation: mark, isProven } = record;
  return { ...base, writtenAt, isWrittenByBot: true, mark, isProven };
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

function wasVerified({ namespace }: SyncedSecret, { isProven, isProvenIn }: NewestValue): boolean {
  return isProven || isProvenIn?.(namespace) === true;
}

/**
 * Whether a workload's pods have the newest value. For pods that only read values at startup, the last start time
 * decides.
 */
function hasVersion(consumer: Consumer, newest: NewestValue): 'yes' | 'no' | 'unknown' {
  const { workload } = consumer;
  const { isWrittenByBot, mark } = newest;
  if (wasVerified(consumer.reader, newest) || !keepsPreviousValue(workload, newest)) return 'yes';
  // The bot's restart annotation shows that the workload was restarted for this value, and so after the Secret
  // changed. Any other restart may have come too early.
  if (mark !== undefined && baseRestartMark(workload) === mark) return 'yes';
  if (isWrittenByBot && isRestartedByHand(consumer)) return 'unknown';
  const needsBotRestart = workload.restartedBy.who !== 'reloader' && !isReconciled(workload.kind);
  return isWrittenByBot && needsBotRestart ? 'no' : hasVersionByStartTime(consumer, newest);
}

/**
 * Whether the workload was created more than one refresh interval after the path's only version was written, by which
 * time the Secret had that value. StatefulSets and DaemonSets don't report when their pods started, so their creation
 * time is the only evidence. It isn't enough if the path has had other versions: a recreated workload can adopt older
 * pods, which may hold an earlier version.
 */
function isCreatedAfterOnlyVersion(
  { workload, reader }: Consumer,
  { isOnlyVersion, writtenAt }: NewestValue,
): boolean {
  const createdAfterMs = Date.parse(workload.createdAt ?? '') - Date.parse(writtenAt);
  return isOnlyVersion === true && createdAfterMs > longestSyncDelayMs(reader, writtenAt, workload.createdAt);
}

/**
 * The workload's restart annotation, without the `~TIME` suffix that is added when it is restarted again with the
 * same value.
 */
export function baseRestartMark({ restartMark }: Consumer['workload']): string | undefined {
  return restartMark?.split('~', 1)[0];
}

/** Whether only a person can restart the workload, as with Dragonfly. Such a restart leaves no annotation. */
export function isRestartedByHand({ workload }: Consumer): boolean {
  return workload.restartedBy.who === 'no' && !isReconciled(workload.kind) && keepsPreviousValue(workload);
}

function hasVersionByStartTime(
  { workload, reader }: Consumer,
  newest: NewestValue,
): 'yes' | 'no' | 'unknown' {
  const { writtenAt, isWrittenByBot, isInSecret } = newest;
  // NaN if the start time is unknown.
  const startedAfterMs = Date.parse(workload.rolledOutAt ?? '') - Date.parse(writtenAt);
  const isLateEnough =
    isCreatedAfterOnlyVersion({ workload, reader }, newest) ||
    startedAfterMs >
      (startImpliesNewValue(workload, newest)
        ? 0
        : longestSyncDelayMs(reader, writtenAt, workload.rolledOutAt));
  // A workload can't have a value that its ExternalSecret hasn't read, however late it started.
  if (isLateEnough) return hasRead(reader, newest) ? 'yes' : 'no';
  if (startedAfterMs > 0) return 'unknown';
  // External Secrets also reports whole seconds, so equal times don't tell which came first.
  const isBefore = isInSecret === true ? startedAfterMs < 0 : startedAfterMs <= 0;
  return isBefore || isWrittenByBot ? 'no' : 'unknown';
}

/**
 * Returns the longest time that the value may have taken to get from Vault to the Secret, which is normally the
 * refresh interval. If the ExternalSecret only became Ready after the pods started, it is infinite, because the
 * ExternalSecret may have been failing ever since the write. Without regular refreshes, it is the time from the write
 * to the last sync.
 */
function longestSyncDelayMs(reader: SyncedSecret, writtenAt: string, startedAt = ''): number {
  const { ready } = reader;
  if (ready.status === 'True' && Date.parse(ready.since ?? '') > Date.parse(startedAt))
    return Number.POSITIVE_INFINITY;
  const delayMs = maxRefreshDelayMs(reader);
  return Number.isFinite(delayMs) ? delayMs : Math.max(0, lastSyncedBy(reader) - Date.parse(writtenAt));
}

/**
 * Whether a start after the write implies that the pods have the value. Reloader restarts a workload as soon as the
 * Secret changes, and Flux upgrades a release only when its values have changed. Any other restart may have happened
 * before the value reached the Secret.
 */
function startImpliesNewValue(
  { kind, restartedBy }: Consumer['workload'],
  { isWrittenByBot, isInSecret }: NewestValue,
): boolean {
  return (
    restartedBy.who === 'reloader' ||
    isInSecret === true ||
    (reconcilerOf(kind)?.updates === 'on-change' && isWrittenByBot)
  );
}

/** Whether a workload's pods lack the newest version: certainly (`no`) or possibly (`unknown`). */
export function isBehind(consumer: Consumer, newest: NewestValue, answer: 'no' | 'unknown'): boolean {
  return newest.isReadBy(consumer.reader) && hasUsedKeys(consumer, newest) === answer;
}

/**
 * Whether Reloader may have restarted the workload for this value, although its rollout seems to be older. Kubernetes
 * reports whole seconds, so a rollout that ends in the second of the write appears to precede it.
 */
export function mayHaveReloaded({ workload, reader }: Consumer, newest: NewestValue): boolean {
  const startedAfterMs = Date.parse(workload.rolledOutAt ?? '') - Date.parse(newest.writtenAt);
  return workload.restartedBy.who === 'reloader' && startedAfterMs > -1_000 && hasRead(reader, newest);
}

/** Whether a workload's pods have the newest value of every key that they use. */
function hasUsedKeys(consumer: Consumer, newest: NewestValue): 'yes' | 'no' | 'unknown' {
  const whole = hasVersion(consumer, newest);
  if (whole === 'yes' || newest.partial === undefined) return whole;
  const affected = newest.partial.affectedUses(consumer);
  if (affected !== undefined && hasVersion(affected, newest) !== 'yes') return whole;
  return hasVersion(consumer, newest.partial.base);
}

/** Whether an ExternalSecret has read the newest value since it was written. Compares whole seconds. */
export function hasRead(reader: SyncedSecret, newest: NewestValue): boolean {
  if (wasVerified(reader, newest) || newest.writtenAt === '' || !newest.isReadBy(reader)) return true;
  if (newest.partial?.changes(reader) === false) return hasRead(reader, newest.partial.base);
  const read = Date.parse(reader.refreshTime ?? '');
  return read >= Math.floor(Date.parse(newest.writtenAt) / 1000) * 1000;
}
