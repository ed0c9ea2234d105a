/** Predicts whether `secret undo` can choose a version after a write. */

import type { SecretMetadata } from '../../core/ports/vault.ts';
import { issuerEntriesAt, type WorkerPort } from '../../keys/selection/issuer-entries.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import type { VersionState } from './state.ts';

/** `metadata` includes the new version, and whether the previous one was healthy. */
export function hasDefaultUndo(
  ports: WorkerPort,
  { path, before }: VersionState,
  metadata: SecretMetadata,
): boolean {
  const healthy = pathStateOf(metadata).lastHealthy();
  if (healthy === undefined) return false;
  // Such an issuer never takes an earlier password, so an undo of several changes may be refused.
  return healthy >= before || issuerEntriesAt(ports, path).every(({ method }) => method !== 'replace');
}
