/** Works out whether an ExternalSecret that reads a whole Vault path already has the keys that a pull request adds. */

import type { Call } from '../core/call.ts';
import { formatObjectName, PropertyName } from '../core/names.ts';
import type { StepContext } from '../engine/operation.ts';
import type { SecretEffect, SyncedSecret } from '../ports/secret-sync.ts';
import type { ApplyState } from './proposal.ts';

/**
 * Whether the ExternalSecret in the cluster passes every added key on to its Secret. The deployer's status doesn't
 * show that, because Flux applies a chart's Kustomization before it upgrades the HelmRelease.
 */
export async function deliversAddedKeys(
  { state, secretSync, vault }: Pick<StepContext<ApplyState>, 'state' | 'secretSync' | 'vault'>,
  secret: SyncedSecret,
  call: Call,
): Promise<boolean> {
  const { progress, path } = state;
  // Without a pull request, the ExternalSecret didn't have to change.
  if (progress.change !== 'add' || progress.proposal === undefined || path === undefined) return true;
  const reads = secret.reads.filter((read) => read.path === path);
  const unnamed = progress.properties.filter((key) => !reads.some(({ property }) => property === key));
  if (unnamed.length === 0) return true;
  // Unless the path is read with `dataFrom.extract`, the pull request added `data` entries, which are still missing.
  if (!reads.some(({ how }) => how === 'extract')) return false;
  // The caller checks a template that lists its keys. For any other, follow each key through the rewrites.
  if (secret.template !== undefined) return true;
  const effects = await Promise.all(
    unnamed.map((key) => secretSync.predictEffects({ path, keys: [PropertyName.parse(key)] }, vault, call)),
  );
  const reachesSecret = ({ reader, state: effect }: SecretEffect): boolean =>
    formatObjectName(reader) === formatObjectName(secret) && (effect === 'changed' || effect === 'pinned');
  return effects.every((each) => each.some(reachesSecret));
}
