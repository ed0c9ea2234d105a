/** Says where the pages and headings of earlier releases are now. */

/**
 * The keys are relative to `docs`, and the values to the repository.
 * Old messages and installed bots keep naming these, so never remove a row.
 */
export const movedPages: ReadonlyMap<string, string> = new Map([
  ['agents.md', 'docs/interfaces.md#coding-agents'],
  ['configuration.md#grants-without-paths', 'docs/permissions.md#grants-without-paths'],
  ['creating-secrets.md#removing-secrets', 'docs/removing-secrets.md'],
  ['design.md', 'src/DESIGN.md'],
  ['doctor.md', 'docs/troubleshooting.md#checking-the-installation'],
  // The only message that named this page was about signing keys.
  ['guide.md', 'docs/upgrading.md#signing-keys'],
  ['history.md#the-worker', 'docs/worker.md'],
  ['internals.md', 'src/INTERNALS.md'],
  ['inventory.md', 'docs/review.md'],
  ['migrating-records.md', 'docs/upgrading.md#migrating-old-records'],
  ['publishing.md', 'scripts/PUBLISHING.md'],
  ['recipes.md#upgrade-the-bot', 'docs/upgrading.md#upgrade-the-bot'],
  ['rotation.md#scheduled-rotation', 'docs/scheduled-rotation.md'],
  ['signing-keys.md', 'docs/upgrading.md#signing-keys'],
  ['status.md', 'docs/review.md#check-one-secret'],
  ['testing.md', 'test/README.md'],
  ['todo.md', 'docs/review.md#the-to-do-list'],
  ['todo.md#deleting-leaked-versions', 'docs/leaks.md#deleting-leaked-versions'],
  ['vaults-and-mounts.md', 'docs/clusters.md#several-vaults-and-mounts'],
  ['verification.md#checking-a-secret-later', 'docs/review.md#check-one-secret'],
]);

/** Returns undefined if neither the page nor its heading has moved. */
export function movedTo(path: string, anchor = ''): string | undefined {
  const page = path.replace(/^docs\//, '');
  return movedPages.get(`${page}#${anchor}`) ?? movedPages.get(page);
}
