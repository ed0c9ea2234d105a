/** The names that every installation of Chatelaine has. */

import type { ResourceName } from '../core/names.ts';
import type { ClusterSurvey } from '../ports/survey.ts';

/** The Helm release name, which is also the name of the objects that the chart creates. */
export const releaseName = 'chatelaine' as ResourceName;

/** The Secret whose keys the chart mounts as files. */
export const tokensSecretName = `${releaseName}-tokens` as ResourceName;

/** The labels of a namespace that is created for the bot. */
export const namespaceLabels = { 'pod-security.kubernetes.io/enforce': 'restricted' } as const;

/** Taking over a namespace that others use would enforce the bot's Pod Security level on their workloads. */
export function isSharedNamespace({ namespaces }: ClusterSurvey, namespace: string): boolean {
  return namespace !== releaseName && namespaces.includes(namespace);
}

/**
 * The release in a remote cluster, and its namespace. It differs from the bot's own, so that applying it to the wrong
 * cluster can't replace the bot.
 */
export const remoteReleaseName = `${releaseName}-remote` as ResourceName;
