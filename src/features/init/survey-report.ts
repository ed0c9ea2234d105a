/** Describes to the user what `init` found in the cluster. */

import type { ClusterSurvey, VaultPod, VaultStore } from '../../core/ports/survey.ts';
import { readyPodsOnly } from '../../core/ports/vault-nodes.ts';
import { count, plural } from '../../core/text.ts';
import { countPaths, findOtherMounts } from '../../setup/store-mounts.ts';

/** The survey used when the cluster is unreachable. */
export const emptySurvey: ClusterSurvey = {
  server: '',
  namespaces: [],
  stores: [],
  issuers: [],
  hasAdmissionPolicies: true,
  unseen: [],
};

export function isClusterReachable({ server }: ClusterSurvey): boolean {
  return server !== '';
}

/** Lists what must change in the cluster before the bot can manage secrets there. */
export function findClusterBlockers(survey: ClusterSurvey, store: VaultStore | undefined): readonly string[] {
  const { unsupportedSync, hasAdmissionPolicies } = survey;
  const hasSeenStores = isClusterReachable(survey) && survey.unseen.length === 0;
  const blockers = [
    unsupportedSync !== undefined &&
      `${unsupportedSync.next} Until then, the bot only reports Vault’s status and sends seal alerts.`,
    unsupportedSync === undefined &&
      hasSeenStores &&
      store === undefined &&
      'Create an External Secrets store that reads from Vault. See manifests/external-secrets for a sample.',
    !hasAdmissionPolicies &&
      'Upgrade Kubernetes to 1.30 or later, so that the bot can restart workloads and force syncs.',
    store?.version === 'v1' && 'Enable versioning on the KV mount. The bot requires KV v2.',
  ];
  return blockers.filter((each) => each !== false);
}

/** Describes the cluster in general. Stores, Vault and the deployer are described separately. */
export function describeCluster(survey: ClusterSurvey): readonly string[] {
  const { server, namespaces, unseen, unsupportedSync, hasAdmissionPolicies } = survey;
  return [
    `  ✓ connected to the cluster at ${server}: ${count(namespaces.length, 'namespace')}`,
    ...unseen.map((each) => `  ▲ ${each}`),
    survey.apiServerPort === 'unreadable' &&
      '  ▲ the API server’s port couldn’t be looked up, so a new installation assumes 6443. Unless it is 443 or 6443, set networkPolicy.apiServerPort in the chart’s values',
    unsupportedSync !== undefined && `  ✗ ${unsupportedSync.problem}: ${unsupportedSync.evidence}`,
    unsupportedSync === undefined &&
      survey.hasVaultSecretsOperator === true &&
      '  ▲ Vault Secrets Operator is not supported for delivering secrets. The bot only manages secrets that External Secrets syncs',
    !hasAdmissionPolicies &&
      '  ✗ this cluster doesn’t support ValidatingAdmissionPolicy (Kubernetes 1.30 or later), so the bot won’t restart workloads or force syncs',
  ].filter((each) => each !== false);
}

export function describeStore(store: VaultStore, stores: readonly VaultStore[]): readonly string[] {
  const { kind, name, server, mount = 'kv', version, login } = store;
  const others = findOtherMounts(store, stores);
  return [
    `  ✓ ${kind} ${name} reads ${count(countPaths(store), 'path')} from ${server}, mount ${mount}`,
    others.length > 0 && `  ✓ other mounts in that Vault: ${others.join(', ')}`,
    login === undefined &&
      '  ▲ that store doesn’t use Kubernetes auth, but the bot does. `init vault` can enable Kubernetes auth without changing the store',
    version === 'v1' &&
      '  ✗ that mount is KV v1, but the bot requires KV v2. Enable versioning on the mount, or use another one',
  ].filter((each) => each !== false);
}

export function describeVault(replicas: readonly VaultPod[], address: string): readonly string[] {
  if (replicas.length === 0)
    return [
      `  ▲ no Vault pods were found behind ${address}, so the bot checks the seal status at that URL. If Vault has several nodes, list them in vault.replicas to detect a single sealed one`,
    ];
  const sealed = replicas.filter(({ state }) => state === 'sealed').map(({ name }) => name);
  return [
    `  ${replicas.some(({ state }) => state === 'active') ? '✓' : '▲'} Vault runs as ${describeReplicas(replicas)}`,
    sealed.length > 0 &&
      `  ✗ ${sealed.join(', ')} ${plural(sealed.length, 'is', 'are')} sealed. You can still generate the manifests.`,
  ].filter((each) => each !== false);
}

function describeReplicas(replicas: readonly VaultPod[]): string {
  return replicas
    .map(({ name, state, node, unsealKey }) => {
      const where = node === undefined ? '' : ` on ${node}`;
      const how =
        state === 'unreachable'
          ? ''
          : `, unsealed with ${unsealKey === undefined ? 'unseal keys' : `a ${unsealKey}`}`;
      return `${name}${where} (${state}${how})`;
    })
    .join('; ');
}

/** `urls` is undefined if the Services couldn't be listed. */
export function describeUnreadyRoutes(urls: readonly string[] | undefined): readonly string[] {
  const problems = urls?.map((url) => `${url} also routes`) ?? [
    'Vault’s Services couldn’t be listed, and may route',
  ];
  return problems.map(
    (problem) =>
      `  ▲ ${problem} to pods that aren’t ready, so one lost node can stall syncs. Set ${readyPodsOnly} in the Vault chart’s values`,
  );
}
