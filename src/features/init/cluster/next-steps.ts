/** Describes what is left to do after `init cluster`. */

import { stringify } from 'yaml';
import { ClusterName } from '../../../core/names/names.ts';
import { mapsIn } from '../../../repository/yaml.ts';
import { releaseName, remoteReleaseName } from '../../../setup/release.ts';
import type { Installation } from '../site/installations.ts';
import type { RemoteRelease } from './release.ts';

export interface NewCluster {
  readonly name: ClusterName;
  /** The URL of its API server. Absent if the user didn't give it. */
  readonly server?: string | undefined;
}

/**
 * Returns the name that the configuration gives to the cluster in which the bot runs. Undefined if it lists no
 * clusters yet.
 */
export function localClusterOf(bot: Installation | undefined): ClusterName | undefined {
  const local = mapsIn(bot?.configuration?.['clusters']).find((entry) => entry['local'] === true);
  return ClusterName.safeParse(local?.['name']).data;
}

export function clusterSteps(
  cluster: NewCluster,
  release: RemoteRelease,
  bot: Installation | undefined,
): readonly string[] {
  const { name } = cluster;
  const local = localClusterOf(bot) ?? (name === 'production' ? 'main' : 'production');
  const isListed = mapsIn(bot?.configuration?.['clusters']).some((entry) => entry['name'] === name);
  const copy = copyTokenCommand(
    { context: name, namespace: release.namespace },
    { context: local, namespace: bot?.namespace ?? releaseName },
  );
  return [
    release.deployStep,
    `Copy the ServiceAccount token to the bot’s cluster. Replace ${name} and ${local} after --context if your kubeconfig contexts have other names. Never commit the token unencrypted.\n${copy}`,
    ...(isListed ? [] : [configurationStep(cluster, local, bot)]),
    `If ${name} has its own Vault, add it to \`vaults\`. If it reaches the same Vault at another URL, add that URL to vault.knownAs.`,
    `Add \`clusters: [${name}, ${local}]\` to each grant that should cover both clusters. A grant without \`clusters\` covers only the bot’s own cluster.`,
    'Deploy the new configuration, then run the bot’s doctor.',
  ];
}

interface Place {
  readonly context: string;
  readonly namespace: string;
}

/**
 * Returns the command that copies the ServiceAccount token from the remote cluster to the bot's cluster. It uses a
 * pipe, so that the token never appears in a file, a command line or the terminal.
 */
export function copyTokenCommand(from: Place, to: Place): string {
  const secret = `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"${releaseName}-cluster-${from.context}"},"data":{"token":"{{.data.token}}","ca.crt":"{{index .data "ca.crt"}}"}}`;
  return `kubectl --context ${from.context} get secret ${remoteReleaseName}-token -n ${from.namespace} -o go-template='${secret}' | kubectl --context ${to.context} apply --server-side -n ${to.namespace} -f -`;
}

function configurationStep(
  { name, server }: NewCluster,
  local: string,
  bot: Installation | undefined,
): string {
  const where =
    bot === undefined
      ? 'Under `config` in the chart’s values'
      : `In ${bot.path}, under ${bot.keys.join('.')}`;
  const isFirst = localClusterOf(bot) === undefined;
  return [
    `List the cluster. The order of the list is the rollout order. ${where}, add:`,
    'clusters:',
    `  - name: ${stringify(name, { version: '1.1' }).trim()}`,
    `    server: ${server ?? 'API_SERVER_URL'}`,
    `    tokenFile: /var/run/secrets/clusters/${name}/token`,
    `    caFile: /var/run/secrets/clusters/${name}/ca.crt`,
    ...(isFirst ? [`  - name: ${local} # the bot’s own cluster; choose any name`, '    local: true'] : []),
  ].join('\n');
}
