/** Works out which versions have the credentials that a write revokes. */

import type { VaultPath } from '../../core/names/names.ts';
import type { WorkerPort } from '../../keys/selection/issuer-entries.ts';
import { findOverwrittenKey, keyStateOf, setupOf } from '../../keys/state/read.ts';
import type { PathSetup } from '../../keys/state/read-evidence.ts';
import type { CredentialProgress } from './state.ts';

type Metadata = Parameters<typeof findOverwrittenKey>[1];

/** The current version comes last. The others have credentials that are still waiting, or that someone overwrote. */
export function versionsToRevoke(
  setup: PathSetup,
  metadata: Metadata,
  { secretKey, deleteAfterMs }: CredentialProgress,
): readonly number[] {
  const { currentVersion } = metadata;
  const { replaced, disabled } = keyStateOf(setup, metadata, secretKey).oldCredentials;
  const earlier = replaced.filter((version) => !disabled.includes(version) || deleteAfterMs === undefined);
  return [...new Set([...earlier, ...findOverwrittenKey(setup, metadata, secretKey), currentVersion])];
}

/** Lets the plan name the credentials that are revoked besides the one in use. */
export function withPlannedVersions(
  ports: WorkerPort,
  {
    path,
    metadata,
    restores,
  }: { readonly path: VaultPath; readonly metadata: Metadata; readonly restores?: number },
  credential: CredentialProgress,
): CredentialProgress {
  if (credential.method !== 'issue') return credential;
  const planned = versionsToRevoke(setupOf(ports, path), metadata, credential).filter(
    (version) => version !== restores,
  );
  return planned.length > 1 ? { ...credential, planned } : credential;
}
