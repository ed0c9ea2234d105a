/** Says where the pages and headings of earlier releases are now. */

import { hasWords } from './manual-sections.ts';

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
  ['older-releases.md', 'CHANGELOG.md'],
  ['publishing.md', 'scripts/PUBLISHING.md'],
  ['recipes.md#upgrade-the-bot', 'docs/upgrading.md#upgrade-the-bot'],
  ['rotation.md#scheduled-rotation', 'docs/scheduled-rotation.md'],
  ['signing-keys.md', 'docs/upgrading.md#signing-keys'],
  ['status.md', 'docs/review.md#check-one-secret'],
  ['testing.md', 'test/README.md'],
  ['todo.md', 'docs/review.md#the-to-do-list'],
  ['todo.md#deleting-leaked-versions', 'docs/leaks.md#deleting-leaked-versions'],
  ['upgrading.md#going-back-to-040', 'CHANGELOG.md#050'],
  ['vaults-and-mounts.md', 'docs/clusters.md#several-vaults-and-mounts'],
  ['verification.md#checking-a-secret-later', 'docs/review.md#check-one-secret'],

  // No message names these headings, but a search of the current text wouldn't find their words.
  ['clusters.md#1-give-the-bot-an-account-in-the-remote-cluster', 'docs/clusters.md#add-a-second-cluster'],
  ['clusters.md#clusters-without-a-database-operator', 'docs/clusters.md#shared-vault-paths'],
  ['compatibility.md#compatibility-between-releases', 'docs/upgrading.md'],
  ['creating-secrets.md#categories', 'docs/creating-secrets.md#choose-the-values'],
  ['creating-secrets.md#merge-conflicts-on-gitea', 'docs/creating-secrets.md#troubleshooting'],
  ['design.md#fencing', 'src/DESIGN.md#fencing'],
  ['design.md#what-counts-as-verified', 'src/DESIGN.md#what-counts-as-verified'],
  ['design.md#why-each-journal-save-is-needed', 'src/engine/README.md#journal-saves'],
  ['first-values.md#when-there-is-no-message', 'docs/first-values.md#troubleshooting'],
  ['init.md#networkpolicies-in-front-of-vault', 'docs/troubleshooting.md#network-policies'],
  ['inventory.md#freshness', 'docs/review.md'],
  ['login-checks.md#clients-of-a-server-that-runs-elsewhere', 'docs/login-checks.md#results'],
  ['own-login.md#if-the-command-is-interrupted', 'docs/own-login.md#change-a-secret'],
  ['repository-layout.md#a-central-argo-cd', 'docs/repository-layout.md#argo-cd'],
  ['repository-layout.md#how-existing-files-are-found', 'src/features/pull-requests/README.md'],
  ['repository-layout.md#how-the-bot-guesses', 'docs/repository-layout.md#where-new-files-go'],
  ['repository-layout.md#where-init-puts-the-bot', 'docs/init.md'],
  ['special-cases.md#waves', 'docs/leaks.md#replace-the-values'],
  ['status.md#how-a-value-reaches-a-workload', 'docs/concepts.md'],
  ['testing.md#running-selected-tests', 'test/README.md#running-selected-tests'],
  ['testing.md#test-harnesses', 'test/README.md'],
  ['todo.md#expiry-revocation-and-the-to-do-list', 'docs/review.md#the-to-do-list'],
  ['todo.md#the-current-value-needs-replacing', 'docs/todo-items.md'],
  ['troubleshooting.md#vault-behind-a-load-balancer', 'docs/alerts.md#set-up-alerts'],
  ['upgrading.md#running-upgrading-and-uninstalling', 'docs/upgrading.md'],
  ['verification.md#an-app-that-never-becomes-ready', 'docs/verification.md#pods'],
  ['verification.md#exits-that-arent-blamed-on-the-value', 'docs/verification.md#pods'],
  ['verification.md#how-changes-are-verified', 'docs/verification.md'],
  ['verification.md#what-the-bot-reports-as-unverified', 'docs/verification.md#why-a-result-is-unverified'],
]);

/** Returns undefined if neither the page nor its heading has moved. */
export function movedTo(path: string, anchor = ''): string | undefined {
  const page = path.replace(/^docs\//, '');
  return movedPages.get(`${page}#${anchor}`) ?? movedPages.get(page);
}

/** Returns the new place of the first moved heading that has all the typed words. */
export function findMovedHeading(typed: string): string | undefined {
  const words = typed.replaceAll('-', ' ');
  return [...movedPages].find(([link]) => hasWords(link.split('#')[1] ?? '', words))?.[1];
}
