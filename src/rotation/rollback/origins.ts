/** The table of operations whose values can break an app. A rollback calls such an operation its origin. */

import type { z } from 'zod';
import type { Card } from '../../core/cards/card.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { ResultFacts } from '../../core/result/schema.ts';
import { isFailingConsumer } from '../../delivery/cards/failures.ts';
import type { ConsumerProgress, TargetedDelivery } from '../../delivery/state.ts';
import type { Operation, OperationStatus } from '../../engine/operation.ts';
import type { ViewName } from '../../ports/fleet.ts';
import type { CredentialProgress } from '../../secrets/credentials/state.ts';
import { setByHand } from '../../secrets/set/by-hand.ts';
import { setCard } from '../../secrets/set/cards.ts';
import { setType } from '../../secrets/set/state.ts';
import { batchType } from '../batch/batch.ts';
import { batchCard, restOfBatch } from '../batch/cards.ts';
import { Delivery, withRolledBack } from '../batch/progress.ts';
import { runningRotations } from '../batch/running.ts';
import { type BatchState, isRoleItem } from '../batch/state.ts';
import { batchWatch } from '../batch/watch.ts';
import { rotationOperations, versionRotationState } from '../kinds/kinds.ts';
import { staticRoleRotation } from '../kinds/static-role.ts';
import { otherStageLines } from '../staged/cards.ts';
import { staged } from '../staged/staged.ts';
import type { Obstacle } from './conditions.ts';

/** A KV version that the bot generated. It replaced the version just before it, because writes use check-and-set. */
export interface GeneratedVersion {
  readonly path: VaultPath;
  readonly keys: KeyName[];
  readonly version: number;
  /** See `RollbackItem`. */
  readonly hasIssuer?: true;
  readonly lockedOutAt?: number | undefined;
}

/** A delivery in which a workload is failing. */
export interface FailedDelivery {
  /** Its position in the origin. */
  readonly index: number;
  readonly target: string;
  /** Absent if it is the view in which the origin runs. */
  readonly view?: ViewName | undefined;
  readonly consumers: ConsumerProgress[];
  /** What was written, or why that is nothing to roll back automatically. */
  readonly written: GeneratedVersion | Obstacle;
  /** The requester's `--rollback` or `--no-rollback`. */
  readonly rollback?: boolean | undefined;
}

export interface Origin<Schema extends z.ZodObject = z.ZodObject>
  extends Pick<Operation<Schema>, 'kind' | 'state' | 'card'> {
  facts?(state: z.infer<Schema>, rolledBack?: readonly number[]): ResultFacts;
  deliveries(state: z.infer<Schema>): readonly FailedDelivery[];
  /** Only for an origin with several deliveries. The others are still watched after one was rolled back. */
  readonly others?: {
    readonly watch: Operation<Schema>['watch'];
    describe(
      state: z.infer<Schema>,
      status: OperationStatus,
      rolledBack: readonly number[],
    ): Pick<Card, 'lines' | 'steps' | 'actions'>;
  };
}

function origin<Schema extends z.ZodObject>(definition: Origin<Schema>): Origin {
  return definition;
}

function ofRotation(kind: string, state: unknown): Omit<FailedDelivery, 'index' | 'target'> {
  const { consumers } = Delivery.parse(state);
  const kv = versionRotationState(kind, state);
  if (kv === undefined)
    return {
      consumers,
      written: kind === staticRoleRotation.operation.kind ? 'password-replaced' : 'database-login',
    };
  const { path, properties, write, rollback } = kv;
  const version = write.state === 'written' ? write.version : undefined;
  const keys = properties.map(({ name }) => name);
  return {
    consumers,
    rollback,
    written:
      version === undefined ? 'writer-unknown' : { path, keys, version, ...issuerFields(kv.credentials) },
  };
}

function issuerFields([credential]: readonly CredentialProgress[] = []): Pick<
  GeneratedVersion,
  'hasIssuer' | 'lockedOutAt'
> {
  if (credential === undefined) return {};
  return { hasIssuer: true, lockedOutAt: credential.gapMs === undefined ? credential.appliedAt : undefined };
}

function ofEnteredValue({ target, consumers }: TargetedDelivery): readonly FailedDelivery[] {
  return [{ index: 0, target, consumers, written: 'entered' }];
}

function ofBatch(batch: BatchState): readonly FailedDelivery[] {
  const finished = (batch.watched ?? []).flatMap(({ index, consumers }): FailedDelivery | [] => {
    const item = batch.rotations[index];
    if (item === undefined) return [];
    const { target, view, version } = item;
    const common = { index, target, view, consumers };
    if (isRoleItem(item)) return { ...common, written: 'password-replaced' };
    const written =
      version === undefined
        ? 'writer-unknown'
        : { path: item.path, keys: item.properties, version, ...issuerFields(item.credentials) };
    return { ...common, written };
  });
  const stopped = runningRotations(batch).map(({ index, item: { target, view }, kind, state }) => ({
    index,
    target,
    view,
    ...ofRotation(kind.operation.kind, state),
  }));
  return [...finished, ...stopped].map((each) => ({
    ...each,
    rollback: batch.rollback,
    // The leak may not have been recorded in Vault.
    ...(batch.isLeak && { written: 'leaked' }),
  }));
}

const origins: readonly Origin[] = [
  ...rotationOperations.map((operation) =>
    origin({
      ...operation,
      deliveries: (state) => [
        { index: 0, target: String(state['target']), ...ofRotation(operation.kind, state) },
      ],
    }),
  ),
  origin({ ...setType, card: setCard, deliveries: ofEnteredValue }),
  origin({
    ...setByHand,
    deliveries: (state) => (state.restores === undefined ? ofEnteredValue(state) : []),
  }),
  origin({
    ...batchType,
    card: batchCard,
    facts: (state, rolledBack = []) => batchType.facts(withRolledBack(state, rolledBack)),
    deliveries: ofBatch,
    others: {
      watch: batchWatch,
      describe: (state, status, rolledBack) => restOfBatch(withRolledBack(state, rolledBack), status),
    },
  }),
  origin({
    ...staged,
    deliveries: ({ stages, request }) =>
      stages.flatMap(({ target, view, work }, index) =>
        work && request.action === 'rotate'
          ? { index, target, view, ...ofRotation(work.kind, work.state) }
          : [],
      ),
    others: { watch: staged.watch, describe: (...given) => ({ lines: otherStageLines(...given) }) },
  }),
];

export function originNamed(kind: string): Origin | undefined {
  return origins.find((each) => each.kind === kind);
}

export function findFailedDeliveries(
  definition: Origin,
  state: Record<string, unknown>,
): readonly FailedDelivery[] {
  return definition.deliveries(state).filter(({ consumers }) => consumers.some(isFailingConsumer));
}
