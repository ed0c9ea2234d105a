/** Summarizes what a set of ExternalSecrets reads from Vault. */

import { formatObjectName, VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { credentialsPath, type StaticRole } from '../../core/ports/vault.ts';
import { uniqueBy } from '../../core/unique-by.ts';

export interface VaultReads {
  readonly paths: readonly VaultPath[];
  /** The paths of the ExternalSecrets that are still waiting for their first values. */
  readonly awaited: readonly VaultPath[];
  /** The paths of which only the metadata is read, to choose between two database logins. They need no value. */
  readonly metadataOnly: readonly VaultPath[];
  readonly staticRoles: readonly StaticRole[];
}

export function vaultReadsOf(
  secrets: readonly SyncedSecret[],
  awaitingValues: ReadonlySet<string>,
): VaultReads {
  const references = secrets.flatMap(({ reads, userPair }) => [
    ...reads.filter(({ how }) => how !== 'find'),
    ...(userPair === undefined ? [] : [userPair]),
  ]);
  const withValues = new Set(secrets.flatMap(({ reads }) => reads.map(({ path }) => path)));
  const roles = secrets.flatMap(({ staticRoles = [] }) => staticRoles);
  return {
    paths: [...new Set(references.map(({ path }) => path))].toSorted(),
    awaited: secrets
      .filter((each) => awaitingValues.has(formatObjectName(each)))
      .flatMap(({ reads }) => reads.map(({ path }) => path)),
    metadataOnly: secrets
      .flatMap(({ userPair }) => userPair?.path ?? [])
      .filter((path) => !withValues.has(path)),
    staticRoles: uniqueBy(roles, credentialsPath),
  };
}

/** Combines what several clusters read from one mount. */
export function mergeVaultReads(all: readonly VaultReads[]): VaultReads {
  const needValues = new Set(
    all.flatMap(({ paths, metadataOnly }) => paths.filter((path) => !metadataOnly.includes(path))),
  );
  const roles = all.flatMap(({ staticRoles }) => staticRoles);
  return {
    paths: [...new Set(all.flatMap(({ paths }) => paths))].toSorted(),
    awaited: all.flatMap(({ awaited }) => awaited),
    metadataOnly: all.flatMap(({ metadataOnly }) => metadataOnly).filter((path) => !needValues.has(path)),
    staticRoles: uniqueBy(roles, credentialsPath),
  };
}
