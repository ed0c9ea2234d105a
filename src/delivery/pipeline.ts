/** The pipeline that every new value goes through: write → sync → restart → verify. */

import { settleAll } from '../core/promises.ts';
import type { OperationStep, StepContext } from '../engine/operation.ts';
import type { VaultWrite } from '../ports/secret-sync.ts';
import { isVerifiedEverywhere } from './inventory.ts';
import { prepareDelivery } from './prepare-step.ts';
import { restartConsumers } from './restart-step.ts';
import type { DeliveryState } from './state.ts';
import { syncReaders } from './sync-step.ts';

type Work<State> = (context: StepContext<State>) => Promise<void>;

/** An operation's own part of the pipeline. Each function may run again after a crash. */
export interface DeliveryHooks<State> {
  /** The steps that put the new value into Vault. There are none if the sync itself fetches a new value. */
  readonly write?: readonly OperationStep<State>[];
  /** The KV path and keys that those steps write. */
  readonly written?: (state: Readonly<State>) => VaultWrite;
  /** Runs at the same time as the sync, so that it doesn't delay the new value. */
  readonly duringSync?: Work<State>;
  readonly beforeRestart?: Work<State>;
  /** Runs only if the verdict is a success. */
  readonly onVerified?: Work<State>;
}

/**
 * The steps of an operation that delivers a value. Journals store the index of the current step, so the steps of
 * a released operation must keep their order and their number.
 */
export function deliverySteps<State extends DeliveryState>(
  hooks: DeliveryHooks<State> = {},
): readonly OperationStep<State>[] {
  const { write = [], written, duringSync, beforeRestart, onVerified } = hooks;

  // Reloader, Flux and database operators react as soon as a Secret changes, so their state is recorded first.
  const prepare: Work<State> = prepareDelivery;

  // External Secrets copies the value into each Kubernetes Secret.
  const sync: Work<State> = (context) => {
    const syncAll = (): Promise<void> => syncReaders(context, written?.(context.state));
    return duringSync === undefined ? syncAll() : settleAll([duringSync(context), syncAll()]);
  };

  // Once their Secrets and databases have the value, workloads restart and become ready.
  const restart: Work<State> = async (context) => {
    await beforeRestart?.(context);
    await restartConsumers(context);
  };

  const verify: Work<State> = async (context) => {
    if (isVerifiedEverywhere(context.state)) await onVerified?.(context);
  };

  return [
    { name: 'prepare', run: prepare },
    ...write,
    { name: 'sync', run: sync },
    { name: 'restart', run: restart },
    ...(onVerified === undefined ? [] : [{ name: 'prove', run: verify }]),
  ];
}
