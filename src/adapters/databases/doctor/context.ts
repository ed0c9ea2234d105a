/** The dependencies that the database checks share. */

import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import type { QualifiedNamespace, ResourceName } from '../../../core/names/names.ts';
import { findingsFor } from '../../../core/ports/doctor.ts';
import type {
  DynamicRole,
  DynamicRoleStatus,
  Replica,
  StaticRole,
  StaticRoleStatus,
} from '../../../core/ports/vault.ts';
import type { Workload } from '../../../core/ports/workloads.ts';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import type { Send } from '../../clients/kubernetes/request.ts';
import type { VaultIdentity } from '../../external-secrets/stores/stores.ts';

export interface DatabasesCheckOptions {
  readonly api: KubernetesApi;
  readonly send: Send;
  readonly vault: VaultIdentity;
  readonly replicas: (call: Call) => Promise<readonly Replica[]>;
  /** Returns undefined if the bot has no Vault. Throws the same errors as the Vault port. */
  readonly staticRole: (role: StaticRole, call: Call) => Promise<StaticRoleStatus | undefined>;
  /** Behaves like `staticRole`. */
  readonly dynamicRole: (role: DynamicRole, call: Call) => Promise<DynamicRoleStatus | undefined>;
  /** Throws cache-not-ready. */
  readonly workloadsUsing: (
    namespace: QualifiedNamespace,
    secret: ResourceName,
    call: Call,
  ) => Promise<readonly Workload[]>;
}

export const findings = findingsFor('Databases');

/** One run of the checks. `gaps` collects the reasons why reads failed. */
export interface Inspection extends Call {
  readonly gaps: Set<string>;
}

/** Returns `otherwise` after a known error, so that the other checks still run. Missing permissions have their own checks. */
export async function withFallback<Seen>(
  seen: Promise<Seen>,
  otherwise: Seen,
  { signal, gaps }: Inspection,
): Promise<Seen> {
  return attempt({ signal }, () => seen).recover((error) => {
    if (error.code !== 'kubernetes-denied' && error.code !== 'vault-denied') gaps.add(error.problem);
    return otherwise;
  });
}

/** The most roles that a check looks up. It is limited because each role costs one request to Vault. */
export const maxRoles = 50;
