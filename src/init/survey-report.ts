/** Describes to the user what `init` found in the cluster. */

import { count, plural } from '../core/text.ts';
import type { ClusterSurvey, VaultPod, VaultStore } from '../ports/survey.ts';
import type { AppLayout, Source } from './layout.ts';
import type { Prompt } from './prompt.ts';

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

export function reportRepository(
  prompt: Prompt,
  { root, covering }: AppLayout,
  seen: {
    readonly survey: ClusterSurvey;
    readonly source: Source | undefined;
    readonly remote: string | undefined;
  },
): void {
  const { survey, source, remote } = seen;
  const { say } = prompt;
  if (remote === undefined)
    say('  ▲ this clone has no remote: nothing can be proposed until `git` is in the configuration');
  if (!isClusterReachable(survey)) return;
  if (survey.deployments === undefined) {
    say('  ✗ Flux was not seen in the cluster. The files are for Flux: https://fluxcd.io/flux/installation');
  } else if (covering === undefined) {
    say(`  ▲ no Kustomization of Flux applies ${root} of ${remote ?? 'this repository'}: see that one does`);
  } else {
    say(`  ✓ Flux applies ${root} from the branch ${source?.branch}`);
  }
}

export function describeStore({
  kind,
  name,
  paths,
  server,
  mount = 'kv',
  version,
  hasOwnAuthority,
}: VaultStore): readonly string[] {
  return [
    `  ✓ ${kind} ${name} reads ${count(paths.length, 'path')} of ${server}, mount ${mount}`,
    ...(version === 'v1'
      ? ['  ✗ that mount is KV v1: the bot needs versions. Enable versioning on it, or give it another mount']
      : []),
    ...(hasOwnAuthority
      ? [
          '  ▲ Vault’s certificate has an authority of its own: mount that as a file, and name it in vault.caFile',
        ]
      : []),
  ];
}

export function describeVault(replicas: readonly VaultPod[], address: string): readonly string[] {
  if (replicas.length === 0)
    return [`  ▲ no pod of Vault was found behind ${address}: what to write for it comes at the end`];
  const sealed = replicas.filter(({ state }) => state === 'sealed').map(({ name }) => name);
  return [
    `  ${replicas.some(({ state }) => state === 'active') ? '✓' : '▲'} Vault runs as ${describeReplicas(replicas)}`,
    ...(sealed.length > 0
      ? [
          `  ✗ ${sealed.join(', ')} ${plural(sealed.length, 'is', 'are')} sealed. The files can be written all the same.`,
        ]
      : []),
  ];
}

function describeReplicas(replicas: readonly VaultPod[]): string {
  return replicas
    .map(({ name, state, node, unsealKey }) => {
      const where = node === undefined ? '' : ` on ${node}`;
      const how =
        state === 'unreachable'
          ? ''
          : `, unsealed by ${unsealKey === undefined ? 'shares' : `a ${unsealKey}`}`;
      return `${name}${where} (${state}${how})`;
    })
    .join('; ');
}
