/** Reads and writes the running rotations in a batch's state. */

import type { SingleDeliveryState } from '../../../changes/delivery/deliveries.ts';
import type { Budgets } from '../../../changes/delivery/pods/budgets.ts';
import type { CredentialRotationState } from '../issuer/state.ts';
import { type BatchKind, batchKinds } from '../kinds/kinds.ts';
import type { BatchState, ItemRotation, StoredRotation } from './state.ts';

/** A rotation that was planned for an item of a batch. */
export interface PlannedRotation {
  readonly kind: BatchKind;
  readonly state: SingleDeliveryState;
  /** The PodDisruptionBudgets of its workloads. Only known while a wave is chosen. */
  readonly budgets?: readonly Budgets[];
}

export interface IndexedItem {
  readonly item: ItemRotation;
  /** The item's position in the batch. */
  readonly index: number;
}

export interface RunningRotation extends PlannedRotation, IndexedItem {}

type Current = Pick<BatchState, 'current'>;

/** Returns the rotations that are running, or at which the batch has stopped. */
export function runningRotations({ current, rotations }: BatchState): readonly RunningRotation[] {
  if (current === undefined) return [];
  const wave = Array.isArray(current) ? current : [{ index: firstWaiting(rotations), rotation: current }];
  return wave.map(({ index, rotation: { kind: name, ...state } }) => {
    const kind = batchKinds.find(({ operation }) => operation.kind === name);
    const item = rotations[index];
    if (kind === undefined || item === undefined) throw new Error('the rotation belongs to no item');
    return { index, item, kind, state };
  });
}

/** Returns the change that stores a batch's items, and the rotations that are running for them. */
export function withRunning(
  rotations: BatchState['rotations'],
  running: readonly RunningRotation[],
): Pick<BatchState, 'rotations' | 'current'> {
  const wave = running.map(({ index, kind, state }) => ({
    index,
    rotation: { ...state, kind: kind.operation.kind },
  }));
  const isWave = wave.some(({ index }) => index !== firstWaiting(rotations));
  return { rotations, current: isWave ? wave : wave[0]?.rotation };
}

function firstWaiting(rotations: readonly ItemRotation[]): number {
  return rotations.findIndex(({ state }) => state === 'waiting');
}

const states = new WeakMap<StoredRotation, object>();

/** Returns the state of one running rotation, as the same object until it changes. */
export function readRunningState({ current }: Current, index: number): unknown {
  const stored = Array.isArray(current) ? current.find((each) => each.index === index)?.rotation : current;
  if (stored === undefined) return {};
  const { kind: _kind, ...state } = stored;
  if (!states.has(stored)) states.set(stored, state);
  return states.get(stored);
}

export function replaceRunningState(
  { current }: Current,
  index: number,
  state: SingleDeliveryState,
): Current {
  const replace = ({ kind }: StoredRotation): StoredRotation => ({ ...state, kind });
  if (current === undefined) throw new Error('no rotation is running');
  if (!Array.isArray(current)) return { current: replace(current) };
  return {
    current: current.map((each) =>
      each.index === index ? { index, rotation: replace(each.rotation) } : each,
    ),
  };
}

/** Returns the rotation's state if it writes a KV version. */
export function kvStateOf({ kind, state }: PlannedRotation): CredentialRotationState | undefined {
  return kind.kvState?.(state);
}
