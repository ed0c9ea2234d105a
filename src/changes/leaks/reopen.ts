/** Puts the leaks and revocations that a restore has reverted back into Vault's metadata, and so on the to-do list. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { isVaultOutage } from '../../core/errors.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { LeakScan, PastLeaks, ReopenedLeaks } from '../../core/ports/past-leaks.ts';
import type { SecretSync } from '../../core/ports/secret-sync.ts';
import type { SecretMetadata, Vault } from '../../core/ports/vault.ts';
import {
  isAmong,
  isExpired,
  type MemorySource,
  nameOfPath,
  type PathUpdate,
  type RememberedPath,
  readLeakMemory,
  saveLeakMemory,
} from '../../keys/leaks/leak-memory.ts';
import { LeakedPaths } from '../../keys/leaks/leaked-paths.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import { updateHistory } from '../../keys/metadata/update.ts';
import {
  findForgottenVersion,
  isInVault,
  readPastLeaks,
  reopenedLeakPatch,
} from '../../keys/metadata/values/past-leaks.ts';
import { dottedNames, readKeysOfVersions } from '../../keys/selection/versions.ts';
import { readMetadataIfAny } from '../holders/read-path.ts';

export interface LeakMount {
  readonly vault: Pick<Vault, 'mount' | 'metadata' | 'versionKeys' | 'annotate'>;
  readonly secretSync: Pick<SecretSync, 'externalSecrets'>;
  /** What commands and other tasks have read. Sends no request. */
  readonly cachedPaths: (
    call: Call,
  ) => Promise<readonly (Pick<PathUpdate, 'mount' | 'path'> & { readonly metadata: Dated })[]>;
}

interface LeakSources extends MemorySource {
  readonly mounts: readonly LeakMount[];
}

export function pastLeaksOf(sources: LeakSources): PastLeaks {
  return {
    reopen: (scan, call) => reopenLeaks(sources, scan, call),
    maintain: (call) => maintainLeakMemory(sources, call),
  };
}

const maxConcurrentPaths = 8;

const bot = { id: 'chatelaine', name: 'chatelaine', surface: 'slack' } as const;

async function reopenLeaks(sources: LeakSources, scan: LeakScan, call: Call): Promise<ReopenedLeaks> {
  const failure = (error: unknown): ReopenedLeaks => {
    if (!isRecoverable(error, call)) throw error;
    return { values: [], errors: [error] };
  };
  const memory = await readLeakMemory(sources, call).catch(failure);
  if ('errors' in memory) return memory;
  let isDown = false;
  await mapConcurrently(memory.paths, maxConcurrentPaths, async (each) => {
    if (isDown || scan.has(nameOfPath(each))) return;
    const found: ReopenedLeaks = await reopenPath(sources, each, call).then(
      (values) => ({ values, errors: [] }),
      failure,
    );
    isDown ||= found.errors.some(isVaultOutage);
    scan.set(nameOfPath(each), found);
  });
  const all = memory.paths.flatMap((each) => scan.get(nameOfPath(each)) ?? []);
  return {
    values: all.flatMap(({ values }) => values),
    errors: all.flatMap(({ errors }) => errors),
    droppedUpTo: memory.droppedUpTo,
  };
}

async function reopenPath(
  sources: LeakSources,
  remembered: RememberedPath,
  call: Call,
): Promise<ReopenedLeaks['values']> {
  const { path, target, leaks } = remembered;
  const mount = sources.mounts.find(({ vault }) => vault.mount === remembered.mount);
  let metadata = mount && (await readMetadataIfAny(mount.vault, path, call));
  if (mount === undefined || metadata === undefined) return [];
  const { vault, secretSync } = mount;
  const before = metadata;
  if (leaks.some((each) => findForgottenVersion(before, each) !== undefined)) {
    const keys = [
      ...(await readKeysOfVersions({ vault, call }, path, metadata.versions, (error) => {
        throw error;
      })),
    ];
    const versionsWith = (key: KeyName): readonly number[] =>
      keys.flatMap(([version, all]) => (dottedNames(all).includes(key) ? version : []));
    const changes = leaks.map(
      (each) => (newest: SecretMetadata) => reopenedLeakPatch(newest, each, versionsWith(each.key)),
    );
    await updateHistory({ vault, call }, path, ...changes);
    metadata = await vault.metadata(path, call);
  }
  const after = metadata;
  const held = new Set(leaks.flatMap((each) => (isInVault(after, each) ? each.key : [])));
  if (held.size > 0 && target !== undefined) {
    const { records, instance: vaultName, clock } = sources;
    await new LeakedPaths({ vault, records, vaultName }).tidy([{ path, target, by: bot }], {
      secretSync,
      clock,
      call,
    });
  }
  return [...held].map((key) => ({ path: nameOfPath(remembered), key }));
}

/** Only a loss reopens a closed leak. `LeakedPaths` puts back those that are still open. */
async function maintainLeakMemory(sources: LeakSources, call: Call): Promise<void> {
  const { paths } = await readLeakMemory(sources, call);
  await saveLeakMemory(sources, await findUnremembered(sources, paths, call), call);
}

/** The cache may predate a withdrawal, so it only suggests paths to read. */
async function findUnremembered(
  { mounts, clock }: LeakSources,
  paths: readonly RememberedPath[],
  call: Call,
): Promise<readonly PathUpdate[]> {
  const known = new Map(paths.map((each) => [nameOfPath(each), each.leaks]));
  const updates: PathUpdate[] = [];
  for (const mount of mounts)
    for (const cached of await mount.cachedPaths(call)) {
      const isNew = readPastLeaks(cached.metadata).some(
        (each) => !isExpired(each, clock.now()) && !isAmong(known.get(nameOfPath(cached)) ?? [], each),
      );
      const metadata = isNew ? await readMetadataIfAny(mount.vault, cached.path, call) : undefined;
      if (metadata !== undefined) updates.push({ mount: cached.mount, path: cached.path, metadata });
    }
  return updates;
}
