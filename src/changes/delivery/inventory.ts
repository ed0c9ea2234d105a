/** Turns the progress of a delivery into an inventory: the list of objects that hold the value, each with its state. */

import { formatObjectName } from '../../core/names/names.ts';
import { isReconciled } from '../../core/ports/workloads.ts';
import { isPodReason } from '../../core/reasons/pods.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { isWorkloadDoubt } from '../../core/reasons/workloads.ts';
import type { Holder, HolderState, Inventory } from '../verdict/inventory.ts';
import { isSuccess } from '../verdict/verdict.ts';
import { loginHolder } from './logins/holders.ts';
import { isMountOnly } from './other-holders.ts';
import { wasReplaced } from './pods/blame.ts';
import {
  type ConsumerProgress,
  type DatabaseUserProgress,
  type DeliveryState,
  formatWorkload,
  isFailingConsumer,
  isUnfinished,
  type OtherHolder,
  type ReaderProgress,
} from './state.ts';

type ItemProgress = ReaderProgress | ConsumerProgress | DatabaseUserProgress;

type Progress = Pick<DeliveryState, 'readers' | 'databaseUsers' | 'consumers' | 'loginChecks' | 'others'>;

/**
 * Maps an object's progress to its state in the inventory. After a step that failed, timed out or was skipped, the
 * bot doesn't know which value the object has, so the object is unverifiable. The same goes for a step that was still
 * running when its operation ended.
 */
const findings: Readonly<Record<ItemProgress['state'], Pick<Holder, 'state' | 'cause'>>> = {
  live: { state: 'verified' },
  ready: { state: 'verified' },
  set: { state: 'verified' },
  waiting: { state: 'pending' },
  working: { state: 'unverifiable', cause: 'interrupted' },
  unverifiable: { state: 'unverifiable' },
  failed: { state: 'unverifiable', cause: 'failed' },
  late: { state: 'unverifiable', cause: 'timed-out' },
  gone: { state: 'unverifiable', cause: 'gone' },
  skipped: { state: 'unverifiable', cause: 'skipped' },
};

/** What shows that Vault has the value: a KV version that was written or found, or a role's rotation. */
interface SeenInVault {
  readonly rotation?: { readonly state: string };
  readonly write?: { readonly version?: number | undefined };
  readonly version?: number | undefined;
}

export function deliveryInventory(progress: Progress & SeenInVault): Inventory {
  const { readers, databaseUsers, consumers, loginChecks = [], others = [] } = progress;
  const { write, version = write?.version, rotation } = progress;
  const isInVault = version !== undefined || rotation?.state === 'done';
  const unread: Holder = { type: 'unread-value', name: 'Vault', state: 'verified' };
  return [
    ...(readers.length === 0 && isInVault ? [unread] : []),
    ...readers.map(readerHolder),
    ...databaseUsers.map(databaseUserHolder),
    ...consumers.map(consumerHolder),
    ...loginChecks.map(loginHolder),
    ...others.map(otherHolder),
  ];
}

function findingOf(item: ItemProgress): Omit<Holder, 'type' | 'name'> {
  return { namespace: item.namespace, ...findings[item.state], reason: item.reason };
}

export function readerHolder(reader: ReaderProgress): Holder {
  return { type: 'external-secret', name: formatObjectName(reader), ...findingOf(reader) };
}

export function databaseUserHolder(each: DatabaseUserProgress): Holder {
  return { type: 'database-user', name: `${each.server} user ${each.user}`, ...findingOf(each) };
}

export function consumerHolder(consumer: ConsumerProgress): Holder {
  return {
    type: isReconciled(consumer.kind) ? 'other' : 'workload',
    name: formatWorkload(consumer),
    ...findingOf(consumer),
    state: consumerState(consumer),
    ...(consumer.by === 'nobody' && { cause: undefined }),
  };
}

const keepsOldPods: ReadonlySet<Reason['code'] | undefined> = new Set([
  'restart-reverted',
  'restart-denied',
  'pods-refused',
  'old-pod-running',
  'update-paused',
  'deployment-paused',
] as const);

export function consumerState(consumer: ConsumerProgress): HolderState {
  const { by, state } = consumer;
  if (isFailingConsumer(consumer)) return 'failing';
  if (by === 'nobody' && !wasReplaced(consumer)) return stateWithoutRestart(consumer);
  if (state === 'ready') return hasNoPods(consumer) ? 'no-restart-needed' : 'verified';
  const code = isUnfinished(consumer) ? undefined : consumer.reason?.code;
  return keepsOldPods.has(code) ? 'stale' : findings[state].state;
}

function stateWithoutRestart({ outdated, reason }: ConsumerProgress): HolderState {
  if (outdated !== true) return 'no-restart-needed';
  return isWorkloadDoubt(reason) ? 'unverifiable' : 'stale';
}

/** Whether a restart failed or timed out, and the pods don't show why. */
export function isUnready({ state, reason }: ConsumerProgress): boolean {
  return (state === 'failed' || state === 'late') && !isPodReason(reason) && !keepsOldPods.has(reason?.code);
}

/** A finished rollout without a reason had no pods to describe. */
function hasNoPods({ kind, reason }: ConsumerProgress): boolean {
  return reason === undefined ? !isReconciled(kind) : reason.code === 'rolled-out' && reason.replicas === 0;
}

function otherState(other: OtherHolder): HolderState {
  if (other.state !== 'unaffected') return other.state;
  if (other.syncedBy !== undefined) return 'no-workload';
  return isMountOnly(other) ? 'no-restart-needed' : 'unaffected';
}

export function otherHolder(other: OtherHolder): Holder {
  const { kind, namespace, name } = other;
  const state = otherState(other);
  const label = namespace === undefined ? name : `${namespace}/${name}`;
  return { type: 'other', name: `${kind} ${label}`.trim(), namespace, state, reason: other.reason };
}

/**
 * Whether the new value has reached everything that holds it. Always false if no ExternalSecret reads the value,
 * because nothing has then used it.
 */
export function isVerifiedEverywhere(progress: Progress): boolean {
  return progress.readers.length > 0 && isSuccess(deliveryInventory(progress));
}

/** Returns the time from the write until everything was verified, or undefined if something wasn't. */
export function timeToVerifyMs(progress: Progress): number | undefined {
  if (!isVerifiedEverywhere(progress)) return undefined;
  const longest = (all: readonly { readonly tookMs?: number | undefined }[]): number =>
    Math.max(0, ...all.map(({ tookMs = 0 }) => tookMs));
  // The phases run in sequence: restarts start only after every ExternalSecret has synced.
  return longest(progress.readers) + longest(progress.databaseUsers) + longest(progress.consumers);
}
