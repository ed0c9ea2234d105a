/** The conditions for an automatic rollback, and the reasons for going without one. */

import { z } from 'zod';
import { type ConsumerProgress, isFailingConsumer } from '../../changes/delivery/state.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { KeyPath, SecretMetadata } from '../../core/ports/vault.ts';
import { excuseOf, isInLaterPod, newImageOf } from '../../core/reasons/pods.ts';
import { findHazards } from '../../keys/state/restore.ts';

/** Each reason completes "Chatelaine didn't roll back automatically, because …". */
const obstacles = {
  flag: 'you specified --no-rollback',
  setting: 'rollback.automatic is switched off in its configuration',
  'no-worker': 'the worker isn’t enabled for this Vault',
  'no-issuer': 'the credential’s issuer is no longer configured, and may not accept the old value',
  'worker-only': 'the worker only gives this login a password that it has just generated',
  entered: 'it didn’t generate this value, so another system may already depend on it',
  'old-not-accepted': 'the server didn’t accept the old value either',
  'writer-unknown': 'it can’t confirm that it wrote the new version',
  'password-replaced': 'Vault has replaced the password in the database, and doesn’t keep the old one',
  'database-login': 'it only does so for KV values',
  leaked: 'the old value was reported as leaked',
  revoked: 'the old value was reported as revoked',
  expired: 'the old value has expired',
  'not-healthy-before': 'the workload isn’t known to have been healthy before the change',
  'other-cause': 'nothing shows that the new value caused the failure',
  'later-pod':
    'only a pod that was created after the check fails, so the cause may be an eviction or its new node',
  'no-old-value': 'there is no earlier value',
  superseded: 'a newer version has been written since, and an undo would revert that too',
  'other-changes':
    'the app may never have run on the previous version, and going further back would revert other changes too',
  'old-version-gone': 'the old version has been deleted or has expired',
  'too-late':
    'no bot pod was running for a long time after the failure, and someone may have fixed the app since',
} as const;

export const Obstacle = z.enum(Object.keys(obstacles) as (keyof typeof obstacles)[]);

export type Obstacle = z.infer<typeof Obstacle>;

export function describeObstacle(obstacle: Obstacle): string {
  return obstacles[obstacle];
}

/** Whether the workload was healthy before the change, and is failing now for no other known reason. */
export function isBrokenByChange(consumer: ConsumerProgress): boolean {
  if (!isFailingConsumer(consumer) || excuseOf(consumer.reason) !== undefined) return false;
  // After a drain, an app may crash until its database has moved too.
  if (isInLaterPod(consumer.reason)) return false;
  return consumer.reason.before === 'healthy' || consumer.reason.before === 'restarted';
}

/** Returns why none of the failing workloads justifies a rollback, or undefined if one does. */
export function findObstacleInPods(consumers: readonly ConsumerProgress[]): Obstacle | undefined {
  // The clients of a server fail with it.
  if (consumers.some(({ isServer, reason }) => isServer && newImageOf(reason) !== undefined))
    return 'other-cause';
  if (consumers.some(isBrokenByChange)) return undefined;
  if (consumers.some(({ reason }) => isInLaterPod(reason))) return 'later-pod';
  const isExcused = consumers.filter(isFailingConsumer).some(({ reason }) => excuseOf(reason) !== undefined);
  return isExcused ? 'other-cause' : 'not-healthy-before';
}

/** Checks the conditions that Vault's metadata decides. `version` broke the app, and `restores` would replace it. */
export function findObstacleInVault(
  metadata: SecretMetadata,
  { version, keys }: { readonly version: number; readonly keys: readonly KeyName[] },
  restores: number,
  now: number,
): Obstacle | undefined {
  const { currentVersion, versions } = metadata;
  if (currentVersion !== version) return 'superseded';
  const { isLeaked, dead } = findHazards(metadata, restores, now, keys);
  if (isLeaked) return 'leaked';
  if (dead[0] !== undefined) return dead[0].cause;
  const isKept = versions.some((each) => each.version === restores && each.state === 'live');
  return isKept ? undefined : 'old-version-gone';
}

/** A rollback would remove a key that got its first value, and its ExternalSecret would then stop syncing. */
export function findMissingValue(old: readonly KeyPath[], keys: readonly KeyName[]): Obstacle | undefined {
  return keys.every((key) => old.some((path) => path.join('.') === key)) ? undefined : 'no-old-value';
}
