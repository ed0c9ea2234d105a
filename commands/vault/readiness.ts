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
  notDone: () => 'Whether Vault could be recovered can’t be shown',
  summary: 'Show what a recovery of Vault needs, each with its evidence or who confirmed it, and when',
  details: `Snapshots and replicas are looked at. What the bot has no right to see is confirmed by a person with ${commandExample('/vault confirm')}, and holds for a while.`,
  examples: ['vault readiness'],
  permission: 'read',
  writes: false,
  args: z.object({}),
  positional: [],
  async handler({ vault, recovery, clock, call, ...ports }) {
    const [replicas, snapshots, confirmations] = await Promise.all([
      vault.replicas(call),
      orReason(ports.snapshots?.status(call) ?? 'the configuration names no CronJob that takes them'),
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
