/** Checks whether an Argo CD project allows the bot's Application. */

import { matchesGlob } from '../../../core/directory-filter.ts';
import type { ArgoProject } from '../../../core/ports/survey.ts';
import { trimEndSlashes } from '../../../core/text.ts';

export interface ProjectNeeds {
  /**
   * The URL of the repository that the Application reads. Omit it to skip this check, if the project's other
   * Applications already read the same repository.
   */
  readonly url?: string | undefined;
  readonly namespace: string;
  /** Whether the Application installs the chart, which has cluster-scoped objects. */
  readonly installsChart: boolean;
}

const chartKinds = [
  '/Namespace',
  'rbac.authorization.k8s.io/ClusterRole',
  'rbac.authorization.k8s.io/ClusterRoleBinding',
  'admissionregistration.k8s.io/ValidatingAdmissionPolicy',
  'admissionregistration.k8s.io/ValidatingAdmissionPolicyBinding',
];

/**
 * Returns an instruction that tells the user what to allow in the Argo CD project. Returns none if the project
 * already allows the Application, or if it isn't among `projects`.
 */
export function projectBlockers(
  projects: readonly ArgoProject[],
  name: string,
  { url, namespace, installsChart }: ProjectNeeds,
): readonly string[] {
  const project = projects.find((each) => each.name === name);
  if (project === undefined) return [];
  const kinds = installsChart ? chartKinds.filter((kind) => !allows(project.clusterKinds, kind)) : [];
  const missing = [
    url !== undefined && !allows(project.sources.map(normalise), normalise(url)) && `the source ${url}`,
    !allows(project.namespaces, namespace) && `the destination namespace ${namespace}`,
    kinds.length > 0 && `the cluster resources ${kinds.map((kind) => kind.replace(/.*\//, '')).join(', ')}`,
  ].filter((each) => each !== false);
  return missing.length === 0 ? [] : [`In the Argo CD project ${name}, allow ${missing.join('; ')}.`];
}

/**
 * Whether a list of glob patterns allows a value. A pattern that starts with `!` denies what it matches, and
 * overrides the others.
 */
function allows(patterns: readonly string[], value: string): boolean {
  const isDenied = patterns.some((each) => each.startsWith('!') && matchesGlob(each.slice(1), value));
  return !isDenied && patterns.some((each) => !each.startsWith('!') && matchesGlob(each, value));
}

function normalise(url: string): string {
  return trimEndSlashes(url.toLowerCase()).replace(/\.git$/, '');
}
