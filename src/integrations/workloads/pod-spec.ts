/** Finds the Secrets that a pod spec uses. */

import { z } from 'zod';
import { boundedText, listOf } from '../../clients/kubernetes/fields.ts';
import type { SecretUse } from '../../ports/workloads.ts';

/** Secrets by name, with all the ways in which a pod uses each. */
export type SecretUses = ReadonlyMap<string, ReadonlySet<SecretUse>>;

const Named = z.object({ name: boundedText().default('') }).prefault({});

const Container = z.object({
  image: boundedText().default(''),
  env: listOf(
    z.object({
      name: boundedText().default(''),
      valueFrom: z
        .object({
          secretKeyRef: Named.unwrap()
            .extend({ key: boundedText().default('') })
            .prefault({}),
        })
        .prefault({}),
    }),
  ),
  envFrom: listOf(z.object({ secretRef: Named })),
  volumeMounts: listOf(
    z.object({ name: z.string(), subPath: z.string().optional(), subPathExpr: z.string().optional() }),
  ),
});

type Container = z.infer<typeof Container>;

const Volume = z.object({
  name: z.string(),
  secret: z.object({ secretName: boundedText().default('') }).prefault({}),
  projected: z.object({ sources: listOf(z.object({ secret: Named })) }).prefault({}),
});

/** The parts of a pod's spec that can name Secrets. */
export const PodSpec = z.object({
  containers: listOf(Container),
  initContainers: listOf(Container),
  imagePullSecrets: listOf(Named),
  serviceAccountName: boundedText().default(''),
  volumes: listOf(Volume),
});

export type PodSpec = z.infer<typeof PodSpec>;

/** The Secrets that a pod uses by its own spec, including init containers and projected volumes. */
export function secretUsesOf(pod: PodSpec): SecretUses {
  const uses = new Map<string, Set<SecretUse>>();
  const containers = [...pod.initContainers, ...pod.containers];
  const found = [...containers.flatMap(envUses), ...volumeUses(pod, containers)];
  for (const { name } of pod.imagePullSecrets) found.push({ secret: name, use: 'image pull' });
  for (const { secret, use } of found) {
    if (secret !== '') uses.set(secret, (uses.get(secret) ?? new Set()).add(use));
  }
  return uses;
}

interface FoundUse {
  readonly secret: string;
  readonly use: SecretUse;
}

function envUses({ env, envFrom }: Container): readonly FoundUse[] {
  const names = [
    ...env.map(({ valueFrom }) => valueFrom.secretKeyRef.name),
    ...envFrom.map(({ secretRef }) => secretRef.name),
  ];
  return names.map((secret) => ({ secret, use: 'env' }));
}

/**
 * A subPath is copied when the container starts, and never updated. A volume that no container mounts still
 * has to exist.
 */
function volumeUses({ volumes }: PodSpec, containers: readonly Container[]): readonly FoundUse[] {
  const mounts = new Map<string, Set<SecretUse>>();
  for (const { name, subPath, subPathExpr } of containers.flatMap((each) => each.volumeMounts))
    mounts.set(name, (mounts.get(name) ?? new Set()).add(subPath || subPathExpr ? 'subPath' : 'volume'));
  return volumes.flatMap(({ name, secret, projected }) => {
    const names = [secret.secretName, ...projected.sources.map((source) => source.secret.name)];
    const uses: readonly SecretUse[] = [...(mounts.get(name) ?? ['volume'])];
    return names.flatMap((each) => uses.map((use) => ({ secret: each, use })));
  });
}
