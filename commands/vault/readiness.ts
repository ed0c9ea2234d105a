/** `vault readiness`: shows whether Vault could be restored after a disaster. */

import { z } from 'zod';
import { isKnownError } from '../../src/core/errors.ts';
import { commandExample } from '../../src/core/message.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { readinessSteps } from '../../src/recovery/readiness.ts';
import { readinessCard } from './readiness-cards.ts';

/** Each prerequisite is either checked by the bot or confirmed by a person. */
export const readiness = defineCommand({
  name: 'vault readiness',
  notDone: () => 'Couldn’t check whether Vault can be restored',
  summary: 'Check whether Vault could be restored',
  details: `The bot checks snapshots and Vault nodes. Confirm the other prerequisites with ${commandExample('/vault confirm')}. Confirmations expire after 90 days (180 for the root token and audit device).`,
  examples: ['vault readiness'],
  permission: 'read',
  writes: false,
  args: z.object({}),
  positional: [],
  async handler({ vault, recovery, clock, call, ...ports }) {
    const [replicas, snapshots, confirmations] = await Promise.all([
      vault.replicas(call),
      orReason(ports.snapshots?.status(call) ?? 'no snapshot CronJob is configured'),
      orReason(recovery.confirmations.list(call)),
    ]);
    const { shareHolders, maxAgeMs } = recovery;
    const steps = readinessSteps({
      now: clock.now(),
      snapshots,
      maxAgeMs,
      replicas,
      confirmations,
      shareHolders,
    });
    return {
      card: readinessCard(steps, recovery.docsUrl),
      facts: () => ({ unchecked: typeof confirmations === 'string' ? ['confirmations'] : [] }),
    };
  },
});

/** Returns the result, or the reason why it can't be read. */
async function orReason<Result>(result: Promise<Result> | string): Promise<Result | string> {
  try {
    return await result;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return error.wrong;
  }
}
