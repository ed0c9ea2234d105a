/** The facts that `init` collects about a cluster. */

import type { Namespace, ObjectName, VaultPath } from '../core/names.ts';
import type { Deployments } from './deployer.ts';
import type { Replica } from './vault.ts';

/** The state of a cluster before installation, read with the user's own kubeconfig. Contains nothing secret. */
export interface ClusterSurvey {
  /** The API server's URL. */
  readonly server: string;
  readonly namespaces: readonly string[];
  /** The External Secrets stores that read from Vault or OpenBao, most used first. */
  readonly stores: readonly VaultStore[];
  /** Absent if no deployer is installed. */
  readonly deployments?: Deployments;
  /** The names of cert-manager's ClusterIssuers. */
  readonly issuers: readonly string[];
  /**
   * Whether the cluster supports ValidatingAdmissionPolicy (1.30 or later), which limits the bot to its own
   * annotations.
   */
  readonly hasAdmissionPolicies: boolean;
  /** The CronJob from manifests/vault-snapshots, if it is installed. */
  readonly snapshots?: ObjectName;
  /** One sentence for each kind of object that couldn't be read, with the reason. */
  readonly unseen: readonly string[];
}

/** An External Secrets store and its Vault settings. */
export interface VaultStore {
  readonly kind: 'SecretStore' | 'ClusterSecretStore';
  readonly namespace?: Namespace;
  readonly name: string;
  readonly isReady: boolean;
  readonly server: string;
  /** The OpenBao or Vault Enterprise namespace; empty if there is none. */
  readonly vaultNamespace: string;
  /** Absent if the ExternalSecrets' keys start with the mount instead. */
  readonly mount?: string;
  readonly version: 'v1' | 'v2';
  /** Set for the `openBao` provider, whose remote keys must not start with the mount. */
  readonly isOpenBao?: true;
  /** The Kubernetes auth settings. Absent if the store uses another auth method. */
  readonly login?: { readonly mountPath: string; readonly role: string };
  /** Whether the store configures its own CA for Vault's certificate. */
  readonly hasOwnAuthority: boolean;
  /** The paths under the mount that ExternalSecrets read through this store, sorted. */
  readonly paths: readonly VaultPath[];
}

/** A Vault node that runs as a pod in the cluster. */
export interface VaultPod extends Replica {
  /** The Kubernetes node that the pod runs on. */
  readonly node?: string;
}
