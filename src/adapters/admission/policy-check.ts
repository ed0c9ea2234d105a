/** Verifies that the admission policy is enforced before the bot patches anything. */

import type { Call } from '../../core/async/call.ts';
import { attempt, isRecoverable } from '../../core/async/interruption.ts';
import { say, suggest, type Wording } from '../../core/cards/message.ts';
import type { Clock } from '../../core/clock.ts';
import {
  adviceOf,
  ChatelaineError,
  errorBeforeChange,
  isKnownError,
  isTransient,
} from '../../core/errors.ts';
import type { AdmissionCheck, PolicyStatus } from '../../core/ports/admission.ts';
import type { AnnotatedKind } from '../../core/ports/cluster.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import type { Probe } from '../clients/kubernetes/probes.ts';

export interface PolicyOptions {
  readonly api: KubernetesApi;
  readonly probes: (kind: ProtectedKind, call: Call) => Promise<readonly Probe[]>;
  /**
   * Whether the caches are filled. Until they are, `probes` may return nothing even though the cluster has objects of
   * the kind.
   */
  readonly isCacheReady: () => boolean;
  readonly clock: Clock;
  /** The ValidatingAdmissionPolicy that has to refuse the dry run, without its release name prefix. */
  readonly policy: string;
}

/** Kinds that the bot may change, but only as far as the policy allows. */
export type ProtectedKind =
  AnnotatedKind | 'GitRepository' | 'Application' | 'ApplicationSet' | 'Certificate';

const enforcedCacheMs = 5 * 60_000;

/**
 * How long any result other than "enforced" is cached. The cache helps because a rotation checks once per
 * ExternalSecret. It is brief so that someone who has just applied the policy isn't told that it is missing.
 */
const otherCacheMs = 1_000;

/**
 * Checks that the admission policy is enforced for a kind, with a dry run of a change that the policy must refuse.
 * Threat: without the policy, permission to patch a workload, an ExternalSecret or a store is enough to obtain any
 * Secret. So without the policy, nothing is patched.
 */
export class PolicyCheck implements AdmissionCheck<ProtectedKind> {
  readonly #options: PolicyOptions;
  readonly #cache = new Map<ProtectedKind, { readonly result: ProbeResult; readonly until: number }>();

  constructor(options: PolicyOptions) {
    this.#options = options;
  }

  /**
   * Returns whether the policy is enforced for a kind. The result is cached for five minutes if it is, and otherwise
   * for a second. Throws only if the call was aborted.
   */
  async check(kind: ProtectedKind, call: Call): Promise<PolicyStatus> {
    return (await this.#cachedOrProbe(kind, call)).status;
  }

  /**
   * Returns if the policy is enforced for this kind, and throws policy-not-enforced otherwise. If the dry run that
   * tests the policy fails with a transient error or a rejected token, that error is thrown instead. Throws
   * cache-not-ready if there is nothing to test the policy on until the caches are filled.
   */
  async require(kind: ProtectedKind, activity: string, call: Call): Promise<void> {
    const { status, transient, advice } = await this.#cachedOrProbe(kind, call);
    if (status.state === 'enforced') return;
    if (transient !== undefined) throw transient;
    throw new ChatelaineError({
      code: 'policy-not-enforced',
      activity,
      problem: status.why,
      state:
        'Nothing was changed. The bot only writes to the cluster after confirming that this policy restricts it.',
      next:
        advice ??
        say`Reapply the policy from the Helm chart. For instructions, run ${suggest('vault doctor')}.`,
    });
  }

  async #cachedOrProbe(kind: ProtectedKind, call: Call): Promise<ProbeResult> {
    const cached = this.#cache.get(kind);
    const now = this.#options.clock.monotonic();
    if (cached !== undefined && cached.until > now) return cached.result;
    const result = await this.#probe(kind, call);
    const cacheMs = result.status.state === 'enforced' ? enforcedCacheMs : otherCacheMs;
    if (result.cacheable) this.#cache.set(kind, { result, until: now + cacheMs });
    return result;
  }

  async #probe(kind: ProtectedKind, call: Call): Promise<ProbeResult> {
    const isCacheReady = this.#options.isCacheReady();
    const probes = await attempt(call, () => this.#options.probes(kind, call)).recover((error) => error);
    if (isKnownError(probes)) return this.#evaluate(kind, probes);
    for (const { where, body } of probes) {
      try {
        await this.#options.api.tryPatch(where, body, `testing the admission policy on ${kind}`, call);
        const why = `the bot’s required admission policy (${this.#options.policy}) is not enforced for ${kind} objects`;
        return { status: { state: 'not-enforced', why }, cacheable: true };
      } catch (error) {
        if (!isRecoverable(error, call)) throw error;
        if (error.code !== 'kubernetes-missing') return this.#evaluate(kind, error);
      }
    }
    if (!isCacheReady) return stillLoading(kind);
    const why = `the bot couldn’t test its admission policy, because it found no ${kind} to run the test on`;
    const advice = `Check that the ${kind} still exists, then try again.`;
    return { status: { state: 'unknown', why, hasNone: true }, cacheable: false, advice };
  }

  #evaluate(kind: ProtectedKind, error: ChatelaineError): ProbeResult {
    const refusedBy = error.candidates?.[0];
    if (error.code === 'kubernetes-refused-by-policy' && refusedBy?.endsWith(`-${this.#options.policy}`)) {
      return { status: { state: 'enforced' }, cacheable: true };
    }
    if (error.code === 'kubernetes-refused-by-policy') {
      const why = `another admission policy (${refusedBy ?? 'unnamed'}) refused the test on ${kind} first`;
      const advice = 'Exempt the bot’s ServiceAccount from that policy, so that the bot can test its own.';
      return { status: { state: 'unknown', why }, cacheable: true, advice };
    }
    const why = `the bot couldn’t test its admission policy, because ${error.problem}`;
    const advice = adviceOf(error);
    // A rejected token says nothing about the policy, and the next request may have a renewed token.
    return error.status === 401 || isTransient(error)
      ? { status: { state: 'unknown', why, isTransient: true }, cacheable: false, transient: error }
      : { status: { state: 'unknown', why }, cacheable: true, advice };
  }
}

function stillLoading(kind: ProtectedKind): ProbeResult {
  const why = `the bot tests its admission policy before making changes, but hasn’t found any ${kind} to run the test on yet`;
  const transient = errorBeforeChange({
    code: 'cache-not-ready',
    activity: `testing the admission policy on ${kind}`,
    problem: why,
    next: 'Try again when the bot has loaded the cluster’s objects.',
  });
  return { status: { state: 'unknown', why, isTransient: true }, cacheable: false, transient };
}

interface ProbeResult {
  readonly status: PolicyStatus;
  readonly cacheable: boolean;
  /** The temporary problem that prevented the test. */
  readonly transient?: ChatelaineError;
  /** What to do about a lasting problem that prevented the test. */
  readonly advice?: Wording;
}
