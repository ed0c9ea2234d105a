/** Predicts the `syncedResourceVersion` that External Secrets reports after a sync. */

import { createHash } from 'node:crypto';

/** The metadata from which External Secrets computes `status.syncedResourceVersion`. */
export interface VersionedMetadata {
  readonly generation?: number | undefined;
  readonly annotations?: Readonly<Record<string, string>> | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

/**
 * The `status.syncedResourceVersion` that an ExternalSecret gets once exactly this object has been
 * reconciled: `<generation>-<sha3-224 of Go's %+v of annotations and labels, keys sorted>`
 * (pkg/controllers/util and pkg/esutils of External Secrets). Needs the complete metadata.
 */
export function syncedResourceVersion({ generation, annotations, labels }: VersionedMetadata): string {
  const text = `{annotations:${formatGoMap(annotations)} labels:${formatGoMap(labels)}}`;
  return `${generation ?? 0}-${createHash('sha3-224').update(text, 'utf8').digest('hex')}`;
}

/** All keys are ASCII, so JavaScript sorts them like Go. */
function formatGoMap(map: Readonly<Record<string, string>> = {}): string {
  const entries = Object.entries(map).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return `map[${entries.map(([key, value]) => `${key}:${value}`).join(' ')}]`;
}
