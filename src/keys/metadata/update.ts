/** The only way to change what a path's metadata records. */

import type { Call } from '../../core/async/call.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { MetadataChange, MetadataPatch, SecretMetadata, Vault } from '../../core/ports/vault.ts';
import { withPatch } from './lists.ts';

/**
 * Saves the changes in one write, and loses no concurrent change. Each change sees the newest metadata, with the
 * changes before it applied. It may be called several times, even after it was saved, so it must be safe to repeat.
 * Throws whatever a change throws, and vault-missing.
 */
export function updateHistory(
  { vault, call }: { readonly vault: Pick<Vault, 'annotate'>; readonly call: Call },
  path: VaultPath,
  ...changes: readonly MetadataChange[]
): Promise<void> {
  const needsRead = changes.some((each) => typeof each === 'function');
  const change: MetadataChange = needsRead
    ? (metadata) => combineChanges(metadata, changes)
    : Object.assign({}, ...changes);
  return vault.annotate(path, change, call);
}

/** Returns the metadata as it would be after the changes. Throws whatever a change throws. */
export function previewHistory(
  metadata: SecretMetadata,
  ...changes: readonly MetadataChange[]
): SecretMetadata {
  return patched(metadata, combineChanges(metadata, changes));
}

/** Returns one patch for all the changes, each of which sees those before it. */
export function combineChanges(metadata: SecretMetadata, changes: readonly MetadataChange[]): MetadataPatch {
  const patch: MetadataPatch = {};
  for (const change of changes)
    Object.assign(patch, typeof change === 'function' ? change(patched(metadata, patch)) : change);
  return patch;
}

function patched(metadata: SecretMetadata, patch: MetadataPatch): SecretMetadata {
  return { ...metadata, custom: withPatch(metadata.custom, patch) };
}
