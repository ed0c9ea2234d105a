/** Finds out which version of an operator runs, from the images of its Deployments. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { parseVersion } from '../../../core/versions.ts';
import type { KubernetesApi } from './api.ts';
import { listOf } from './fields.ts';

const Pod = z.object({ spec: z.object({ containers: listOf(z.object({ image: z.string() })) }) });

const Deployments = z.object({ items: listOf(z.object({ spec: z.object({ template: Pod }) })) });

export async function listOperatorImages(
  api: KubernetesApi,
  operator: string,
  labelSelector: string,
  call: Call,
): Promise<readonly string[]> {
  const activity = `looking for the ${operator} Deployment`;
  const answer = await api.get({ kind: 'Deployment' }, activity, call, { labelSelector });
  return (Deployments.safeParse(answer).data?.items ?? []).flatMap(({ spec }) =>
    spec.template.spec.containers.map(({ image }) => image),
  );
}

/** Returns the distinct versions in the tags of the images with this name, from any registry. */
export function imageVersions(images: readonly string[], name: string): readonly string[] {
  const tags = images.flatMap((image) => new RegExp(`(?:^|/)${name}:([^@/]+)(?:@|$)`).exec(image)?.[1] ?? []);
  return [...new Set(tags.flatMap((tag) => parseVersion(tag) ?? []))];
}
