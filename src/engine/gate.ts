/** Describes an operation's change to the gate. workflows/gate has the guards and their rules. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import { formatObjectName, type KeyName, type ObjectName, type VaultPath } from '../core/names/names.ts';
import type { Effect } from '../core/permit.ts';
import type { WorkloadName } from '../core/ports/workloads.ts';

export type ChangeRoute =
  | 'rotate'
  | 'leak'
  | 'set'
  | 'undo'
  | 'automatic-undo'
  | 'first-values'
  | 'new-key'
  | 'pull-request'
  | 'merge'
  | 'sync'
  | 'revoke'
  | 'soft-delete';

/** A new version of a KV path. */
export interface PlannedWrite {
  readonly path: VaultPath;
  readonly generated: readonly KeyName[];
  readonly entered: readonly KeyName[];
  /**
   * replace: the plan found every key, and check-and-set keeps it so. restore: the whole path goes back. create: some
   * keys may be new. add: they are new, and no plan has checked what the write would push out.
   */
  readonly how: 'replace' | 'restore' | 'create' | 'add';
  readonly isDone: boolean;
  /** The version that it made, if that is certain. */
  readonly version?: number | undefined;
  /** Set for a restore that hasn't begun, and whose plan found no leaked value. `changed` is absent if any key may change. */
  readonly cleanRestore?: { readonly version: number; readonly changed: readonly KeyName[] | undefined };
  /** Set until the bot has written on top of version `before`, so that the limit on versions is read again. */
  readonly limitCheck?: { readonly before: number; readonly restores: number | undefined };
  /** Set if an `entered` key gets a random value for now. */
  readonly hasPlaceholder?: boolean;
  /** The keys that the requester has called encryption keys. */
  readonly encryptionKeys?: readonly KeyName[];
  /** The Secrets from which a person copies the values. They may have more keys than `entered` names. */
  readonly copies?: readonly string[];
  /** A Secret that will get the values, although its ExternalSecret may not exist yet. */
  readonly newSecret?: ObjectName | undefined;
}

/** A workload whose state before the change isn't recorded. */
export interface MissingBaseline {
  readonly workload: WorkloadName;
  /** The read that is still to come, or `unanswered` if the bot has tried one in vain. */
  readonly read: 'pods' | 'watchRollout' | 'unanswered';
}

/** A Secret that changes once a pull request is merged, or once Vault has the keys that Git already names. */
export interface MergedSecret extends ObjectName {
  /** The keys whose values are replaced. Absent if keys are only added or removed. */
  readonly keys?: readonly string[];
  /** Set if the bot restarts its workloads. Otherwise only Reloader does. */
  readonly isDelivered?: boolean;
}

/** The effects of an operation. It lists only the syncs and restarts that are still to come. */
export interface GatedChange {
  /** Selects the exceptions. No guard sees it. */
  readonly route: ChangeRoute;
  readonly target: string;
  readonly writes: readonly PlannedWrite[];
  readonly syncs: readonly ObjectName[];
  readonly restarts: readonly WorkloadName[];
  /** Any other effect that is still to come. Only the guards for a whole Vault apply to these. */
  readonly more?: readonly Effect[];
  /** These need no permit, because the deployer changes them. The plan is the last chance to ask about them. */
  readonly merged?: readonly MergedSecret[];
  readonly withoutBaseline?: readonly MissingBaseline[];
  /** Whether it replaces a value, a password or a login that exists. */
  readonly overwrites?: boolean;
  /** Whether Vault already has a new value or password from it. */
  readonly hasWritten: boolean;
}

/** For an operation that only changes something through its children, each of which passes the gate itself. */
export function noEffects(route: ChangeRoute, target: string): GatedChange {
  return { route, target, writes: [], syncs: [], restarts: [], hasWritten: false };
}

/** Deleting some of a path's versions, or showing a command that does. */
export function deletionOf(path: VaultPath): GatedChange {
  return { ...noEffects('soft-delete', path), more: [`delete ${path}`] };
}

export function syncEffect(reader: ObjectName): Effect {
  return `sync ${formatObjectName(reader)}`;
}

export function restartEffect(workload: WorkloadName): Effect {
  return `restart ${workload.kind} ${formatObjectName(workload)}`;
}

/** Lists the effects that are still to come. */
export function effectsOf({ writes, syncs, restarts, more = [] }: GatedChange): readonly Effect[] {
  return [
    ...writes.filter(({ isDone }) => !isDone).map(({ path }): Effect => `write ${path}`),
    ...syncs.map(syncEffect),
    ...restarts.map(restartEffect),
    ...more,
  ];
}

/** The IDs of the findings that the requester has answered, or was warned of. */
export const ConfirmedFindings = z.array(z.string().max(12)).readonly();

export type ConfirmedFindings = z.infer<typeof ConfirmedFindings>;

/** It covers what was found, so an answer is no use for another finding of the same kind. */
export function findingId(code: string, subject: string): string {
  return createHash('sha256').update(`${code} ${subject}`).digest('base64url').slice(0, 12);
}
