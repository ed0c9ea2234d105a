/** Finds mistakes in the `mounts` of the entries in `clusters`. */

import { allVaults, mountsOf, vaultNamesOf } from '../fleet-layout.ts';
import type { ClusterEntry } from '../schema/clusters.ts';
import type { Configuration } from '../schema/schema.ts';
import type { Problem } from './schema.ts';

export function mountListProblems(configuration: Configuration): readonly Problem[] {
  const problems = configuration.clusters.flatMap((entry, at) =>
    entryProblems(configuration, entry).map((problem) => ({ key: ['clusters', at, 'mounts'], problem })),
  );
  // Report unused mounts only if there are no other problems. A misspelled mount also leaves the real one unused,
  // which would give two messages for one mistake.
  return problems.length > 0 ? problems : unusedMountProblems(configuration);
}

function entryProblems(configuration: Configuration, entry: ClusterEntry): readonly string[] {
  const { mounts, local } = entry;
  if (mounts === undefined) return [];
  const vaults = allVaults(configuration).filter(({ name }) =>
    vaultNamesOf(configuration, entry).includes(name),
  );
  const known = [...new Set(vaults.flatMap(mountsOf))];
  if (mounts.some((mount) => !known.includes(mount)))
    return [`can only list mounts from this cluster’s Vaults: ${known.join(', ')}`];
  if (local && !mounts.includes(configuration.vault.mount))
    return ['must include the main mount (vault.mount), because this is the local cluster'];
  return vaults
    .filter((vault) => !mountsOf(vault).some((mount) => mounts.includes(mount)))
    .map(({ name }) => `must include a mount of Vault ${name}, because this cluster uses that Vault`);
}

function unusedMountProblems(configuration: Configuration): readonly Problem[] {
  return allVaults(configuration).flatMap((vault) => {
    const users = configuration.clusters.filter((entry) =>
      vaultNamesOf(configuration, entry).includes(vault.name),
    );
    return mountsOf(vault)
      .filter((mount) => users.length > 0 && users.every(({ mounts }) => mounts?.includes(mount) === false))
      .map((mount) => ({
        key: ['clusters'],
        problem: `has no cluster that uses mount ${mount} of Vault ${vault.name}. Add it to a cluster’s mounts, or remove it`,
      }));
  });
}
