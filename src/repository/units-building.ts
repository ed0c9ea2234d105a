/** Finds the deploy units that build a directory outside their own path, such as a Kustomize base. */

import { dirname } from 'node:path/posix';
import { isInside } from '../core/directories.ts';
import type { DeployUnit } from '../core/ports/deployer.ts';
import { cleanPath, nearestKustomization, pathsBuilt } from './built-paths.ts';
import type { RepositorySnapshot } from './manifests.ts';

/** The maximum number of deploy units to search. It limits the number of requests to the Git host. */
const maxUnitsSearched = 300;

/**
 * Finds the kustomization file nearest to a path, and returns the deploy units that include it from elsewhere in the
 * repository.
 */
export async function unitsBuildingBase(
  snapshot: RepositorySnapshot,
  path: string,
): Promise<readonly DeployUnit[]> {
  const { repository } = snapshot;
  const kustomization = await nearestKustomization(repository, dirname(path), '');
  if (kustomization === undefined) return [];
  const base = cleanPath(dirname(kustomization.path));
  const others = (await snapshot.units()).filter(
    (unit) => unit.tool !== 'helm' && unit.tool !== 'directory' && !isInside(cleanPath(unit.path), base),
  );
  const found = await Promise.all(
    others.slice(0, maxUnitsSearched).map(async (unit) => {
      const { folders } = await pathsBuilt(repository, unit);
      return folders.some((each) => each.path === base) ? [unit] : [];
    }),
  );
  return found.flat();
}
