/** Names the SOPS files that weren't read in full. Any of them may have any value, for any recipient. */

import { count, listUpTo } from '../../core/text.ts';
import type { BootstrapCatalog, CatalogGap } from './catalog.ts';
import { mayBeEncrypted } from './files.ts';
import { maySeeUnplacedFiles, type Viewer } from './visible-files.ts';

export function unreadFiles({ listing }: Pick<BootstrapCatalog, 'listing'>): readonly string[] {
  return (listing?.files ?? [])
    .filter((file) => 'problem' in file.summary && mayBeEncrypted(file))
    .map(({ path }) => path);
}

/** Returns a clause. It only counts the files for an actor who may not see them. */
export function describeUnreadFiles(viewer: Viewer, paths: readonly string[]): string {
  const maySee = maySeeUnplacedFiles(viewer);
  return `Chatelaine can’t read ${maySee ? listUpTo(paths, 5) : count(paths.length, 'damaged SOPS file')}`;
}

/** What a search by name or scope may have missed, although the files were listed. */
export function unreadGap(viewer: Viewer, catalog: BootstrapCatalog): CatalogGap | undefined {
  const paths = unreadFiles(catalog);
  return paths.length === 0 ? undefined : { source: 'files', problem: describeUnreadFiles(viewer, paths) };
}
