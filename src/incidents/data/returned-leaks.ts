/** Puts the leaks and revocations that a restore has reverted back into Vault's metadata, and so on the to-do list. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { type ChatelaineError, isKnownError, isTransient } from '../../core/errors.ts';
import type { KeyName } from '../../core/names/names.ts';
import { dayMs } from '../../core/time.ts';
import type { SecretMetadata } from '../../ports/vault.ts';
import { dottedNames, readKeysOfVersions } from '../../secrets/keys/versions.ts';
import { LeakedPaths } from '../../secrets/leaks/leaked-paths.ts';
import {
  isAmong,
  isExpired,
  type PathUpdate,
  type RememberedPath,
  readLeakMemory,
  saveLeakMemory,
} from '../../secrets/leaks/memory.ts';
import { updateHistory } from '../../secrets/metadata/update.ts';
import {
  findForgottenVersion,
  isInVault,
  readPastLeaks,
  reopenedLeakPatch,
} from '../../secrets/metadata/values/past-leaks.ts';
import type { DataMount, DataSources } from './observe.ts';
import { fullPath } from './versions.ts';

export interface ReopenedLeaks {
  /** The leaked or revoked values that Vault has. */
  readonly values: readonly { readonly path: string; readonly key: KeyName }[];
  /** Why there may be others. */
  readonly errors: readonly ChatelaineError[];
  readonly droppedUpTo?: string | undefined;
  readonly checkedPaths: number;
}

const maxConcurrentPaths = 8;

const bot = { id: 'chatelaine', name: 'chatelaine', surface: 'slack' } as const;

export function isOutage(error: ChatelaineError): boolean {
  return error.code === 'vault-login' || isTransient(error);
}

/** Safe to repeat. Throws only if the call is interrupted. */
export async function reopenLeaks(sources: DataSources, call: Call): Promise<ReopenedLeaks> {
  const errors: ChatelaineError[] = [];
  const noteError = (error: unknown): undefined => {
    if (!isRecoverable(error, call)) throw error;
    errors.push(error);
  };
  const { paths = [], droppedUpTo } = (await readLeakMemory(sources, call).catch(noteError)) ?? {};
  const found = await mapConcurrently(paths, maxConcurrentPaths, async (each) =>
    errors.some(isOutage) ? [] : ((await reopenPath(sources, each, call).catch(noteError)) ?? []),
  );
  return { values: found.flat(), errors, droppedUpTo, checkedPaths: paths.length };
}

async function reopenPath(
  sources: DataSources,
  remembered: RememberedPath,
  call: Call,
): Promise<ReopenedLeaks['values']> {
  const { path, target, leaks } = remembered;
  const mount = sources.mounts.find(({ vault }) => vault.mount === remembered.mount);
  let metadata = mount && (await readMetadata(mount, remembered, call));
  if (mount === undefined || metadata === undefined) return [];
  const { vault, secretSync } = mount;
  const before = metadata;
  if (leaks.some((each) => findForgottenVersion(before, each) !== undefined)) {
    const keys = [...(await readKeysOfVersions({ vault, call }, path, metadata.versions))];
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
  return [...held].map((key) => ({ path: fullPath(remembered), key }));
}

function readMetadata(
  { vault }: DataMount,
  { path }: Pick<RememberedPath, 'path'>,
  call: Call,
): Promise<SecretMetadata | undefined> {
  return vault.metadata(path, call).catch((error: unknown) => {
    if (!isKnownError(error, 'vault-missing')) throw error;
    return undefined;
  });
}

/**
 * A restore that loses no version raises no alert, but can still lose the reports made since `newestWrite`. This reopens
 * those, and remembers the ones that no command has saved, such as a login check's or an earlier release's.
 */
export async function maintainLeakMemory(
  sources: DataSources,
  newestWrite: number,
  call: Call,
): Promise<void> {
  const { paths } = await readLeakMemory(sources, call);
  await saveLeakMemory(sources, await findUnremembered(sources, paths, call), call);
  // A revocation only has a date.
  const recent = paths.flatMap((each) => {
    const leaks = each.leaks.filter(
      ({ cause, date }) => Date.parse(date) + (cause === 'revoked' ? dayMs : 0) >= newestWrite,
    );
    return leaks.length === 0 ? [] : { ...each, leaks };
  });
  await mapConcurrently(recent, maxConcurrentPaths, (each) =>
    reopenPath(sources, each, call).catch((error: unknown) => {
      if (!isRecoverable(error, call) || isOutage(error)) throw error;
    }),
  );
}

/** The cache may predate a withdrawal, so it only suggests paths to read. */
async function findUnremembered(
  { mounts, clock }: DataSources,
  paths: readonly RememberedPath[],
  call: Call,
): Promise<readonly PathUpdate[]> {
  const known = new Map(paths.map((each) => [fullPath(each), each.leaks]));
  const updates: PathUpdate[] = [];
  for (const mount of mounts)
    for (const cached of await mount.cachedPaths(call)) {
      const isNew = readPastLeaks(cached.metadata).some(
        (each) => !isExpired(each, clock.now()) && !isAmong(known.get(fullPath(cached)) ?? [], each),
      );
      const metadata = isNew ? await readMetadata(mount, cached, call) : undefined;
      if (metadata !== undefined) updates.push({ mount: cached.mount, path: cached.path, metadata });
    }
  return updates;
}
