/** Finds the versions of a path that only a person may delete, from its keys' states and their use in the cluster. */

import { KeyName, type VaultPath } from '../../core/names/names.ts';
import type { KeyPath } from '../../core/ports/vault.ts';
import { findDataKeys } from '../../keys/answer/data-keys.ts';
import { isSetInDatabase } from '../../keys/answer/password-usage.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import type { MissingProof } from '../../keys/state/proof.ts';
import { keyStateOf, setupOf } from '../../keys/state/read.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { findDatabaseUsage } from '../delivery/plan/database-usage.ts';
import type { UnprovenVersions } from '../delivery/state.ts';

/** `keys` has the keys of each readable version. */
export async function findMissingProofsOfPath(
  context: Omit<PlanContext, 'secrets' | 'settings'>,
  path: VaultPath,
  metadata: Dated,
  keys: ReadonlyMap<number, readonly KeyPath[]>,
): Promise<readonly MissingProof[]> {
  const namesByVersion = new Map(
    [...keys].map(([version, paths]) => [
      version,
      new Set(paths.flatMap((each) => KeyName.safeParse(each.join('.')).data ?? [])),
    ]),
  );
  const isIn = (version: number, key: KeyName): boolean => namesByVersion.get(version)?.has(key) === true;
  const names = [...new Set([...namesByVersion.values()].flatMap((each) => [...each]))];
  const { suspected } = findDataKeys(context, { path, metadata }, names);
  const setup = setupOf(context, path);
  const find = (key: KeyName, isSet = false): readonly MissingProof[] =>
    keyStateOf(setup, metadata, key)
      .missingProofs({
        isSetInDatabase: isSet,
        isSuspectedEncryptionKey: suspected.includes(key),
      })
      .filter(
        // A key that was removed has no new value to test.
        ({ version, code }) =>
          isIn(version, key) && (code === 'protects-data' || isIn(metadata.currentVersion, key)),
      );
  const open = names.filter((key) => find(key).length > 0);
  if (open.length === 0) return [];
  const change = { readers: context.secretSync.readersOf(path), path, keys: open };
  const databases = await findDatabaseUsage(context, change, context.call);
  return open.flatMap((key) => find(key, isSetInDatabase(key, databases)));
}

/** A journal has to hold hundreds of paths. */
const maxNamed = 5;

/** Sums up the proofs that these versions lack. An encryption key is the greater loss, so it hides the other keys. */
export function summariseUnproven(
  all: readonly MissingProof[],
  versions: readonly number[],
): UnprovenVersions | undefined {
  const proofs = all.filter(({ version }) => versions.includes(version));
  if (proofs.length === 0) return undefined;
  const code = proofs.some((each) => each.code === 'protects-data') ? 'protects-data' : 'untested';
  const keys = proofs.flatMap((each) => (each.code === code ? each.key : []));
  return {
    code,
    keys: [...new Set(keys)].slice(0, maxNamed),
    versions: versions.filter((version) => proofs.some((each) => each.version === version)).slice(-maxNamed),
  };
}
