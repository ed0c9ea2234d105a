/** Predicts the outcome of `secret undo` after a write. */

import type { SecretMetadata } from '../../core/ports/vault.ts';
import { issuerEntriesAt, type WorkerPort } from '../../keys/selection/issuer-entries.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { findHazards } from '../../keys/state/restore.ts';
import type { VersionState } from './state.ts';

/** `metadata` includes the new version, and whether the previous one was healthy. */
export function predictUndo(
  ports: WorkerPort,
  { path, before, properties }: VersionState,
  metadata: SecretMetadata,
  now: number,
): Pick<VersionState, 'hasNoDefaultUndo' | 'undoRestoresLeak'> {
  const healthy = pathStateOf(metadata).lastHealthy();
  // Such an issuer never takes an earlier password, so an undo of several changes may be refused.
  const mayRefuse = issuerEntriesAt(ports, path).some(({ method }) => method === 'replace');
  const hasDefault = healthy !== undefined && (healthy >= before || !mayRefuse);
  const restores = hasDefault ? Math.min(healthy, before) : before;
  const changed = restores === before ? properties.map(({ name }) => name) : undefined;
  return {
    ...(!hasDefault && { hasNoDefaultUndo: true }),
    ...(findHazards(metadata, restores, now, changed).isLeaked && { undoRestoresLeak: true }),
  };
}
