/** Verifies that the admission policy for Jobs is enforced before the bot creates one. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { say, suggest } from '../../core/cards/message.ts';
import { ChatelaineError, isKnownError, isTransient } from '../../core/errors.ts';
import type { PolicyStatus } from '../../core/ports/admission.ts';
import { buildJob, probeMark } from './copy.ts';
import { findCronJob, type JobContext } from './cron-job.ts';

const enforcedCacheMs = 5 * 60_000;

/**
 * Checks that the policy that limits the bot to copies of the CronJob's Job is enforced, with a dry run of a
 * different Job. Threat: without the policy, permission to create a Job is permission to run anything in that
 * namespace, under any of its ServiceAccounts. So without the policy, no Job is created.
 */
export class JobPolicyCheck {
  readonly #context: JobContext;
  #enforcedUntil = Number.NEGATIVE_INFINITY;

  constructor(context: JobContext) {
    this.#context = context;
  }

  /**
   * Caches for five minutes that the policy is enforced. Anything else is checked again each time. Throws
   * only if the call was aborted.
   */
  check(call: Call): Promise<PolicyStatus> {
    return this.#cachedOrProbe(call).catch((error: unknown) => untestable(error, call));
  }

  async #cachedOrProbe(call: Call): Promise<PolicyStatus> {
    const now = this.#context.clock.monotonic();
    if (now < this.#enforcedUntil) return { state: 'enforced' };
    const status = await this.#probe(call);
    if (status.state === 'enforced') this.#enforcedUntil = now + enforcedCacheMs;
    return status;
  }

  /** Throws policy-not-enforced unless the policy is enforced. A transient error during the test is rethrown. */
  async require(activity: string, call: Call): Promise<void> {
    const status = await this.#cachedOrProbe(call).catch((error: unknown) => {
      if (isTransient(error)) throw error;
      return untestable(error, call);
    });
    if (status.state === 'enforced') return;
    throw new ChatelaineError({
      code: 'policy-not-enforced',
      activity,
      problem: status.why,
      state: `Nothing was changed. The bot only starts a ${this.#context.purpose} Job after confirming that this policy restricts it.`,
      next:
        status.state === 'not-enforced'
          ? say`Reapply the policy from the Helm chart. For instructions, run ${suggest('vault doctor')}.`
          : say`Run ${suggest('vault doctor')} to check the installation, then fix the problem and try again.`,
    });
  }

  async #probe(call: Call): Promise<PolicyStatus> {
    const { api, policy, purpose, cronJob: name } = this.#context;
    const cronJob = await findCronJob(this.#context, call);
    if (cronJob === undefined)
      return {
        state: 'unknown',
        why: `the admission policy can’t be tested, because the ${purpose} CronJob wasn’t found`,
      };
    const allowed = buildJob(cronJob, name.namespace, { mark: probeMark });
    // Differs from the CronJob's Job, and would do nothing even if it were created.
    const forbidden = {
      ...allowed,
      spec: { ...allowed.spec, suspend: true, ttlSecondsAfterFinished: 3_607 },
    };
    const where = { kind: 'Job', namespace: name.namespace } as const;
    try {
      await api.tryJob(where, forbidden, 'testing the admission policy on Jobs', call);
      return {
        state: 'not-enforced',
        why: `the bot’s required admission policy (${policy}) is not enforced`,
      };
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-refused-by-policy')) throw error;
      const refusedBy = error.candidates?.[0];
      if (refusedBy?.endsWith(`-${policy}`)) return { state: 'enforced' };
      return {
        state: 'unknown',
        why: `another admission policy (${refusedBy ?? 'unnamed'}) refused the test first`,
      };
    }
  }
}

function untestable(error: unknown, call: Call): PolicyStatus {
  if (!isRecoverable(error, call)) throw error;
  return { state: 'unknown', why: `the bot couldn’t test its admission policy, because ${error.problem}` };
}
