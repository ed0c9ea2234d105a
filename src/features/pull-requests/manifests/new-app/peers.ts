/** Decides with which permissions a new app is deployed. */

import type { Namespace } from '../../../../core/names/names.ts';
import type { DeployUnit } from '../../../../core/ports/deployer.ts';
import { valueAt } from '../../../../repository/yaml.ts';
import type { DeclaredSibling } from './siblings.ts';

/**
 * Returns the siblings whose project, service account and source the new app gets, or none if that is unclear.
 *
 * Threat: the app gets the permissions of another team. So the apps in its namespace must all agree. If there are
 * none, the apps of several other namespaces must.
 */
export function findPeers(
  siblings: readonly DeclaredSibling[],
  namespace: Namespace,
): readonly DeclaredSibling[] {
  const own = siblings.filter((each) => each.namespace === namespace);
  if (siblings.length < 2 || (own.length === 0 && new Set(siblings.map(teamOf)).size < 2)) return [];
  const [agreed, other] = new Set((own.length > 0 ? own : siblings).map(permissionsOf));
  if (other !== undefined) return [];
  return siblings.filter(
    (each) => permissionsOf(each) === agreed && valueAt(each.manifest, 'spec', 'kubeConfig') === undefined,
  );
}

/**
 * Whether the project or service account in the model's file is the one that the model and all the namespace's units
 * really have. Threat: they are restricted by a patch, or in files that weren't read, and the new app wouldn't be.
 */
export function matchesCluster(
  { manifest: { spec }, unit }: DeclaredSibling,
  units: readonly DeployUnit[],
  namespace: Namespace,
): boolean {
  const project = valueAt(spec, 'project');
  const written = project === 'default' ? undefined : (project ?? valueAt(spec, 'serviceAccountName'));
  const own = units.filter(
    ({ targetNamespace, defaultNamespace, id }) =>
      (targetNamespace ?? defaultNamespace ?? id.namespace) === namespace,
  );
  return [unit, ...own].every(({ runsAs }) => runsAs === written);
}

/** If the namespaces are unknown, apps that share a service account may all belong to one team. */
function teamOf({ namespace, manifest, app }: DeclaredSibling): unknown {
  return namespace ?? valueAt(manifest, 'spec', 'serviceAccountName') ?? app;
}

function permissionsOf({ manifest: { spec }, unit }: DeclaredSibling): string {
  return JSON.stringify([
    ['project', 'serviceAccountName', 'kubeConfig'].map((key) => valueAt(spec, key)),
    ['kind', 'name'].map((key) => valueAt(spec, 'sourceRef', key)),
    valueAt(spec, 'sourceRef', 'namespace') ?? unit.id.namespace,
  ]);
}
