/** Wires the engine for a test, around the ports of one cluster. */

import { featureParts } from '../../src/app/features.ts';
import type { Clock } from '../../src/core/clock.ts';
import { type Log, silentLog } from '../../src/core/log.ts';
import type { View } from '../../src/engine/operation.ts';
import { createOperations, type OperationsOptions } from '../../src/engine/operations.ts';
import { createFreezeChecks } from '../../src/workflows/freeze/check.ts';
import { Freezes } from '../../src/workflows/freeze/store.ts';
import { createPassGate } from '../../src/workflows/gate/gate.ts';
import type { ProposalServices } from '../../src/workflows/proposals/services.ts';
import { onlyView } from './fleet-of-one.ts';

interface EngineOptions
  extends Omit<OperationsOptions, keyof View | 'createFreezeCheck' | 'passGate' | 'log'> {
  readonly ports: Omit<View, 'view' | 'fleet'>;
  readonly gitops?: ProposalServices | undefined;
  readonly log?: Log | undefined;
  /** Decide when a check for freezes is stale, and time its pauses. The default is the engine's clock. */
  readonly freezeClocks?: { readonly stale: Clock; readonly pauses: Clock };
}

/** Returns the operations, and what a dispatcher or a watcher shares with them. */
export function startEngine({ ports, log = silentLog, freezeClocks, ...options }: EngineOptions) {
  const { records, clock } = options;
  const view = onlyView(ports);
  const freezes = new Freezes({ records, clock: freezeClocks?.stale ?? clock });
  const createFreezeCheck = createFreezeChecks({ ...view, freezes, clock: freezeClocks?.pauses ?? clock });
  const operations = createOperations({
    ...options,
    ...view,
    log,
    createFreezeCheck,
    passGate: createPassGate({ ...options, ...featureParts }),
  });
  return { ...view, ...featureParts, records, clock, log, freezes, createFreezeCheck, operations };
}
