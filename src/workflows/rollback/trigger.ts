/** Decides, when an operation ends with a failing workload, whether an automatic rollback follows it. */

import { isValueSuspect } from '../../changes/delivery/blame.ts';
import type {
  DeliveredVersion,
  DeliveringOperation,
  Delivery,
  DeliverySource,
} from '../../changes/delivery/deliveries.ts';
import {
  isRefusedEntry,
  refusalsThatJustifyUndo,
  refusedLogins,
} from '../../changes/delivery/logins/holders.ts';
import type { WithLoginChecks } from '../../changes/delivery/logins/state.ts';
import { isFailingConsumer } from '../../changes/delivery/state.ts';
import type { Card, Text } from '../../core/cards/card.ts';
import type { ViewName } from '../../core/ports/fleet.ts';
import type { AutomaticRollback, OperationEnding, OperationStart } from '../../engine/operation.ts';
import { toStored } from '../../engine/records/stored-names.ts';
import { describeObstacle, findObstacleInPods, type Obstacle } from './conditions.ts';
import { type Origins, openOrigin, type RollbackItem, type RollbackState } from './state.ts';

export const rollbackKind = 'rollback';

/** It comes from the configuration, so a pod that takes over has it too. */
export interface RollbackPolicy {
  /** Whether any Vault has the worker. Without one, messages don't mention automatic rollback. */
  readonly hasWorker: boolean;
  /** The default for a request without `--rollback` or `--no-rollback`. */
  readonly isAutomatic: boolean;
  readonly origins: Origins;
}

type State = Record<string, unknown>;

export function automaticRollback(policy: RollbackPolicy): AutomaticRollback {
  const originOf = (kind: string): DeliveringOperation | undefined =>
    policy.hasWorker ? policy.origins.find((each) => each.kind === kind) : undefined;
  return {
    startAfter(kind, state, ending) {
      const origin = originOf(kind);
      const items = origin === undefined ? [] : findItems(origin, state, ending, policy);
      if (origin === undefined || items.length === 0) return undefined;
      const stored = { kind, state: toStored(origin.state, state), fault: ending.fault };
      return { kind: rollbackKind, state: { origin: stored, items } satisfies RollbackState };
    },
    explainOn(card, kind, state) {
      const origin = originOf(kind);
      if (origin === undefined) return card;
      const lines = obstacleLines(origin, state, policy);
      // Nobody expects a leaked value to come back.
      return findFailedDeliveries(origin, state).some(({ isLeak }) => isLeak)
        ? { ...card, details: [...lines, ...(card.details ?? [])] }
        : withLines(card, lines);
    },
  };
}

/** Continues a rollback if another of the origin's deliveries has failed since. */
export function withNewItems(
  rollback: RollbackState,
  ending: OperationEnding,
  policy: RollbackPolicy,
): OperationStart | undefined {
  const { origin, state } = openOrigin(rollback, policy.origins);
  const isNew = ({ index }: RollbackItem): boolean => rollback.items.every((each) => each.index !== index);
  const added = findItems(origin, state, ending, policy).filter(isNew);
  if (added.length === 0) return undefined;
  // An item that an error cut short isn't tried again.
  const ended = rollback.items.map((each) =>
    each.hasEnded ? each : { ...each, hasEnded: true, fault: ending.fault },
  );
  return { kind: rollbackKind, state: { ...rollback, items: [...ended, ...added] } };
}

const obstaclesBySource = {
  entered: 'entered',
  'static-role': 'password-replaced',
  'database-login': 'database-login',
} as const;

type NewValueDelivery = Delivery & { readonly source: Exclude<DeliverySource, 'existing'> };

/** A value that Vault already had has nothing to be rolled back to, so it isn't mentioned. */
function findFailedDeliveries(origin: DeliveringOperation, state: State): readonly NewValueDelivery[] {
  return origin
    .deliveries(state)
    .filter((each): each is NewValueDelivery => each.source !== 'existing' && isValueSuspect(each));
}

/** Returns the version to roll back, or the first of the conditions that can be checked without asking anyone. */
function versionToRollBack(delivery: NewValueDelivery, policy: RollbackPolicy): DeliveredVersion | Obstacle {
  const { written, rollback, isLeak } = delivery;
  const obstacle = isLeak === true ? 'leaked' : findObstacleInSource(delivery);
  if (obstacle !== undefined) return obstacle;
  if (written === undefined || written.isUnconfirmed) return 'writer-unknown';
  if (!(rollback ?? policy.isAutomatic)) return rollback === false ? 'flag' : 'setting';
  if (written.version < 2) return 'no-old-value';
  return findObstacleInEvidence(delivery) ?? written;
}

/** Nothing can depend on an entered value that its server refused, and that was therefore never delivered. */
function findObstacleInSource(delivery: NewValueDelivery): Obstacle | undefined {
  const { source } = delivery;
  if (source === 'generated') return undefined;
  if (!isRefusedEntry(delivery)) return obstaclesBySource[source];
  const isCurable = refusalsThatJustifyUndo(delivery).length === refusedLogins(delivery).length;
  return isCurable ? undefined : 'old-not-accepted';
}

function findItems(
  origin: DeliveringOperation,
  state: State,
  ending: OperationEnding,
  policy: RollbackPolicy,
): RollbackItem[] {
  return findFailedDeliveries(origin, state).flatMap((delivery) => {
    const written = versionToRollBack(delivery, policy);
    if (typeof written === 'string') return [];
    const { index, target, consumers } = delivery;
    const view = delivery.view ?? (ending.view.only === undefined ? undefined : ending.view);
    const refused = refusalsThatJustifyUndo(delivery);
    const { mount } = view ?? ending.view;
    return {
      index,
      target,
      mount,
      view: view && inEveryCluster(view),
      ...written,
      consumers,
      ...(refused.length > 0 && { loginChecks: [...refused] }),
      noticedAt: ending.now,
      step: 0,
    };
  });
}

/** A cluster that the user left out may have picked up the value at a refresh. */
function inEveryCluster({ only: _only, ...view }: ViewName): ViewName {
  return view;
}

/** Says why failing deliveries are not rolled back, as far as `versionToRollBack` can tell. */
export function obstacleLines(
  origin: DeliveringOperation,
  state: State,
  policy: RollbackPolicy,
): readonly Text[] {
  const lines = findFailedDeliveries(origin, state).flatMap((delivery) => {
    const obstacle = versionToRollBack(delivery, policy);
    return typeof obstacle === 'string' ? notRolledBackLine(delivery, describeObstacle(obstacle)) : [];
  });
  return lines.slice(0, 3);
}

export function notRolledBackLine(
  change: WithLoginChecks & { readonly target: string },
  reason: string,
): string {
  return `Chatelaine didn’t undo the ${nameChange(change)} of ${change.target} automatically, because ${reason}.`;
}

export function nameChange(change: WithLoginChecks & { readonly source?: DeliverySource }): string {
  return change.source === 'entered' || isRefusedEntry(change) ? 'change' : 'rotation';
}

/** Adds lines after the first, which says what is failing. */
export function withLines(card: Card, added: readonly Text[]): Card {
  const { lines = [] } = card;
  return added.length === 0 ? card : { ...card, lines: lines.toSpliced(1, 0, ...added) };
}

/** A refused login is enough evidence, whatever the pods show. */
function findObstacleInEvidence(delivery: NewValueDelivery): Obstacle | undefined {
  if (refusalsThatJustifyUndo(delivery).length > 0) return undefined;
  return delivery.consumers.some(isFailingConsumer)
    ? findObstacleInPods(delivery.consumers)
    : 'old-not-accepted';
}
