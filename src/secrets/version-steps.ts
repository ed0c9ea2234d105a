/** The pipeline steps of an operation that writes a KV version. */

import { settleAll } from '../core/call.ts';
import { runsEverywhere } from '../delivery/state.ts';
import { syncReaders } from '../delivery/sync.ts';
import type { StepContext } from '../engine/operation.ts';
import type { SecretValues } from '../ports/vault.ts';
import type { AuthorRequest } from './record-version.ts';
import { recordAuthor, recordProven } from './record-version.ts';
import { seenSecretsPatch } from './version-metadata.ts';
import type { VersionState } from './version-state.ts';
import { writeValues } from './write.ts';

/** Writes the version that such an operation is about; see `writeValues`. */
export function writeVersion(
  context: StepContext<VersionState>,
  values: SecretValues | undefined,
): Promise<void> {
  const { target, path, before, properties } = context.state;
  return writeValues(context, values, { target, path, expected: before, keys: properties });
}

async function recordVersion(
  context: StepContext<VersionState>,
  more?: AuthorRequest['more'],
): Promise<void> {
  const { path, write, properties, databaseUsers } = context.state;
  const names = properties.map(({ name }) => name);
  const unrecorded = await recordAuthor(context, {
    path,
    write,
    properties: names,
    more: (custom) => ({
      ...(write.version === undefined ? {} : seenSecretsPatch(custom, write.version, databaseUsers)),
      ...more?.(custom),
    }),
  });
  context.show(unrecorded === undefined ? { recorded: true } : { unrecorded });
}

/** Has all readers sync the version, and records at the same time who wrote it. Safe to repeat. */
export function syncVersion(context: StepContext<VersionState>, more?: AuthorRequest['more']): Promise<void> {
  return settleAll([recordVersion(context, more), syncReaders(context)]);
}

/** Records the version as proven if it runs everywhere. */
export async function recordProvenVersion(context: StepContext<VersionState>): Promise<void> {
  const { readers, write, path, lastProvenVersion } = context.state;
  const isProven = readers.length > 0 && runsEverywhere(context.state);
  if (isProven && write.version !== undefined)
    await recordProven(context, path, write.version, lastProvenVersion);
}
