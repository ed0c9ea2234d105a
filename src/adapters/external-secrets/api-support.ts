/** Explains why a cluster doesn't serve the External Secrets API that the bot needs. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { UnsupportedSync } from '../../core/ports/cluster.ts';
import { type KubernetesApi, undefinedIfMissing } from '../clients/kubernetes/api.ts';
import { listOf } from '../clients/kubernetes/fields.ts';

export const externalSecretsGroup = 'external-secrets.io';

const Versions = z.object({ versions: listOf(z.object({ version: z.string().max(63) })) });

const Served = z.object({ resources: listOf(z.object({ name: z.string().max(253) })) });

const requiredResources = ['externalsecrets', 'secretstores', 'clustersecretstores'];

const install = 'Install External Secrets 0.16 or later with its CRDs.';

/** Returns undefined if the API is fully served. Throws kubernetes-denied, kubernetes-unreachable. */
export async function findUnsupportedSync(
  api: KubernetesApi,
  call: Call,
): Promise<UnsupportedSync | undefined> {
  const group = await undefinedIfMissing(api.discover(externalSecretsGroup, call));
  if (group === undefined) return explainAbsence(api, call);
  const versions = (Versions.safeParse(group).data?.versions ?? []).map(({ version }) => version);
  if (!versions.includes('v1')) {
    return {
      problem: 'External Secrets is too old',
      evidence: `the cluster serves ${versions.join(', ') || 'no version'}, but the bot requires ${externalSecretsGroup}/v1`,
      next: 'Upgrade External Secrets and its CRDs to 0.16 or later.',
    };
  }
  const answer = await undefinedIfMissing(api.discover(`${externalSecretsGroup}/v1`, call));
  const served = (Served.safeParse(answer).data?.resources ?? []).map(({ name }) => name);
  const missing = requiredResources.filter((name) => !served.includes(name));
  if (missing.length === 0) return undefined;
  return {
    problem: `${externalSecretsGroup}/v1 is not served for ${missing.join(', ')}`,
    evidence: `served as v1: ${served.filter((name) => !name.includes('/')).join(', ') || 'nothing'}`,
    next: install,
  };
}

export async function hasVaultSecretsOperator(api: KubernetesApi, call: Call): Promise<boolean> {
  return (await undefinedIfMissing(api.discover('secrets.hashicorp.com', call))) !== undefined;
}

async function explainAbsence(api: KubernetesApi, call: Call): Promise<UnsupportedSync> {
  if (!(await hasVaultSecretsOperator(api, call))) {
    const evidence = `the API server doesn’t serve ${externalSecretsGroup}`;
    return { problem: 'External Secrets is not installed', evidence, next: install };
  }
  return {
    problem: 'Vault Secrets Operator is not supported',
    evidence: 'the bot requires External Secrets, which isn’t installed in this cluster',
    next: 'To manage secrets with the bot, sync them with External Secrets 0.16 or later.',
  };
}
