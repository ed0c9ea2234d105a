/** Computes the same hashes as External Secrets. */

import { createHash } from 'node:crypto';
import type { KubeObject } from '../api/kube-object.ts';

/** External Secrets' ObjectHash: the SHA3-224 of what Go's `%+v` prints. */
export function objectHash(printed: string): string {
  return createHash('sha3-224').update(printed).digest('hex');
}

/** A map as Go prints it, with its keys sorted by their bytes. */
function printMap(entries: readonly (readonly [string, string])[]): string {
  const sorted = entries.toSorted(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  return `map[${sorted.map(([key, value]) => `${key}:${value}`).join(' ')}]`;
}

/**
 * Returns the `status.syncedResourceVersion` for an object, as pkg/controllers/util of External Secrets computes it.
 */
export function syncedVersion({ metadata }: KubeObject): string {
  const { annotations = {}, labels = {}, generation = 0 } = metadata;
  const printed = `{annotations:${printMap(Object.entries(annotations))} labels:${printMap(Object.entries(labels))}}`;
  return `${generation}-${objectHash(printed)}`;
}

/** Hashes a Secret's base64 data. External Secrets stores this in an annotation to detect changes made by others. */
export function dataHash(data: Readonly<Record<string, string>>): string {
  const bytes = Object.entries(data).map(
    ([key, value]) => [key, `[${[...Buffer.from(value, 'base64')].join(' ')}]`] as const,
  );
  return objectHash(printMap(bytes));
}
