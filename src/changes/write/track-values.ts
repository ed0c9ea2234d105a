/** Keeps expiry dates, leaks, revocations and the results of logins with their values when an operation writes a version. */

import { isKnownError } from '../../core/errors.ts';
import type { MetadataPatch, SecretMetadata } from '../../core/ports/vault.ts';
import type { StepContext } from '../../engine/operation.ts';
import { findVersionInPods } from '../../keys/metadata/restores.ts';
import { type ValueWrite, writtenValuesPatch } from '../../keys/metadata/values/writes.ts';
import { setupOf } from '../../keys/state/read.ts';
import { writeEvidencePatch } from '../../keys/state/record.ts';
import { isOtherVersion } from './compare-restored.ts';
import type { VersionState } from './state.ts';

/** If nothing can be recorded, the card says so, and the existing records become uncertain instead of wrong. */
export function trackValues(
  context: StepContext<VersionState>,
  metadata: SecretMetadata,
  isGenerated: boolean,
): MetadataPatch {
  const { version } = context.state.write;
  if (version === undefined || isOtherVersion(context.state)) return {};
  const ifRoom = (change: () => MetadataPatch): MetadataPatch => {
    try {
      return change();
    } catch (error) {
      if (!isKnownError(error, 'limit-reached')) throw error;
      context.update({ untracked: 'metadata-full' });
      return {};
    }
  };
  return {
    ...ifRoom(() => valueRecordsOf(context, metadata, { version, isGenerated })),
    ...ifRoom(() => evidenceOf(context, metadata, version, isGenerated)),
  };
}

function valueRecordsOf(
  context: StepContext<VersionState>,
  metadata: SecretMetadata,
  written: Pick<ValueWrite, 'version' | 'isGenerated'>,
): MetadataPatch {
  const { state } = context;
  const patch = writtenValuesPatch(metadata, {
    ...state,
    ...written,
    keys: state.properties.map(({ name }) => name),
  });
  // An unconfirmed restore counts, or the list would ask to revoke a value that is probably back in use.
  const isOwn = state.write.state === 'written' || (state.command ?? state.restores) !== undefined;
  if ((isOwn && !state.keepsLeak) || Object.keys(patch).length === 0) return patch;
  context.update({ untracked: 'writer-unknown' });
  return {};
}

function evidenceOf(
  context: StepContext<VersionState>,
  metadata: SecretMetadata,
  version: number,
  isGenerated: boolean,
): MetadataPatch {
  const { path, before, restores, properties, others = [], loginChecks = [], created = [] } = context.state;
  return writeEvidencePatch(setupOf(context, path), metadata, {
    version,
    before,
    inPods: findVersionInPods(metadata, context.state.consumers),
    restores,
    isEntered: !isGenerated && restores === undefined,
    keys: properties.map(({ name }) => name),
    mayBeIgnored: others.flatMap(({ reason }) => (reason?.code === 'first-start-password' ? reason.key : [])),
    tested: loginChecks,
    created,
  });
}
