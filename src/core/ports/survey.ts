/** The port through which `init` reaches a cluster with the user's own kubeconfig. */

import type { Call } from '../async/call.ts';
import type {
  KeyName,
  Namespace,
  ObjectName,
  PlainObjectName,
  ResourceName,
  VaultPath,
} from '../names/names.ts';
import type { SecretValue } from '../secret-value.ts';
import type { UnsupportedSync } from './cluster.ts';
import type { Deployments } from './deployer.ts';
import type { Replica } from './vault.ts';

/** The state of a cluster before installation, read with the user's own kubeconfig. Contains nothing secret. */
export interface ClusterSurvey {
  /** The API server's URL. */
  readonly server: string;
  /** The port behind the Service `kubernetes`. Absent if the cluster doesn't publish it. */
  readonly apiServerPort?: number | 'unreadable' | undefined;
  /** Whether the cluster rejects pods that choose their own user ID, as OpenShift does. */
  readonly assignsUserIds?: boolean;
  readonly namespaces: readonly string[];
  /** The External Secrets stores that read from Vault or OpenBao. */
  readonly stores: readonly VaultStore[];
  /** Set if the cluster has no External Secrets that the bot can use. */
  readonly unsupportedSync?: UnsupportedSync | undefined;
  readonly hasVaultSecretsOperator?: boolean;
  /** The directories and objects that Flux deploys. Absent if Flux is not installed. */
  readonly deployments?: Deployments;
  /** The version of Flux's source-controller, if its image has one. Flux 2.N comes with version 1.N. */
  readonly sourceController?: string | undefined;
  /** Absent if Argo CD is not installed. */
  readonly argoCd?: ArgoCdSurvey | undefined;
  /**
   * True if Flux's or Argo CD's objects couldn't be listed. That tool may then be installed even though `deployments`
   * or `argoCd` is absent.
   */
  readonly isDeployerUnknown?: boolean;
  /** The names of cert-manager's ClusterIssuers. */
  readonly issuers: readonly string[];
  /**
   * Whether the cluster supports ValidatingAdmissionPolicy (1.30 or later), which limits the bot to its own
   * annotations.
   */
  readonly hasAdmissionPolicies: boolean;
  /** The CronJob from manifests/vault-snapshots, if it is installed. */
  readonly snapshots?: PlainObjectName;
  /** One sentence for each kind of object that couldn't be read, with the reason. */
  readonly unseen: readonly string[];
}

/** An External Secrets store and its Vault settings. */
export interface VaultStore {
  readonly kind: 'SecretStore' | 'ClusterSecretStore';
  readonly namespace?: Namespace;
  readonly name: string;
  readonly server: string;
  /** The OpenBao or Vault Enterprise namespace; empty if there is none. */
  readonly vaultNamespace: string;
  /**
   * The KV mount in the store's `path`. A store that names none is listed once for each mount that its remote keys
   * start with. Absent if there are no such keys.
   */
  readonly mount?: string;
  readonly version: 'v1' | 'v2';
  /** Set for the `openBao` provider, whose remote keys must not start with the mount. */
  readonly isOpenBao?: true;
  /** The Kubernetes auth settings. Absent if the store uses another auth method. */
  readonly login?: { readonly mountPath: string; readonly role: string };
  /** Set if the store configures its own CA for Vault's certificate. A CA in a Secret has neither field. */
  readonly authority?: {
    /** In Base64. */
    readonly bundle?: string;
    readonly configMap?: {
      readonly namespace?: Namespace;
      readonly name: ResourceName;
      readonly key: string;
    };
  };
  readonly reads: readonly StoreRead[];
}

/** An ExternalSecret that reads a path under a store's mount. */
export interface StoreRead {
  readonly reader: ObjectName;
  readonly path: VaultPath;
  /** The `remoteRef.key`, as written. */
  readonly key: string;
}

/** A Vault node that runs as a pod in the cluster. */
export interface VaultPod extends Replica {
  /** The Kubernetes node that the pod runs on. */
  readonly node?: string;
}

export type Labels = Readonly<Record<string, string>>;

/** Pods that will connect to Vault. */
export interface VaultClient {
  readonly namespace: string;
  /** The labels that the namespace gets, unless it exists already. */
  readonly namespaceLabels: Labels;
  readonly podLabels: Labels;
}

/** What keeps clients from reaching the Vault pods in a namespace. */
export interface VaultBarrier {
  readonly namespace: Namespace;
  readonly port: number;
  /** The NetworkPolicies that select Vault's pods. Absent if they couldn't be listed. */
  readonly policies?: readonly string[];
  readonly clients: readonly VaultClient[];
  /** False if the policies may admit the clients after all, for example by their IP addresses. */
  readonly isCertain: boolean;
}

export interface ArgoCdSurvey {
  readonly deployments: Deployments;
  /** Only the Applications that deploy to this cluster. */
  readonly applications: readonly ArgoApplication[];
  readonly generators: readonly DirectoryGenerator[];
  /** The AppProjects. Empty if the user lacks permission to list them. */
  readonly projects: readonly ArgoProject[];
}

export interface ArgoApplication extends PlainObjectName {
  readonly project: string;
  readonly isAutomated: boolean;
  /** The name of the ApplicationSet that generated it. */
  readonly generatedBy?: string | undefined;
  /** The names of the Applications and ApplicationSets that it manages. */
  readonly children: readonly string[];
}

/** One directory pattern of an ApplicationSet's Git generator, with the settings of the set's template. */
export interface DirectoryGenerator {
  readonly set: PlainObjectName;
  readonly pattern: string;
  readonly project: string;
  readonly isAutomated: boolean;
  /** Whether the set also generates Applications for other clusters. */
  readonly deploysElsewhere: boolean;
}

/** An AppProject's allow lists, as glob patterns. A pattern that starts with `!` denies what it matches. */
export interface ArgoProject {
  readonly namespace: string;
  readonly name: string;
  readonly sources: readonly string[];
  /** The destination namespaces in this cluster. */
  readonly namespaces: readonly string[];
  /** The cluster-scoped kinds, as `GROUP/KIND`. */
  readonly clusterKinds: readonly string[];
}

/** Creates or extends the bot's own Secret. It never reads or replaces one. */
export interface SecretCreator {
  /** Uses a dry run to find out whether the Secret could be created. Throws only if the call was aborted. */
  probe(secret: PlainObjectName, call: Call): Promise<'free' | 'exists' | 'denied' | 'unknown'>;
  /** Also creates the namespace if it is missing. Throws kubernetes-conflict if the Secret exists. */
  create(secret: SecretToCreate, call: Call): Promise<void>;
  /** Adds the keys that the existing Secret lacks. Returns those that it already has, which keep their values. */
  extend(secret: Omit<SecretToCreate, 'namespaceLabels'>, call: Call): Promise<readonly KeyName[]>;
}

export interface SecretToCreate extends PlainObjectName {
  readonly values: ReadonlyMap<KeyName, SecretValue>;
  /** Only used if the namespace has to be created. */
  readonly namespaceLabels: Readonly<Record<string, string>>;
}
