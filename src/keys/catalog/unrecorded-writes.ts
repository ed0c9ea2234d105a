/** Remembers in Leases the versions that the bot wrote or waited for, but didn't record in Vault. They would pass for someone else's. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { attempt, fallBackTo } from '../../core/async/interruption.ts';
import { StoredActor, VaultPath } from '../../core/names/names.ts';
import type { RecordKind, RecordStore, StoredRecord } from '../../engine/records/records.ts';
import { isFromTerminal } from '../../engine/records/signature.ts';
import { pathStateOf } from '../state/path.ts';
import type { Catalog } from './catalog.ts';

/** `vault` is the identity of the mount. */
const UnrecordedWrite = z.strictObject({
  vault: z.string(),
  path: VaultPath,
  version: z.int(),
  actor: StoredActor,
});

type UnrecordedWrite = z.infer<typeof UnrecordedWrite>;

export const unrecordedWrites: RecordKind<UnrecordedWrite> = {
  name: 'optional-write',
  schema: UnrecordedWrite,
  id: ({ vault, path, version }) =>
    createHash('sha256').update(`${vault} ${path} ${version}`).digest('hex').slice(0, 32),
  terminalMaySign: isFromTerminal,
};

export interface UnrecordedWrites {
  readonly unrecorded: readonly StoredRecord<UnrecordedWrite>[];
  readonly gaps: readonly string[];
}

export async function readUnrecordedWrites(
  records: RecordStore,
  { identity }: Catalog,
  call: Call,
): Promise<UnrecordedWrites> {
  const gap = (problem: string): string => `Couldn’t check for interrupted changes: ${problem}.`;
  return attempt(call, async () => {
    const { readable, rejected } = await records.of(unrecordedWrites).scan(call);
    return {
      unrecorded: readable.filter(({ record }) => record.vault === identity),
      gaps: rejected.slice(0, 1).map(({ lease, reason }) => gap(`the Lease ${lease.name} ${reason}`)),
    };
  }).recover((error) => ({ unrecorded: [], gaps: [gap(error.problem)] }));
}

/** Deletes the records whose version, or a later one, has been delivered. The next call retries after an error. */
export async function forgetDeliveredWrites(
  records: RecordStore,
  catalog: Catalog,
  call: Call,
): Promise<void> {
  for (const each of (await readUnrecordedWrites(records, catalog, call)).unrecorded) {
    const metadata = catalog.paths.find(({ path }) => path === each.record.path)?.facts.metadata;
    if (metadata === undefined || (pathStateOf(metadata).delivered ?? 0) < each.record.version) continue;
    await records.of(unrecordedWrites).forget(each, call).catch(fallBackTo(undefined, call));
  }
}
