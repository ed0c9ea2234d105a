/** Describes the dry runs with which an admission policy is tested. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { type KubernetesApi, undefinedIfMissing } from './api.ts';
import { listOf } from './fields.ts';
import type { ResourceRef } from './resources.ts';

/** A patch that the admission policy must refuse, and that would do no harm even if it were applied. */
export interface Probe {
  readonly where: ResourceRef;
  readonly body: unknown;
}

/** How many objects to try the dry run on. One isn't enough, because it may have been deleted since it was listed. */
export const maxProbes = 3;

const Names = z.object({
  items: listOf(z.object({ metadata: z.object({ namespace: z.string(), name: z.string() }) })),
});

/** Builds probes for a kind that isn't cached. Empty if the cluster has no such object, or doesn't have the kind. */
export async function listProbes(
  api: KubernetesApi,
  target: Pick<ResourceRef, 'kind' | 'subresource'>,
  body: unknown,
  call: Call,
): Promise<readonly Probe[]> {
  const { kind } = target;
  const activity = `looking for a ${kind} to test the admission policy on`;
  const answer = await undefinedIfMissing(api.get({ kind }, activity, call, { limit: String(maxProbes) }));
  const { items } = Names.safeParse(answer).data ?? { items: [] };
  return items.map(({ metadata }) => ({ where: { ...target, ...metadata }, body }));
}
