/** Gets the issuers and the records ready for a new version, so that no old credential can be forgotten after it. */

import { isRecoverableOrFrozen } from '../../core/async/interruption.ts';
import type { MetadataChange, MetadataPatch, SecretMetadata } from '../../core/ports/vault.ts';
import { despiteOutage, versionAfterJob } from '../../engine/worker-job.ts';
import {
  credentialRecordsPatch,
  isDueForDeletion,
  rotatedAtIssuerPatch,
  withoutReceiptPatch,
} from '../../keys/metadata/credentials.ts';
import type { StoredEntries } from '../../keys/metadata/lists.ts';
import { locationsPatch, readLocations } from '../../keys/metadata/locations.ts';
import { updateHistory } from '../../keys/metadata/update.ts';
import { keysOfEntry } from '../../keys/selection/issuer-entries.ts';
import type { KeyState } from '../../keys/state/assess.ts';
import { findOverwrittenKey, keyStateOf, setupOf } from '../../keys/state/read.ts';
import { askIssuer, issuerError } from './jobs.ts';
import { versionsToRevoke } from './replaced.ts';
import {
  type CredentialContext,
  type CredentialProgress,
  type CredentialWriteContext,
  saveCredential,
} from './state.ts';

export function annotatePath(
  context: CredentialContext,
  ...changes: readonly MetadataChange[]
): Promise<void> {
  return despiteOutage(context, () => updateHistory(context, context.state.path, ...changes));
}

/** For a patch that closes work. If it is lost, the work only stays on the to-do list. */
export function annotateIfPossible(context: CredentialContext, patch: MetadataChange): Promise<void> {
  return annotatePath(context, patch).catch((error: unknown) => {
    if (!isRecoverableOrFrozen(error, context.call)) throw error;
    context.log.warn({ path: context.state.path, reason: error.problem }, 'work at an issuer not recorded');
  });
}

export function readMetadata(context: CredentialContext): Promise<SecretMetadata> {
  return despiteOutage(context, () => context.vault.metadata(context.state.path, context.call));
}

export async function readKeyState(
  context: CredentialContext,
  { secretKey }: CredentialProgress,
): Promise<KeyState> {
  return keyStateOf(setupOf(context, context.state.path), await readMetadata(context), secretKey);
}

/** Runs `write` once every credential is prepared. Safe to repeat. */
export async function writeWithCredentials(
  context: CredentialWriteContext,
  write: () => Promise<void>,
): Promise<void> {
  const { credentials = [] } = context.state;
  try {
    for (const each of credentials) if (each.replaced === undefined) await prepare(context, each);
    await write();
  } catch (error) {
    if (isRecoverableOrFrozen(error, context.call) && context.state.write.state === 'waiting')
      await withdrawRecords(context);
    throw error;
  }
}

async function withdrawRecords(context: CredentialWriteContext): Promise<void> {
  const { credentials = [], before, path } = context.state;
  // A late Job of an earlier rotation may have replaced the key, and needs the same record.
  for (const credential of credentials.filter(({ replaced }) => replaced !== undefined))
    if (credential.method === 'apply' || (await versionAfterJob(context, path)) === before)
      await annotateIfPossible(context, (metadata) =>
        credentialRecordsPatch(credential.secretKey, replacedVersions(context, metadata, credential)),
      );
}

function replacedVersions(
  context: CredentialWriteContext,
  metadata: SecretMetadata,
  { secretKey }: CredentialProgress,
): readonly number[] {
  const { path, before } = context.state;
  return [...findOverwrittenKey(setupOf(context, path), metadata, secretKey), before];
}

async function prepare(context: CredentialWriteContext, credential: CredentialProgress): Promise<void> {
  const { before, restores } = context.state;
  const { method, secretKey } = credential;
  if (method === 'apply') await checkDatabase(context, credential);
  else if (restores !== undefined) await enable(context, credential, restores);
  let replaced: readonly number[] = [];
  await annotatePath(context, (metadata) => {
    // The record of `before` then belongs to the operation that replaced that version.
    if (metadata.currentVersion !== before) throw issuerError(credential, 'conflict', 'Nothing was written.');
    const added = replacedVersions(context, metadata, credential);
    replaced = versionsToRevoke(setupOf(context, context.state.path), metadata, credential);
    return {
      ...managedKeysPatch(metadata, credential),
      ...withoutReceiptPatch(metadata),
      ...credentialRecordsPatch(secretKey, added, { state: method === 'issue' ? 'valid' : 'unapplied' }),
    };
  });
  await saveCredential(context, credential, { replaced: [...replaced] });
}

/** The location keeps a bot that doesn't know the issuer from writing a random value. */
function managedKeysPatch(metadata: StoredEntries, credential: CredentialProgress): MetadataPatch {
  const keys = keysOfEntry(credential);
  const known = readLocations(metadata, keys);
  const location = credential.method === 'issue' ? 'external' : 'shared';
  const unprotected = keys.filter((key) => (known.get(key) ?? 'vault-only') === 'vault-only');
  return {
    ...rotatedAtIssuerPatch(metadata, keys, credential.issuer),
    ...locationsPatch(metadata, new Map(unprotected.map((key) => [key, location]))),
  };
}

async function checkDatabase(context: CredentialWriteContext, credential: CredentialProgress): Promise<void> {
  const { before, restores } = context.state;
  const result = await askIssuer(context, credential, { action: 'check', current: before });
  // A restore is the remedy for a stored password that doesn't work.
  if (result.state === 'done' || (restores !== undefined && result.reason === 'stored-invalid')) return;
  throw issuerError(credential, result.reason, 'Nothing was changed.');
}

/** Allows for the time between reading a record and changing it, and for the clocks of two bot pods. */
const deletionMarginMs = 10_000;

/** Deletion takes no lock. So a credential is only enabled before it is due, and after it has left the schedule. */
async function enable(
  context: CredentialWriteContext,
  credential: CredentialProgress,
  version: number,
): Promise<void> {
  const { secretKey } = credential;
  const needed = (await readKeyState(context, credential)).oldCredentials.toEnable(version);
  // An issuer that is down mustn't hold up the return to a credential that was never revoked.
  if (needed === undefined) return;
  const { disabled, together } = needed;
  if (disabled !== undefined && isDueForDeletion(disabled, context.clock.now() + deletionMarginMs))
    throw issuerError(credential, 'credential-deleted', 'Nothing was undone.');
  if (disabled)
    await annotatePath(context, credentialRecordsPatch(secretKey, together, { state: 'unknown' }));
  const result = await askIssuer(context, credential, {
    action: 'enable',
    version,
    current: context.state.before,
  });
  if (result.state === 'done') return;
  if (result.state === 'failed' && disabled)
    await annotateIfPossible(context, credentialRecordsPatch(secretKey, together, disabled));
  throw issuerError(credential, result.reason, 'Nothing was undone.');
}
