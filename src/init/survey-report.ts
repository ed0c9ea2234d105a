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
    say(
      '  ▲ this clone has no remote, so the bot can’t open pull requests until you add `git` to its configuration',
    );
  if (!isClusterReachable(survey)) return;
  if (survey.deployments === undefined) {
    say(
      '  ✗ Flux was not found in the cluster. The generated manifests require it: https://fluxcd.io/flux/installation',
    );
  } else if (covering === undefined) {
    say(
      `  ▲ no Flux Kustomization applies ${root} from ${remote ?? 'this repository'}. Add one, or the bot won’t be deployed`,
    );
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
    `  ✓ ${kind} ${name} reads ${count(paths.length, 'path')} from ${server}, mount ${mount}`,
    ...(version === 'v1'
      ? [
          '  ✗ that mount is KV v1, but the bot requires KV v2. Enable versioning on the mount, or use another one',
        ]
      : []),
    ...(hasOwnAuthority
      ? [
          '  ▲ Vault uses a private CA. Mount the CA certificate in the bot’s pods, and set vault.caFile to its path',
        ]
      : []),
  ];
}

export function describeVault(replicas: readonly VaultPod[], address: string): readonly string[] {
  if (replicas.length === 0)
    return [`  ▲ no Vault pods were found behind ${address}. The next steps explain how to add them`];
  const sealed = replicas.filter(({ state }) => state === 'sealed').map(({ name }) => name);
  return [
    `  ${replicas.some(({ state }) => state === 'active') ? '✓' : '▲'} Vault runs as ${describeReplicas(replicas)}`,
    ...(sealed.length > 0
      ? [
          `  ✗ ${sealed.join(', ')} ${plural(sealed.length, 'is', 'are')} sealed. You can still generate the manifests.`,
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
          : `, unsealed with ${unsealKey === undefined ? 'unseal keys' : `a ${unsealKey}`}`;
      return `${name}${where} (${state}${how})`;
    })
    .join('; ');
}
