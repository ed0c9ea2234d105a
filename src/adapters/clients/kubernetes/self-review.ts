/** Asks the API server what the caller's own account is allowed to do. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { ChatelaineError, isKnownError } from '../../../core/errors.ts';
import type { KubernetesApi } from './api.ts';
import { listOf } from './fields.ts';

const strings = listOf(z.string());

const Rules = z.object({
  status: z.object({
    incomplete: z.boolean().catch(false),
    resourceRules: listOf(z.object({ verbs: strings, apiGroups: strings, resources: strings })),
  }),
});

export async function rulesIn(api: KubernetesApi, namespace: string, call: Call) {
  const activity = `checking the bot’s permissions in ${namespace}`;
  const answer = await api.review('SelfSubjectRulesReview', { namespace }, activity, call);
  const read = Rules.safeParse(answer).data?.status;
  return { rules: read?.resourceRules ?? [], incomplete: read?.incomplete ?? true };
}

/** A rule as in SelfSubjectRulesReview. `*` matches anything. */
export interface Rule {
  readonly verbs: readonly string[];
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
}

/** How many requests to send in parallel, so that inspecting a distant API server doesn't take too long. */
export const maxConcurrentRequests = 6;

/**
 * Throws kubernetes-denied if the kubeconfig's credentials are invalid. It tests them with a SelfSubjectReview, which
 * every authenticated user may create.
 */
export async function assertLoggedIn(api: KubernetesApi, call: Call): Promise<void> {
  try {
    await api.review('SelfSubjectReview', {}, 'looking up your Kubernetes user', call);
  } catch (error) {
    if (!isKnownError(error, 'kubernetes-denied')) throw error;
    throw new ChatelaineError({
      code: 'kubernetes-denied',
      activity: 'inspecting the cluster',
      problem: 'the API server rejected the credentials in this kubeconfig',
      state: 'Nothing was written.',
      next: 'Log in again, and check that `kubectl get namespaces` works.',
    });
  }
}

const Access = z.object({ status: z.object({ allowed: z.boolean() }) });

/** `resourceAttributes` are those of a SelfSubjectAccessReview. An unexpected answer counts as a refusal. */
export async function reviewAccess(
  api: KubernetesApi,
  resourceAttributes: object,
  activity: string,
  call: Call,
): Promise<boolean> {
  const answer = await api.review('SelfSubjectAccessReview', { resourceAttributes }, activity, call);
  return Access.safeParse(answer).data?.status.allowed ?? false;
}
