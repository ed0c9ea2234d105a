/** Works out how far the unfinished rotation of a batch got. */

import { z } from 'zod';
import { commandExample } from '../core/message.ts';
import { describeLockOut } from '../delivery/login-cards.ts';
import { findProblem } from '../delivery/problem-cards.ts';
import { deliveryFields, hasFailure } from '../delivery/state.ts';
import { visibilityFor, visibleState } from '../delivery/visible-state.ts';
import type { OperationStatus } from '../engine/operation.ts';
import type { BatchState, ItemRotation } from './batch-state.ts';
import { isRoleItem } from './batch-state.ts';
import { kindOfBatchState } from './kinds.ts';
import { KvRotationState } from './kv.ts';
import { StaticRoleState } from './static-role.ts';

type Current = NonNullable<BatchState['current']>;

export const Delivery = z.object(deliveryFields);

/** Whether the running rotation has changed something, or may have. */
export function hasWritten({ current }: Pick<BatchState, 'current'>): boolean {
  return current !== undefined && kindOfBatchState(current).operation.isPending?.(current) !== true;
}

/**
 * Whether a sync, a database update or a rollout of the running rotation failed or timed out, or the delivery stopped
 * before it reached every cluster.
 */
export function hasFailedDelivery({ current }: Pick<BatchState, 'current'>): boolean {
  if (!hasWritten({ current })) return false;
  const delivery = Delivery.parse(current);
  return hasFailure(delivery) || delivery.readers.some(({ isHeldBack }) => isHeldBack === true);
}

/** Removes the objects that the requester may not see from the running rotation, so that no message names them. */
export function visibleBatch(state: BatchState, viewer: Pick<OperationStatus, 'maySee'>): BatchState {
  if (state.current === undefined) return state;
  const delivery = Delivery.extend({ target: z.string() }).parse(state.current);
  return {
    ...state,
    current: { ...state.current, ...visibleState(delivery, visibilityFor(delivery, viewer)) },
  };
}

/** The KV version that the running rotation wrote, if it is known. */
export function writtenVersion({ current }: Pick<BatchState, 'current'>): number | undefined {
  const write = KvRotationState.safeParse(current).data?.write;
  return write?.state === 'written' ? write.version : undefined;
}

/** For a batch that has ended: the item at which it stopped after a write, with an explanation in `why`. */
export function findStoppedItem(state: BatchState): ItemRotation | undefined {
  const { current, rotations, isLeak } = state;
  const item = rotations.find((each) => each.state === 'waiting');
  if (item === undefined || current === undefined || !hasWritten(state)) return undefined;
  const delivery = Delivery.parse(current);
  const problem = findProblem(delivery, isRoleItem(item) ? 'password' : 'value');
  const sentences = [
    describeWrite(current),
    problem && `${problem.title}. ${problem.why}`.trim(),
    describeLockOut(delivery, StaticRoleState.safeParse(current).success),
    problem && `After you fix the problem, run ${commandExample(`/secret sync ${item.target}`)}.`,
    isLeak && !isRoleItem(item) && 'The old versions may still be readable.',
  ];
  const why = sentences.filter(Boolean).join(' ');
  return { ...item, state: 'unproven', why, version: writtenVersion(state) };
}

/** The items of a batch that has ended. Only those that changed nothing are still `waiting`. */
export function finalItems(state: BatchState): readonly ItemRotation[] {
  const stopped = findStoppedItem(state);
  const index = state.rotations.findIndex((each) => each.state === 'waiting');
  return stopped === undefined ? state.rotations : state.rotations.with(index, stopped);
}

function describeWrite(current: Current): string {
  const kv = KvRotationState.safeParse(current).data;
  if (kv !== undefined) {
    const where = `${kv.mount}/${kv.path}`;
    return kv.write.state === 'written'
      ? `Wrote v${kv.write.version} of ${where}.`
      : `A new version of ${where} may have been written.`;
  }
  const role = StaticRoleState.safeParse(current).data;
  if (role === undefined) return 'Started switching to the other database user.';
  return `Vault ${role.rotation.state === 'done' ? 'set' : 'may have set'} a new password for ${role.user}.`;
}
