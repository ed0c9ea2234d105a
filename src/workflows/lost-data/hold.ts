/** Stops work that nobody has confirmed for a Vault that may have lost data, in any process. */

import type { Call } from '../../core/async/call.ts';
import { deciding } from '../../core/async/decision.ts';
import { commandExample } from '../../core/cards/message.ts';
import type { Clock } from '../../core/clock.ts';
import { ChatelaineError } from '../../core/errors.ts';
import { otherVaultName, shownVaultName } from '../../core/ports/fleet.ts';
import { findingId } from '../../engine/gate.ts';
import type { CreateDataCheck } from '../../engine/operation.ts';
import { confirmDataCommand } from './cards.ts';
import { lossId, readConfirmation } from './open-losses.ts';
import { type ProbeOptions, probe } from './probe.ts';
import { dataRecord, findOpenLoss, stateOfRecord } from './record.ts';

/** How long a read of the stored incident, and an answer from Vault, are relied on. */
const trustMs = { record: 1_000, probe: 30_000 };

/**
 * Work that has waited or was resumed can reach a restored Vault before the monitor does, so it asks Vault too. Only
 * an operation whose requester was warned about this incident passes.
 */
export function createDataChecks(options: ProbeOptions): CreateDataCheck {
  const { records, clock } = options;
  return (view, journal) => {
    const instance = otherVaultName(view.fleet, view.view);
    const warnedAbout = journal?.notes?.find(({ code }) => code === 'data-lost')?.names ?? [];
    const isAnswered = (id: string): boolean =>
      warnedAbout.includes(id) || journal?.answers?.includes(findingId('data-lost', id)) === true;
    const checkedAt = checkedByRequestAt(clock, journal);
    let [readAt, probeAt] = [checkedAt + trustMs.record, checkedAt + trustMs.probe];
    let isHeld = false;

    async function mustHold(call: Call): Promise<boolean> {
      const stored = await records.of({ ...dataRecord, instance }).get(call);
      const record = stored && stateOfRecord(stored);
      const incident = record && findOpenLoss(record);
      if (incident !== undefined) {
        if (isAnswered(lossId({ instance, incident }))) return false;
        return (await readConfirmation(records, { instance, incident }, call)) === undefined;
      }
      const began = clock.monotonic();
      if (record === undefined || began < probeAt) return false;
      const isLost = await probe(options, view, record, call);
      // A Vault that hangs mustn't use up the time of work that doesn't need it.
      probeAt = began + (isLost === undefined ? 4 * (clock.monotonic() - began) : trustMs.probe);
      return isLost === true;
    }

    return async (call) => {
      if (!isHeld && clock.monotonic() >= readAt) {
        if (await mustHold(deciding(call))) isHeld = true;
        readAt = clock.monotonic() + trustMs.record;
      }
      if (isHeld) throw dataLostError(shownVaultName(view.fleet, view.view.vault));
    };
  };
}

/** When the request of an operation read the stored incident in this process, on the monotonic clock. */
function checkedByRequestAt(clock: Clock, journal: Parameters<CreateDataCheck>[1]): number {
  if (journal?.takenOver !== 0 || journal.notes?.some(({ code }) => code === 'last-copies-unchecked'))
    return Number.NEGATIVE_INFINITY;
  return clock.monotonic() - (clock.now() - Date.parse(journal.startedAt));
}

export function dataLostError(vault: string | undefined): ChatelaineError {
  return new ChatelaineError({
    code: 'data-lost',
    activity: 'checking Vault’s data',
    problem: 'Vault may have lost data',
    state: 'Chatelaine stopped, because the Kubernetes Secrets may have the only copies.',
    next: `Follow docs/runbooks/restore.md, then run ${commandExample(confirmDataCommand(vault))}.`,
  });
}
