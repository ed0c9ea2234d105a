/**
 * Works out which Secrets in a cluster come from which SOPS file. Half of all files name no namespace, and the
 * deployer's inventory names no files, so this goes by names and directories.
 */

import { isInside } from '../../core/directories.ts';
import type { SopsSecret } from '../../core/formats/sops/summary.ts';
import { formatObjectName, Namespace, type PlainObjectName, ResourceName } from '../../core/names/names.ts';
import type { Deployments, DeployUnit, UnitName } from '../../core/ports/deployer.ts';
import type { FileListing, RepositoryFile } from './files.ts';

/** A Secret that comes from a file. */
export interface PlacedSecret extends PlainObjectName {
  /** Absent if no deployer lists the Secret. */
  readonly unit?: UnitName | undefined;
  /** Set if only the name links the file to `unit`, which may build it as a component. */
  readonly isGuess?: boolean;
}

export interface Placements {
  /** By the path of the file. It has only the Secrets that a deployer lists. */
  readonly applied: ReadonlyMap<string, readonly PlacedSecret[]>;
  /** The Secrets of units with decryption for which no file was found. */
  readonly withoutFile: readonly PlacedSecret[];
}

type Applied = ReturnType<Deployments['appliedSecrets']>[number];

interface Definition extends SopsSecret {
  readonly path: string;
}

export function findPlacements(deployments: Deployments, listing: FileListing | undefined): Placements {
  const definitions = definitionsByName(listing);
  const following = listing === undefined ? [] : deployments.unitsFollowing(listing.branch);
  const units = Map.groupBy(following, ({ id }) => formatObjectName(id));
  const applied = new Map<string, PlacedSecret[]>();
  const withoutFile: PlacedSecret[] = [];
  for (const { unit, namespace, name } of possiblyDecrypted(deployments)) {
    const secret = { namespace, name, unit: unit.id };
    const builders = units.get(formatObjectName(unit.id)) ?? [];
    const { paths, isGuess } = likeliestFiles(definitions.get(name) ?? [], namespace, builders);
    if (paths.length === 0 && unit.decrypts === true) withoutFile.push(secret);
    for (const path of paths) applied.set(path, [...(applied.get(path) ?? []), { ...secret, isGuess }]);
  }
  return { applied, withoutFile };
}

/** `files` has the file that was found for each of `withoutFile`, if any. */
export function withLocated(
  { applied, withoutFile }: Placements,
  files: readonly (RepositoryFile | undefined)[],
): Placements {
  const all = new Map(applied);
  for (const [index, secret] of withoutFile.entries()) {
    const path = files[index]?.path;
    if (path !== undefined) all.set(path, [...(all.get(path) ?? []), secret]);
  }
  return { applied: all, withoutFile: withoutFile.filter((_, index) => files[index] === undefined) };
}

function definitionsByName(listing: FileListing | undefined): ReadonlyMap<string, readonly Definition[]> {
  return Map.groupBy(
    (listing?.files ?? []).flatMap(({ path, summary }) =>
      'problem' in summary ? [] : summary.secrets.map((each) => ({ ...each, path })),
    ),
    ({ name }): string => name,
  );
}

function possiblyDecrypted(deployments: Deployments): readonly (PlainObjectName & Pick<Applied, 'unit'>)[] {
  return deployments.appliedSecrets().flatMap(({ unit, ...listed }) => {
    const namespace = Namespace.safeParse(listed.namespace).data;
    const name = ResourceName.safeParse(listed.name).data;
    // Argo CD doesn't say whether a plugin decrypts.
    return namespace && name && unit.decrypts !== false ? { unit, namespace, name } : [];
  });
}

function likeliestFiles(
  named: readonly Definition[],
  namespace: Namespace,
  builders: readonly DeployUnit[],
): { readonly paths: readonly string[]; readonly isGuess: boolean } {
  const folders = builders.flatMap(({ path, components = [] }) => [path, ...components]);
  const inside = named.filter(({ path }) => folders.some((folder) => isInside(folder, path)));
  const possible =
    inside.length > 0 ? inside : named.filter((each) => (each.namespace ?? namespace) === namespace);
  const hinted = possible.filter((each) =>
    each.namespace === undefined ? each.path.split('/').includes(namespace) : each.namespace === namespace,
  );
  const paths = [...new Set((hinted.length > 0 ? hinted : possible).map(({ path }) => path))];
  return { paths, isGuess: inside.length === 0 || paths.length > 1 };
}
