/** Works out which clusters a change affects, so that a freeze of one cluster can block it. */

import { isKnownError } from '../../core/errors.ts';
import { locate, locateName, noFocus, qualifiedName } from '../../core/names/locate.ts';
import {
  type ClusterName,
  formatObjectName,
  type ObjectName,
  RoleName,
  VaultMount,
  VaultPath,
} from '../../core/names/names.ts';
import type { Cluster } from '../../core/ports/cluster.ts';
import type { ViewName, Viewpoint } from '../../core/ports/fleet.ts';
import type { SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import { credentialsPath, newUserPath } from '../../core/ports/vault.ts';
import { anythingIn, type Touched } from '../../engine/permissions/freeze-scope.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';

/** The Vault mount in which a change is made, and the ports for the clusters that read that mount. */
export interface ChangeView extends Viewpoint {
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'possibleReadersOf' | 'readersOf' | 'readersOfRole'>;
}

/**
 * Returns the affected names, each prefixed with its cluster, and adds the ExternalSecrets that may read the changed
 * paths. Those get the new value at their next refresh, even if the bot leaves their cluster alone.
 *
 * If one cluster's names have no prefix (`view.focus`), `media/jellyfin` could be either a Vault path or a secret in
 * that cluster. Such a name is treated as both.
 */
export function touchedInClusters(touched: Touched, where: ChangeView | undefined): Touched {
  if (touched === undefined || where === undefined) return touched;
  const { focus } = where.view;
  const paths = touched.flatMap((name) => VaultPath.safeParse(name).data ?? []);
  const names = [...touched, ...paths.flatMap((path) => readerNames(path, where))].map((name) =>
    locateName(where.view, name),
  );
  const clusters = new Set(names.flatMap(({ cluster }) => cluster ?? []));
  const pathsInClusters = paths.flatMap((path) =>
    (focus === undefined ? [...clusters] : clustersReading(path, where)).map((cluster) => ({
      cluster,
      name: path,
    })),
  );
  const unknown = paths.length === 0 ? [] : (where.cluster.health().unreachable ?? []);
  return [...new Set([...[...names, ...pathsInClusters].map(qualifiedName), ...unknown.map(anythingIn)])];
}

/** The namespaces and names of the ExternalSecrets that may read a path. */
export function readerNames(path: VaultPath | undefined, where: ChangeView | undefined): readonly string[] {
  if (path === undefined || where === undefined) return [];
  return readersOf(path, where).flatMap((each) => [each.namespace, formatObjectName(each)]);
}

function clustersReading(path: VaultPath, where: ChangeView): readonly ClusterName[] {
  return readersOf(path, where).flatMap((reader) => locate(noFocus, reader).cluster ?? []);
}

/**
 * Returns the ExternalSecrets that may read a KV path or a static role's credentials. Clusters whose caches aren't
 * loaded are left out. The caller learns of those from `Cluster.health`.
 */
function readersOf(path: VaultPath, { secretSync }: ChangeView): readonly ObjectName[] {
  const [mountText, nameText] = path.split('/static-creds/');
  const mount = VaultMount.safeParse(mountText).data;
  const name = RoleName.safeParse(nameText).data;
  const ofRole = mount && name && ifLoaded(() => secretSync.readersOfRole({ mount, name }));
  const ofPath =
    ifLoaded(() => secretSync.possibleReadersOf(path)) ?? ifLoaded(() => secretSync.readersOf(path));
  return [...(ofRole ?? []), ...(ofPath ?? [])];
}

function ifLoaded<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!isKnownError(error, 'cache-not-ready')) throw error;
    return undefined;
  }
}

/** Like `touchedInClusters`, for a change that leaves the values in Vault alone, and so affects no other readers. */
export function touchedInView(touched: readonly string[], view: ViewName): Touched {
  return touched.map((name) => qualifiedName(locateName(view, name)));
}

/** The names by which a freeze can cover a secret, each with the secret's cluster. */
export function freezableNames(
  secret: SyncedSecret,
  paths: readonly string[] = pathsOf(secret),
): readonly string[] {
  const { cluster, namespace } = locate(noFocus, secret);
  return [
    namespace,
    formatObjectName({ namespace, name: secret.name }),
    ...paths,
    ...(secret.staticRoles ?? []).map(credentialsPath),
    ...(secret.dynamicRoles ?? []).map(newUserPath),
  ].map((name) => qualifiedName({ cluster, name }));
}
