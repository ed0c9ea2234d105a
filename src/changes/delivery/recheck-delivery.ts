/** Brings a delivery's evidence up to date before a step that can't be taken back. */

import { poll } from '../../core/async/poll.ts';
import type { StepContext } from '../../engine/operation.ts';
import { recheckPods } from './pods/recheck.ts';
import { type DeliveryState, isFailingConsumer } from './state.ts';

const intervalMs = 2_000;

/**
 * Checks the pods again, and puts the result into the state, from which the caller must compute a new verdict. While
 * the pods may still get there, such as one that an autoscaler has just added, this waits as long as for a rollout.
 * `prepare` runs before each check, so that nothing slow follows the last one, and its last result is returned.
 * The check is skipped if that result leaves nothing to do (`isNeeded`).
 */
export async function recheckDelivery<T>(
  context: StepContext<DeliveryState>,
  prepare: () => Promise<T>,
  isNeeded: (prepared: T) => boolean = () => true,
): Promise<T> {
  const { clock, state } = context;
  const deadline = clock.monotonic() + state.rolloutMs;
  const { prepared, consumers } = await poll(context, { intervalMs }, async () => {
    const result = await prepare();
    const checked = isNeeded(result) ? await recheckPods(context, state.consumers) : state.consumers;
    const rechecked = { prepared: result, consumers: checked };
    const isPending =
      rechecked.consumers.some((each, index) => each !== state.consumers[index]) &&
      !rechecked.consumers.some(isFailingConsumer);
    return isPending && clock.monotonic() < deadline ? undefined : rechecked;
  });
  context.update({ consumers: [...consumers] });
  return prepared;
}
