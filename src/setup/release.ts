/** The names that every installation of Chatelaine has. */

import type { ResourceName } from '../core/names/names.ts';
import type { ClusterSurvey } from '../core/ports/survey.ts';

/** The Helm release name, which is also the name of the objects that the chart creates. */
export const releaseName = 'chatelaine' as ResourceName;

/** The shell command that runs the CLI in one of the bot's pods, which has the configuration and the keys. */
export function installedCli(
  namespace: string,
  deployment: string = releaseName,
  flags: readonly string[] = [],
): string {
  return `kubectl exec -n ${[namespace, ...flags].join(' ')} deploy/${deployment} -- /nodejs/bin/node /app/chatelaine.js`;
}

/** The labels of a namespace that is created for the bot. */
export const namespaceLabels = { 'pod-security.kubernetes.io/enforce': 'restricted' } as const;

/**
 * Whether the namespace already exists and isn't named `chatelaine`, so that other workloads probably use it. `init`
 * leaves such a namespace alone, because its labels would enforce the bot's Pod Security level on those workloads.
 */
export function isSharedNamespace({ namespaces }: ClusterSurvey, namespace: string): boolean {
  return namespace !== releaseName && namespaces.includes(namespace);
}

/**
 * The name of the Helm release in a remote cluster, and of its namespace. It differs from the name of the bot's own
 * release, so that installing it in the bot's cluster by mistake can't replace the bot.
 */
export const remoteReleaseName = `${releaseName}-remote` as ResourceName;
