/** Tells the user which NetworkPolicy rules the bot needs to reach Vault. */

import type { ClusterSurvey, Labels, VaultBarrier, VaultClient } from '../../../core/ports/survey.ts';
import { listInProse } from '../../../core/text.ts';
import { type PlainMap, recordAt } from '../../../repository/yaml.ts';
import { allVaults } from '../../../setup/config/fleet-layout.ts';
import type { Configuration } from '../../../setup/config/schema/schema.ts';
import { namespaceLabels, releaseName } from '../../../setup/release.ts';
import type { InitOptions } from '../options.ts';
import type { ChosenSite } from '../site/choose.ts';
import { isFeatureEnabled } from '../site/installations.ts';
import { readChartSettings, snapshotsName } from './chart-values.ts';

export interface InstalledSite {
  readonly survey: ClusterSurvey;
  readonly chosen: ChosenSite;
  readonly known: Configuration | undefined;
  /** The URL that `init` has discovered, for a configuration that it can't read. */
  readonly vaultAddress: string;
}

const nameLabel = 'app.kubernetes.io/name';

const workerName = 'chatelaine-worker';

export async function networkSteps(
  { ports, call }: InitOptions,
  installed: InstalledSite,
): Promise<readonly string[]> {
  const { survey, known, vaultAddress } = installed;
  const addresses = known === undefined ? [vaultAddress] : allVaults(known).map(({ address }) => address);
  const barriers = await Promise.all(
    addresses.map(async (address, at) =>
      isInCluster(address, survey)
        ? ports.vaultBarrier(address, clientsOf(installed, at === 0), call)
        : undefined,
    ),
  );
  return [...new Set(barriers.flatMap((each) => (each === undefined ? [] : describeBarrier(each))))];
}

/** `vault.security` may also be a domain. */
function isInCluster(address: string, { namespaces }: ClusterSurvey): boolean {
  const [, namespace = '', suffix] = URL.parse(address)?.hostname.split('.') ?? [];
  return suffix === 'svc' || namespaces.includes(namespace);
}

/** Returns the chart's pods, with the labels that it gives them. */
function clientsOf(
  { chosen: { site, installation }, known }: InstalledSite,
  isMainVault: boolean,
): readonly VaultClient[] {
  const values: PlainMap = installation?.values ?? {};
  const common = labelsIn(values['commonLabels']);
  const podLabels = { ...common, ...labelsIn(values['podLabels']) };
  const job = (name: string, namespace: string | undefined): readonly VaultClient[] =>
    namespace === undefined
      ? []
      : [
          {
            namespace,
            namespaceLabels: { ...common, ...namespaceLabels, [nameLabel]: name },
            podLabels: { ...podLabels, [nameLabel]: name },
          },
        ];
  return [
    {
      namespace: site.namespace,
      namespaceLabels,
      podLabels: { ...podLabels, [nameLabel]: releaseName, 'app.kubernetes.io/instance': releaseName },
    },
    ...job(
      workerName,
      known?.worker?.namespace ?? (isFeatureEnabled(values['worker']) ? workerName : undefined),
    ),
    ...job(snapshotsName, readChartSettings(values, isMainVault).snapshots?.namespace),
  ];
}

function labelsIn(value: unknown): Labels {
  return Object.fromEntries(Object.entries(recordAt(value)).map(([key, each]) => [key, String(each)]));
}

function describeBarrier({ namespace, port, policies, clients, isCertain }: VaultBarrier): string {
  const pods = `the pods in ${listInProse([...new Set(clients.map((each) => each.namespace))])}`;
  const names = listInProse((policies ?? []).map((name) => `${namespace}/${name}`));
  const verb = isCertain ? 'will' : 'may';
  const instruction =
    policies === undefined
      ? `Check whether a NetworkPolicy in ${namespace} keeps ${pods} from reaching Vault, because init couldn’t list the policies. If so, add this rule to its spec.ingress:`
      : policies.length === 1
        ? `The NetworkPolicy ${names} ${verb} keep ${pods} from reaching Vault. Add this rule to its spec.ingress:`
        : `The NetworkPolicies ${names} ${verb} keep ${pods} from reaching Vault. Add this rule to spec.ingress in one that selects Vault’s pods:`;
  return [
    instruction,
    `- ports: [{ port: ${port}, protocol: TCP }]`,
    '  from:',
    ...clients.flatMap((each) => [
      `    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: "${each.namespace}" } }`,
      `      podSelector: { matchLabels: { ${nameLabel}: ${each.podLabels[nameLabel]} } }`,
    ]),
  ].join('\n');
}
