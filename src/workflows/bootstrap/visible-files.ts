/** Decides which SOPS files a message may name to a viewer. */

import { everyNamespace } from '../../core/names/names.ts';
import { clusterViews } from '../../core/ports/fleet.ts';
import type { BootstrapCatalog, CatalogSource } from './catalog.ts';
import { mayAccess } from './secret.ts';

export type Viewer = Pick<CatalogSource, 'fleet' | 'actor'>;

export function maySeeUnplacedFiles({ fleet, actor }: Viewer): boolean {
  return clusterViews(fleet).some((view) =>
    fleet.viewOf(view).permissions.allows(actor, 'read', { namespace: everyNamespace }),
  );
}

/** A file that the catalog no longer has may have been in any namespace. */
export function maySeeFile(
  viewer: Viewer,
  { secrets }: Pick<BootstrapCatalog, 'secrets'>,
  path: string,
): boolean {
  const entries = secrets.filter((each) => each.path === path);
  return entries.length === 0
    ? maySeeUnplacedFiles(viewer)
    : entries.some((each) => mayAccess(viewer, 'read', each));
}
