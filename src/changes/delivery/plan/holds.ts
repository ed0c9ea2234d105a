/** Takes restarts out of a planned delivery, including those that Reloader would make. */

import { formatObjectName } from '../../../core/names/names.ts';
import type { SkipCause } from '../../../core/reasons/skips.ts';
import { type ConsumerProgress, type DeliveryState, isUnfinished, type ReaderProgress } from '../state.ts';
import type { PlanContext } from './context.ts';
import { skipRestart } from './restart-decision.ts';

/** `causeOf` says why a workload must not restart, if it must not. */
export function holdRestarts<State extends Pick<DeliveryState, 'readers' | 'consumers'>>(
  { secretSync }: Pick<PlanContext, 'secretSync'>,
  state: State,
  causeOf: (consumer: ConsumerProgress) => SkipCause | undefined,
): State {
  const consumers = state.consumers.map((each): ConsumerProgress => {
    const cause = each.by === 'bot' ? causeOf(each) : undefined;
    return cause === undefined ? each : { ...skipRestart(each, cause), by: 'nobody', outdated: true };
  });
  // Reloader restarts a workload as soon as its Secret changes, so the sync has to wait instead.
  const readers = state.readers.map((reader): ReaderProgress => {
    const [cause] = state.consumers
      .filter((each) => each.by === 'reloader' && each.readers.includes(formatObjectName(reader)))
      .flatMap((each) => causeOf(each) ?? []);
    const refreshInterval = secretSync.externalSecret(reader)?.refreshInterval;
    return cause === undefined || !isUnfinished(reader)
      ? reader
      : { ...reader, state: 'skipped', reason: { code: 'sync-skipped', cause, refreshInterval } };
  });
  return { ...state, readers, consumers };
}
